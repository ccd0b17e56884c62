import type { Plan } from '../model/plan.ts';
import { type TaskKey, taskKeyOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import type { Delivery } from './plan-message.ts';

/** A pending plan that has passed validation, with the details of its SQS delivery. */
export interface PendingPlan {
  readonly delivery: Delivery;
  readonly plan: Plan;
}

/**
 * Returns the leading plans of `pending` that can share one multi-transaction commit. Their ids and fencing tokens must
 * fit into one transaction, and so must their results. No two of the plans may name the same task, so that each task is
 * still as it was read when it is written.
 */
export function nextBatch(pending: readonly Delivery[], maxActions: number): PendingPlan[] {
  const batch: PendingPlan[] = [];
  const taskKeys = new Set<TaskKey>();
  const fences = new Set<string>();
  for (const delivery of pending) {
    if (!('plan' in delivery.content) || delivery.abandoned) break;
    const { plan } = delivery.content;
    if (plan.evalId !== undefined && plan.fence !== undefined) fences.add(plan.evalId);
    const isFull =
      batch.length + fences.size + 2 > maxActions || taskKeys.size + taskCountOf(plan) > APPLIER.batchTasks;
    if (batch.length > 0 && isFull) break;
    const keys = [...plan.stops, ...plan.preemptions, ...plan.placements].map(taskKeyOf);
    if (keys.some((key) => taskKeys.has(key))) break;
    for (const key of keys) taskKeys.add(key);
    batch.push({ delivery, plan });
  }
  return batch;
}

/**
 * Returns the leading plans of `pending` if there is enough work for parallel transactions to be faster than sequential
 * ones. Otherwise the list is empty.
 */
export function backlogOf(pending: readonly Delivery[], maxActions: number): PendingPlan[] {
  const minBacklogActions = APPLIER.backlogTransactions * maxActions;
  // This cheap upper bound lets most invocations return without looking at individual tasks.
  const actionsUpperBound = pending.reduce(
    (sum, { content }) => sum + 1 + ('plan' in content ? 2 * taskCountOf(content.plan) : 0),
    0,
  );
  if (actionsUpperBound < minBacklogActions) return [];
  const batch = nextBatch(pending, maxActions);
  const entries = batch.flatMap(({ plan }) => [...plan.stops, ...plan.preemptions, ...plan.placements]);
  const actions = batch.length + entries.length + new Set(entries.map(({ nodeId }) => nodeId)).size;
  return actions < minBacklogActions ? [] : batch;
}

export function taskCountOf({ placements, stops, preemptions }: Plan): number {
  return placements.length + stops.length + preemptions.length;
}
