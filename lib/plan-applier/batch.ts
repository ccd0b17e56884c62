import type { Plan } from '../model/plan.ts';
import { type TaskKey, taskKeyOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import type { Delivery } from './plan-message.ts';

/** A pending plan that has passed validation, with the details of its SQS delivery. */
export interface Waiting {
  readonly delivery: Delivery;
  readonly plan: Plan;
}

/**
 * Returns the leading plans of `pending` that can share one multi-transaction commit. Their ids and fencing tokens must
 * fit into one transaction, and so must their results. No two of the plans may name the same task, so that each task is
 * still as it was read when it is written.
 */
export function batchOf(pending: readonly Delivery[], allowance: number): Waiting[] {
  const batch: Waiting[] = [];
  const named = new Set<TaskKey>();
  const fences = new Set<string>();
  for (const delivery of pending) {
    if (!('plan' in delivery.content) || delivery.abandoned) break;
    const { plan } = delivery.content;
    if (plan.evalId !== undefined && plan.fence !== undefined) fences.add(plan.evalId);
    const isFull = batch.length + fences.size + 2 > allowance || named.size + taskCountOf(plan) > APPLIER.batchTasks;
    if (batch.length > 0 && isFull) break;
    const keys = [...plan.stops, ...plan.preemptions, ...plan.placements].map(taskKeyOf);
    if (keys.some((key) => named.has(key))) break;
    for (const key of keys) named.add(key);
    batch.push({ delivery, plan });
  }
  return batch;
}

/**
 * Returns the leading plans of `pending` if there is enough work for parallel transactions to be faster than sequential
 * ones. Otherwise the list is empty.
 */
export function backlogOf(pending: readonly Delivery[], allowance: number): Waiting[] {
  const least = APPLIER.backlogTransactions * allowance;
  // This cheap upper bound lets most invocations return without looking at individual tasks.
  const most = pending.reduce(
    (sum, { content }) => sum + 1 + ('plan' in content ? 2 * taskCountOf(content.plan) : 0),
    0,
  );
  if (most < least) return [];
  const batch = batchOf(pending, allowance);
  const orders = batch.flatMap(({ plan }) => [...plan.stops, ...plan.preemptions, ...plan.placements]);
  const actions = batch.length + orders.length + new Set(orders.map(({ nodeId }) => nodeId)).size;
  return actions < least ? [] : batch;
}

export function taskCountOf({ placements, stops, preemptions }: Plan): number {
  return placements.length + stops.length + preemptions.length;
}
