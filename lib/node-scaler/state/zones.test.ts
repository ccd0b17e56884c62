import { expect, test } from 'vitest';
import { aGroup } from '../../../test/beds/scaler-plain.ts';
import { underfullZones } from './zones.ts';

test.each([
  ['aab', 'InService', ['c']],
  ['aab', 'Terminating:Wait', []],
  ['caab', 'InService', []],
  ['caab', 'Terminating:Wait', ['c']],
])(
  'with machines in the zones %s, the first of which is %s, a rebalancing would grow %j',
  (zones, first, underfull) => {
    const ofInstances = new Map([...zones].map((zone, at) => [`i-${at}`, zone]));
    const instances = new Map([...ofInstances.keys()].map((id, at) => [id, at === 0 ? first : 'InService']));
    expect(underfullZones(aGroup([], { instances, zones: { enabled: ['a', 'b', 'c'], ofInstances } }))).toEqual(
      underfull,
    );
  },
);
