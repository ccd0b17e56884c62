import { expect, test } from 'vitest';
import { aGroup, aPendingPod, aPoolState, aSnapshot, NOW, nodesInZones } from '../../../test/beds/scaler-plain.ts';
import { memorySchema } from '../state/memory.ts';
import { classify } from '../state/node-pool.ts';
import type { ObservedPod, PoolState } from '../state/observation.ts';
import { countNodesFor } from './packing.ts';
import { podsThatNeedNodes, waitingPodsOf } from './waiting-pods.ts';

const GPU = 'nvidia.com/gpu';
const DISK = 'ephemeral-storage';
const PAGES = 'hugepages-2Mi';
const build = (amount: number, resource = DISK) => aPendingPod('build', { otherRequests: { [resource]: amount } });
const job = (gpus: number) =>
  aPendingPod('job', { otherRequests: { [GPU]: gpus } }, { message: `1 Insufficient ${GPU}.` });
const db = (zone: string) => aPendingPod('db', { hasClaim: true }, { volumeZones: [zone] });
const WEB = aPendingPod('web', { requests: { cpu: 3000, memory: 0 } });
const HALF = aPendingPod('api', { requests: { cpu: 2000, memory: 0 } });

/** @param gpus of each node that the group has */
function nodesFor(pods: ObservedPod[], gpus = [0], memory: PoolState['memory'] = {}) {
  const nodes = nodesInZones('a'.repeat(gpus.length)).map((node, at) => ({
    ...node,
    allocatable: { cpu: '4', [GPU]: String(gpus[at]), [DISK]: '18', [PAGES]: '4' },
  }));
  const group = aGroup(
    nodes.map(({ name }) => name),
    { launchZones: ['a', 'b'] },
  );
  const state = aPoolState({ snapshot: aSnapshot({ nodes, pods }), group, memory });
  return countNodesFor(podsThatNeedNodes(waitingPodsOf(state, classify(state))));
}

test.each([
  ['volumes in one zone share a node', [db('b'), db('b')], 1],
  ['volumes in two zones need two nodes', [db('a'), db('b')], 2],
  ['a volume shares a node with a pod that needs no zone', [WEB, db('b')], 1],
  ['larger pods do not crowd volumes onto further nodes', [HALF, HALF, db('a'), db('b')], 2],
  ['volumes fill the gaps beside large pods', [WEB, WEB, db('a'), db('a')], 2],
  ['a volume in a zone that the group lacks gets no node', [db('c')], 0],
])('%s', (_, pods, expected) => {
  expect(nodesFor(pods)).toBe(expected);
});

test.each([
  ['each GPU runs one pod', [job(1), job(1), job(1)], [1], 3],
  ['pods that differ only in their GPUs are counted apart', [job(1), job(2), job(2)], [2], 3],
  ['several pods use up the GPUs of their node', [job(2), job(2), job(1)], [4], 2],
  ['a pod that needs more GPUs than a node has gets no node', [job(4)], [1], 0],
  ['a node whose device plugin has not started is no template', [job(1), job(1)], [0, 1], 2],
  ['nor does it count through another pod', [WEB, job(1), job(1), job(1)], [0, 2], 2],
])('%s', (_, pods, gpus, expected) => {
  expect(nodesFor(pods, gpus)).toBe(expected);
});

test.each([
  ['each disk holds one build', [build(10), build(10), build(10)], 3],
  ['pods that differ only in their disk are counted apart', [build(1), build(10), build(10)], 2],
  ['huge pages are counted too', [build(3, PAGES), build(3, PAGES)], 2],
  ['pods that need more disk than a node has try one machine', [build(30), build(30)], 1],
  ['so do those whose huge pages no node has', [build(1, 'hugepages-1Gi')], 1],
])('%s', (_, pods, expected) => {
  expect(nodesFor(pods)).toBe(expected);
});

test.each([
  [undefined, 1],
  [{ [GPU]: 1 }, 3],
])('a stored template with the amounts %j gives three GPU pods %i nodes', (deviceCounts, expected) => {
  const node = { labels: {}, taints: [], cpu: 4000, memory: 1, pods: 10, devices: [GPU], deviceCounts };
  const memory = memorySchema.parse({ podDemand: { asked: [], model: { node, at: NOW } } });
  expect(nodesFor([job(1), job(1), job(1)], [], memory)).toBe(expected);
});
