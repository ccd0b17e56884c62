import type { EpochMs } from '../time.ts';
import { type Account, accountAt } from './account.ts';
import { withoutSilence } from './agent.ts';
import { eligibilitySetText } from './eligibility-events.ts';
import type { Eligibility, NodeStatus } from './node.ts';
import type { NodeEvent } from './profile.ts';

/** A change that an operator makes to a registered node. */
export type NodeChange =
  | { readonly kind: 'status'; readonly status: NodeStatus }
  | { readonly kind: 'eligibility'; readonly eligibility: Eligibility }
  | { readonly kind: 'drain'; readonly drain: boolean };

export type NodeChangeDecision =
  | { readonly kind: 'unchanged' }
  | { readonly kind: 'rejected'; readonly reason: string }
  | { readonly kind: 'write'; readonly image: Account; readonly event: NodeEvent };

/**
 * Decides what `change` does to `account` at `now`. A draining node cannot be made eligible, as in Nomad
 * (`node_endpoint.go`, UpdateEligibility). An eligibility that is set like this is permanent: the time at which the
 * node would become eligible again by itself is dropped.
 */
export function decideNodeChange(account: Account, change: NodeChange, now: EpochMs): NodeChangeDecision {
  switch (change.kind) {
    case 'status': {
      if (account.status === change.status && !account.agent?.silence) return { kind: 'unchanged' };
      return writeDecisionFor(
        withoutSilence(account),
        { status: change.status },
        `status ${change.status}, was ${account.status}`,
        now,
      );
    }
    case 'drain': {
      if (account.drain === change.drain) return { kind: 'unchanged' };
      const { relocations: _dropped, ...rest } = account;
      return writeDecisionFor(rest, { drain: change.drain }, change.drain ? 'drain begun' : 'drain ended', now);
    }
    case 'eligibility':
      return eligibilityChange(account, change.eligibility, now);
  }
}

function eligibilityChange(account: Account, eligibility: Eligibility, now: EpochMs): NodeChangeDecision {
  if (eligibility === 'eligible' && account.drain) {
    return {
      kind: 'rejected',
      reason: `node ${account.nodeId} is draining and cannot be made eligible; stop its drain first`,
    };
  }
  if (account.eligibility === eligibility && account.eligibleAt === undefined) return { kind: 'unchanged' };
  const { eligibleAt: _dropped, ...rest } = account;
  const event = eligibilitySetText(eligibility, accountAt(account, now).eligibility);
  return writeDecisionFor(rest, { eligibility, eligibilitySet: account.version + 1 }, event, now);
}

function writeDecisionFor(
  account: Account,
  change: Partial<Account>,
  message: string,
  at: EpochMs,
): NodeChangeDecision {
  return {
    kind: 'write',
    image: { ...account, ...change, version: account.version + 1 },
    event: { at, message },
  };
}
