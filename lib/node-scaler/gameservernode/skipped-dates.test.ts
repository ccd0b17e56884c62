import { expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { type EpochMs, isoTime } from '../../time.ts';
import { type GameServerNodeSpec, readSpec } from './spec.ts';
import { scheduleWarnings } from './spec-warnings.ts';
import { nextTransition, targetAt } from './target.ts';
import { timelineOf } from './timeline.ts';

const OFFICE = { days: 'Mon-Fri', from: '08:00', to: '19:00' };
const at = (time: string) => Date.parse(time) as EpochMs;

function read(schedules: object[], replicas = 0) {
  const named = schedules.map((one, index) => ({ name: `s${index}`, timezone: 'UTC', replicas: 3, ...one }));
  return readSpec({ replicas, schedules: named }, cronTimes);
}
const specOf = (schedules: object[], replicas = 0) => (read(schedules, replicas) as { spec: GameServerNodeSpec }).spec;

/** The changes of the target in December 2027, which a tick without memory must find too. */
function changes(schedule: object, from: number, until: number): string[] {
  const spec = specOf([schedule]);
  const period = { from: at(`2027-12-${from}T00:00Z`), until: at(`2027-12-${until}T23:59Z`) };
  const timeline = timelineOf(spec, period, cronTimes, 1_000);
  for (let now = period.from; now < period.until; now = (now + 7_200_000) as EpochMs) {
    const expected = timeline.changes.findLast((change) => change.at <= now)?.target ?? timeline.start;
    expect(targetAt(spec, now, cronTimes), isoTime(now)).toEqual(expected);
  }
  return timeline.changes.map((change) => `${isoTime(change.at).slice(8, 16)} ${change.target.replicas}`);
}

it.each([OFFICE, { cron: '0 8 * * 1-5', durationMinutes: 660 }])(
  'the schedule %j skips the dates in except, including both ends of a range',
  (times) => {
    const except = ['2027-12-24', '2027-12-27..2027-12-29'];
    expect(changes({ ...times, except }, 23, 30)).toEqual(['23T08:00 3', '23T19:00 0', '30T08:00 3', '30T19:00 0']);
  },
);

it("a date in except is read in the schedule's time zone", () => {
  const schedule = { ...OFFICE, timezone: 'Pacific/Auckland', except: ['2027-12-22'] };
  expect(changes(schedule, 21, 22)).toEqual(['21T06:00 0', '22T19:00 3']);
});

it('except applies to the date on which a window opens, even if leadSeconds starts it on the day before', () => {
  const schedule = { from: '0:00', to: '06:00', leadSeconds: 600, except: ['2027-12-24'] };
  expect(changes(schedule, 23, 24)).toEqual(['23T06:00 0', '24T23:50 3']);
});

it('a window that opened before a skipped date stays open, and a skipped window stays closed past midnight', () => {
  expect(changes({ from: '22:00', to: '06:00', except: ['2027-12-24'] }, 24, 25)).toEqual(['24T06:00 0', '25T22:00 3']);
  const overlapping = { cron: '0 8 * * *', durationMinutes: 36 * 60, except: ['2027-12-24'] };
  expect(changes(overlapping, 24, 25)).toEqual(['24T20:00 0', '25T08:00 3']);
  expect(nextTransition(specOf([overlapping]), at('2027-12-24T10:00Z'), cronTimes)?.at).toBe(at('2027-12-24T20:00Z'));
});

it('the next change of the target is found after years of skipped dates, and there is none if all are skipped', () => {
  const next = (range: string) =>
    nextTransition(specOf([{ cron: '* * * * *', durationMinutes: 1, except: [range] }]), at('2027-06-01'), cronTimes);
  expect(next('2027-01-01..2031-12-31')?.at).toBe(at('2032-01-01'));
  expect(next('0000-01-01..9999-12-31')).toBeUndefined();
});

it.each([
  ['2027-12-24T00:00:00Z', 'expected a date in quotes, because Kustomize adds a time to one without'],
  ['2027-02-29', 'expected a date that exists, such as 2027-12-24, or a range such as 2027-12-27..2027-12-31'],
  ['2027-12-31..2027-12-27', 'expected the earlier date of the range first'],
])('rejects %s as an entry of except', (entry, expected) => {
  expect(read([{ ...OFFICE, except: ['2028-02-29', entry] }])).toEqual({
    reason: 'InvalidSpec',
    problems: [{ path: 'spec.schedules[0].except[1]', message: `${expected}, got "${entry}"` }],
  });
});

it('warns of except on a window that is longer than a day or below replicas', () => {
  const warnings = (schedule: object, replicas: number) =>
    scheduleWarnings(specOf([{ ...schedule, except: ['2027-12-24'] }], replicas));
  expect(warnings({ cron: '0 8 * * 1', durationMinutes: 1440 }, 0)).toEqual([]);
  expect(warnings({ cron: '0 8 * * 1', durationMinutes: 1441 }, 0)).toEqual([
    expect.stringContaining('more than a day'),
  ]);
  expect(warnings(OFFICE, 5)).toEqual([expect.stringContaining('except keeps 5 nodes on its dates')]);
});

it('a smaller schedule is not called useless if it applies on the dates that a larger one skips', () => {
  const small = { ...OFFICE, replicas: 1 };
  expect(scheduleWarnings(specOf([OFFICE, small]))).toEqual([expect.stringContaining('never changes the target')]);
  expect(scheduleWarnings(specOf([{ ...OFFICE, except: ['2027-12-24'] }, small]))).toEqual([]);
});

it('warns of a date range in except that is so long that its year is probably wrong', () => {
  const warnings = (range: string) => scheduleWarnings(specOf([{ ...OFFICE, except: [range] }]));
  expect(warnings('2027-07-01..2027-08-31')).toEqual([]);
  expect(warnings('2026-12-24..2027-12-31')).toEqual([expect.stringContaining('skips 373 days in a row')]);
});
