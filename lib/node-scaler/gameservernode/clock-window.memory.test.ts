import fc from 'fast-check';
import { expect, it } from 'vitest';
import { sized } from '../../../test/support/tries.ts';
import { cronTimes } from '../../cron/croner.ts';
import type { EpochMs } from '../../time.ts';
import { type GameServerNodeSpec, readSpec } from './spec.ts';
import { mayShrinkAt, targetAt } from './target.ts';
import { timelineOf } from './timeline.ts';

/** Compares `days`, `from` and `to` with a model that knows no cron. Its times are minutes since 1970. */

const DAY = 1440;
const [FIRST, LAST] = [Date.UTC(2027, 0, 1) / 60_000, Date.UTC(2028, 0, 1) / 60_000];
const NAMES = ['Sun', 'monday', 'TUE', 'Wed', 'Thursday', 'fri', 'Sat'];

/** Clocks change at 2:00, at midnight, by half an hour, by two hours, or never. */
const ZONES = [
  'Europe/Berlin',
  'America/New_York',
  'America/Santiago',
  'Australia/Lord_Howe',
  'Antarctica/Troll',
  'Asia/Kathmandu',
  'UTC',
];

interface Window {
  readonly timezone: string;
  /** Ranges, each as its first day and its number of days. None: every day. */
  readonly ranges: readonly (readonly [number, number])[];
  readonly from: number;
  readonly to: number;
  readonly lead: number;
}

const INSTANTS = new Map<string, Int32Array>();

/** Walks through the year, and notes the instant of each local minute since a week before it. */
function instantsIn(timeZone: string): Int32Array {
  const known = INSTANTS.get(timeZone);
  if (known !== undefined) return known;
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  const offsetAt = (at: number): number => Date.parse(`${format.format(at * 60_000).replace(' ', 'T')}Z`) / 60_000 - at;
  const instants = new Int32Array(LAST - FIRST + 14 * DAY);
  let [offset, latest, isSteady] = [0, -1, true];
  for (let at = FIRST - 6 * DAY; at < LAST + 6 * DAY; at++) {
    if (at % DAY === 0) isSteady = offsetAt(at) === offsetAt(at + DAY);
    if (at % DAY === 0 || !isSteady) offset = offsetAt(at);
    const shown = at + offset - (FIRST - 7 * DAY);
    // Minutes that the clock has skipped pass from now on. Those that it shows again are already noted.
    for (let local = latest + 1; local <= shown; local++) {
      instants[local] = local === shown || latest === -1 ? at : at + local - (latest + 1);
    }
    latest = Math.max(latest, shown);
  }
  INSTANTS.set(timeZone, instants);
  return instants;
}

/** For each minute of the year, 1 if the window is open. */
function modelOf({ timezone, ranges, from, to, lead }: Window): Uint8Array {
  const instants = instantsIn(timezone);
  const instantOf = (local: number): number => instants[local - (FIRST - 7 * DAY)] ?? Number.NaN;
  const open = new Uint8Array(LAST - FIRST);
  for (let midnight = FIRST - 3 * DAY; midnight < LAST + 3 * DAY; midnight += DAY) {
    const weekday = new Date(midnight * 60_000).getUTCDay();
    if (ranges.length > 0 && !ranges.some(([first, count]) => (weekday + 7 - first) % 7 < count)) continue;
    const [start, end] = [instantOf(midnight + from) - lead, instantOf(midnight + to + (to < from ? DAY : 0))];
    open.fill(1, Math.max(0, start - FIRST), Math.max(0, end - FIRST));
  }
  return open;
}

function specOf({ timezone, ranges, from, to, lead }: Window): GameServerNodeSpec {
  const time = (minutes: number): string => `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, '0')}`;
  const days = ranges.map(([first, count]) => NAMES[first] + (count > 1 ? `-${NAMES[(first + count - 1) % 7]}` : ''));
  const window = { name: 'w', timezone, days: days.join(',') || undefined, from: time(from), to: time(to) };
  const schedules = [{ ...window, replicas: 1, leadSeconds: lead * 60 }];
  return (readSpec({ replicas: 0, schedules, shrinkWindows: [window] }, cronTimes) as { spec: GameServerNodeSpec })
    .spec;
}

const msOf = (minuteOfYear: number): EpochMs => ((FIRST + minuteOfYear) * 60_000) as EpochMs;

function compare(window: Window): void {
  const [spec, open, withoutLead] = [specOf(window), modelOf(window), modelOf({ ...window, lead: 0 })];
  const changes: number[] = [];
  for (let at = 1; at < open.length; at++) if (open[at] !== open[at - 1]) changes.push(at);
  const timeline = timelineOf(
    spec,
    { from: msOf(0), until: msOf(open.length - 1) },
    cronTimes,
    Number.POSITIVE_INFINITY,
  );
  expect(timeline.start.replicas).toBe(open[0]);
  expect(timeline.changes.map(({ at, target }) => `${new Date(at).toISOString()} ${target.replicas}`)).toEqual(
    changes.map((at) => `${new Date(msOf(at)).toISOString()} ${open[at]}`),
  );
  // A tick asks about one moment, without the starts that a walk remembers.
  const instants = instantsIn(window.timezone);
  const clocksChangeNear = (at: number): boolean =>
    (instants[at + 9 * DAY] ?? 0) - (instants[at + 5 * DAY] ?? 0) !== 4 * DAY;
  const moments = changes.filter((at, index) => index % 47 === 0 || clocksChangeNear(at));
  for (const at of moments.flatMap((change) => [change - 1, change])) {
    expect([at, targetAt(spec, msOf(at), cronTimes).replicas]).toEqual([at, open[at]]);
    expect([at, mayShrinkAt(spec, msOf(at), cronTimes)]).toEqual([at, withoutLead[at] === 1]);
  }
}

const SUNDAYS = { timezone: 'Europe/Berlin', ranges: [[0, 1]], lead: 0 } as const;

it.each<[string, Window]>([
  ['a night in which the clocks change', { ...SUNDAYS, ranges: [[6, 1]], from: 22 * 60, to: 8 * 60 }],
  ['whole days over the end of the week', { ...SUNDAYS, ranges: [[5, 4]], from: 0, to: DAY }],
  ['a window whose start a clock change moves past its end', { ...SUNDAYS, from: 150, to: 180 }],
  ['a window whose end a clock change moves past the next start', { ...SUNDAYS, ranges: [[6, 2]], from: 180, to: 150 }],
])('the opening and closing times of %s match a reference model', (_, window) => compare(window));

it('the opening and closing times of random windows match a reference model for a whole year', () => {
  const nearChange = fc.integer({ min: -2, max: 8 }).map((halfHours) => (halfHours * 30 + DAY) % DAY);
  const minute = fc.oneof(nearChange, fc.nat(DAY - 1));
  const windows = fc.record({
    timezone: fc.constantFrom(...ZONES),
    ranges: fc.array(fc.tuple(fc.nat(6), fc.integer({ min: 1, max: 7 })), { maxLength: 2 }),
    from: minute,
    to: fc.oneof({ arbitrary: minute, weight: 5 }, fc.constant(DAY)),
    lead: fc.constantFrom(0, 0, 10, DAY),
  });
  const valid = windows.filter(({ from, to }) => from !== to);
  fc.assert(fc.property(valid, compare), { numRuns: sized(5, 150) });
});
