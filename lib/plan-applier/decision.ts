import type { NodeId } from '../ids.ts';
import type { Plan } from '../model/plan.ts';
import type { Marks, OpenPlan, StopRelease } from '../model/pool.ts';
import type { CountedRejection } from '../model/rejection-window.ts';
import type { PlanResult } from '../model/result.ts';

/** A node that has reached the threshold, and the rejections in its window. */
export interface Scored {
  readonly nodeId: NodeId;
  readonly score: number;
}

/** The result of a plan, and what logs and metrics say besides. */
export interface Outcome {
  readonly result: PlanResult;
  /** Nodes that the plan has made ineligible. */
  readonly marked: readonly Scored[];
  /** Nodes that it would have made ineligible without the rate limit. */
  readonly withheld: readonly Scored[];
  /** Nodes whose rejections are excused, because the plan lost a race. Left out if there are none. */
  readonly raced?: readonly NodeId[];
}

/** Everything that was decided about a plan. It is plain JSON, because an open plan's decision is stored. */
export interface Decision extends Outcome {
  /** The operations that carry the plan out, in their order. */
  readonly groups: readonly Group[];
  /** The pool's rate limit after the plan. */
  readonly marks: Marks | undefined;
  /** The setting that the plan was decided on. An operator may change it before the plan is carried out. */
  readonly stopRelease: StopRelease;
  /** The new fence of the plan's evaluation. */
  readonly fence?: number | undefined;
  /** True if a node had no room for its part. */
  readonly crowded: boolean;
}

/** One of the plans that are decided together. */
export interface Member {
  readonly plan: Plan;
  readonly fingerprint: string;
  readonly decision: Decision;
}

/** The decision about an open plan, as it is stored. Without stages, it is carried out in one line. */
export interface StoredDecision extends Decision {
  /** The plans behind the open one that are committed with it, in their order. */
  readonly followers?: readonly Member[];
  /** The changes of tasks of all these plans. A stage begins when the one before it is written. */
  readonly stages?: readonly Stage[];
}

/** Lanes that are written side by side. They share no item. */
export type Stage = readonly Lane[];
export type Lane = readonly Step[];

/** A group of the plan that has the position `member` among those that are decided together. */
export interface Step extends Group {
  readonly member: number;
}

/** The open plan and its followers. */
export function membersOf({ fingerprint }: OpenPlan, plan: Plan, decision: StoredDecision): Member[] {
  return [{ plan, fingerprint, decision }, ...(decision.followers ?? [])];
}

export function changesTasks({ operations }: Group): boolean {
  return operations.some((operation) => operation.do !== 'count');
}

export function operationsIn(groups: readonly Group[]): number {
  return groups.reduce((sum, { operations }) => sum + operations.length, 0);
}

/** Operations on one node. They are written in one transaction if they fit one. */
export interface Group {
  readonly nodeId: NodeId;
  /** The incarnation of the account that they were decided on; undefined if none was read. */
  readonly incarnation: string | undefined;
  readonly operations: readonly Operation[];
  /** Set if the next group belongs into the same transaction. */
  readonly tie?: Tie;
}

/** What two groups share. If their items are too large for one transaction, a `plan` is cut before a `move`. */
export type Tie = 'plan' | 'move';

export type Operation = TaskOperation | Count;

/**
 * A change of one task. `entry` is its position in the stops, preemptions or placements of the plan. An update in place
 * first releases what it no longer needs (`shrink`), so that every release on a node can be written before any take.
 */
export interface TaskOperation {
  readonly do: 'stop' | 'preempt' | 'shrink' | 'update' | 'place';
  readonly entry: number;
}

/** Adds a rejection to the window of the node. */
export interface Count {
  readonly do: 'count';
  readonly rejection: CountedRejection;
  /** Set if the rejection makes the node ineligible. `version` is that of the account on which this was decided. */
  readonly ineligible?: { readonly score: number; readonly version: number } | undefined;
}
