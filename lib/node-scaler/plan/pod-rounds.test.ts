import { expect, test } from 'vitest';
import {
  aGroup,
  ago,
  aNode,
  aPendingPod,
  aPool,
  aPoolNode,
  aPoolState,
  nodesInZones,
} from '../../../test/beds/scaler-plain.ts';
import type { WaitingPod } from '../fit/waiting-pods.ts';
import { planScaleUpRound } from './pod-rounds.ts';

const WEB = aPendingPod('web', {}, { since: ago(9) });
const DB = aPendingPod('db', { hasClaim: true }, { since: ago(9), volumeZones: ['b'] });

/** A round for one pod has left two empty nodes in zone a. */
function afterRound(pods: WaitingPod[], failures = 0) {
  const round = { at: ago(5), readyAt: ago(2), nodes: 2, pods: { count: 1, newest: ago(9) }, failures };
  const state = aPoolState({
    group: aGroup([], { launchZones: ['a', 'b'] }),
    memory: { podDemand: { asked: [], round } },
  });
  const pool = aPool(nodesInZones('aa').map((node) => aPoolNode(node.name, { node })));
  return planScaleUpRound([{ pods }], { used: 0, minNodes: 0, maxNodes: 10 }, state, pool);
}

test('a group gives up on a pod that leaves its nodes empty', () => {
  expect(afterRound([WEB]).givenUp).toMatchObject({ count: 1, probe: undefined });
});

test('pods that an older group has handed over begin a new round instead', () => {
  expect(afterRound([WEB, WEB])).toMatchObject({ givenUp: undefined, round: { pods: { count: 2 } } });
});

test('a group tries the zone of a volume although it has never had a node there', () => {
  expect(afterRound([DB])).toMatchObject({ givenUp: undefined, round: { failures: 1 } });
});

test('the wait for the first probe of that zone counts from the last order', () => {
  expect(afterRound([DB], 3).givenUp?.probe).toEqual({ zones: ['b'], count: 0, at: ago(5) });
});

test.each([
  [9, undefined],
  [10, 1],
])('after %i minutes without the GPUs of its new node, a group has given up on so many pods: %s', (minutes, count) => {
  const pods = [{ ...WEB, otherRequests: { 'nvidia.com/gpu': 1 } }];
  const node = { labels: {}, taints: [], cpu: 4000, memory: 1, pods: 10, devices: ['nvidia.com/gpu'] };
  const round = { at: ago(12), readyAt: ago(minutes), nodes: 1, pods: { count: 1, newest: ago(9) }, failures: 0 };
  const state = aPoolState({ memory: { podDemand: { asked: [], round } } });
  const pool = aPool([aPoolNode('n1', { node: aNode('n1', { createdAt: ago(11) }) })]);
  expect(planScaleUpRound([{ pods, node }], { used: 0, minNodes: 0, maxNodes: 10 }, state, pool).givenUp?.count).toBe(
    count,
  );
});
