import { expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { type GameServerNodeSpec, readSpec } from './spec.ts';
import { specWarnings } from './spec-warnings.ts';

const DAILY = { from: '8:00', to: '19:00', replicas: 5 };
const WEEKEND = { days: 'Sat,Sun', from: '0:00', to: '24:00', replicas: 0 };
const LUNCH = { from: '12:00', to: '13:00', replicas: 2 };
const byCron = (cron: string, durationMinutes: number, replicas: number): object => ({
  cron,
  durationMinutes,
  replicas,
});

/** The schedules are named a, b and c. */
function warningsOf(replicas: number, windows: readonly object[]): string[] {
  const schedules = windows.map((window, at) => ({ name: 'abc'[at], timezone: 'Europe/Berlin', ...window }));
  const read = readSpec({ replicas, config: { nodegroup: 'game' }, schedules }, cronTimes);
  return specWarnings((read as { spec: GameServerNodeSpec }).spec);
}

it.each<[string, number, object[], string]>([
  ['a weekend at 0 under a daily schedule', 0, [WEEKEND, DAILY], '"b"'],
  [
    'a cron weekend at 0 under a daily schedule',
    0,
    [byCron('0 0 * * SAT', 2880, 0), byCron('0 8 * * *', 660, 5)],
    '"b"',
  ],
  ['a weekend under whole days', 1, [WEEKEND, byCron('0 0 * * *', 1440, 5)], '"b"'],
  ['a holiday under whole days', 1, [byCron('0 0 25 12 *', 1440, 0), byCron('0 */2 * * *', 120, 5)], '"b"'],
  ['a smaller window inside of a larger one', 0, [LUNCH, DAILY], '"b"'],
  ['two larger ones cover it together', 0, [LUNCH, { ...DAILY, to: '12:30' }, { ...DAILY, from: '12:30' }], '"b", "c"'],
  ['the leadSeconds of a larger one cover it', 0, [LUNCH, { ...DAILY, from: '12:10', leadSeconds: 600 }], '"b"'],
  [
    'a larger one covers it across the end of the week',
    0,
    [
      { ...LUNCH, days: 'Sun' },
      { ...DAILY, days: 'Sat', from: '20:00' },
    ],
    '"b"',
  ],
])('warns that a schedule never takes effect: %s', (_, replicas, windows, larger) => {
  expect(warningsOf(replicas, windows)).toEqual([
    `schedule "a" never changes the target, because the largest open schedule applies: take its times out of ${larger}, or remove it`,
  ]);
});

it.each<[string, number, object[]]>([
  ['a weekend at 0 beside weekdays', 0, [WEEKEND, { ...DAILY, days: 'Mon-Fri' }]],
  ['a weekend that lowers the nights', 1, [WEEKEND, DAILY]],
  ['a peak inside of a day', 0, [DAILY, { ...LUNCH, replicas: 9 }]],
  ['one that lifts a smaller one to replicas', 5, [DAILY, { ...LUNCH, replicas: 9 }, WEEKEND]],
  ['it is the only open one for a minute', 0, [{ ...LUNCH, to: '19:01' }, DAILY]],
  ['its maxReplicas is higher', 0, [{ ...LUNCH, maxReplicas: 6 }, DAILY]],
  ['one that follows pods from replicas', 0, [{ ...WEEKEND, maxReplicas: 2 }, DAILY]],
  ['one under a suspended schedule', 0, [LUNCH, { ...DAILY, suspend: true }]],
  ['one under a schedule of December', 0, [LUNCH, byCron('0 8 * 12 *', 660, 5)]],
  ['one under a monthly schedule', 0, [LUNCH, byCron('0 8 1 * *', 660, 5)]],
  ['one that also opens on a day of the month', 0, [byCron('0 9 1 * MON', 60, 2), { ...DAILY, days: 'Mon' }]],
  ['it has another time zone', 0, [LUNCH, { ...DAILY, timezone: 'America/Los_Angeles' }]],
])('does not warn that a schedule never takes effect: %s', (_, replicas, windows) => {
  expect(warningsOf(replicas, windows)).toEqual([]);
});

it.each([
  ['08:00', '7:30', [expect.stringMatching(/write 19:30 for the same day, or 07:30 for the next$/)]],
  ['08:00', '07:30', []],
  ['22:00', '6:00', []],
  ['6:00', '9:00', []],
])('a window from %s to %s gets a warning only if it may be meant to close in the evening', (from, to, warnings) => {
  expect(warningsOf(0, [{ from, to, replicas: 1 }])).toEqual(warnings);
});
