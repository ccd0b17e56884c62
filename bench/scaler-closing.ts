import { cronTimes } from '../lib/cron/croner.ts';
import { groupBy } from '../lib/group-by.ts';
import { reconcilePools } from '../lib/node-scaler/reconcile-pools.ts';
import type { ObservedPod } from '../lib/node-scaler/state/observation.ts';
import type { Cluster, Provider } from '../lib/node-scaler/state/ports.ts';
import { aCordonedNode, aGroup, ago, NOW, OBJECT } from '../test/beds/scaler-plain.ts';
import { clock, type Measure } from './figure.ts';

const PODS_ON_A_NODE = 20;
const RUNS = 5;

/** Compares the ticks of two closing clusters in which half of the nodes run Jobs, and the others wait for them. */
export async function closing(): Promise<Measure[]> {
  const [large, small] = [await leastCpuTime(4_000), await leastCpuTime(400)];
  const name = 'CPU time for each pod of a closing cluster, with 40,000 Jobs against 4,000';
  return [clock(name, large / small / 10, { unit: 'times', atMost: 2 })];
}

async function leastCpuTime(size: number): Promise<number> {
  const names = Array.from({ length: size }, (_, at) => `n${at}`);
  const nodes = new Map(names.map((name) => [name, aCordonedNode(name)]));
  const pods = Array.from({ length: size * PODS_ON_A_NODE }, (_, at) => podOf(at, size));
  const residents = groupBy(pods, ({ nodeName }) => nodeName);
  const group = aGroup(names, { max: size });
  // Such a tick only reads.
  const cluster: Partial<Cluster> = {
    snapshot: async () => ({ nodes: [...nodes.values()], pods, gameServers: [] }),
    readNode: async (name) => nodes.get(name),
    podsOn: async (name) => residents.get(name) ?? [],
    listGameServers: async () => [],
  };
  const provider: Partial<Provider> = {
    capabilities: { changesSize: true },
    validate: async () => ({ problems: [], warnings: [] }),
    describe: async () => group,
    inspect: async () => group,
  };
  const spec = { replicas: 0, provider: 'eks', config: { nodegroup: 'games' }, drainJobsSeconds: 3600 };
  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const begin = process.cpuUsage();
    const [outcome] = await reconcilePools([{ name: OBJECT, spec, createdAt: ago(600) }], {
      cluster: cluster as Cluster,
      portsOf: () => ({
        ledger: { read: async () => ({ version: 1, pendingDeletions: [] }), write: async (ledger) => ledger },
        provider: () => provider as Provider,
      }),
      times: cronTimes,
      clock: () => NOW,
      deadline: ago(-1),
    });
    times.push(process.cpuUsage(begin).user);
    if (!JSON.stringify(outcome?.status.drains).includes('its pods stay until')) throw new Error('no node has waited');
  }
  return Math.min(...times);
}

function podOf(at: number, nodes: number): ObservedPod {
  return {
    namespace: `team-${at % 100}`,
    name: `pod-${at}`,
    nodeName: `n${at % nodes}`,
    labels: {},
    ownerKind: at % 2 === 0 ? 'Job' : 'ReplicaSet',
    ownerName: `owner-${Math.floor(at / 10)}`,
    phase: 'Running',
    ready: true,
    startedAt: ago(20 + (at % 60)),
  };
}
