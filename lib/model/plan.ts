import * as z from 'zod/mini';
import { evalId, type NodeId, planId, poolName, taskId } from '../ids.ts';
import { flag, integer, listOf, objectOf, oneOf, quantity } from '../schema.ts';
import { BOUNDS, QUEUES } from '../settings/settings.ts';
import { placementSchema, taskIdentityFields } from './placement.ts';

export const plannedPlacementSchema = objectOf({
  ...placementSchema.shape,
  /**
   * `running` (the default), `complete` for a task of a job, or `ready` to have it prepared and started by a later update in
   * place. An update never lowers it.
   */
  desiredState: z.optional(oneOf(['ready', 'running', 'complete'])),
  /**
   * A condition on the slot: it has no live task (null), or none but this one, which the plan must stop. Otherwise the
   * placement gets the code `slot-taken`. It costs a query. Default: the slot is not checked.
   */
  replaces: z.optional(z.nullable(taskId)),
  /**
   * True if the slot must have no task with this id, live or ended. Otherwise the placement gets the code
   * `task-conflict`. Default false: a live task with this id on this node is updated in place.
   */
  ifNew: z.optional(flag),
});

export const stopSchema = objectOf({
  ...taskIdentityFields,
  /** `shutdown` (the default), or `remove` to have the task deleted as soon as it has ended. */
  desiredState: z._default(oneOf(['shutdown', 'remove']), 'shutdown'),
  /** The placement of this plan that takes the task's place. If that is rejected, the stop is not committed. */
  replacedBy: z.optional(taskId),
});

export const preemptionSchema = objectOf({
  ...taskIdentityFields,
  /** The placement of this plan that it makes room for. If that is rejected, the preemption is not committed. */
  preemptedBy: z.optional(taskId),
});

const RFC_3339 = 'a time with a zone, as in 2027-01-01T00:00:00Z';

/**
 * A plan: what a scheduler worker proposes for one pool. A message on the plan queue is one plan as JSON of at most
 * 1 MiB, its group the pool, its deduplication id the plan id.
 */
export const planSchema = objectOf({
  apiVersion: z.optional(z.literal('berth/v1', { error: '"berth/v1"' })),
  kind: z.optional(z.literal('Plan', { error: '"Plan"' })),
  planId,
  pool: poolName,
  /** The evaluation that the plan belongs to. It is copied to logs and results. */
  evalId: z.optional(evalId),
  /**
   * A number that grows each time the evaluation is handed out. A plan with a lower fence than an earlier plan of its
   * evaluation, in any pool, is rejected with `stale-evaluation`. It needs `evalId`, and is remembered for 16 days.
   */
  fence: z.optional(quantity),
  /**
   * Copied to logs and tasks. It does not change the order: plans take effect in the order of the queue. Default 50.
   */
  priority: z._default(integer(0, BOUNDS.priorityMax), 50),
  /** The index of the snapshot that the worker planned on. Default 0. */
  snapshotIndex: z._default(quantity, 0),
  /** Commit all nodes or none. Default false: each node is decided on its own. */
  allAtOnce: z._default(flag, false),
  /** The plan expires after this time. Default: never. */
  notAfter: z.optional(z.iso.datetime({ offset: true, error: RFC_3339 })),
  /** The plan expires this many seconds after the queue has received it, by the clocks of AWS. Default: never. */
  validForSeconds: z.optional(integer(1, QUEUES.planRetentionSeconds)),
  placements: z._default(listOf(plannedPlacementSchema, BOUNDS.entriesPerList), []),
  stops: z._default(listOf(stopSchema, BOUNDS.entriesPerList), []),
  preemptions: z._default(listOf(preemptionSchema, BOUNDS.entriesPerList), []),
});

/** A plan as a worker sends it: fields with a default may be left out. */
export type PlanInput = z.input<typeof planSchema>;
/** A checked plan, with every default filled in. */
export type Plan = z.output<typeof planSchema>;
export type Stop = Plan['stops'][number];
export type Preemption = Plan['preemptions'][number];
export type PlannedPlacement = Plan['placements'][number];

/** The nodes that a plan names, sorted. */
export function nodesOf({ placements, stops, preemptions }: Plan): NodeId[] {
  return [...new Set([...placements, ...stops, ...preemptions].map(({ nodeId }) => nodeId))].sort();
}
