import type { GroupSummary } from '../lib/client/index.ts';
import { clockWithZone } from './format.ts';

/** Says when a group next sleeps or wakes, or else when its target changes. */
export function describeNextChange({ ahead: [present, ...changes], paused, keptAwake }: GroupSummary): string {
  if (present === undefined) return '';
  if (paused) return 'It neither sleeps nor wakes until you resume it.';
  const isAsleep = present.target === 0;
  const turn = keptAwake ? undefined : changes.find(({ target }) => (target === 0) !== isAsleep);
  if (turn) return `Next ${isAsleep ? 'wakes' : 'sleeps'} on ${clockWithZone(turn.at)}.`;
  const next = changes.find(({ target }) => target !== present.target);
  return next
    ? `Its scheduled size next changes on ${clockWithZone(next.at)}.`
    : 'Its schedule has no change in the week ahead.';
}
