import * as z from 'zod/mini';
import { epochMs } from '../schema.ts';
import { NODE_STATUSES } from './node.ts';

/**
 * The state of a node's agent. It changes with registrations, node reports and missed heartbeats, but not with each
 * heartbeat. It is stored in the node's account, so that the account's version protects it.
 */
export const agentRecordSchema = z.object({
  /** The sender of the node's registration: `roleId:session`, or `*:session` for any of the pool's `agentRoles`. */
  sender: z.optional(z.string()),
  /** The previous `sender`. If it registers the node again, two machines are using the same node id. */
  formerSender: z.optional(z.string()),
  /** The latest applied node report: its SQS timestamp, its position in its message, and the end of the message id. */
  last: z.optional(z.object({ at: epochMs, place: z.int(), message: z.string() })),
  /** When each field was last set (`field-times.ts`). Older clients drop it when they write the account. */
  times: z.optional(z.record(z.string(), z.string())),
  /** Set while the node is `disconnected` or `down` because its agent is silent. */
  silence: z.optional(
    z.object({
      /** The status that the next report restores. */
      was: z.enum(NODE_STATUSES),
      /** When the agent last sent a heartbeat or another report. */
      heardAt: epochMs,
      /** When the node got its present status. */
      since: epochMs,
    }),
  ),
});
export type AgentRecord = z.output<typeof agentRecordSchema>;

/**
 * Clears the record of missed heartbeats after a node's status was set explicitly, so that the next heartbeat does not
 * restore the old status.
 */
export function withoutSilence<T extends { readonly agent?: AgentRecord | undefined }>(holder: T): T {
  if (!holder.agent?.silence) return holder;
  const { silence: _ended, ...agent } = holder.agent;
  return { ...holder, agent };
}
