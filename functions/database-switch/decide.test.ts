import { expect, test } from 'vitest';
import { decide, isInStep, type Outcome } from './decide.ts';

/** A cluster's status is followed by those of its instances. */
function statusesOf(text: string) {
  const [own = '', ...instances] = text.split(' ');
  return { own, instances };
}

test.each([
  ['available', 'stop', 'running'],
  ['stopped', 'asleep', 'start'],
  ['stopping', 'asleep', 'down'],
  ...['backing-up', 'maintenance', 'modifying', 'rebooting', 'upgrading'].map((status) => [status, 'busy', 'running']),
  ...['starting', 'creating', 'deleting'].map((status) => [status, 'busy', 'down']),
  ...['failed', 'incompatible-network', 'insufficient-capacity', 'storage-full'].map((status) => [
    status,
    'broken',
    'down',
  ]),
  ['available available available', 'stop', 'running'],
  ['stopped stopped incompatible-parameters', 'asleep', 'start'],
  ['available starting', 'busy', 'down'],
  ['available incompatible-network', 'broken', 'down'],
  ['available available incompatible-parameters', 'broken', 'running'],
  ['available available creating', 'busy', 'running'],
  ['stopping available stopping', 'asleep', 'down'],
  ['migration-failed available', 'broken', 'down'],
])('a database that is %s has the outcome %s if all groups sleep, and %s if one is awake', (is, asleep, awake) => {
  expect(decide(['asleep', 'asleep'], statusesOf(is))).toBe(asleep);
  expect(decide(['asleep', 'awake'], statusesOf(is))).toBe(awake);
});

test.each([
  ['asleep', 'available', 'group-missing'],
  ['asleep', 'stopped', 'group-missing'],
  ['awake', 'available', 'group-missing'],
  ['awake', 'stopped', 'start'],
] as const)(
  'if one group is missing and the other is %s, a database that is %s has the outcome %s',
  (other, is, outcome) => {
    expect(decide([undefined, other], statusesOf(is))).toBe(outcome);
  },
);

test('only a database that follows its groups, or is merely busy, keeps the alarm quiet', () => {
  const all: Outcome[] = ['stop', 'asleep', 'busy', 'broken', 'start', 'down', 'running', 'group-missing'];
  expect(all.filter(isInStep)).toEqual(['stop', 'asleep', 'busy', 'running']);
});
