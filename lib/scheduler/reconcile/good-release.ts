import type { Definition } from '../../model/definition.ts';
import { type Progress, progressOf } from '../state/progress.ts';
import type { SchedulerRecord } from '../state/record.ts';
import { STAYED_UP_SECONDS } from './restart.ts';

/**
 * The present release, if it is good: its rollout is complete, a task of it was healthy, and no more slots are failing
 * than the service tolerates. Once it has stayed up, later crashes have other causes.
 */
function goodRelease({ rollout, failed, failing, size = 0 }: Progress, { update }: Definition): string | undefined {
  const isSteady = new Set([...failed, ...failing]).size <= update.maxFailureRatio * size;
  const isProven = rollout.proven && !rollout.doubt?.crashed;
  return rollout.state === 'complete' && isProven && (rollout.lasted || isSteady) ? rollout.target : undefined;
}

/** True if the release is known to have stayed up. */
export function hasLasted({ rollout, stable, fallback }: Progress, template: string): boolean {
  return (template === rollout.target && rollout.lasted === true) || (template === stable && fallback === undefined);
}

/** Makes the present release the target of rollbacks, if it is good. One that is young has the one before it behind it. */
export function promoteRelease(progress: Progress, definition: Definition, hasHeartbeats: boolean): void {
  const { rollout, stable, fallback } = progress;
  const good = goodRelease(progress, definition);
  if (good === undefined) return;
  const { completeAt = Number.NEGATIVE_INFINITY, judgedUntil = 0, doubt } = rollout;
  const isYoung = doubt || definition.changedAt < Math.max(completeAt + STAYED_UP_SECONDS * 1000, judgedUntil);
  progress.fallback = (isYoung || !hasHeartbeats) && !rollout.lasted ? (fallback ?? stable) : undefined;
  progress.stable = good;
}

/** The templates that a user's rollback can go to, the best first. The record may not have seen `definition` yet. */
export function rollbackTargetsOf(definition: Definition, record: SchedulerRecord | undefined): string[] {
  const present = record && goodRelease(progressOf(record, definition.template), definition);
  const all = [present, record?.stable, definition.previousTemplate];
  return all.filter((hash): hash is string => hash !== undefined && hash !== definition.template);
}

export function isGoodRelease(definition: Definition, record: SchedulerRecord): boolean {
  return goodRelease(progressOf(record, definition.template), definition) === definition.template;
}
