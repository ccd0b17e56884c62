import { expect, test } from 'vitest';
import { aGroup, aPendingPod, aPoolState, aSnapshot, nodesInZones } from '../../../test/beds/scaler-plain.ts';
import { planIncreases, sumOfGroups } from './node-groups.ts';
import { classify } from './node-pool.ts';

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
