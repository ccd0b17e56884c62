import { type EpochMs, isoTime } from '../time.ts';

/** Converts between instants and local times, with the time zones of Node.js. */

const DAY_MS = 24 * 3600 * 1000;

/** A local date and time, stored as the instant at which a clock in UTC shows it. */
export type WallMs = number & { readonly __unit: 'wall-ms' };

export function isTimezone(zone: string): boolean {
  // Intl accepts an offset such as +02:00. It is not a time zone, because it has no daylight saving time.
  if (/^[+-]/.test(zone)) return false;
  try {
    return formatOf(zone) !== undefined;
  } catch {
    return false;
  }
}

/** The date that calendars in `zone` show at `instant`, such as `2027-12-24`. */
export function dateAt(instant: EpochMs, zone: string): string {
  return isoTime((instant + offsetAt(instant, zone)) as EpochMs).slice(0, 10);
}

export function nextDate(date: string): string {
  return isoTime((Date.parse(date) + DAY_MS) as EpochMs).slice(0, 10);
}

export function startOfDate(date: string, zone: string): EpochMs {
  return instantOf(Date.parse(date) as WallMs, zone);
}

/**
 * The instant at which clocks in `zone` show `wall`. Follows Temporal's "compatible" mode, which is the rule of RFC
 * 5545.
 */
export function instantOf(wall: WallMs, zone: string): EpochMs {
  const before = offsetAt((wall - DAY_MS) as EpochMs, zone);
  const after = offsetAt((wall + DAY_MS) as EpochMs, zone);
  const candidates = [wall - before, wall - after].sort((a, b) => a - b) as EpochMs[];
  const exact = candidates.find((instant) => instant + offsetAt(instant, zone) === wall);
  return exact ?? ((wall - before) as EpochMs);
}

/** Milliseconds by which clocks in `zone` are ahead of UTC at `instant`. */
export function offsetAt(instant: EpochMs, zone: string): number {
  const parts = formatOf(zone).formatToParts(instant);
  const part = (type: Intl.DateTimeFormatPartTypes) => Number(parts.find((one) => one.type === type)?.value);
  const [month, day, hour] = [part('month') - 1, part('day'), part('hour')];
  const shown = Date.UTC(part('year'), month, day, hour, part('minute'), part('second'));
  return shown - Math.floor(instant / 1000) * 1000;
}

/** Creating a format takes 50 microseconds, and a schedule needs a dozen offsets. */
const FORMATS = new Map<string, Intl.DateTimeFormat>();

function formatOf(timeZone: string): Intl.DateTimeFormat {
  const known = FORMATS.get(timeZone);
  if (known) return known;
  const format = new Intl.DateTimeFormat('en-US', {
    timeZone,
    hourCycle: 'h23',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
    hour: 'numeric',
    minute: 'numeric',
    second: 'numeric',
  });
  FORMATS.set(timeZone, format);
  return format;
}
