import type { EpochMs } from '../time.ts';
import type { GroupTotals } from './usage.ts';

/** The kinds of events that tell what a person or a program has changed. */
export const CHANGE_KINDS = ['service-changed', 'node-changed', 'pool-changed', 'group-changed'] as const;
export type ChangeKind = (typeof CHANGE_KINDS)[number];

/** The kinds of events that tell how the node scaler drains a node. */
export const DRAIN_KINDS = [
  'node-cordoned',
  'node-uncordoned',
  'pods-evicted',
  'drain-blocked',
  'node-removed',
] as const;

/** What Berth keeps for `berth events`. Readers must expect further kinds. */
export const HISTORY_KINDS = [
  'task-failed',
  'tasks-orphaned',
  'tasks-preempted',
  'placement-rejected',
  'rollout-started',
  'rollout-finished',
  'rollout-paused',
  'rolled-back',
  'node-disconnected',
  'node-down',
  'node-reconnected',
  'node-ineligible',
  'group-scaled',
  'nodepool-closed',
  'nodepool-opened',
  'group-closed',
  'group-opened',
  'service-blocked',
  'tasks-moving',
  'message-quarantined',
  ...DRAIN_KINDS,
  ...CHANGE_KINDS,
] as const;
export type HistoryKind = (typeof HISTORY_KINDS)[number];

/** The size of a node group: its target, and its nodes by class. */
export interface GroupSize {
  readonly target: number;
  readonly active: number;
  readonly pending: number;
  readonly draining: number;
}

/** Something that has happened. It is plain JSON. */
export interface HistoryEvent {
  /** The same for an event that is written twice. Events are ordered by `at`, then by `id`. */
  readonly id: string;
  readonly at: EpochMs;
  readonly kind: HistoryKind;
  readonly level: 'info' | 'warning';
  /** One sentence. It may hold users' text, such as an agent's message, but no payload and no environment. */
  readonly message: string;
  readonly pool?: string;
  readonly serviceId?: string;
  /** The slot's name, such as `web#3`, or `logs@n1` for a global service. */
  readonly slot?: string;
  readonly nodeId?: string;
  readonly taskId?: string;
  /** `REGION/NAME` of the cluster. */
  readonly cluster?: string;
  /** The name of the GameServerNode. */
  readonly group?: string;
  /** For a `task-failed` event: the end of the task's output, if its agent has sent it. */
  readonly lastLines?: string;
  /** For a `group-scaled` event: the new size. */
  readonly size?: GroupSize;
  /** For a `group-scaled` event: the previous size, if it was known. */
  readonly sizeBefore?: GroupSize;
  /** For a `placement-rejected` event: the plan. */
  readonly planId?: string;
  /** The rule that a placement has failed, or what a change was, such as `apply` or `drain`. */
  readonly code?: string;
  /** For a change event: who made the change, as the caller named itself. */
  readonly caller?: string;
  /** Set on a summary event: how many events of this kind and pool the rate limit has dropped. */
  readonly omitted?: number;
}

/** The latest rejection of a placement for one slot. */
export interface RejectedSlot {
  readonly pool: string;
  readonly serviceId: string;
  /** The slot's name, such as `web#3`, or `logs@n1` for a global service. */
  readonly slot: string;
  readonly taskId: string;
  readonly at: EpochMs;
  readonly planId: string;
  readonly nodeId: string;
  readonly code: string;
  /** The rejection as a sentence. */
  readonly message: string;
}

/** The entries that a function passes to the history writer. */
export interface HistoryEntries {
  readonly events: readonly HistoryEvent[];
  readonly rejected?: readonly RejectedSlot[];
  readonly usage?: readonly GroupTotals[];
}
