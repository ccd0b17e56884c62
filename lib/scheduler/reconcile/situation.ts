import { type Definition, isJob } from '../../model/definition.ts';
import { brokenConstraint, mismatchOf } from '../placement/constraints.ts';
import { isGlobal, taskCountOn } from '../placement/demand.ts';
import type { SchedulerNode } from '../state/node.ts';
import { isDrained } from './drained.ts';
import { isSurplus } from './replicas.ts';
import type { HealthPass, Slot } from './round.ts';
import { isOfCurrentRun, isWanted, type SlotTask } from './slot-view.ts';

export type SlotSituation =
  /** The slot should have a long-running task. */
  | 'service'
  /** The slot should have one task that runs to completion. */
  | 'job'
  /** The slot should no longer exist. */
  | 'surplus'
  /** The slot's node no longer matches the global job, but its task may finish, and is kept as the record of that. */
  | 'finishing'
  /** The slot's node is draining, and only global tasks are left there. */
  | 'drained'
  /** The slot's node keeps its tasks but takes no new ones. The slot is checked again when the node changes. */
  | 'closed';

export function situationOf(round: HealthPass, slot: Slot): SlotSituation {
  const { definition, progress, nodes } = round;
  const { mode, removed } = definition;
  const usual = isJob(mode) ? 'job' : 'service';
  const node = slot.nodeId && nodes.get(slot.nodeId);
  if (!node) return isSurplus(slot.key, definition, progress) ? 'surplus' : usual;
  if (removed || !isGlobal(mode)) return 'surplus';
  if (mismatchOf(definition, progress.driver ?? 'container', node)) {
    // A task that is still `ready` would wait forever, because nothing is started on such a node.
    const begun = slot.tasks.filter((task) => isWanted(task) && task.desiredState !== 'ready');
    return isJob(mode) && begun.some((task) => isOfCurrentRun(task, definition)) ? 'finishing' : 'surplus';
  }
  if (isDrained(round, node.nodeId)) return 'drained';
  return isOpenToGlobal(mode, node) ? usual : 'closed';
}

/**
 * True if a global service should have a task on the node. A temporarily ineligible node counts: its slot is blocked.
 */
export function isOpenToGlobal(mode: string, { status, eligibility, eligibleAt, drain }: SchedulerNode): boolean {
  return (
    status === 'ready' && (eligibility === 'eligible' || eligibleAt !== undefined) && (!drain || mode === 'global')
  );
}

/** The rule of placement that a slot's task breaks on its node, as a reason. `tasks` are all tasks of the slot. */
export function brokenRule(
  definition: Definition,
  node: SchedulerNode,
  tasks: readonly SlotTask[],
): string | undefined {
  const { serviceId, maxReplicasPerNode: most = Number.POSITIVE_INFINITY } = definition;
  const own = tasks.filter(({ nodeId, released }) => nodeId === node.nodeId && !released);
  const isCrowded = taskCountOn(node, serviceId) - own.length >= most;
  return brokenConstraint(definition, node) ?? (isCrowded ? `max_replicas_per_node (${most}) is exceeded` : undefined);
}
