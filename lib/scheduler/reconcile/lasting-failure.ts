import { type Definition, isJob } from '../../model/definition.ts';
import { LATE_START_SECONDS } from '../../settings/scheduler.ts';
import { include, openMoveOf } from '../state/progress.ts';
import { presentTask } from './health.ts';
import { hasCrashed, isOnProbation, probationEndOf, type Restart, restartAfter } from './restart.ts';
import { type Look, obstacleTo, type Slot } from './round.ts';
import type { SlotSituation } from './situation.ts';
import { isOfRun, mayRun, type SlotTask } from './slot-view.ts';

/** Tells a slot that keeps failing from one that is restarted once, which is no news and costs no further write. */

/** A start that follows no crash may take this long, as for the first pull of a large image. */
const STUCK_SECONDS = 900;

/** When a task that its agent has reported as late begins to count as failing. */
export function stuckAt(task: SlotTask, { progressDeadlineSeconds }: Definition): number {
  if (task.state !== 'preparing') return Number.POSITIVE_INFINITY;
  return task.createdAt + (task.delaySeconds + Math.max(STUCK_SECONDS, progressDeadlineSeconds)) * 1000;
}

/** Answers when the answer changes by itself. */
export function noteLastingFailure(round: Look, slot: Slot, situation: SlotSituation): number | undefined {
  const { definition, progress, nodes } = round;
  const isOver = situation === 'finishing' && !slot.tasks.some((one) => mayRun(one, nodes));
  const task = situation === 'surplus' || isOver ? undefined : presentTask(round, slot);
  const node = slot.nodeId && nodes.get(slot.nodeId);
  const isExpected = !slot.nodeId || (node && node.status !== 'down' && !node.drain);
  const counts = task && isExpected && (!isJob(definition.mode) || isOfRun(task, definition));
  const isBroken = counts
    ? keepsFailing(round, slot, task) || (situation === 'closed' && hasCrashed(task, definition))
    : false;
  include(progress.broken, slot.key, isBroken);
  if (!counts || !mayRun(task, nodes)) return undefined;
  if (!isBroken) return task.state === 'preparing' ? stuckAt(task, definition) : undefined;
  return isOnProbation(task, round.now) ? probationEndOf(task) : undefined;
}

function keepsFailing(round: Look, { key }: Slot, task: SlotTask): boolean {
  const { definition, progress, nodes, now } = round;
  if (hasCrashed(task, definition)) {
    const restart = restartAfter(task, definition, now);
    return typeof restart === 'string' || isRepeated(restart, task) || restart.delaySeconds > LATE_START_SECONDS;
  }
  if (!mayRun(task, nodes)) return false;
  if (now >= stuckAt(task, definition)) return true;
  if (progress.failed.has(key) && task.template !== progress.rollout.target) return true;
  if (isOnProbation(task, now)) {
    const isLate = task.state !== 'running' && now > task.createdAt + LATE_START_SECONDS * 1000;
    // A first restart may have counted only because its load balancer checked it too early.
    const isFirstRun = task.state === 'running' && task.failures + (task.interruptions ?? 0) <= 1;
    if (isLate || (progress.broken.has(key) && !isFirstRun)) return true;
  }
  // A new target may fail its first health checks. Its move has a deadline for that.
  return (
    task.state === 'running' && !openMoveOf(progress, key) && (obstacleTo(round, task)?.kind ?? 'pending') !== 'pending'
  );
}

/** True if the task that has crashed was itself the successor of a crash, and has not stayed up. */
function isRepeated({ failures, interruptions = 0 }: Restart, crashed: SlotTask): boolean {
  return failures + interruptions > 1 && crashed.probationSeconds !== undefined;
}
