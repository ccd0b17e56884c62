import type { Definition } from '../model/definition.ts';
import type { Progress } from './state/progress.ts';
import type { Trouble } from './state/record.ts';

/** Decides whether a service is in trouble, and from when that fires the alarm. */

/** A silent node is given up within seven minutes by default, and a machine may take fifteen to join. */
const PATIENCE_MINUTES: Readonly<Record<Trouble['health'], number>> = {
  failing: 5,
  paused: 5,
  unknown: 10,
  blocked: 15,
};
/** A service that goes from one trouble to the next gets no longer than this. */
const MOST_MINUTES = 30;
/** A crash loop has gaps, and a new release may fail too. So a failure ends only after this, later if a slot is not up yet. */
const RECOVERY_MINUTES = { up: 5, starting: 15 } as const;

function healthOf(progress: Progress): Trouble['health'] | undefined {
  const { rollout, broken, unknown, blocked, moves, isUnheard, isUnmatched } = progress;
  if (rollout.state === 'paused') return 'paused';
  if (broken.size > 0) return 'failing';
  if (unknown.size > 0 || isUnheard) return 'unknown';
  // A slot that waits for room to move may get it from the moves that are under way.
  const isBlocked = [...blocked.values()].some(({ moving }) => !moving || moves.size === 0);
  return isBlocked || isUnmatched ? 'blocked' : undefined;
}

/** True if the trouble fires the alarm. The time of its recovery does not count. */
export function isAlarming({ alarmAt, recoveredAt }: Trouble, now: number): boolean {
  return alarmAt <= (recoveredAt ?? now);
}

/** When the trouble ends if nothing else happens. */
export function recoveryEndOf({ down, failing }: Progress, recoveredAt: number): number {
  return recoveredAt + RECOVERY_MINUTES[down.size + failing.size > 0 ? 'starting' : 'up'] * 60_000;
}

function recovering(progress: Progress, now: number): Trouble | undefined {
  const { trouble, isUnheard } = progress;
  if (trouble?.health !== 'failing' && trouble?.health !== 'paused') return undefined;
  const { recoveredAt = now } = trouble;
  return now < recoveryEndOf(progress, recoveredAt) ? { ...trouble, recoveredAt, isUnheard } : undefined;
}

export function troubleOf({ serviceId, removed }: Definition, progress: Progress, now: number): Trouble | undefined {
  if (removed) return undefined;
  const health = healthOf(progress);
  if (health === undefined) return recovering(progress, now);
  const { trouble: before, isUnheard } = progress;
  if (before && (before.health === health || isAlarming(before, now)))
    return { serviceId, health, since: before.since, alarmAt: before.alarmAt, isUnheard };
  const since = before?.since ?? now;
  const alarmAt = Math.min(now + PATIENCE_MINUTES[health] * 60_000, since + MOST_MINUTES * 60_000);
  return { serviceId, health, since, alarmAt, isUnheard };
}
