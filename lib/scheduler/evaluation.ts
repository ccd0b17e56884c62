import * as z from 'zod/mini';
import { nodeId, poolName, serviceId } from '../ids.ts';
import { epochMs } from '../schema.ts';

/**
 * A message that asks the scheduler to reconcile a service, or a pool if it has no `serviceId`. It says what to check,
 * never what to do. Without further fields, the service's definition is compared with its stored state.
 */
export const evaluationSchema = z.object({
  pool: poolName,
  serviceId: z.optional(serviceId),
  /** Names of slots whose tasks have run, ended or been stopped. */
  slots: z.optional(z.array(z.string())),
  /** Nodes that have come or gone, or changed their status, drain, eligibility or profile. */
  nodes: z.optional(z.array(nodeId)),
  /** Nodes whose only change is more free capacity. */
  room: z.optional(z.array(nodeId)),
  /** True if a node in `room` is draining, so that only its global tasks may be left to stop. */
  isDraining: z.optional(z.boolean()),
  /** True to look at all slots, or at all services of the pool. */
  all: z.optional(z.boolean()),
  /** True to test the blocked slots of the pool against all nodes, although some are named. */
  allNodes: z.optional(z.boolean()),
  /** Whether the periodic check found the service's tasks on `ready` nodes with overdue heartbeats. */
  isUnheard: z.optional(z.boolean()),
  /** For a timer message: the time for which it was set. */
  due: z.optional(epochMs),
  /** For the continuation of a pool's evaluation that ran out of time: the blocked service to start with. */
  from: z.optional(z.object({ priority: z.int(), since: z.number(), serviceId })),
});
