import type { Timeline } from '../../../node-scaler/gameservernode/timeline.ts';

const HOUR_MS = 3_600_000;

/** The machines of a timetable beside those of a pool that stays at its peak. Times to drain are not counted. */
export interface Savings {
  readonly machineHours: number;
  /** The largest target within the period. */
  readonly peak: number;
  readonly machineHoursAtPeak: number;
  /** In the currency of the price; left out without one. */
  readonly money?: { readonly cost: number; readonly costAtPeak: number; readonly saved: number };
}

/** @param price of one machine for an hour */
export function savingsOf({ from, until, start, changes }: Timeline, price?: number): Savings {
  const steps = [{ at: from, target: start }, ...changes].filter(({ at }) => at < until);
  const hoursOf = (nth: number) => ((steps[nth + 1]?.at ?? until) - (steps[nth]?.at ?? until)) / HOUR_MS;
  const hours = steps.reduce((sum, { target }, nth) => sum + target.replicas * hoursOf(nth), 0);
  const peak = steps.reduce((most, { target }) => Math.max(most, target.replicas), 0);
  const atPeak = (peak * (until - from)) / HOUR_MS;
  const savings = { machineHours: hundredths(hours), peak, machineHoursAtPeak: hundredths(atPeak) };
  if (price === undefined) return savings;
  const [cost, costAtPeak] = [hundredths(hours * price), hundredths(atPeak * price)];
  return { ...savings, money: { cost, costAtPeak, saved: hundredths(costAtPeak - cost) } };
}

export interface PoolHours {
  readonly awake: number;
  readonly asleep: number;
}

/** @param timeline of a NodePool, with the targets 0 and 1 */
export function poolHoursOf(timeline: Timeline): PoolHours {
  const awake = savingsOf(timeline).machineHours;
  return { awake, asleep: hundredths((timeline.until - timeline.from) / HOUR_MS - awake) };
}

export function hundredths(value: number): number {
  return Math.round(value * 100) / 100;
}
