import { QueryCommand, ScanCommand, type ScanCommandInput } from '@aws-sdk/lib-dynamodb';
import type { PoolName } from '../../../ids.ts';
import { type ServiceRef, slotNameOf, type Task } from '../../../model/task.ts';
import { isTerminal } from '../../../model/task-states.ts';
import { batchReadTable } from '../../../store/batch-read.ts';
import type { Item } from '../../../store/dynamo.ts';
import { orStoreError } from '../../../store/errors.ts';
import { SERVICE_PARTITIONS, servicePartition } from '../../../store/keys.ts';
import { pagesOf } from '../../../store/pages.ts';
import { BY_SERVICE_INDEX } from '../../../store/tables.ts';
import type { Connection } from '../../connection.ts';
import { type DamagedTask, tasksIn } from '../../stored/node-tasks.ts';
import type { TaskSummary } from '../answers.ts';

/** Most stored tasks that one scan reads. That takes about 40 requests and 5,000 read units. */
export const MOST_TASKS = 50_000;

export interface ReadTasks {
  readonly tasks: readonly Task[];
  readonly damaged: readonly DamagedTask[];
  /** True if there are more than could be read. */
  readonly cut: boolean;
}

function tasksOf(items: readonly Item[], cut: boolean): ReadTasks {
  const damaged: DamagedTask[] = [];
  return { tasks: tasksIn(items, (task) => damaged.push(task)), damaged, cut };
}

interface ScanOptions {
  readonly pool?: PoolName | undefined;
  /** The task's id begins with one of these. */
  readonly prefixes?: readonly string[];
  readonly most?: number;
}

/**
 * Tasks by a scan of their table, which may lag by a moment. The indexes have no states, and reading tasks by their keys
 * costs about ten times as much. If the scan is cut, the slots that it has are whole.
 */
export async function scannedTasks(
  { dynamo, tables }: Connection,
  { pool, prefixes = [], most = MOST_TASKS }: ScanOptions,
): Promise<ReadTasks> {
  const starts = prefixes.map((prefix, at) => [`:prefix${at}`, prefix]);
  const begins = starts.map(([name]) => `begins_with(taskId, ${name})`).join(' OR ');
  const conditions = [pool && '#pool = :pool', starts.length > 1 ? `(${begins})` : begins].filter(Boolean);
  const filter: Partial<ScanCommandInput> | false = conditions.length > 0 && {
    FilterExpression: conditions.join(' AND '),
    ...(pool && { ExpressionAttributeNames: { '#pool': 'pool' } }),
    ExpressionAttributeValues: { ...(pool && { ':pool': pool }), ...Object.fromEntries(starts) },
  };
  const scan = (ExclusiveStartKey: Item | undefined, Limit: number) =>
    orStoreError(dynamo.send(new ScanCommand({ ...filter, TableName: tables.tasks, Limit, ExclusiveStartKey })));
  const items: Item[] = [];
  let cutAt: Item | undefined;
  for await (const page of pagesOf(scan, { most })) {
    for (const item of page.Items ?? []) items.push(item);
    cutAt = page.LastEvaluatedKey;
  }
  const broken = cutAt?.slotKey;
  return tasksOf(
    items.filter(({ slotKey }) => slotKey !== broken),
    cutAt !== undefined,
  );
}

/** The tasks of a service with its history, by the index. If there are more than `most`, none is read. */
export async function serviceTasks(connection: Connection, ref: ServiceRef, most = MOST_TASKS): Promise<ReadTasks> {
  const keys: Item[] = [];
  const readPartition = async (partition: number): Promise<void> => {
    const query = {
      TableName: connection.tables.tasks,
      IndexName: BY_SERVICE_INDEX,
      KeyConditionExpression: 'poolService = :key',
      ExpressionAttributeValues: { ':key': servicePartition(ref.pool, ref.serviceId, partition) },
    };
    const pages = pagesOf((ExclusiveStartKey) =>
      orStoreError(connection.dynamo.send(new QueryCommand({ ...query, ExclusiveStartKey }))),
    );
    for await (const { Items = [] } of pages) {
      for (const { slotKey, taskId } of Items) keys.push({ slotKey, taskId });
      // The bound is for all partitions together.
      if (keys.length > most) return;
    }
  };
  await Promise.all(Array.from({ length: SERVICE_PARTITIONS }, (_, partition) => readPartition(partition)));
  if (keys.length > most) return tasksOf([], true);
  return tasksOf(await batchReadTable(connection, connection.tables.tasks, keys), false);
}

export function taskSummaryOf(task: Task): TaskSummary {
  const { pool, taskId, serviceId, nodeId, state, desiredState, resources, createdAt, stateTimes, message } = task;
  return {
    pool,
    taskId,
    serviceId,
    slot: slotNameOf(task),
    nodeId,
    state,
    desiredState,
    resources,
    ...(task.released && !isTerminal(state) ? { released: true } : {}),
    createdAt,
    ...(stateTimes.running === undefined ? {} : { startedAt: stateTimes.running }),
    ...(isTerminal(state) ? { endedAt: task.appliedAt } : {}),
    ...(message ? { message } : {}),
    ...(task.exitCode === undefined ? {} : { exitCode: task.exitCode }),
  };
}

/** Orders tasks by their placement, the newest first. */
export function newestFirst(a: Task, b: Task): number {
  return b.createdAt - a.createdAt || b.appliedAt - a.appliedAt || (a.taskId < b.taskId ? 1 : -1);
}
