import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import type { EpochMs } from '../../time.ts';
import type { CronTimes } from './cron-times.ts';
import { findNextShrink } from './next-shrink.ts';
import { type GameServerNodeSpec, readSpec } from './spec.ts';
import { nextTransition } from './target.ts';

type Search = (spec: GameServerNodeSpec, now: EpochMs, times: CronTimes) => number | undefined;

const at = (text: string): EpochMs => Date.parse(text) as EpochMs;
const NOW = at('2027-10-01T12:00:00Z');
const ALWAYS = { timezone: 'UTC', from: '0:00', to: '24:00' };

const nextChange: Search = (spec, now, times) => nextTransition(spec, now, times)?.at;
const nextShrink: Search = (spec, now, times) => {
  const time = findNextShrink({ spec }, now, times)?.at;
  return time === undefined ? undefined : at(time);
};

function specOf(windows: readonly object[], overrides: readonly object[] = []): GameServerNodeSpec {
  const schedules = windows.map((window, index) => ({ name: `window-${index}`, replicas: 3, ...window }));
  const read = readSpec({ replicas: 0, schedules, overrides }, cronTimes);
  if (!('spec' in read) || read.spec === undefined) throw new Error(JSON.stringify(read));
  return read.spec;
}

describe.each([
  ['change', nextChange],
  ['shrink', nextShrink],
])('the search for the next %s', (_, search) => {
  it('looks less than three weeks ahead in a schedule that is always open', () => {
    let latest = 0;
    const watched: CronTimes = {
      ...cronTimes,
      next: (cron, after) => {
        latest = Math.max(latest, after);
        return cronTimes.next(cron, after);
      },
    };
    expect(search(specOf([ALWAYS]), NOW, watched)).toBeUndefined();
    expect(latest).toBeGreaterThan(NOW);
    expect(latest).toBeLessThan(at('2027-10-22T12:00:00Z'));
  });

  it.each([
    ['a skipped date', specOf([{ ...ALWAYS, except: ['2027-10-31'] }]), '2027-10-31T00:00:00Z'],
    [
      'an override',
      specOf([ALWAYS], [{ name: 'off', start: '2027-10-31T00:00:00Z', end: '2027-11-01T00:00:00Z', replicas: 0 }]),
      '2027-10-31T00:00:00Z',
    ],
    [
      'the day that a cron expression leaves out',
      specOf([{ timezone: 'UTC', cron: '0 0 1-30 * *', durationMinutes: 1440 }]),
      '2027-10-31T00:00:00Z',
    ],
    [
      'the gap between two time zones whose clocks change on different dates',
      specOf([
        { timezone: 'Europe/London', from: '6:00', to: '18:00' },
        { timezone: 'America/New_York', from: '13:00', to: '1:00' },
      ]),
      '2027-10-31T05:00:00Z',
    ],
  ])('finds %s a month ahead', (_, spec, expected) => {
    expect(search(spec, NOW, cronTimes)).toBe(at(expected));
  });
});

it('the next shrink of a weekly window is found although a change of the clocks swallows the window once', () => {
  const spec = specOf([{ timezone: 'America/New_York', days: 'Sun', from: '2:00', to: '3:00' }]);
  expect(nextShrink(spec, at('2027-03-07T08:00:00Z'), cronTimes)).toBe(at('2027-03-21T07:00:00Z'));
});
