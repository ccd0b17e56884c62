import type { EvalId, NodeId, PlanId, PoolName } from '../ids.ts';
import type { Account } from '../model/account.ts';
import type { ConditionalChange } from '../model/conditional-update.ts';
import type { Plan } from '../model/plan.ts';
import type { Changes, Pool } from '../model/pool.ts';
import type { PoolVolume } from '../model/pool-volume.ts';
import type { NodeEvent } from '../model/profile.ts';
import type { RejectionWindow } from '../model/rejection-window.ts';
import type { StoredResult } from '../model/result.ts';
import type { Task, TaskKey } from '../model/task.ts';
import type { EpochMs, EpochSeconds } from '../time.ts';
import type { StoredDecision } from './decision.ts';

/** The highest fencing token seen for an evaluation. Plans with a lower one are rejected until `expiresAt`. */
export interface Fence {
  readonly fence: number;
  readonly expiresAt: EpochSeconds;
}

/** Holds the id of an open plan until its result is stored, so that no plan of another pool can take the id. */
export interface ResultPlaceholder {
  readonly openIn: PoolName;
}

/** How many operations of a lane (one of a plan's parallel write sequences) are written. The number only grows. */
interface LaneCursor {
  readonly done: number;
  readonly expiresAt: EpochSeconds;
}

/** Everything that the applier reads or writes for a pool, besides the pool's own item. */
interface Items {
  /** A node's capacity, free resources, and the tasks that hold its cores, devices, ports and volumes. */
  account: { key: NodeId; value: Account };
  events: { key: NodeId; value: readonly NodeEvent[] };
  /** A node's recent rejections. */
  window: { key: NodeId; value: RejectionWindow };
  task: { key: TaskKey; value: Task };
  /** Keyed by the volume's `source`. */
  volume: { key: string; value: PoolVolume };
  fence: { key: EvalId; value: Fence };
  result: { key: PlanId; value: StoredResult | ResultPlaceholder };
  /** The progress of one parallel write sequence, keyed by `decision/stage/lane`. */
  lane: { key: string; value: LaneCursor };
  /** The live tasks of a slot, by the slot's name. It is a query, and never written. */
  slot: { key: string; value: readonly TaskKey[] };
  /** A multi-transaction plan and its decision are stored as immutable documents, keyed by their hashes. */
  plan: { key: string; value: Plan };
  decision: { key: string; value: StoredDecision };
}

/**
 * The key prefix of a decision that is written in parallel lanes. An older Berth would ignore the lanes' progress and
 * write it sequentially. The prefix makes its hash check fail, so that it writes nothing.
 */
export const LANES_PREFIX = 'lanes.';

export type ItemKind = keyof Items;
export type DocumentKind = 'plan' | 'decision';
export type WrittenKind = Exclude<ItemKind, DocumentKind | 'slot'>;
export type KeyOf<K extends ItemKind> = Items[K]['key'];
export type ValueOf<K extends ItemKind> = Items[K]['value'];

/** The kind and key of a stored item. */
export type ItemRef<K extends ItemKind = ItemKind> = { [P in K]: { readonly kind: P; readonly key: KeyOf<P> } }[K];

/** An item as the store returned it. It has no `value` if it does not exist or is damaged. */
export type FoundItem<K extends ItemKind = ItemKind> = {
  [P in K]: {
    readonly kind: P;
    readonly key: KeyOf<P>;
    readonly value?: ValueOf<P> | undefined;
    /** Why the item cannot be parsed. */
    readonly damage?: string;
  };
}[K];

/**
 * Replaces an item if it is still `before`; undefined means that it must not exist. A result may always replace the
 * placeholder of its own pool.
 */
export type Put<K extends WrittenKind = WrittenKind> = {
  [P in K]: {
    readonly kind: P;
    readonly key: KeyOf<P>;
    readonly before: ValueOf<P> | undefined;
    readonly value: ValueOf<P>;
  };
}[K];

/** Updates a node's account regardless of its version, on the condition that the change fits the node. */
interface AccountUpdate {
  readonly kind: 'account';
  readonly key: NodeId;
  readonly change: ConditionalChange;
  /** The expected account after the update, if it was read. It lacks any changes that others have made since. */
  readonly expected?: Account | undefined;
}

export type Write = Put | AccountUpdate;

/** The contents of one DynamoDB transaction. */
export interface Commit {
  readonly name: PoolName;
  /**
   * The write to the pool's item, on the condition that its index and its open plan's progress still match `before`.
   * Undefined if the pool does not exist, and for parallel transactions that leave its item alone.
   */
  readonly pool: { readonly before: Pool; readonly after: Pool } | undefined;
  /** The pool that the writes belong to, if the transaction does not write the pool's own item. */
  readonly home?: Pool | undefined;
  readonly writes: readonly Write[];
  /**
   * The change log entry of an open plan. It is written before the final transaction, and skipped if that write fails.
   */
  readonly record?: Changes | undefined;
  readonly at: EpochMs;
}

/** A cancelled transaction, with the current contents of the items whose conditions failed. Nothing was written. */
export interface CancelledCommit {
  /** The pool, if its condition has failed. */
  readonly pool?: Pool | 'missing' | undefined;
  readonly found: readonly FoundItem[];
}

export type Document = { [K in DocumentKind]: ItemRef<K> & { readonly value: ValueOf<K> } }[DocumentKind];

/** Reads and writes the state that plans are applied to. All reads are consistent. Every method throws a StoreError. */
export interface PlanStore {
  readPool(name: PoolName): Promise<Pool | 'missing'>;
  /** Returns `refs`, or some of them if the database is busy. The items are not read at one instant. */
  read(pool: Pick<Pool, 'pool' | 'shards'>, refs: readonly ItemRef[]): Promise<readonly FoundItem[]>;
  putDocument(document: Document, at: EpochMs): Promise<void>;
  commit(commit: Commit): Promise<CancelledCommit | 'committed'>;
}
