import { hasBecomeReady, type TaskRecord } from './record.ts';

/**
 * Computes how long a task is known to have run. After an outage of the agent, the machine or the runtime, the real time of
 * its exit is unknown. So only the time until the task was last seen running counts.
 */

/** If a task's exit is noticed within this time after it was last seen running, it counts as having run until that moment. */
const MAX_OBSERVATION_GAP_MS = 10_000;
/** The time at which a task was last seen running is stored whenever the task's age has grown by this factor, which is about 70 times in a year. */
const SAVE_AGE_FACTOR = 1.25;

/** Returns for how many seconds an ended task ran. Undefined if it never became healthy, or if only an older agent saw it run. */
export function ranSecondsOf(record: TaskRecord): number | undefined {
  const { startedAt, healthyAt, sightedAt, endedAt } = record;
  const since = healthyAt ?? startedAt;
  if (since === undefined || sightedAt === undefined || endedAt === undefined || !hasBecomeReady(record))
    return undefined;
  const isWatched = sightedAt <= endedAt && endedAt <= sightedAt + MAX_OBSERVATION_GAP_MS;
  return Math.max(0, Math.ceil(((isWatched ? endedAt : sightedAt) - since) / 1000));
}

/** The seconds for which a task had been healthy when it was last seen running. */
export function upSecondsOf({ startedAt, healthyAt, sightedAt }: TaskRecord): number {
  const since = healthyAt ?? startedAt;
  return since === undefined || sightedAt === undefined ? 0 : Math.floor((sightedAt - since) / 1000);
}

/** What this agent knows of a task's last health check. */
interface LastCheck {
  readonly checkedAt?: number | undefined;
  readonly failedChecks?: number | undefined;
}

/**
 * True if a running task can be counted as having served until `now`. After a gap in the agent's observations, it must first
 * pass a health check, because it may have hung meanwhile.
 */
export function hasServedUntil(record: TaskRecord, { checkedAt, failedChecks }: LastCheck, now: number): boolean {
  const { template, healthy, sightedAt } = record;
  if (!template?.healthcheck || !healthy) return true;
  if (sightedAt !== undefined && now <= sightedAt + MAX_OBSERVATION_GAP_MS) return true;
  const intervalMs = template.healthcheck.intervalSeconds * 1000;
  return checkedAt !== undefined && failedChecks === 0 && now <= checkedAt + intervalMs + MAX_OBSERVATION_GAP_MS;
}

/**
 * True if the time at which the task was last seen running should be written to disk now. Writes get rarer as the task gets
 * older.
 */
export function shouldSaveLastSeen({ startedAt, healthyAt, sightedAt }: TaskRecord, now: number): boolean {
  const since = healthyAt ?? startedAt;
  if (since === undefined) return false;
  const stepAt = (time: number): number =>
    Math.floor(Math.log(Math.max(1, (time - since) / MAX_OBSERVATION_GAP_MS)) / Math.log(SAVE_AGE_FACTOR));
  return sightedAt === undefined || stepAt(now) > stepAt(sightedAt);
}
