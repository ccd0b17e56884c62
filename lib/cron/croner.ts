import { Cron } from 'croner';
import { isUnrestricted } from '../node-scaler/gameservernode/cron-expression.ts';
import type { CronTimes, ZonedCron } from '../node-scaler/gameservernode/cron-times.ts';
import { parseDateRange } from '../node-scaler/gameservernode/skipped-dates.ts';
import { type EpochMs, isoTime } from '../time.ts';
import { dateAt, instantOf, isTimezone, offsetAt, type WallMs } from './time-zones.ts';

const DAY_MS = 24 * 3600 * 1000;
const MINUTE_MS = 60_000;

/**
 * Finds the starts of schedules with croner and the time zones of Node.js. Croner only sees local times, as if they
 * were in UTC; this file converts them to instants. Croner's own time zones skip local times that do not exist, and
 * return both instants of those that occur twice, if the expression has a wildcard.
 */
export const cronTimes: CronTimes = {
  hasZone: isTimezone,
  dateAt,

  last(schedule, after, until) {
    // Asked first, because croner searches backwards for centuries if a schedule starts rarely or never.
    const first = nextStart(schedule, after);
    if (first === undefined || first > until) return undefined;
    const { timezone } = schedule;
    const pattern = patternOf(schedule);
    const offsets = [offsetAt(until, timezone), offsetAt((until - DAY_MS) as EpochMs, timezone)];
    // In the hour that occurs twice, the clock shows earlier times than it did before.
    let wall: WallMs | undefined = (until + Math.max(...offsets) + 1_000) as WallMs;
    const smallest = Math.min(...offsets);
    let best: EpochMs | undefined;
    for (;;) {
      wall = previous(pattern, wall);
      // Earlier local times cannot give a later instant, whatever gap they fall into.
      if (wall === undefined || wall - smallest <= (best ?? after)) return best;
      const start = instantOf(wall, timezone);
      if (start > after && start <= until && start > (best ?? after)) best = start;
    }
  },

  next: nextStart,
};

/** A period without a start, from `from` until the next start `at`. Undefined `at`: there is none. */
interface Pause {
  readonly from: EpochMs;
  readonly at: EpochMs | undefined;
}

/**
 * The last pause found for each schedule. Croner needs ten milliseconds to find that 30 February never comes, and the
 * next change of a target asks for that hundreds of times. One object must not use up the time of all others.
 */
const PAUSES = new Map<string, Pause>();
const MOST_PAUSES = 5_000;

function nextStart(schedule: ZonedCron, after: EpochMs): EpochMs | undefined {
  const key = `${schedule.timezone} ${schedule.cron} ${schedule.except ?? ''}`;
  const known = PAUSES.get(key);
  if (known && known.from <= after && (known.at === undefined || after < known.at)) return known.at;
  const at = searchNext(schedule, after);
  if (PAUSES.size >= MOST_PAUSES) PAUSES.clear();
  PAUSES.set(key, { from: after, at });
  return at;
}

function searchNext(schedule: ZonedCron, after: EpochMs): EpochMs | undefined {
  const { timezone } = schedule;
  const pattern = patternOf(schedule);
  const offset = Math.min(offsetAt(after, timezone), offsetAt((after - DAY_MS) as EpochMs, timezone));
  let wall: WallMs | undefined = (after + offset - MINUTE_MS) as WallMs;
  let best: EpochMs | undefined;
  for (;;) {
    wall = following(pattern, wall);
    if (wall === undefined) return best;
    const start = instantOf(wall, timezone);
    if (start > after && (best === undefined || start < best)) best = start;
    // A local time in a gap is moved forward, past later local times. Once a start was not moved, all further ones
    // are later.
    if (best !== undefined && start >= best && start + offsetAt(start, timezone) === wall) return best;
  }
}

interface Pattern {
  readonly matches: Cron;
  /** The periods whose matches are skipped. `end` is the midnight after the last date. */
  readonly skipped: readonly { readonly start: number; readonly end: number }[];
}

function patternOf({ cron, except = [] }: ZonedCron): Pattern {
  // Croner takes only a lone star for an unrestricted field.
  const fields = cron
    .trim()
    .split(/\s+/)
    .map((field) => (isUnrestricted(field) ? '*' : field));
  // Croner accepts Sunday at the end of a range only as 7.
  const pattern = fields.join(' ').replace(/-SUN/gi, '-7');
  return {
    matches: new Cron(pattern, { mode: '5-part', timezone: 'UTC', paused: true }),
    skipped: except
      .map(parseDateRange)
      .map(({ first, last }) => ({ start: Date.parse(first), end: Date.parse(last) + DAY_MS })),
  };
}

/** The last match before `wall` that is not skipped, in whole seconds. */
function previous(pattern: Pattern, wall: WallMs): WallMs | undefined {
  const match = pattern.matches.previousRuns(1, new Date(wall))[0]?.getTime() as WallMs | undefined;
  const period = skippedPeriod(pattern, match);
  return period ? previous(pattern, period.start as WallMs) : match;
}

function following(pattern: Pattern, wall: WallMs): WallMs | undefined {
  const match = pattern.matches.nextRun(new Date(wall))?.getTime() as WallMs | undefined;
  const period = skippedPeriod(pattern, match);
  return period ? following(pattern, (period.end - 1_000) as WallMs) : match;
}

function skippedPeriod({ skipped }: Pattern, wall: WallMs | undefined): Pattern['skipped'][number] | undefined {
  return wall === undefined ? undefined : skipped.find(({ start, end }) => start <= wall && wall < end);
}

/** Returns the date in `zone` at `instant`, such as `2027-12-24`. */
export function localDate(instant: EpochMs, zone: string): string {
  return isoTime((instant + offsetAt(instant, zone)) as EpochMs).slice(0, 10);
}
