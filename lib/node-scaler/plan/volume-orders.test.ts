import { expect, test } from 'vitest';
import { aGroup, ago, aPendingPod, aPoolState, aSnapshot, nodesInZones } from '../../../test/beds/scaler-plain.ts';
import { sumOfGroups } from '../state/node-groups.ts';
import { classify } from '../state/node-pool.ts';
import { planIncreases } from './node-groups.ts';
import { withoutFailingOrders } from './volume-orders.ts';

test.each([
  ['orders from its first group without volumes', '', {}, { first: 3 }],
  ['orders from the group that has the zone of a volume', 'b', {}, { first: 2, second: 1 }],
  ['orders as many there as the volumes need', 'bbbbb', {}, { first: 1, second: 2 }],
  ['prefers the first group that has the zone', 'a', {}, { first: 3 }],
  ['counts a machine that is starting there', 'b', { desired: 1 }, { first: 3 }],
  ['stays within the maximum of that group', 'bbbbb', { max: 1 }, { first: 2, second: 1 }],
])('a list %s', (_, volumes, second, expected) => {
  const pods = [...volumes].map((zone) => aPendingPod('db', { hasClaim: true }, { volumeZones: [zone] }));
  const parts = {
    first: aGroup(['n1'], { launchZones: ['a'] }),
    second: aGroup([], { launchZones: ['a', 'b'], ...second }),
  };
  const group = sumOfGroups(new Map(Object.entries(parts)));
  const state = aPoolState({ group, snapshot: aSnapshot({ nodes: nodesInZones('a'), pods }) });
  expect(planIncreases(state, 3, 0, classify(state)).planned).toMatchObject(
    Object.entries(expected).map(([part, by]) => ({ order: { part, by } })),
  );
});

test.each([
  ['sets aside a pod that needs its failing second group', 'b', 1, [0, 1]],
  ['no longer counts that machine after joinSeconds', 'b', 15, [0, 0]],
  ['keeps a pod that its first group can run', 'a', 1, [1, 0]],
])('a list %s', (_, zone, minutes, expected) => {
  const short = (launchZones: string[]) => aGroup([], { launchZones, desired: 2, shortage: 'no capacity' });
  const group = sumOfGroups(new Map(Object.entries({ first: short(['a']), second: short(['a', 'b']) })));
  const ledger = { ...aPoolState().ledger, unmetOrders: [{ group: 'second', since: ago(minutes) }] };
  const waiting = [{ pods: [aPendingPod('db', {}, { volumeZones: [zone] })] }];
  const { pods, failing } = withoutFailingOrders(waiting, aPoolState({ group, ledger }));
  expect([pods.length, failing]).toEqual(expected);
});

test.each([
  ['can launch', 2, {}],
  ['is full', 0, { max: 0 }],
  ['is suspended', 0, { replacementSuspended: ['Launch'] }],
])('if the first group %s, other pods pass over %i failing machines of the second', (_, expected, first) => {
  const parts = { first: aGroup([], first), second: aGroup([], { desired: 2, shortage: 'full subnet' }) };
  const state = aPoolState({ group: sumOfGroups(new Map(Object.entries(parts))) });
  expect(withoutFailingOrders([{ pods: [aPendingPod('web')] }], state).failing).toBe(expected);
});
