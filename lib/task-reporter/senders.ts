import type { NodeId } from '../ids.ts';
import type { Account } from '../model/account.ts';
import { isNewerThanStored } from '../model/field-times.ts';
import type { PoolSettings } from '../model/pool.ts';
import type { EpochMs } from '../time.ts';

/**
 * Who may report. For a role, `SenderId` is `roleId:session` (SQS API Reference, ReceiveMessage). The session alone
 * proves nothing, because whoever may assume some other role can often choose its name.
 */

/** The reason why `sender` may not register the node; undefined if it may. */
export function registrationProblem(sender: string, node: NodeId, settings: PoolSettings): string | undefined {
  if (settings.agents !== 'verified' || isAgentSession(sender, node, settings)) return undefined;
  return `only the session ${node} of one of the pool's agentRoles may register this node; let an operator register it with this sender, or add the role`;
}

/** The reason why `sender` may not report about a node and its tasks; undefined if it may. */
export function senderProblem(
  sender: string,
  sentAt: EpochMs,
  account: Account | undefined,
  settings: PoolSettings,
): string | undefined {
  if (settings.agents !== 'verified') return undefined;
  const registered = account?.agent?.sender;
  if (registered === undefined) return 'the node has no registration that names a sender; register it first';
  const matches = (named: string | undefined) =>
    named?.startsWith(ANY_AGENT_ROLE)
      ? isAgentSession(sender, named.slice(ANY_AGENT_ROLE.length), settings)
      : sender === named;
  // A new sender's registration may overtake the last reports of the one before.
  const wasRegistered = matches(account?.agent?.formerSender) && !isNewerThanStored(account, 'description', sentAt);
  return matches(registered) || wasRegistered
    ? undefined
    : `the node is registered with the sender ${registered}; register it again if that has changed`;
}

const ANY_AGENT_ROLE = '*:';

function isAgentSession(sender: string, session: string, { agentRoles = [] }: PoolSettings): boolean {
  return agentRoles.some((role) => sender === `${role}:${session}`);
}
