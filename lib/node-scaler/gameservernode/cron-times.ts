import type { EpochMs } from '../../time.ts';

/**
 * Finds the times at which schedules start. The pure code needs this interface, because it may take neither cron nor
 * time zones from a library or the machine. A start is the instant of a local time that matches the five-field
 * expression. A local time that does not exist is moved forward by the gap. If a local time occurs twice, the first
 * one counts.
 */
export interface CronTimes {
  /** True if `zone` is a known time zone, such as `Europe/Berlin`. */
  hasZone(zone: string): boolean;
  /** The date that calendars in `zone` show at `instant`, such as `2027-12-24`. */
  dateAt(instant: EpochMs, zone: string): string;
  /** The last start after `after` and up to `until`. Undefined if there is none. */
  last(schedule: ZonedCron, after: EpochMs, until: EpochMs): EpochMs | undefined;
  /** The first start after `after`. Undefined if there is none. */
  next(schedule: ZonedCron, after: EpochMs): EpochMs | undefined;
}

export interface ZonedCron {
  /** Five fields, checked by `cronProblem`. */
  readonly cron: string;
  readonly timezone: string;
  /** Local dates on which a match is not a start, checked by `exceptProblems`. */
  readonly except?: readonly string[] | undefined;
}
