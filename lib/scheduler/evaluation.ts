import * as z from 'zod/mini';
import { nodeId, poolName, serviceId } from '../ids.ts';
import { epochMs } from '../schema.ts';

/**
 * An evaluation says where to look, never what to do. With `serviceId` it is about that service, and otherwise about the
 * pool. One that names nothing more makes the scheduler compare the definition with its record.
 */
export const evaluationSchema = z.object({
  pool: poolName,
  serviceId: z.optional(serviceId),
  /** Names of slots whose tasks have run, ended or been stopped. */
  slots: z.optional(z.array(z.string())),
  /** Nodes that have come or gone, or changed their status, drain, eligibility or profile. */
  nodes: z.optional(z.array(nodeId)),
  /** Nodes that have only gained room. */
  room: z.optional(z.array(nodeId)),
  /** True if one of the nodes with room is draining, so that its global tasks may be the last ones. */
  isDraining: z.optional(z.boolean()),
  /** True to look at all slots, or at all services of the pool. */
  all: z.optional(z.boolean()),
  /** True to test the blocked slots of the pool against all nodes, although some are named. */
  allNodes: z.optional(z.boolean()),
  /** Whether the periodic check has found tasks of the service on unheard nodes. The next check corrects a late message. */
  isUnheard: z.optional(z.boolean()),
  /** The `wakeAt` that this message proves due. */
  due: z.optional(epochMs),
  /** The blocked service at which an evaluation of the pool goes on that has run out of time. */
  from: z.optional(z.object({ priority: z.int(), since: z.number(), serviceId })),
});
