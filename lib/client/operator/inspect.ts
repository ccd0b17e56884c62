import type { NodeId, PlanId, PoolName } from '../../ids.ts';
import { type Account, accountAt, isSchedulable } from '../../model/account.ts';
import type { OpenPlan } from '../../model/pool.ts';
import type { NodeEvent, Profile } from '../../model/profile.ts';
import { type RejectionWindow, timesInside, tokensAt } from '../../model/rejection-window.ts';
import type { PlanResult } from '../../model/result.ts';
import type { Task } from '../../model/task.ts';
import { isTerminal } from '../../model/task-states.ts';
import { resultFromItem, windowFromItem } from '../../store/records.ts';
import type { EpochMs } from '../../time.ts';
import type { Connection } from '../connection.ts';
import { type DamagedTask, tasksOfNode } from '../stored/node-tasks.ts';
import { NodeNotFoundError, readNode } from '../stored/nodes.ts';
import { readPool } from '../stored/pools.ts';
import { batchGet } from '../stored/table-reads.ts';
import { systemTime } from '../system-time.ts';

/** Everything that is known about a node. */
export interface NodeDetails {
  readonly account: Account;
  /** True if a new task may be placed on it: it is ready, eligible and not draining. */
  readonly schedulable: boolean;
  readonly profile: Profile;
  /** The last ten events, the oldest first. */
  readonly events: readonly NodeEvent[];
  readonly rejections: Pick<RejectionWindow, 'codes' | 'latest'> & {
    /** Times of the rejections that count at this moment, the oldest first. */
    readonly times: readonly EpochMs[];
    /** Rejections that make the node ineligible. Nothing is counted if `enabled` is false. */
    readonly threshold: number;
    readonly windowSeconds: number;
    readonly enabled: boolean;
    /** How many nodes of the pool may be made ineligible now. It refills over time, so it may be a fraction. */
    readonly marksLeft: number;
  };
  /** Tasks that hold something of the node or run there. They are found by the index, which lags by a moment. */
  readonly tasks: readonly Task[];
  /** Tasks of the node that cannot be read, if there are any. */
  readonly damagedTasks?: readonly DamagedTask[];
}

/** Everything about a node, for an operator. Throws PoolNotFoundError, NodeNotFoundError. */
export async function inspectNode(connection: Connection, name: PoolName, node: NodeId): Promise<NodeDetails> {
  const pool = await readPool(connection, name);
  const { account: stored, profile, events } = await readNode(connection, name, node);
  if (!stored || !profile || !events) throw new NodeNotFoundError(name, node);
  const [item] = await batchGet(connection, connection.rejectionsTable(), [{ pool: name, nodeId: node }]);
  const tasks: Task[] = [];
  const damagedTasks: DamagedTask[] = [];
  for await (const page of tasksOfNode(connection, name, node, { onDamaged: (task) => damagedTasks.push(task) })) {
    tasks.push(...page.filter(({ released, state }) => !released || !isTerminal(state)));
  }
  const now = systemTime(connection);
  const { tracker } = pool.settings;
  const window = item && windowFromItem(item);
  const times = timesInside(window, now, tracker);
  const account = accountAt(stored, now);
  return {
    account,
    schedulable: isSchedulable(account),
    profile,
    events,
    ...(damagedTasks.length > 0 ? { damagedTasks } : {}),
    rejections: {
      times: times.toSorted((a, b) => a - b),
      codes: window?.codes ?? [],
      latest: window?.latest ?? [],
      threshold: tracker.threshold,
      windowSeconds: tracker.windowSeconds,
      enabled: tracker.enabled,
      marksLeft: tokensAt(pool.marks, now, tracker),
    },
    tasks: tasks.sort((a, b) => (a.taskId < b.taskId ? -1 : 1)),
  };
}

/** The stored record of a plan: its result, or the progress of a plan of several transactions. */
export type PlanRecord =
  | { readonly kind: 'ended'; readonly result: PlanResult }
  | { readonly kind: 'open'; readonly pool: PoolName; readonly open: OpenPlan };

/**
 * The record that is stored under a plan's id. Undefined if there is none: the plan waits, was never sent, or ended
 * more than 16 days ago.
 */
export async function readPlanRecord(connection: Connection, planId: PlanId): Promise<PlanRecord | undefined> {
  const read = async () => (await batchGet(connection, connection.tables.plans, [{ planId }]))[0];
  let item = await read();
  if (item?.openIn !== undefined) {
    const { pool, open } = await readPool(connection, item.openIn);
    if (open?.planId === planId) return { kind: 'open', pool, open };
    // Either the plan has ended between the two reads, or it was committed together with the open one.
    item = await read();
    if (item?.openIn !== undefined && open?.phase === 'decided')
      return { kind: 'open', pool, open: { ...open, planId } };
  }
  const stored = item && resultFromItem(item);
  return stored && { kind: 'ended', result: stored.result };
}
