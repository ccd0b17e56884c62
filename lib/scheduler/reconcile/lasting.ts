import { isJob } from '../../model/definition.ts';
import { isTerminal } from '../../model/task-states.ts';
import { isHealthyElsewhere } from './blame.ts';
import { hasCrashed, hasFinished, hasStayedUp } from './restart.ts';
import type { Look, Slot } from './round.ts';
import { isWanted, type SlotTask } from './slot-view.ts';

/**
 * What shows that a release has stayed up. With heartbeats, a task that is running does. Without them its node may be
 * dead, so only the report of its end does.
 */

/** Notes that the present release has stayed up, if a task of a slot that stops serving shows that. */
export function noteLasting(round: Look, { tasks }: Slot): void {
  const { progress, hasHeartbeats, now } = round;
  const isProof = (task: SlotTask) =>
    isWanted(task) && task.template === progress.rollout.target && hasStayedUp(task, now);
  if (hasHeartbeats && tasks.some(isProof)) markLasted(round);
}

/** In a pool without heartbeats, enters what the ended tasks of a slot show about their releases. */
export function noteEnds(round: Look, { tasks }: Slot): void {
  const { definition, progress, hasHeartbeats, now } = round;
  if (hasHeartbeats) return;
  for (const task of tasks) {
    const hasLasted = isTerminal(task.state) && task.state !== 'orphaned' && hasStayedUp(task, now);
    // The tasks of some services do their work in less time than it takes to stay up.
    if (task.template === progress.stable && (hasLasted || hasFinished(task, definition)))
      progress.fallback = undefined;
    // A release that is applied a second time is judged anew.
    const isPresent = task.template === progress.rollout.target && task.appliedAt >= definition.changedAt;
    if (hasLasted && isPresent && !progress.rollout.doubt && !isJob(definition.mode)) markLasted(round);
  }
}

function markLasted({ progress }: Look): void {
  progress.rollout = { ...progress.rollout, proven: true, lasted: true, doubt: undefined };
}

/** Judges a young target of rollbacks by a task of it that was still running, or has come back. */
export function reviewStable(round: Look, task: SlotTask, wasAway: boolean): void {
  const { progress, definition, hasHeartbeats, now } = round;
  if (progress.fallback === undefined || task.template !== progress.stable) return;
  if (hasStayedUp(task, now)) {
    // Nobody knows for how long a task has run whose node was down or silent.
    if (hasHeartbeats && !wasAway && !progress.isUnheard) progress.fallback = undefined;
    return;
  }
  if (task.state !== 'failed' || !hasCrashed(task, definition)) return;
  // Without heartbeats an old release looks young too, for as long as none of its tasks has ended.
  if (!hasHeartbeats && isHealthyElsewhere(progress, task.template)) return;
  progress.stable = progress.fallback;
  progress.fallback = undefined;
}
