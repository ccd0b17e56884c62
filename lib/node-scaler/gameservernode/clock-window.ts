import { shown } from '../../schema.ts';
import type { EpochMs } from '../../time.ts';
import type { CronTimes, ZonedCron } from './cron-times.ts';

/** A window that opens and closes at two times of the wall clock. */
export interface ClockWindow {
  readonly timezone: string;
  /** The days on which it opens. Undefined means every day. */
  readonly days?: string | undefined;
  readonly from: string;
  readonly to: string;
  /** The dates on which it does not open. It may still close on them. */
  readonly except?: readonly string[] | undefined;
}

const DAY_MINUTES = 24 * 60;
const HALF_DAY_MS = 12 * 3_600_000;

/** In the order of cron, which counts from Sunday. */
const DAYS = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];

/** Matches `Mon` or `Mon-Fri`. It allows only the whitespace that `\s` matches in the API server's validation. */
const DAY_OR_RANGE = /^[ \t\n\f\r]*([a-z]+)[ \t\n\f\r]*(?:-[ \t\n\f\r]*([a-z]+)[ \t\n\f\r]*)?$/i;

function dayOf(name: string): number {
  return DAYS.findIndex((day) => [day, day.slice(0, 3)].includes(name.toLowerCase()));
}

/** The days of `Mon` or `Fri-Mon`. Empty if `part` is neither a day nor a range. */
function daysIn(part: string): number[] {
  const [, from = '', to = from] = DAY_OR_RANGE.exec(part) ?? [];
  const [first, last] = [dayOf(from), dayOf(to)];
  if (first === -1 || last === -1) return [];
  return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, later) => (first + later) % 7);
}

/** The problem with `days`, as a sentence that says what was expected. Undefined if there is none. */
export function daysProblem(days: string): string | undefined {
  const wrong = days.split(',').find((part) => daysIn(part).length === 0);
  if (wrong === undefined) return undefined;
  return `expected days from Mon to Sun, or ranges such as Mon-Fri, separated by commas, got ${shown(wrong)}`;
}

/** The minutes since midnight of a time from `0:00` to `24:00`. NaN for any other text. */
export function minutesOf(time: string): number {
  const [, hours, minutes] = /^(\d\d?):([0-5]\d)$/.exec(time) ?? [];
  const sum = Number(hours) * 60 + Number(minutes);
  return sum <= DAY_MINUTES ? sum : Number.NaN;
}

interface WindowCrons {
  readonly opens: ZonedCron;
  readonly closes: ZonedCron;
  /** The length of the window on a day on which the clocks do not change. */
  readonly lengthMs: number;
}

/** Caches each window's cron expressions, because the cache of start times is keyed by object identity. */
const CRON_CACHE = new WeakMap<ClockWindow, WindowCrons>();

/**
 * Converts a window's opening and closing times to cron expressions, so that both forms handle daylight saving time
 * alike.
 */
export function windowCronsOf(window: ClockWindow): WindowCrons {
  const known = CRON_CACHE.get(window);
  if (known !== undefined) return known;
  const { timezone, except, days = 'Sun-Sat' } = window;
  const weekdays = [...new Set(days.split(',').flatMap(daysIn))];
  const cronAt = (minutes: number): ZonedCron => {
    const on = weekdays.map((day) => (day + Math.floor(minutes / DAY_MINUTES)) % 7);
    return { timezone, cron: `${minutes % 60} ${Math.floor(minutes / 60) % 24} * * ${on.join(',')}` };
  };
  const [from, to] = [minutesOf(window.from), minutesOf(window.to)];
  const end = to < from ? to + DAY_MINUTES : to;
  const edges = { opens: { ...cronAt(from), except }, closes: cronAt(end), lengthMs: (end - from) * 60_000 };
  CRON_CACHE.set(window, edges);
  return edges;
}

/** When the last window that opens at or before `until` closes. Undefined if that is not after `now`. */
export function closingTimeOf(
  window: ClockWindow,
  now: EpochMs,
  until: EpochMs,
  times: CronTimes,
): EpochMs | undefined {
  const { opens, closes, lengthMs } = windowCronsOf(window);
  const start = times.last(opens, (now - lengthMs - HALF_DAY_MS) as EpochMs, until);
  if (start === undefined) return undefined;
  // Search from half a day before the expected end, and not from the start. Daylight saving time can move a 2:30 start
  // to 3:30, past a 3:00 end, and the next end would then be that of another day.
  const end = times.next(closes, (start + lengthMs - HALF_DAY_MS) as EpochMs);
  return end !== undefined && end > now ? end : undefined;
}
