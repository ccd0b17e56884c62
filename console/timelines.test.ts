import { expect, it } from 'vitest';
import type { GroupSummary, HistoryEvent } from '../lib/client/index.ts';
import { groupTimeline, histogram } from './timelines.ts';

const size = (active: number, target: number) => ({ active, target, pending: 0, draining: 0 });
const event = (at: number, more: object) => ({ at, cluster: 'c', group: 'g', ...more }) as HistoryEvent;

it('draws the stored sizes of one group up to now, and its schedule from now on', () => {
  const ahead = [100, 150, 900].map((at, index) => ({ at, target: [4, 9, 1][index] }));
  const group = { cluster: 'c', group: 'g', size: size(5, 4), ahead } as unknown as GroupSummary;
  const events = [event(20, { size: size(2, 6) }), event(30, { group: 'other', size: size(7, 7) })];
  expect(groupTimeline(group, events, { from: 0, now: 100, until: 200 })).toEqual({
    times: [0, 20, 100, 101, 150, 200],
    active: [null, 2, 5, null, null, null],
    draining: [null, 0, 0, null, null, null],
    target: [null, 6, 4, null, null, null],
    planned: [null, null, 4, 4, 9, 9],
  });
});

it('draws no earlier size if the events were not read', () => {
  const group = { size: size(5, 4), ahead: [] } as unknown as GroupSummary;
  const range = { from: 0, now: 100, until: 200 };
  expect([[], undefined].map((events) => groupTimeline(group, events, range).active[0])).toEqual([5, null]);
});

it('counts each event once, also at the ends of the range', () => {
  const { all, warnings } = histogram([event(0, {}), event(5, { level: 'warning' }), event(600, {})], 0, 600);
  expect([all[0], warnings[0], all[59], all.reduce((a, b) => a + b)]).toEqual([2, 1, 1, 3]);
});
