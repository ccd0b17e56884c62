import { describe, expect, test } from 'vitest';
import type { EpochMs } from '../../time.ts';
import type { Override, Schedule } from '../gameservernode/spec.ts';
import type { Group } from '../state/observation.ts';
import { limitWarnings } from './warnings.ts';

const NOW = Date.UTC(2027, 0, 1) as EpochMs;
const GROUP: Group = { steady: true, desired: 2, min: 2, max: 10, instances: new Map(), terminateSuspended: false };

function schedule(name: string, replicas: number): Schedule {
  return { name, replicas, timezone: 'UTC', cron: '0 17 * * FRI', durationMinutes: 60, leadSeconds: 0 };
}

function override(name: string, replicas: number, end: number = NOW + 1): Override {
  return { name, replicas, start: (NOW - 60_000) as EpochMs, end: end as EpochMs };
}

const spec = (replicas: number, schedules: Schedule[] = [], overrides: Override[] = []) => ({
  replicas,
  schedules,
  overrides,
});

describe('warnings about the limits of a group', () => {
  test('are empty if all targets lie within the limits', () => {
    const within = spec(2, [schedule('evening', 10)], [override('launch', 5)]);
    expect(limitWarnings(within, GROUP, NOW)).toEqual([]);
  });

  test('name the targets above the maximum, with their replicas and the limit', () => {
    const above = spec(3, [schedule('evening', 12), schedule('noon', 4)], [override('launch', 40)]);
    expect(limitWarnings(above, GROUP, NOW)).toEqual([
      'the spec asks for more nodes than the group\'s maximum of 10: schedule "evening" (12), override "launch" (40). The node group stops at 10 nodes: raise the maximum, or ask for fewer',
    ]);
  });

  test('name targets below the minimum too', () => {
    const both = spec(0, [schedule('evening', 11)]);
    expect(limitWarnings(both, GROUP, NOW)).toEqual([
      expect.stringContaining('maximum of 10: schedule "evening" (11).'),
      "the spec asks for fewer nodes than the group's minimum of 2: replicas (0). The node group keeps 2 nodes. If all should sleep, set the minimum to 0",
    ]);
  });

  test('fit many schedules into one sentence', () => {
    const windows = Array.from({ length: 50 }, (_, at) => schedule(`w${at}`, 11 + at));
    const [warning = '', ...more] = limitWarnings(spec(2, windows), GROUP, NOW);
    expect(more).toEqual([]);
    expect(warning).toContain('schedule "w4" (15) and 45 more.');
    expect(warning.length).toBeLessThan(400);
  });

  test('leave out an override from the millisecond at which it ends', () => {
    const warningsAt = (end: number) => limitWarnings(spec(2, [], [override('launch', 40, end)]), GROUP, NOW);
    expect(warningsAt(NOW)).toEqual([]);
    expect(warningsAt(NOW + 1)).toHaveLength(1);
  });

  test('are empty if there are no limits, or if EKS has not reported them yet', () => {
    const above = spec(50, [schedule('evening', 60)]);
    expect(limitWarnings(above, undefined, NOW)).toEqual([]);
    expect(limitWarnings(above, { ...GROUP, steady: false, min: 0, max: 0 }, NOW)).toEqual([]);
    expect(limitWarnings(above, { ...GROUP, steady: false }, NOW)).toHaveLength(1);
  });
});
