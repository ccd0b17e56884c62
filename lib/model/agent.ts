import * as z from 'zod/mini';
import { epochMs } from '../schema.ts';
import { NODE_STATUSES } from './node.ts';

/**
 * The part of an account that is about the node's agent. It changes with node reports and when the agent falls silent,
 * never with a heartbeat. It stands in the account, so that the account's version guards it.
 */
export const agentRecordSchema = z.object({
  /** The sender of the node's registration: `roleId:session`, or `*:session` for any of the pool's `agentRoles`. */
  sender: z.optional(z.string()),
  /** The sender before that one. If it registers the node again, two machines take themselves for this node. */
  formerSender: z.optional(z.string()),
  /** The newest node report that was applied: its sent timestamp, its place, and the end of its message's id. */
  last: z.optional(z.object({ at: epochMs, place: z.int(), message: z.string() })),
  /** When each field was last set (`field-times.ts`). Older clients drop it when they write the account. */
  times: z.optional(z.record(z.string(), z.string())),
  /** Set while the node is `disconnected` or `down` because its agent is silent. */
  silence: z.optional(
    z.object({
      /** The status that the next report restores. */
      was: z.enum(NODE_STATUSES),
      /** The last sign of life. */
      heardAt: epochMs,
      /** When the node got its present status. */
      since: epochMs,
    }),
  ),
});
export type AgentRecord = z.output<typeof agentRecordSchema>;

/** `holder` after somebody has set its node's status on purpose. A sign of life then no longer restores the old one. */
export function withoutSilence<T extends { readonly agent?: AgentRecord | undefined }>(holder: T): T {
  if (!holder.agent?.silence) return holder;
  const { silence: _ended, ...agent } = holder.agent;
  return { ...holder, agent };
}
