import type { GroupSummary } from '../lib/client/index.ts';
import { clockWithZone, describeTarget } from './format.ts';

type Step = GroupSummary['ahead'][number];

/** The coming changes of either end of a group's range, in order. */
export function scheduledChanges({ ahead, maxChanges = [] }: GroupSummary): Step[] {
  return [...ahead.slice(1), ...maxChanges].sort((a, b) => a.at - b.at);
}

function isAsleep({ target, maxReplicas = target }: Step): boolean {
  return maxReplicas === 0;
}

/** Says when a group next sleeps or wakes, or else when its size changes, and to what. */
export function describeNextChange(group: GroupSummary): string {
  const { ahead, paused, keptAwake, provider, nextChange } = group;
  const [present] = ahead;
  if (paused) return 'It neither sleeps nor wakes until you resume it.';
  if (present === undefined) return nextChange ? describeChange(nextChange, provider) : '';
  const changes = scheduledChanges(group);
  const turn = keptAwake ? undefined : changes.find((change) => isAsleep(change) !== isAsleep(present));
  if (turn) return `Next ${isAsleep(present) ? 'wakes' : 'sleeps'} on ${clockWithZone(turn.at, turn.timezone)}.`;
  const next = changes.find(
    ({ target, maxReplicas }) => target !== present.target || maxReplicas !== present.maxReplicas,
  );
  if (next === undefined) return 'Its schedule has no change in the week ahead.';
  return describeChange(next, provider);
}

function describeChange({ at, target, maxReplicas, timezone }: Omit<Step, 'source'>, provider?: string): string {
  return `Its scheduled size becomes ${describeTarget(target, provider, maxReplicas)} on ${clockWithZone(at, timezone)}.`;
}
