import { randomUUID } from 'node:crypto';
import * as z from 'zod/mini';
import { BerthError } from '../../../errors.ts';
import { nodeId, type PoolName, serviceId, type TaskId } from '../../../ids.ts';
import type { PlanResult } from '../../../model/result.ts';
import { placeOfSlot, slotKeyOfName, slotNameOf, type Task } from '../../../model/task.ts';
import { isPast, isTerminal, TASK_STATES, type TaskState } from '../../../model/task-states.ts';
import { scheduledPayload } from '../../../model/template.ts';
import { InvalidInputError, integer, listOf, objectOf, oneOf, parsed, quantity, shown } from '../../../schema.ts';
import { queryPartition } from '../../../store/pages.ts';
import { listed } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { Connection } from '../../connection.ts';
import { tasksIn, tasksOfNode } from '../../stored/node-tasks.ts';
import { readPool } from '../../stored/pools.ts';
import type { WorkerCalls } from '../../worker/calls.ts';
import type { TaskSummary } from '../answers.ts';
import { MOST_TASKS, newestFirst, type ReadTasks, scannedTasks, serviceTasks, taskSummaryOf } from './task-items.ts';

export interface TaskFilter {
  readonly service?: string | undefined;
  readonly node?: string | undefined;
  readonly states?: readonly TaskState[] | undefined;
  /** Leaves out the tasks that ended before this time, in milliseconds since 1970. */
  readonly since?: number | undefined;
  /** Default 100. */
  readonly limit?: number | undefined;
}

export interface TaskList {
  /** The newest first. */
  readonly tasks: TaskSummary[];
  /** True if more tasks match, or may match. */
  readonly more: boolean;
  /** Set if there were too many stored tasks to look at all, so that a higher limit does not help. */
  readonly cut?: true;
  /** The earliest end among the stored tasks of that service and node. Slots have deleted what ended before. */
  readonly oldestEnd?: EpochMs;
  /** The ids of stored tasks that cannot be read, if there are any. */
  readonly damaged?: readonly string[];
}

const filterSchema = objectOf({
  service: z.optional(serviceId),
  node: z.optional(nodeId),
  states: z.optional(listOf(oneOf(TASK_STATES), 100)),
  since: z.optional(quantity),
  limit: z._default(integer(1, MOST_TASKS), 100),
});

async function candidates(
  connection: Connection,
  pool: PoolName,
  { service, node, states }: z.output<typeof filterSchema>,
): Promise<ReadTasks> {
  if (service) return serviceTasks(connection, { pool, serviceId: service });
  // The index of a node drops the tasks that have ended.
  if (!node || !states || states.some(isTerminal)) return scannedTasks(connection, { pool });
  const [tasks, damaged]: [Task[], ReadTasks['damaged'][number][]] = [[], []];
  const onDamaged = (task: (typeof damaged)[number]): number => damaged.push(task);
  for await (const page of tasksOfNode(connection, pool, node, { onDamaged })) tasks.push(...page);
  return { tasks, damaged, cut: false };
}

export async function listTasks(connection: Connection, pool: PoolName, given: TaskFilter = {}): Promise<TaskList> {
  const filter = parsed(filterSchema, given, 'the filter of tasks');
  const { node, states, since = 0, limit } = filter;
  const [{ tasks, damaged, cut }] = await Promise.all([
    candidates(connection, pool, filter),
    readPool(connection, pool),
  ]);
  const there = tasks.filter((task) => task.nodeId === (node ?? task.nodeId));
  const ends = there.flatMap(({ state, appliedAt }) => (isTerminal(state) ? appliedAt : []));
  const matching = there.filter(
    ({ state, appliedAt }) => (states?.includes(state) ?? true) && (!isTerminal(state) || appliedAt >= since),
  );
  return {
    tasks: matching.sort(newestFirst).slice(0, limit).map(taskSummaryOf),
    more: cut || matching.length > limit,
    ...(cut ? { cut } : {}),
    ...(ends.length > 0 ? { oldestEnd: ends.reduce((a, b) => Math.min(a, b) as EpochMs) } : {}),
    ...(damaged.length > 0 ? { damaged: damaged.map(({ taskId }) => taskId).sort() } : {}),
  };
}

/** Most tasks that a search returns. */
const MOST_FOUND = 100;

export async function searchTasks(connection: Connection, prefix: TaskId): Promise<TaskList> {
  // A filter of DynamoDB cannot ignore case.
  const prefixes = [...new Set([prefix, prefix.toUpperCase(), prefix.toLowerCase()])];
  const { tasks, cut } = await scannedTasks(connection, { prefixes });
  const isWhole = ({ taskId }: Task): number => Number(prefixes.includes(taskId));
  // The task `t1` must not be crowded out by `t10` and its like.
  const found = tasks.toSorted((a, b) => isWhole(b) - isWhole(a) || newestFirst(a, b));
  return {
    tasks: found.slice(0, MOST_FOUND).map(taskSummaryOf),
    more: cut || found.length > MOST_FOUND,
    ...(cut ? { cut } : {}),
  };
}

/** Thrown when no task has an id, or several begin with it. */
export class TaskNotFoundError extends BerthError {
  static override readonly brand = 'TaskNotFoundError';
  override readonly name = 'TaskNotFoundError';
}

export interface TaskHint {
  /** `web#3`, or `logs@n1`. With it, one query finds the task instead of a scan. */
  readonly slot?: string | undefined;
}

async function slotTasks(connection: Connection, pool: PoolName, slot: string): Promise<Omit<ReadTasks, 'damaged'>> {
  const key = slotKeyOfName(pool, String(slot));
  if (!placeOfSlot(key)) {
    const message = `expected service#number, or service@node for a global service, got ${shown(slot)}`;
    throw new InvalidInputError('the slot', [{ path: '', message }]);
  }
  return { tasks: tasksIn(await queryPartition(connection, connection.tables.tasks, ['slotKey', key])), cut: false };
}

export async function findTask(
  connection: Connection,
  pool: PoolName,
  prefix: TaskId,
  { slot }: TaskHint = {},
): Promise<Task> {
  const { tasks, cut } = await (slot === undefined
    ? scannedTasks(connection, { pool, prefixes: [prefix] })
    : slotTasks(connection, pool, slot));
  const exact = tasks.filter(({ taskId }) => taskId === prefix);
  // A task that was not read may begin the same way.
  const found = exact.length > 0 || cut ? exact : tasks.filter(({ taskId }) => taskId.startsWith(prefix));
  if (found[0] && found.length === 1) return found[0];
  await readPool(connection, pool);
  if (found.length > 1) {
    const names = found.sort(newestFirst).map((task) => `${task.taskId} (${slotNameOf(task)})`);
    throw new TaskNotFoundError(
      `${found.length} tasks begin with ${prefix}: ${listed(names, 10)}; give more of the id, or the slot`,
    );
  }
  throw new TaskNotFoundError(
    cut
      ? `task ${prefix} is not among the first ${MOST_TASKS} stored tasks; also specify its slot (--slot)`
      : `there is no task ${prefix} in ${slot === undefined ? '' : `slot ${slot} of `}pool ${pool}; old tasks are deleted, and berth task list shows those that are kept. For a deleted task, see berth events`,
  );
}

/** `found`, unless `id` is only the start of its id. Once `t1` is deleted, a repeated call must not hit `t10`. */
export function ofWholeId(found: Task, id: string): Task {
  if (found.taskId === id) return found;
  throw new TaskNotFoundError(
    `there is no task ${id} in pool ${found.pool}; if you mean ${found.taskId} of ${slotNameOf(found)}, give its full id`,
  );
}

/** What a stop has done. */
export interface StoppedTask {
  /** As it was before the stop. */
  readonly task: TaskSummary;
  /** True if the task is now told to stop, also if it was so before. */
  readonly stopped: boolean;
  /** True if it is a task of Berth's scheduler, which starts another in its place. */
  readonly replaced: boolean;
  /** The result of the plan. Undefined if none was needed. */
  readonly result?: PlanResult;
}

export function isStopped({ desiredState }: Task): boolean {
  return isPast(desiredState, 'complete');
}

export function isReplaced(task: Task): boolean {
  return scheduledPayload(task.payload) !== undefined && !isStopped(task) && !isTerminal(task.state);
}

export async function stopTask(worker: WorkerCalls, found: Task): Promise<StoppedTask> {
  const task = taskSummaryOf(found);
  if (isStopped(found)) return { task, stopped: true, replaced: false };
  const { pool, taskId, serviceId, slot, nodeId } = found;
  const result = await worker.submit({
    planId: `stop-${randomUUID()}`,
    pool,
    stops: [{ taskId, serviceId, slot, nodeId }],
  });
  const stopped = result.status === 'applied';
  return { task, stopped, replaced: stopped && isReplaced(found), result };
}
