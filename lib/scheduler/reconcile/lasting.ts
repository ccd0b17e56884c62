import { isJob } from '../../model/definition.ts';
import { isTerminal } from '../../model/task-states.ts';
import { reportsUptime } from '../../model/template-keys.ts';
import { STAYED_UP_SECONDS } from '../../settings/scheduler.ts';
import { isDownOrUnknown } from '../state/progress.ts';
import { hasFinished, hasStayedUp } from './restart.ts';
import type { HealthPass, Slot } from './round.ts';
import { isWanted, mayRun, type SlotTask } from './slot-view.ts';

/** A release has "lasted" once one of its tasks has been healthy for ten minutes, or has finished successfully. */

/**
 * Records the releases for which a task of the slot has run for ten minutes or finished. Call it before `noteHealth`.
 */
export function recordStableReleases(round: HealthPass, slot: Slot): void {
  const { definition, progress, now } = round;
  if (isJob(definition.mode)) return;
  for (const task of slot.tasks) {
    // Ignore tasks that ended before the definition changed, so that a reapplied release must prove itself again.
    if (!isWanted(task) && task.appliedAt < definition.changedAt && isTerminal(task.state)) continue;
    const isUptimeKnown = isTerminal(task.state) ? task.state !== 'orphaned' : isAssumedRunning(round, slot, task);
    if (!task.stayedUp && !hasFinished(task, definition) && !(isUptimeKnown && hasStayedUp(task, now))) continue;
    if (task.template === progress.stable) progress.fallback = undefined;
    if (task.template !== progress.rollout.target) continue;
    progress.rollout = { ...progress.rollout, proven: true, lasted: true, doubt: undefined };
  }
}

/**
 * True if a task is assumed to be running because its slot is up. It applies to older agents, which report no uptime.
 */
function isAssumedRunning({ progress, nodes }: HealthPass, slot: Slot, task: SlotTask): boolean {
  return mayRun(task, nodes) && !isDownOrUnknown(progress, slot) && !reportsUptime(nodes.get(task.nodeId)?.labels);
}

/**
 * Returns when a task on an older agent will have run for ten minutes, if that ends the period of automatic rollback.
 */
export function becomesStableAt(round: HealthPass, slot: Slot): number | undefined {
  const { definition, progress, now } = round;
  const task = slot.tasks.findLast(isWanted);
  const mayRollBack = definition.update.failureAction === 'rollback' && progress.stable && !progress.rollout.lasted;
  const since = mayRollBack && task && isAssumedRunning(round, slot, task) ? task.stateTimes.running : undefined;
  const endsAt = (since ?? 0) + STAYED_UP_SECONDS * 1000;
  return endsAt > now ? endsAt : undefined;
}
