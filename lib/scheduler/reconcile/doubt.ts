import { isJob } from '../../model/definition.ts';
import { forgetSlot, isAway, type Progress } from '../state/progress.ts';
import { runningReleases } from './blame.ts';
import { presentTask } from './health.ts';
import { hasCrashed, hasFinished, hasStayedUp, isOnProbation, STAYED_UP_SECONDS } from './restart.ts';
import { isFinished } from './rollout.ts';
import type { Look, Slot } from './round.ts';
import type { SlotTask } from './slot-view.ts';

/**
 * A crashing slot also stops counting as failing when it loses its node, is preempted or is scaled away. That is no
 * recovery. If no other slot speaks for the release, it is in doubt, and no target of rollbacks, until a task has stayed up.
 */

/** Puts the present release in doubt, if the slots' health that has just been entered calls for it. */
export function noteDoubt(round: Look, before: Progress, slots: readonly Slot[]): void {
  if (slots.some((slot) => isCutShort(round, before, slot))) doubtRelease(round.progress, round.now);
}

/** Takes out a slot that cannot be looked at, such as that of a global service whose node was removed. */
export function forgetUnreadSlot(progress: Progress, slot: number, now: number): void {
  const { failing, moved, rollout } = progress;
  if (failing.has(slot) && (isFinished(rollout) || moved.has(slot))) doubtRelease(progress, now);
  forgetSlot(progress, slot);
}

function doubtRelease(progress: Progress, now: number): void {
  const { rollout, healthyWith } = progress;
  if (rollout.lasted || rollout.doubtedAt !== undefined) return;
  if (healthyWith?.[rollout.target] || runningReleases(progress).has(rollout.target)) return;
  progress.rollout = { ...rollout, doubtedAt: now };
}

/** True if the slot has crashed with the present release, and is not failing although nobody has seen it recover. */
function isCutShort(round: Look, before: Progress, { key, tasks }: Slot): boolean {
  const { definition, progress, now } = round;
  const task = tasks.at(-1);
  if (task?.template !== progress.rollout.target || isJob(definition.mode) || progress.failing.has(key)) return false;
  if (hasFinished(task, definition) || (hasStayedUp(task, now) && !before.failing.has(key))) return false;
  if (hasCrashed(task, definition)) return true;
  return isWatched(round, task) ? isOnProbation(task, now) : task.probationSeconds !== undefined;
}

/** Ends the doubt if the slot's task has stayed up or done its work. Otherwise answers when it will have stayed up. */
export function reviewDoubt(round: Look, before: Progress, slot: Slot): number | undefined {
  const { definition, progress, now } = round;
  const { doubtedAt, ...rollout } = progress.rollout;
  const task = doubtedAt === undefined ? undefined : presentTask(round, slot);
  if (doubtedAt === undefined || task?.template !== rollout.target) return undefined;
  if (hasFinished(task, definition)) {
    progress.rollout = rollout;
    return undefined;
  }
  if (task.state !== 'running' || !isWatched(round, task) || isAway(progress, slot)) return undefined;
  // A node is ready again before its agent has reported which tasks are gone. That of a global slot changes the size.
  const isBack = isAway(before, slot) || before.size !== progress.size;
  const since = isBack && hasStayedUp(task, now) ? now : doubtedAt;
  const endsAt = Math.max(since, task.stateTimes.running ?? now) + STAYED_UP_SECONDS * 1000;
  progress.rollout = now < endsAt ? { ...rollout, doubtedAt: since } : { ...rollout, proven: true, lasted: true };
  return now < endsAt ? endsAt : undefined;
}

function isWatched({ nodes }: Look, { state, nodeId }: SlotTask): boolean {
  return state !== 'orphaned' && nodes.get(nodeId)?.status === 'ready';
}
