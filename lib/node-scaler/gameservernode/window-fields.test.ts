import { expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { readSpec } from './spec.ts';

const OFFICE = { days: 'Mon-Fri', from: '08:00', to: '19:00' };

/** The problems of a window, which must be the same in both lists. */
function problemsOf(times: object): string[] {
  const [ofSchedule = [], ofShrinkWindow] = [
    { schedules: [{ name: 'w', timezone: 'UTC', replicas: 1, ...times }] },
    { shrinkWindows: [{ name: 'w', timezone: 'UTC', ...times }] },
  ].map((list) => {
    const read = readSpec({ replicas: 0, ...list }, cronTimes);
    return 'spec' in read ? [] : read.problems.map(({ path, message }) => `${path.split('[0]')[1]}: ${message}`);
  });
  expect(ofShrinkWindow).toEqual(ofSchedule);
  return ofSchedule;
}

it.each([
  { days: 'sat,sun' },
  { days: ' FRIDAY - mon, Wednesday' },
  { days: undefined },
  { days: null, cron: null },
  { from: '6:30' },
  { from: '0:00', to: '24:00' },
  { to: '0:00' },
])('accepts a schedule with %j', (times) => {
  expect(problemsOf({ ...OFFICE, ...times })).toEqual([]);
});

it.each([
  [{ cron: '0 8 * * *', durationMinutes: 60 }, /^: expected either days, from and to, or cron and durationMinutes/],
  [{ to: undefined, durationMinutes: 60 }, /^: expected either/],
  [{ days: undefined, from: undefined, to: undefined, cron: '0 8 * * *' }, /^\.durationMinutes: expected both/],
  [{ to: undefined }, /^\.to: expected a time such as "08:00", it is missing/],
  [{ to: '8:00' }, /^\.to: expected another time than from: for a whole day/],
  [{ from: '24:00' }, /^\.from: expected a time from "0:00" to "23:59", got "24:00"/],
  [{ to: '24:01' }, /^\.to: expected a time from "0:00" to "24:00"/],
  [{ to: '7pm' }, /^\.to: .* got "7pm"/],
  [{ to: 1140 }, /^\.to: .* in quotes, got 1140/],
  [{ days: 'Mon,Thur' }, /^\.days: expected days from Mon to Sun, .* got "Thur"/],
  [{ days: '1-5' }, /^\.days: expected days from Mon to Sun/],
  [{ days: '' }, /^\.days: expected days from Mon to Sun/],
  [{ days: ['Sat', 'Sun'] }, /^\.days: expected days in one string .* "Sat,Sun", got a list/],
])('rejects a schedule with %j', (times, problem) => {
  expect(problemsOf({ ...OFFICE, ...times })).toEqual([expect.stringMatching(problem)]);
});

it.each([
  ['wakeUpAt', 'this time in from'],
  ['sleepAt', 'this time in to'],
  ['start', 'opens in from'],
  ['end', 'closes in to'],
  ['duration', 'durationMinutes beside cron'],
  ['weekdays', 'write days'],
  ['timeZone', 'did you mean timezone?'],
  ['tz', 'did you mean timezone?'],
  ['constructor', 'remove it, or check its spelling'],
])('suggests what to write instead of the unknown schedule field %s', (field, hint) => {
  expect(problemsOf({ ...OFFICE, [field]: 'x' })).toEqual([expect.stringContaining(hint)]);
});

it.each([
  ['maxreplicas', 'did you mean maxReplicas?'],
  ['schedule', 'did you mean schedules?'],
  ['minReplicas', 'the smallest number of nodes is replicas'],
  ['maxSize', 'the largest number of nodes is maxReplicas'],
  ['start', 'remove it, or check its spelling'],
])('suggests what to write instead of the unknown field spec.%s', (field, hint) => {
  expect(readSpec({ replicas: 0, [field]: 3 }, cronTimes)).toMatchObject({
    problems: [{ path: `spec.${field}`, message: `unknown field: ${hint}` }],
  });
});

it('the error for a schedule that is written as one string names the fields days, from and to', () => {
  expect(readSpec({ replicas: 0, schedules: ['Mon-Fri 07:30-20:30'] }, cronTimes)).toMatchObject({
    problems: [{ path: 'spec.schedules[0]', message: expect.stringContaining('days, from and to') }],
  });
});
