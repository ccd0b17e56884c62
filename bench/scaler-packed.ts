import type { ObservedPod } from '../lib/node-scaler/state/observation.ts';
import { aNode, OBJECT } from '../test/beds/scaler-plain.ts';
import { clock, type Measure } from './figure.ts';
import { measureQuietTick } from './scaler-quiet-tick.ts';

const PODS_ON_A_NODE = 30;

/** Compares the ticks of two groups with `maxReplicas`, in which each node has one pod that fits on no other. */
export async function packed(): Promise<Measure[]> {
  const [large, small] = [await leastCpuTime(1_000), await leastCpuTime(100)];
  const name = 'CPU time for each pod if no node can go, with 1,000 nodes against 100';
  return [clock(name, large / small / 10, { unit: 'times', atMost: 1.5 })];
}

async function leastCpuTime(size: number): Promise<number> {
  const allocatable = { cpu: '4', memory: '16Gi', pods: '110' };
  const nodes = Array.from({ length: size }, (_, at) => aNode(`n${at}`, { allocatable }));
  const pods = Array.from(
    { length: size * PODS_ON_A_NODE },
    (_, at): ObservedPod => ({
      namespace: 'default',
      name: `pod-${at}`,
      nodeName: `n${at % size}`,
      labels: {},
      ownerKind: 'ReplicaSet',
      ownerName: `owner-${Math.floor(at / 10)}`,
      phase: 'Running',
      ready: true,
      requests: { cpu: at < size ? 2100 : 10, memory: 0 },
    }),
  );
  const spec = { replicas: 1, maxReplicas: size, provider: 'eks', config: { nodegroup: 'games' } };
  const { cpu, outcomes } = await measureQuietTick({ [OBJECT]: spec }, { nodes, pods });
  if (!JSON.stringify(outcomes[0]?.status).includes('fits on no other node')) throw new Error('no node was tried');
  return cpu;
}
