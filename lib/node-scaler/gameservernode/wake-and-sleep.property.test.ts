import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sized } from '../../../test/support/tries.ts';
import { cronTimes } from '../../cron/croner.ts';
import type { EpochMs } from '../../time.ts';
import type { Override } from './spec.ts';
import { maxReplicasAt, type Timetable, targetAt } from './target.ts';
import { planWake } from './wake-and-sleep.ts';

/** The wake starts at 1. The time 0 is the present if the caller's clock is fast. */
const TIMES = [0, 1, 2, 3, 4, 5, 6, 7] as EpochMs[];
const RUNS = { numRuns: sized(500, 50_000) };

const overrides = fc
  .tuple(fc.nat(5), fc.boolean(), fc.nat(3), fc.constantFrom(0, 0, 3), fc.integer({ min: 2, max: 5 }))
  .map(([replicas, floor, more, start, length]) => {
    const range = floor && { floor, maxReplicas: replicas + more };
    return { name: 'any', replicas, start, end: start + length, ...range } as Override;
  });
const wakes = fc
  .integer({ min: 2, max: 7 })
  .map((end) => ({ name: 'any', replicas: 3, floor: true, start: 1, end }) as Override);

const night = (...overrides: Override[]): Timetable => ({ replicas: 0, schedules: [], overrides });
const nodes = (spec: Timetable, at: EpochMs) => targetAt(spec, at, cronTimes).replicas;
const mostNodes = (spec: Timetable, at: EpochMs) => Math.max(nodes(spec, at), maxReplicasAt(spec, at, cronTimes) ?? 0);

function woken(wake: Override, earlier: Override, others: Override[], canSetAside: boolean): Timetable {
  const { override, setAside } = planWake(wake, earlier, night(earlier, ...others), canSetAside);
  return night(override, ...(setAside && canSetAside ? [setAside] : []), ...others);
}

it('berth scaler wake never results in fewer nodes than there would have been without it', () => {
  void fc.assert(
    fc.property(wakes, overrides, fc.array(overrides, { maxLength: 2 }), fc.boolean(), (wake, earlier, others, can) => {
      const [before, after] = [night(earlier, ...others), woken(wake, earlier, others, can)];
      for (const size of [nodes, mostNodes])
        expect(TIMES.filter((at) => size(after, at) < size(before, at))).toEqual([]);
    }),
    RUNS,
  );
});

it('berth scaler wake reaches its size even during a sleep override, and changes nothing after it expires', () => {
  void fc.assert(
    fc.property(wakes, overrides, (wake, earlier) => {
      const after = woken(wake, earlier, [], true);
      const isWrong = (at: EpochMs) =>
        at < wake.end ? nodes(after, at) < wake.replicas : nodes(after, at) !== nodes(night(earlier), at);
      expect(TIMES.slice(1).filter(isWrong)).toEqual([]);
    }),
    RUNS,
  );
});
