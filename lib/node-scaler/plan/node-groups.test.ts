import { expect, test } from 'vitest';
import { aGroup, ago, aNode, aPendingPod, aPool, aPoolNode, aPoolState } from '../../../test/beds/scaler-plain.ts';
import { sumOfGroups } from '../state/node-groups.ts';
import { lateNodesIn } from './node-groups.ts';

test.each<[string, boolean, { hasClaim?: boolean; ownerKind?: string; min?: number; strands?: boolean }]>([
  ['has no volume', true, { hasClaim: false }],
  ['has a volume', false, {}],
  ['has a volume, but the other runs a Job', true, { ownerKind: 'Job' }],
  ['has a volume, but the other group is at its minimum', true, { min: 1 }],
  ['has a volume, but no room for the pod of the other', true, { strands: true }],
])(
  'a late node that %s goes first: %s',
  (_, expected, { hasClaim = true, ownerKind = 'ReplicaSet', min = 0, strands = false }) => {
    const late = aPoolNode('n1', {
      node: aNode('n1', { createdAt: ago(1) }),
      plainPods: [aPendingPod('db', { hasClaim })],
    });
    const other = aPoolNode('n2', { plainPods: [aPendingPod('app', { ownerKind, phase: 'Running' })] });
    const group = sumOfGroups(new Map(Object.entries({ spot: aGroup(['n1']), steady: aGroup(['n2'], { min }) })));
    const ledger = { ...aPoolState().ledger, unmetOrders: [{ group: 'spot', since: ago(30) }] };
    expect(lateNodesIn(aPoolState({ group, ledger }), aPool([late, other]), () => strands)(late)).toBe(expected);
  },
);

test.each([
  [true, true],
  [false, undefined],
])('several groups reuse machines if one of them does: %s', (reusesMachines, expected) => {
  const parts = { warm: aGroup(['n1'], { reusesMachines }), plain: aGroup(['n2']) };
  expect(sumOfGroups(new Map(Object.entries(parts))).reusesMachines).toBe(expected);
});
