import { expect, test } from 'vitest';
import { aGroup, ago, aNode, aPendingPod, aPool, aPoolNode, aPoolState } from '../../../test/beds/scaler-plain.ts';
import { lateNodesIn, sumOfGroups } from './node-groups.ts';

test.each([
  ['has no volume', true, false, 'ReplicaSet'],
  ['has a volume', false, true, 'ReplicaSet'],
  ['has a volume, but the other runs a Job', true, true, 'Job'],
])('a late node that %s goes first: %s', (_, expected, hasClaim, ownerKind) => {
  const late = aPoolNode('n1', {
    node: aNode('n1', { createdAt: ago(1) }),
    plainPods: [aPendingPod('db', { hasClaim })],
  });
  const other = aPoolNode('n2', { plainPods: [aPendingPod('app', { ownerKind, phase: 'Running' })] });
  const group = sumOfGroups(new Map(Object.entries({ spot: aGroup(['n1']), steady: aGroup(['n2']) })));
  const ledger = { ...aPoolState().ledger, unmetOrders: [{ group: 'spot', since: ago(30) }] };
  expect(lateNodesIn(aPoolState({ group, ledger }), aPool([late, other]))(late)).toBe(expected);
});
