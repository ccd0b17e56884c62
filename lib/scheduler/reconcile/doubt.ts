import { isJob } from '../../model/definition.ts';
import { forgetSlot, isAway, type Progress } from '../state/progress.ts';
import { isHealthyElsewhere } from './blame.ts';
import { presentTask } from './health.ts';
import { hasCrashed, hasFinished, hasStayedUp, isOnProbation, STAYED_UP_SECONDS } from './restart.ts';
import { isFinished } from './rollout.ts';
import type { Look, Slot } from './round.ts';
import { hasEndedUnseen, type SlotTask } from './slot-view.ts';

/**
 * Berth cannot tell how long a task runs on a node that is lost or silent. A crashing slot also stops counting as failing
 * when it is preempted or scaled away. If no other slot speaks for a release that has not stayed up yet, it is then in
 * doubt, until a task is seen to stay up. One that was crashing is no target of rollbacks meanwhile.
 */

const STAYED_UP_MS = STAYED_UP_SECONDS * 1000;

/** Puts the present release in doubt, if the slots' health that has just been entered calls for it. */
export function noteDoubt(round: Look, before: Progress, slots: readonly Slot[]): void {
  const { definition, progress, now } = round;
  if (isJob(definition.mode)) return;
  for (const { key, tasks } of slots) {
    const task = tasks.at(-1);
    if (task?.template !== progress.rollout.target || hasFinished(task, definition)) continue;
    const isYoung = !hasStayedUp(task, now) || before.failing.has(key) || isSilentWhileYoung(progress, now);
    if (!isYoung) continue;
    const isUnseen = !isWatched(round, task);
    const isUnrecovered = isUnseen ? task.probationSeconds !== undefined : isOnProbation(task, now);
    const crashed = !progress.failing.has(key) && (hasCrashed(task, definition) || isUnrecovered);
    if (crashed || (isUnseen && task.stateTimes.running !== undefined)) doubtRelease(progress, now, crashed);
  }
}

/** Takes out a slot that cannot be looked at, such as that of a global service whose node was removed. */
export function forgetUnreadSlot(progress: Progress, slot: number, now: number): void {
  const { failing, moved, rollout } = progress;
  if (failing.has(slot) && (isFinished(rollout) || moved.has(slot))) doubtRelease(progress, now, true);
  forgetSlot(progress, slot);
}

/** Enters what the periodic check says about silent nodes. True if the slots must be looked at because of that. */
export function noteSilence(progress: Progress, isUnheard: boolean, now: number): boolean {
  if (isUnheard === Boolean(progress.isUnheard)) return false;
  progress.isUnheard = isUnheard || undefined;
  const { rollout } = progress;
  if (rollout.doubt) progress.rollout = { ...rollout, doubt: { ...rollout.doubt, since: now } };
  return rollout.doubt !== undefined || isSilentWhileYoung(progress, now);
}

/** The periodic check finds a silent node several minutes late. */
function isSilentWhileYoung({ isUnheard, rollout: { judgedUntil, lasted } }: Progress, now: number): boolean {
  return Boolean(isUnheard) && !lasted && judgedUntil !== undefined && now < judgedUntil + STAYED_UP_MS;
}

function doubtRelease(progress: Progress, now: number, crashed: boolean): void {
  const { rollout } = progress;
  if (rollout.lasted || rollout.doubt?.crashed) return;
  // Slots on silent nodes still count as healthy.
  if (isHealthyElsewhere(progress, rollout.target) && !isSilentWhileYoung(progress, now)) return;
  progress.rollout = { ...rollout, doubt: { since: rollout.doubt?.since ?? now, ...(crashed && { crashed }) } };
}

/** Ends the doubt if the slot's task has stayed up or done its work. Otherwise answers when it will have stayed up. */
export function reviewDoubt(round: Look, before: Progress, slot: Slot): number | undefined {
  const { definition, progress, hasHeartbeats, now } = round;
  if (!progress.rollout.doubt) return undefined;
  const { doubt, ...rollout } = progress.rollout;
  const task = presentTask(round, slot);
  if (task?.template !== rollout.target) return undefined;
  if (hasFinished(task, definition)) {
    progress.rollout = rollout;
    return undefined;
  }
  if (task.state !== 'running' || !isWatched(round, task) || isAway(progress, slot)) return undefined;
  // A node is ready again before its agent has reported which tasks are gone. That of a global slot changes the size.
  const isBack = isAway(before, slot) || before.size !== progress.size;
  const since = isBack && hasStayedUp(task, now) ? now : doubt.since;
  const endsAt = Math.max(since, task.stateTimes.running ?? now) + STAYED_UP_MS;
  if (now < endsAt) {
    progress.rollout = { ...rollout, doubt: { ...doubt, since } };
    return endsAt;
  }
  progress.rollout = { ...rollout, proven: true, ...(hasHeartbeats && { lasted: true }) };
  return undefined;
}

function isWatched({ nodes, progress }: Look, task: SlotTask): boolean {
  return !hasEndedUnseen(task) && nodes.get(task.nodeId)?.status === 'ready' && !progress.isUnheard;
}
