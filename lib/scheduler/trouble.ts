import type { Definition } from '../model/definition.ts';
import { waitsForClaim } from './state/needs.ts';
import type { Progress } from './state/progress.ts';
import type { Trouble } from './state/record.ts';

/** Decides whether a service is in trouble, and from when that fires the alarm. */

/**
 * How long each problem may last before the alarm fires. By default a silent node is declared down within seven
 * minutes, and a new machine may take fifteen to join.
 */
const ALARM_DELAY_MINUTES: Readonly<Record<Trouble['health'], number>> = {
  failing: 5,
  paused: 5,
  unknown: 10,
  blocked: 15,
};
/** The maximum delay of the alarm for a service that goes from one problem to another. */
const MAX_ALARM_DELAY_MINUTES = 30;
/**
 * How long a service must be free of failures to count as recovered, since crash loops have gaps. It is longer while a
 * slot is not up yet.
 */
const RECOVERY_MINUTES = { up: 5, starting: 15 } as const;

function healthOf(progress: Progress): Trouble['health'] | undefined {
  const { rollout, broken, unknown, blocked, moves, isUnheard, isUnmatched } = progress;
  if (rollout.state === 'paused') return 'paused';
  if (broken.size > 0) return 'failing';
  if (unknown.size > 0 || isUnheard) return 'unknown';
  // A slot that waits for room to move may get it from the moves that are under way.
  const isBlocked = [...blocked.values()].some((need) => !waitsForClaim(need) && (!need.moving || moves.size === 0));
  return isBlocked || isUnmatched ? 'blocked' : undefined;
}

/** True if the problem has lasted long enough to fire the alarm. Time after `recoveredAt` does not count. */
export function isAlarming({ alarmAt, recoveredAt }: Trouble, now: number): boolean {
  return alarmAt <= (recoveredAt ?? now);
}

/** Returns when a recovering service will count as healthy, if it does not fail again. */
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
  const alarmAt = Math.min(now + ALARM_DELAY_MINUTES[health] * 60_000, since + MAX_ALARM_DELAY_MINUTES * 60_000);
  return { serviceId, health, since, alarmAt, isUnheard };
}
