import * as z from 'zod/mini';
import { nodeId, serviceId } from '../ids.ts';

/** The node scaler's request that the scheduler move one replica. It is stored in the node's account. */
export const relocationSchema = z.object({
  serviceId,
  slot: z.int(),
  /**
   * The preferred destination. If it is this account's own node, the move is cancelled, and the replica returns here
   * once it is down.
   */
  to: z.optional(nodeId),
  /** True if the task may be stopped although no other replica serves. */
  mayStopLast: z.optional(z.boolean()),
});
export type Relocation = z.output<typeof relocationSchema>;
