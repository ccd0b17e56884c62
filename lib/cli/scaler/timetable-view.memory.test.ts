import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import type { Schedule } from '../../node-scaler/gameservernode/spec.ts';
import { timelineOf } from '../../node-scaler/gameservernode/timeline.ts';
import type { EpochMs } from '../../time.ts';
import { timetablesText } from './timetable-view.ts';

const DAY_MS = 24 * 3600 * 1000;
const at = (text: string) => Date.parse(text) as EpochMs;
const schedule = (fields: Partial<Extract<Schedule, { cron: string }>> = {}): Schedule => ({
  name: 'evening',
  timezone: 'Europe/Berlin',
  cron: '0 18 * * *',
  durationMinutes: 240,
  replicas: 8,
  leadSeconds: 300,
  ...fields,
});

const FROM = at('2026-03-27T12:00:00Z');

/** The lines of the timetable for `days` after FROM, of a pool with 2 replicas and an override. */
function linesOf(schedules: Schedule[], days: number, maxCronCalls = 5_000) {
  const overrides = [{ name: 'off', start: at('2026-03-30T00:00:00Z'), end: at('2026-03-30T12:00:00Z'), replicas: 0 }];
  const until = (FROM + days * DAY_MS) as EpochMs;
  const course = timelineOf({ replicas: 2, schedules, overrides }, { from: FROM, until }, cronTimes, maxCronCalls);
  const pool = { object: 'game', state: 'Accepted', problems: [], well: true, windows: 2, course };
  return timetablesText([pool]).split('\n');
}

describe('the timetable of a pool', () => {
  it('shows the days at a glance, and each change in UTC and in the zone of its schedule', () => {
    const [head, days, bar, legend, columns, ...rows] = linesOf([schedule()], 4);
    expect(head).toBe('game: 2, 10 changes in 4 days');
    expect(days).toBe('      |Sat        |Sun        |Mon        |Tue');
    expect(bar).toBe('▂▂███▂▂▂▂▂▂▂▂▂███▂▂▂▂▂▂▂▂███▂▂______▂███▂▂▂▂▂▂▂▂');
    expect(legend).toBe(
      'one character is 2 h and shows the largest target in it; the highest is 8, _ is 0; days begin at midnight UTC',
    );
    expect(columns).toMatch(/^UTC +LOCAL TIME +TARGET +WHY$/);
    expect(rows[0]).toBe(
      '2026-03-27T16:55:00.000Z  Fri 2026-03-27 17:55 +01:00 Europe/Berlin  2 -> 8  schedule evening opens 300 s early',
    );
    expect(rows[4]).toBe(
      '2026-03-29T15:55:00.000Z  Sun 2026-03-29 17:55 +02:00 Europe/Berlin  2 -> 8  schedule evening opens 300 s early',
    );
    expect(rows[6]).toBe(
      '2026-03-30T00:00:00.000Z  Mon 2026-03-30 00:00 +00:00 UTC            2 -> 0  override off opens',
    );
  });

  it.each([1, 3, 7, 14, 31, 366])('is bounded in width and length over %i days', (days) => {
    const often = schedule({ name: 'n'.repeat(63), cron: '*/20 * * * *', durationMinutes: 5, leadSeconds: 0 });
    const [, dayLine = '', bar = '', , ...table] = linesOf([often], days, 1_000);
    expect(dayLine.length).toBeLessThanOrEqual(84);
    expect(bar.length).toBeLessThanOrEqual(85);
    expect(bar.length).toBeGreaterThan(20);
    expect(table.length).toBeLessThanOrEqual(62);
    expect(table.at(-1)).toMatch(/^and \d+ more changes: --json lists them all$/);
  });

  it('shows a window that is shorter than a character, and not the target that a change replaces at once', () => {
    const short = schedule({ cron: '0 14 27 3 *', timezone: 'UTC', durationMinutes: 1, leadSeconds: 0 });
    expect(linesOf([short], 4)[2]).toMatch(/^▂█▂▂/);
    const long = schedule({ cron: '0 14 27 3 *', timezone: 'UTC', durationMinutes: 120, leadSeconds: 0 });
    expect(linesOf([long], 4)[2]).toMatch(/^▂█▂▂/);
  });

  it('says until when it reaches if that is less than was asked for', () => {
    const [head, , bar] = linesOf([schedule({ cron: '*/2 * * * *', durationMinutes: 1, leadSeconds: 0 })], 7, 50);
    expect(head).toMatch(/^game: .*until Fri 2026-03-27 13:\d\d \+00:00 UTC; truncated/);
    expect(bar).toMatch(/\?$/);
  });

  it('names three of the windows that cause a change, and counts the others', () => {
    const many = Array.from({ length: 5 }, (_, n) => schedule({ name: `s${n}`, leadSeconds: 0 }));
    expect(linesOf(many, 1)[5]).toMatch(/ 2 -> 8 +schedule s0 opens, schedule s1 opens, schedule s2 opens, 2 more$/);
  });

  it('says that there is no change', () => {
    expect(linesOf([], 1)).toEqual(['game: 2, no change in 1 day']);
  });
});
