import { expect, it } from 'vitest';
import type { GroupSummary } from '../lib/client/index.ts';
import { clockWithZone, HOUR_MS } from './format.ts';
import { describeNextChange } from './next-change.ts';

it.each([
  [[3, 5, 0, 3], {}, `Next sleeps on ${clockWithZone(2 * HOUR_MS)}.`],
  [[0, 3], {}, `Next wakes on ${clockWithZone(HOUR_MS)}.`],
  [[3, 3, 1], {}, `Its scheduled size becomes 1 on ${clockWithZone(2 * HOUR_MS)}.`],
  [[3, 0], { keptAwake: { minimum: 1, replicas: 0 } }, `Its scheduled size becomes 0 on ${clockWithZone(HOUR_MS)}.`],
  [[3, 0], { paused: true }, 'It neither sleeps nor wakes until you resume it.'],
  [
    [3, 3, 1],
    { maxChanges: [{ at: 1, target: 3, maxReplicas: 20 }] },
    `Its scheduled size becomes 3 to 20 on ${clockWithZone(1)}.`,
  ],
  [[0], { maxChanges: [{ at: 1, target: 0, maxReplicas: 5 }] }, `Next wakes on ${clockWithZone(1)}.`],
  [[], { nextChange: { at: 1, target: 4 } }, `Its scheduled size becomes 4 on ${clockWithZone(1)}.`],
  [[3], {}, 'Its schedule has no change in the week ahead.'],
])('describes the targets %j of a group with %j', (targets, more, text) => {
  const ahead = targets.map((target, at) => ({ at: at * HOUR_MS, target, source: 'schedule' }));
  expect(describeNextChange({ ...more, ahead } as unknown as GroupSummary)).toBe(text);
});
