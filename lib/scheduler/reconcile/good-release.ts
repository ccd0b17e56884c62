import type { Definition } from '../../model/definition.ts';
import { type Progress, progressOf } from '../state/progress.ts';
import type { SchedulerRecord } from '../state/record.ts';
import { hasCrashed, hasStayedUp, STAYED_UP_SECONDS } from './restart.ts';
import type { Look } from './round.ts';
import { isWanted, type SlotTask } from './slot-view.ts';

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

/** Notes that the present release has stayed up, if one of a slot's tasks shows that. */
export function noteLasting(progress: Progress, tasks: readonly SlotTask[], now: number): void {
  const { rollout } = progress;
  if (tasks.some((task) => isWanted(task) && task.template === rollout.target && hasStayedUp(task, now))) {
    progress.rollout = { ...rollout, proven: true, lasted: true, doubt: undefined };
  }
}

/** Makes the present release the target of rollbacks, if it is good. One that is young has the one before it behind it. */
export function promoteRelease(progress: Progress, definition: Definition): void {
  const { rollout, stable, fallback } = progress;
  const good = goodRelease(progress, definition);
  if (good === undefined) return;
  const { completeAt = Number.NEGATIVE_INFINITY, judgedUntil = 0, doubt } = rollout;
  const isYoung = doubt || definition.changedAt < Math.max(completeAt + STAYED_UP_SECONDS * 1000, judgedUntil);
  progress.fallback = isYoung && !rollout.lasted ? (fallback ?? stable) : undefined;
  progress.stable = good;
}

/** Judges a young target of rollbacks by a task of it that was still running, or has come back. */
export function reviewStable({ progress, definition, now }: Look, task: SlotTask, wasAway: boolean): void {
  if (progress.fallback === undefined || task.template !== progress.stable) return;
  const isGood = hasStayedUp(task, now);
  // Nobody knows for how long a task has run whose node was down or silent.
  if (isGood && (wasAway || progress.isUnheard)) return;
  const hasFailed = task.state === 'failed' && hasCrashed(task, definition);
  if (hasFailed && !isGood) progress.stable = progress.fallback;
  if (hasFailed || isGood) progress.fallback = undefined;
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
