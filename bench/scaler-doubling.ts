import { groupBy } from '../lib/group-by.ts';
import { NODE_ANNOTATIONS } from '../lib/node-scaler/state/annotations.ts';
import type { ObservedNode, ObservedPod } from '../lib/node-scaler/state/observation.ts';
import type { ClaimedVolume, Cluster } from '../lib/node-scaler/state/ports.ts';
import { stepAnnotations } from '../lib/node-scaler/state/steps.ts';
import { isoTime } from '../lib/time.ts';
import { aCordonedNode, ago, aNode, OBJECT } from '../test/beds/scaler-plain.ts';
import { aWebhook } from '../test/doubles/scaler/webhooks.ts';
import { clock, type Measure } from './figure.ts';
import { measureQuietTick } from './scaler-quiet-tick.ts';

const SPEC = { provider: 'eks', config: { nodegroup: 'games' }, sessions: 'none' };
const HOSTNAME = 'kubernetes.io/hostname';
/** The quickest run counts. A short tick needs more runs, because one garbage collection can double its time. */
const RUNS = { short: 8, long: 2 } as const;
/** The two sizes take turns, so that a slow spell of the machine affects both. */
const ROUNDS = 4;
const WEBHOOKS = 10;

/** Shows that the CPU time of a tick that drains grows with the cluster, and not with its square. */
export async function doubling(): Promise<Measure[]> {
  const ratio = async (what: string, cpuTimeOf: (nodes: number) => Promise<number>): Promise<Measure> => {
    let [large, small] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
    for (let round = 0; round < ROUNDS; round++) {
      large = Math.min(large, await cpuTimeOf(5_000));
      small = Math.min(small, await cpuTimeOf(2_500));
    }
    return clock(`CPU time of ${what}, with 5,000 nodes against 2,500`, large / small, { unit: 'times', atMost: 2.5 });
  };
  return [
    await ratio('a draining tick with as many local volumes as nodes', withLocalVolumes),
    await ratio('a tick in a long step', inLongStep),
    await tenfold('a tick in a range whose nodes are all kept', withKeptRange),
    await tenfold('a tick that drains half the nodes, whose pods have selectors', (size) => drainingHalf(size, true)),
    await tenfold('a tick that drains half the nodes, whose pods compete for room', (size) =>
      drainingHalf(size, false),
    ),
  ];
}

async function tenfold(what: string, cpuTimeOf: (nodes: number) => Promise<number>): Promise<Measure> {
  const [large, small] = [await cpuTimeOf(5_000), await cpuTimeOf(500)];
  return clock(`CPU time of ${what}, with 5,000 nodes against 500`, large / small, { unit: 'times', atMost: 15 });
}

/** A group goes to zero beside as many nodes that stay, which have room for half of its pods. Every 16th node runs CoreDNS. */
async function drainingHalf(size: number, hasSelectors: boolean): Promise<number> {
  const half = size / 2;
  const label = 'eks.amazonaws.com/nodegroup';
  const draining = each(half).map((at) => aCordonedNode(`n${at}`, 1));
  const staying = each(half).map((at) => aNode(`n${half + at}`, { labels: { [label]: 'system' } }));
  const evicting = { [NODE_ANNOTATIONS.evictingSince]: isoTime(ago(1)) };
  const nodes = [
    ...draining.map((node) => ({ ...node, annotations: { ...node.annotations, ...evicting } })),
    ...staying.map((node) => ({ ...node, allocatable: { cpu: '250m', memory: '16Gi', pods: '110' } })),
  ];
  const applications = each(half).flatMap((owner) => {
    const constraints = hasSelectors ? { nodeSelector: { [label]: 'games' }, tolerations: [] } : undefined;
    return each(10).map((at) => ({ ...podOf(`pod-${owner}-${at}`, (owner + at) % half, `app-${owner}`), constraints }));
  });
  const dns = each(Math.floor(half / 16)).map((at) => ({ ...podOf(`dns-${at}`, 16 * at, 'dns'), priority: 2e9 }));
  const calls = (): Partial<Cluster> => ({ evictPod: async () => 'evicted', patchNode: async (node) => node });
  const cluster = { nodes, pods: [...applications, ...dns] };
  const { cpu, outcomes } = await measureQuietTick({ [OBJECT]: { ...SPEC, replicas: 0 } }, cluster, 4, calls);
  if (!outcomes[0]?.report.actions.some(({ kind }) => kind === 'pod-evicted')) throw new Error('no pod was evicted');
  return cpu;
}

/** Each node of a range has a local volume that no pod uses, and ten small pods that would fit on the others. */
async function withKeptRange(size: number): Promise<number> {
  const allocatable = { cpu: '4', memory: '16Gi', pods: '110' };
  const nodes = each(size).map((at) => {
    const node = aNode(`n${at}`);
    return { ...node, allocatable, labels: { ...node.labels, [HOSTNAME]: node.name } };
  });
  const volumes = each(size).map((at) => volumeOn(at, at));
  const pods = each(10 * size).map((at) => podOf(`pod-${at}`, at % size, `owner-${Math.floor(at / 10)}`));
  const calls = (): Partial<Cluster> => ({ listClaimedVolumes: async () => volumes });
  const spec = { ...SPEC, replicas: 1, maxReplicas: size };
  const { cpu, outcomes } = await measureQuietTick({ [OBJECT]: spec }, { nodes, pods }, RUNS.short, calls);
  if (!JSON.stringify(outcomes[0]?.status).includes('Pods and local volumes'))
    throw new Error('no node runs for its data');
  return cpu;
}

function volumeOn(node: number, at: number): ClaimedVolume {
  const affinity: ClaimedVolume['affinity'] = [[{ key: HOSTNAME, operator: 'In', values: [`n${node}`] }]];
  return { claim: `default/data-${at}`, isLocal: true, driver: undefined, affinity };
}

/** A group goes to zero. Half of its nodes have two local volumes each, and the others wait for a Job. */
async function withLocalVolumes(size: number): Promise<number> {
  const isKept = (at: number): boolean => at % 2 === 0;
  const nodes = each(size).map((at) => {
    const node = isKept(at) ? aNode(`n${at}`) : aCordonedNode(`n${at}`);
    return { ...node, labels: { ...node.labels, [HOSTNAME]: node.name } };
  });
  const volumes = each(size).map((at) => volumeOn(at - (at % 2), at));
  const pods = each(size).map((at) => ({
    ...podOf(`pod-${at}`, at, `owner-${at}`),
    ownerKind: isKept(at) ? 'StatefulSet' : 'Job',
  }));
  const calls = (): Partial<Cluster> => ({ listClaimedVolumes: async () => volumes });
  const { cpu, outcomes } = await measureQuietTick(
    { [OBJECT]: { ...SPEC, replicas: 0 } },
    { nodes, pods },
    RUNS.short,
    calls,
  );
  const { holds, drains } = outcomes[0]?.status ?? {};
  if (!holds?.length || !drains?.length) throw new Error('no node was kept, or none drains');
  return cpu;
}

/** A tenth of the nodes have been in a step for 20 minutes. Each has two replicas of a Deployment whose budget allows one move. */
async function inLongStep(size: number): Promise<number> {
  const going = size / 10;
  const pods = [
    ...each(2 * size).map((at) => podOf(`big-${at}`, at % size, 'big')),
    ...each(18 * size).map((at) => podOf(`pod-${at}`, going + (at % (size - going)), `owner-${Math.floor(at / 10)}`)),
    ...each(WEBHOOKS).map((at) => podOf(`hook-${at}`, size - 1 - at, `hook-${at}`)),
  ];
  const residents = groupBy(pods, ({ nodeName }) => nodeName);
  const inStep = (name: string): ObservedNode => {
    const node = aCordonedNode(name);
    const annotations = {
      ...node.annotations,
      ...stepAnnotations(residents.get(name) ?? []),
      [NODE_ANNOTATIONS.cordonedAt]: isoTime(ago(20)),
      [NODE_ANNOTATIONS.evictingSince]: isoTime(ago(19)),
      [NODE_ANNOTATIONS.awaitingSince]: isoTime(ago(2)),
    };
    return { ...node, annotations };
  };
  const allocatable = { cpu: '4', memory: '16Gi', pods: '110' };
  const nodes = each(size).map((at) => ({ ...(at < going ? inStep : aNode)(`n${at}`), allocatable }));
  const webhooks = each(WEBHOOKS).map((at) =>
    aWebhook({ name: `hook-${at}`, service: { namespace: 'default', name: 'hook', selector: { app: `hook-${at}` } } }),
  );
  const calls = (): Partial<Cluster> => {
    let evictions = 0;
    return {
      readPodWebhooks: async () => ({ webhooks, denied: [] }),
      evictPod: async () => (evictions++ === 0 ? 'evicted' : 'blocked'),
      patchNode: async (node) => node,
    };
  };
  const spec = { ...SPEC, replicas: 1, maxReplicas: size };
  const { cpu, outcomes } = await measureQuietTick({ [OBJECT]: spec }, { nodes, pods }, RUNS.long, calls);
  if (!outcomes[0]?.report.actions.some(({ kind }) => kind === 'pod-evicted'))
    throw new Error('the step has made no move');
  return cpu;
}

function podOf(name: string, node: number, ownerName: string): ObservedPod {
  return {
    ...{
      namespace: 'default',
      name,
      nodeName: `n${node}`,
      labels: { app: ownerName },
      ownerKind: 'ReplicaSet',
      ownerName,
    },
    ...{ phase: 'Running', ready: true, startedAt: ago(30), requests: { cpu: 50, memory: 0 } },
  };
}

function each(count: number): number[] {
  return [...Array(count).keys()];
}
