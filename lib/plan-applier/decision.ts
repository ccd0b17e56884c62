import type { NodeId } from '../ids.ts';
import type { Plan } from '../model/plan.ts';
import type { Marks, OpenPlan, StopRelease } from '../model/pool.ts';
import type { CountedRejection } from '../model/rejection-window.ts';
import type { PlanResult } from '../model/result.ts';

/** A node that has rejected enough plans to become ineligible. `score` is the number of its recent rejections. */
export interface NodeRejectionScore {
  readonly nodeId: NodeId;
  readonly score: number;
}

/** A plan's result, with extra details for logs and metrics. */
export interface PlanOutcome {
  readonly result: PlanResult;
  /** Nodes that the plan has made ineligible. */
  readonly marked: readonly NodeRejectionScore[];
  /** Nodes that the plan would have made ineligible if the rate limit had allowed it. */
  readonly withheld: readonly NodeRejectionScore[];
  /** Nodes whose rejections are not counted against them, because another plan took the capacity first. */
  readonly raced?: readonly NodeId[];
}

/** Everything that was decided about a plan. It is plain JSON, because an open plan's decision is stored. */
export interface Decision extends PlanOutcome {
  /** The operations that carry the plan out, in their order. */
  readonly groups: readonly NodeOperations[];
  /** The state of the pool's rate limit for making nodes ineligible, after this plan. */
  readonly marks: Marks | undefined;
  /** The pool's `stopRelease` setting at the time of the decision. An operator may change it before the writes. */
  readonly stopRelease: StopRelease;
  /** The fencing token to store for the plan's `evalId`. */
  readonly fence?: number | undefined;
  /** True if a schedulable node rejected placements because it had less free than the worker believed. */
  readonly crowded: boolean;
}

/** One of the plans that are decided together. */
export interface BatchMember {
  readonly plan: Plan;
  readonly fingerprint: string;
  readonly decision: Decision;
}

/** The stored decision for an open (multi-transaction) plan. Without `stages`, it is written sequentially. */
export interface StoredDecision extends Decision {
  /** Later plans from the queue that are committed together with this one, in order. */
  readonly followers?: readonly BatchMember[];
  /** The task writes of this plan and its followers. A stage starts when the previous one is fully written. */
  readonly stages?: readonly Stage[];
}

/** A set of lanes that are written in parallel. Each lane is a sequence of writes, and no two share an item. */
export type Stage = readonly Lane[];
/** A sequence of writes that keeps its order. Different lanes are written in parallel. */
export type Lane = readonly LaneStep[];

/** One plan's operations on one node. `member` is the index of that plan in its batch. */
export interface LaneStep extends NodeOperations {
  readonly member: number;
}

/** Lists the plans of a stored decision: the open plan, then the later plans that are committed with it. */
export function batchMembersOf({ fingerprint }: OpenPlan, plan: Plan, decision: StoredDecision): BatchMember[] {
  return [{ plan, fingerprint, decision }, ...(decision.followers ?? [])];
}

export function changesTasks({ operations }: NodeOperations): boolean {
  return operations.some((operation) => operation.do !== 'count');
}

export function countOperations(groups: readonly NodeOperations[]): number {
  return groups.reduce((sum, { operations }) => sum + operations.length, 0);
}

/** Operations on one node. They are written in one transaction if they fit one. */
export interface NodeOperations {
  readonly nodeId: NodeId;
  /** Identifies the node's registration when the plan was decided. Undefined if its account was not read. */
  readonly incarnation: string | undefined;
  readonly operations: readonly Operation[];
  /** Set if these operations and the next ones in the list should be written in the same transaction. */
  readonly tie?: TransactionTie;
}

/**
 * Why operations should share a transaction: they belong to one small `plan`, or to one `move` (a stop and its
 * replacement). If they do not fit, a plan is split before a move is.
 */
export type TransactionTie = 'plan' | 'move';

export type Operation = TaskOperation | CountRejection;

/**
 * A change to one task. `entry` is its index in the plan's stops, preemptions or placements. An in-place update first
 * releases what it no longer needs (`shrink`), so that a node's releases can all precede its allocations.
 */
export interface TaskOperation {
  readonly do: 'stop' | 'preempt' | 'shrink' | 'update' | 'place';
  readonly entry: number;
}

/** Adds a rejection to the node's sliding window of recent rejections. */
export interface CountRejection {
  readonly do: 'count';
  readonly rejection: CountedRejection;
  /** Set if the rejection makes the node ineligible. `version` is that of the account on which this was decided. */
  readonly ineligible?: { readonly score: number; readonly version: number } | undefined;
}
