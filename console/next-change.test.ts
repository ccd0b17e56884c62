import { expect, it } from 'vitest';
import type { GroupSummary } from '../lib/client/index.ts';
import { clockWithZone, HOUR_MS } from './format.ts';
import { describeNextChange } from './next-change.ts';

it.each([
  [[3, 5, 0, 3], {}, `Next sleeps on ${clockWithZone(2 * HOUR_MS)}.`],
  [[0, 3], {}, `Next wakes on ${clockWithZone(HOUR_MS)}.`],
  [[3, 3, 1], {}, `Its scheduled size next changes on ${clockWithZone(2 * HOUR_MS)}.`],
  [[3, 0], { keptAwake: { minimum: 1, replicas: 0 } }, `Its scheduled size next changes on ${clockWithZone(HOUR_MS)}.`],
  [[3, 0], { paused: true }, 'It neither sleeps nor wakes until you resume it.'],
  [[3], {}, 'Its schedule has no change in the week ahead.'],
])('describes the targets %j of a group with %j', (targets, more, text) => {
  const ahead = targets.map((target, at) => ({ at: at * HOUR_MS, target, source: 'schedule' }));
  expect(describeNextChange({ ...more, ahead } as unknown as GroupSummary)).toBe(text);
});
