import type { PermanentError } from '../errors.ts';
import type { PlanId, PoolName } from '../ids.ts';
import type { Pool } from '../model/pool.ts';
import type { PlanOutcome } from './decision.ts';
import type { CancelledCommit, Commit, Document, FoundItem, ItemRef } from './items.ts';
import type { Delivery } from './plan-message.ts';
import type { ItemCache } from './working-state.ts';

/** A delivered plan with its stored result. */
export interface DecidedDelivery extends PlanOutcome {
  readonly delivery: Delivery;
  /** True if the result was already stored: by an earlier delivery, or by another applier. */
  readonly stored: boolean;
  /** True if the stored result belongs to a different plan with the same id. */
  readonly differs: boolean;
}

/** A plan that cannot be applied until somebody repairs something. Its message belongs in the quarantine queue. */
export interface QuarantinedDelivery {
  readonly delivery: Delivery;
  readonly reason: string;
}

/** The state of one invocation's work on one pool. It is immutable: each step returns a new one. */
export interface Run {
  readonly name: PoolName;
  /** The maximum number of actions in one transaction. */
  readonly maxActions: number;
  /** Set if the run does nothing but abandon this open plan. */
  readonly abandon?: PlanId | undefined;
  /** Each delivery is in exactly one of the next three lists (invariant "Nothing lost"). */
  readonly pending: readonly Delivery[];
  readonly decided: readonly DecidedDelivery[];
  /** The plans whose messages must go to the quarantine queue. */
  readonly parked: readonly QuarantinedDelivery[];
  /** The pool's item. Undefined until it is read. */
  readonly pool?: Pool | 'missing' | undefined;
  /** The items that this run has read or written so far. */
  readonly known: ItemCache;
  /** The number of responses that have returned items since `known` was last cleared. It orders the reads. */
  readonly readRounds: number;
  /**
   * The outcomes that this run has tried to commit. After a lost response, they show whether a stored result is its
   * own.
   */
  readonly sent: readonly PlanOutcome[];
  /** The open plan whose `tries` counter already includes this run. */
  readonly attemptCountedFor?: PlanId | undefined;
  /** The key of the plan or decision that this run stored last. It is cleared together with the cached items. */
  readonly storedDocumentKey?: string | undefined;
  /** True after a non-retryable database error. Plans are then applied one at a time, with all items read first. */
  readonly isolatesPlans?: boolean;
  /** The number of committed transactions, apart from those that only counted an attempt. */
  readonly commits: number;
}

export interface CommitRequest {
  readonly type: 'commit';
  readonly commit: Commit;
  /** The outcomes of the plans whose results this transaction stores. */
  readonly outcomes: readonly PlanOutcome[];
  /** A pending plan to quarantine once this transaction has committed. */
  readonly toQuarantine?: QuarantinedDelivery | undefined;
}

export type StoreRequest =
  | { readonly type: 'read-pool' }
  | { readonly type: 'read'; readonly pool: Pool; readonly refs: readonly ItemRef[] }
  | { readonly type: 'put-document'; readonly document: Document }
  /** Transactions that are sent in parallel. Each succeeds or fails independently. */
  | { readonly type: 'parts'; readonly commits: readonly Commit[] }
  | CommitRequest;

export type StoreResponse =
  | { readonly type: 'pool'; readonly pool: Pool | 'missing' }
  | { readonly type: 'found'; readonly found: readonly FoundItem[] }
  | { readonly type: 'written' }
  /** One response for each of the parallel transactions. */
  | { readonly type: 'each'; readonly answers: readonly StoreResponse[] }
  | ({ readonly type: 'cancelled' } & CancelledCommit)
  /** A retryable error, such as throttling, a conflict or a timeout. A write may still have taken effect. */
  | { readonly type: 'unanswered'; readonly error: Error }
  /** The database will never accept the request. */
  | { readonly type: 'impossible'; readonly error: PermanentError };
