import { windowCronsOf } from './clock-window.ts';
import { weekValuesOf } from './cron-expression.ts';
import type { Schedule } from './spec.ts';
import { followsPods, type Timetable } from './target.ts';

/** A schedule that never changes the target, and the larger ones that are open at its times. */
export interface Overruled {
  readonly name: string;
  readonly by: readonly string[];
}

/**
 * Finds the schedules that larger ones make useless. It compares weeks on the wall clock, so that the answer is the same
 * all year and costs no search for starts. Therefore it sees only larger schedules that are weekly and in the same zone.
 */
export function overruledSchedules(spec: Timetable): Overruled[] {
  const { replicas: base, schedules } = spec;
  const weeks = schedules.filter(({ suspend }) => !suspend).map(weekOf);
  return weeks.flatMap(({ schedule, open }): Overruled[] => {
    const larger = weeks.filter(
      (other) => other.isWeekly && overrules(other.schedule, schedule) && (other.open & open) !== 0n,
    );
    const uncoveredMinutes = larger.reduce((left, other) => left & ~other.open, open);
    // A schedule also has no effect if, whenever no larger one is open, it only repeats `spec.replicas`.
    const repeatsBase =
      schedule.replicas === base &&
      ![spec, schedule].some(followsPods) &&
      weeks.every((other) => other.schedule.replicas >= base);
    if (larger.length === 0 || (uncoveredMinutes !== 0n && !repeatsBase)) return [];
    return [{ name: schedule.name, by: larger.map((other) => other.schedule.name) }];
  });
}

function overrules(schedule: Schedule, other: Schedule): boolean {
  const maxNodesOf = ({ replicas, maxReplicas = replicas }: Schedule): number => maxReplicas;
  const isSameZone = schedule.timezone.toLowerCase() === other.timezone.toLowerCase();
  return isSameZone && schedule.replicas > other.replicas && maxNodesOf(schedule) >= maxNodesOf(other);
}

interface Week {
  readonly schedule: Schedule;
  /** A bit for each minute of a week in which the schedule can be open. */
  readonly open: bigint;
  /** True if it is open at these times in every week. */
  readonly isWeekly: boolean;
}

const WEEK_MINUTES = 7 * 24 * 60;
const WHOLE_WEEK = ones(WEEK_MINUTES);

function ones(count: number): bigint {
  return (1n << BigInt(count)) - 1n;
}

/** The minutes of a week in which a schedule is open. Keep this consistent with `closingOf` in `target.ts`. */
function weekOf(schedule: Schedule): Week {
  const [cron, length] =
    schedule.cron === undefined
      ? [windowCronsOf(schedule).opens.cron, windowCronsOf(schedule).lengthMs / 60_000]
      : [schedule.cron, schedule.durationMinutes];
  const { minutes, hours, weekdays, isWeekly } = weekValuesOf(cron);
  const lead = Math.ceil(schedule.leadSeconds / 60);
  const window = repeated(ones(Math.min(lead + length, WEEK_MINUTES)), [WEEK_MINUTES - lead], 1);
  const day = repeated(repeated(window, minutes, 1), hours, 60);
  return { schedule, open: repeated(day, weekdays, 24 * 60), isWeekly: isWeekly && !schedule.except?.length };
}

/** Combines copies of the bit mask `open`, each shifted by one of `delays`, wrapping around at the end of the week. */
function repeated(open: bigint, delays: readonly number[], unitMinutes: number): bigint {
  const joined = delays.reduce((sum, delay) => sum | (open << BigInt(delay * unitMinutes)), 0n);
  return (joined & WHOLE_WEEK) | (joined >> BigInt(WEEK_MINUTES));
}
