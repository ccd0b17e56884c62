import type { ObservedPod } from '../lib/node-scaler/state/observation.ts';
import { aCordonedNode, ago, OBJECT } from '../test/beds/scaler-plain.ts';
import { clock, type Measure } from './figure.ts';
import { measureQuietTick } from './scaler-quiet-tick.ts';

const PODS_ON_A_NODE = 20;

/** Compares the ticks of two closing clusters in which half of the nodes run Jobs, and the others wait for them. */
export async function closing(): Promise<Measure[]> {
  const [large, small] = [await leastCpuTime(4_000), await leastCpuTime(400)];
  const name = 'CPU time for each pod of a closing cluster, with 40,000 Jobs against 4,000';
  return [clock(name, large / small / 10, { unit: 'times', atMost: 2 })];
}

async function leastCpuTime(size: number): Promise<number> {
  const names = Array.from({ length: size }, (_, at) => `n${at}`);
  const nodes = names.map((name) => aCordonedNode(name));
  const pods = Array.from({ length: size * PODS_ON_A_NODE }, (_, at) => podOf(at, size));
  const spec = { replicas: 0, provider: 'eks', config: { nodegroup: 'games' }, drainJobsSeconds: 3600 };
  const { cpu, outcomes } = await measureQuietTick({ [OBJECT]: spec }, { nodes, pods });
  if (!JSON.stringify(outcomes[0]?.status.drains).includes('its pods stay until'))
    throw new Error('no node has waited');
  return cpu;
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
