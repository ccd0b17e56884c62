import { groupBy } from '../group-by.ts';
import type { Progress } from './state/progress.ts';

/** Retries blocked slots on a timer, because the pool's evaluation does not notice everything that can unblock them. */

/** The limits of the retry interval, which otherwise equals the time for which the service has been blocked. */
const RETRY_INTERVAL_MS = { least: 30_000, most: 300_000 } as const;
const MAX_SLOTS_PER_RETRY = 100;

/**
 * Returns the blocked slots to retry now: one of each set with the same needs and node, in rotation if they are too
 * many.
 */
export function blockedSlotsToRetry({ blocked, reviewAt = Number.POSITIVE_INFINITY }: Progress, now: number): number[] {
  if (now < reviewAt) return [];
  const kinds = groupBy([...blocked], ([, { template, earlier, moving, pinned, home }]) =>
    [template, earlier, moving, pinned, home].join(),
  );
  const turn = Math.floor(now / RETRY_INTERVAL_MS.most);
  const slots = [...kinds.values()].flatMap((alike) => alike[turn % alike.length]?.[0] ?? []);
  const from = (turn * MAX_SLOTS_PER_RETRY) % Math.max(1, slots.length);
  return [...slots.slice(from), ...slots.slice(0, from)].slice(0, MAX_SLOTS_PER_RETRY);
}

/** Schedules the next retry of blocked slots, unless one is already pending. */
export function scheduleBlockedRetry(progress: Progress, now: number, hasReviewed: boolean): void {
  const { blocked, reviewAt, blockedSince = now } = progress;
  const pause = Math.min(Math.max(now - blockedSince, RETRY_INTERVAL_MS.least), RETRY_INTERVAL_MS.most);
  if (blocked.size === 0) progress.reviewAt = undefined;
  else if (reviewAt === undefined || hasReviewed) progress.reviewAt = now + pause;
}
