import type { BatchStatementResponse } from '@aws-sdk/client-dynamodb';
import {
  BatchExecuteStatementCommand,
  type DynamoDBDocumentClient,
  GetCommand,
  QueryCommand,
  TransactWriteCommand,
} from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { BugError, ConflictError, RetryError } from '../errors.ts';
import type { PoolName } from '../ids.ts';
import type { SlotKey } from '../model/task.ts';
import { REAPER } from '../settings/settings.ts';
import type {
  Malformed,
  SlotContent,
  SlotStore,
  SlotWrite,
  StoredSlotTask,
  WriteOutcome,
} from '../task-reaper/reap-slots.ts';
import type { EpochMs } from '../time.ts';
import { type AccountKey, accountKey } from './account-item.ts';
import { batchReadTable } from './batch-read.ts';
import { chunksOf } from './chunks.ts';
import { writeTaskEnds } from './end-task.ts';
import { cancellationReasons, orStoreError, statementError, storeError } from './errors.ts';
import { CLUSTER_KEY } from './keys.ts';
import { pagesOf } from './pages.ts';
import { poolFromItem, taskFromItem } from './records.ts';
import { retentionSettingsOf } from './services.ts';
import { readSlotTasks, type SlotItem } from './slot-item.ts';
import type { TableNames } from './tables.ts';
import { removalWrite, versionWrite } from './writes.ts';

/** The tables that the task reaper reads and writes. */
export type SlotTables = Pick<TableNames, 'tasks' | 'services' | 'nodes' | 'pools'>;

/** Numbers of shards by pool. They never change, so they are kept from one invocation to the next. */
export type ShardCache = Map<PoolName, number>;

interface TasksTable {
  readonly dynamo: DynamoDBDocumentClient;
  readonly table: string;
  readonly signal: AbortSignal | undefined;
}

/** The slots in DynamoDB. `signal` cancels requests when the invocation runs out of time. */
export function slotStore(
  dynamo: DynamoDBDocumentClient,
  tables: SlotTables,
  shards: ShardCache,
  signal?: AbortSignal,
): SlotStore {
  const options = abortable(signal);
  const shardsOf = async (pool: PoolName) => {
    const known = shards.get(pool);
    if (known !== undefined) return known;
    const command = new GetCommand({ TableName: tables.pools, Key: { pool } });
    const { Item } = await dynamo.send(command, options);
    if (!Item) return undefined;
    const found = poolFromItem(Item).shards;
    shards.set(pool, found);
    return found;
  };
  const db = { dynamo, tables, signal };
  const tasks: TasksTable = { dynamo, table: tables.tasks, signal };

  return {
    readSlot: (slotKey) => orStoreError(readSlot(dynamo, tables.tasks, slotKey, signal)),

    async readServices(services) {
      const keys = [CLUSTER_KEY, ...services].map((serviceId) => ({ serviceId }));
      return retentionSettingsOf(await batchReadTable({ dynamo, signal }, tables.services, keys));
    },

    async write(writes, now) {
      const outcomes = new Map<SlotWrite, WriteOutcome>();
      const run = async (batch: readonly SlotWrite[], send: () => Promise<readonly WriteOutcome[]>) => {
        const answered = await send().catch((error: unknown) => batch.map(() => storeError(error)));
        batch.forEach((write, at) => {
          outcomes.set(write, answered[at] ?? new BugError('a write was not answered'));
        });
      };
      const removals = writes.filter(({ what }) => what === 'mark');
      const deletes = writes.filter(({ what, task }) => what !== 'mark' && task.released);
      const unreleased = writes.filter(({ what, task }) => what !== 'mark' && !task.released);
      for (const batch of chunksOf(deletes, REAPER.deletesPerRequest)) {
        await run(batch, () => deleteAll(tasks, batch));
      }
      for (const batch of chunksOf(removals, REAPER.deletesPerRequest)) {
        await run(batch, () => requestRemovals((part) => mark(part, now), batch));
      }
      for (const write of unreleased) {
        await run([write], async () => [await deleteAndRelease(write)]);
      }
      return writes.map((write) => outcomes.get(write) ?? new BugError('a write was not executed'));
    },
  };

  /** Sets the tasks' desired state to `remove`, and increments their nodes' versions, so that the agents notice. */
  async function mark(writes: readonly SlotWrite[], now: EpochMs): Promise<void> {
    const marks = writes.map(({ task }) => removalWrite(tables.tasks, task, now));
    const keys = new Map<string, AccountKey>();
    for (const { task } of writes) {
      const { pool, nodeId } = (task as SlotItem).item;
      const count = pool && nodeId ? await shardsOf(pool) : undefined;
      if (count !== undefined) keys.set(`${pool} ${nodeId}`, accountKey(pool, count, nodeId));
    }
    const versionBumps = [...keys.values()].map((key) => versionWrite(tables.nodes, key));
    try {
      await dynamo.send(new TransactWriteCommand({ TransactItems: [...marks, ...versionBumps] }), options);
    } catch (error) {
      // Retry without the version updates of nodes that no longer exist.
      const reasons = cancellationReasons(error)?.slice(marks.length) ?? [];
      const forExistingNodes = versionBumps.filter((_, at) => reasons[at]?.Code !== 'ConditionalCheckFailed');
      if (forExistingNodes.length === versionBumps.length) throw error;
      await dynamo.send(new TransactWriteCommand({ TransactItems: [...marks, ...forExistingNodes] }), options);
    }
  }

  /** Deletes a task and releases what it holds, in one transaction. */
  async function deleteAndRelease({ task }: SlotWrite): Promise<WriteOutcome> {
    const whole = taskFromItem((task as SlotItem).item);
    try {
      const count = await shardsOf(whole.pool);
      if (count === undefined) return new BugError(`pool ${whole.pool} does not exist, but its tasks hold resources`);
      const key = accountKey(whole.pool, count, whole.nodeId);
      await writeTaskEnds(db, { key, ends: [{ before: whole, image: undefined }] });
      return 'done';
    } catch (error) {
      const failure = storeError(error);
      return failure instanceof ConflictError ? 'changed' : failure;
    }
  }
}

/** Every task of a slot, by a consistent query of its partition. */
export async function readSlot(
  dynamo: DynamoDBDocumentClient,
  table: string,
  slotKey: SlotKey,
  signal?: AbortSignal,
): Promise<SlotContent> {
  const tasks: StoredSlotTask[] = [];
  const malformed: Malformed[] = [];
  const query = {
    TableName: table,
    KeyConditionExpression: '#slotKey = :slotKey',
    ExpressionAttributeNames: { '#slotKey': 'slotKey' },
    ExpressionAttributeValues: { ':slotKey': slotKey },
    ConsistentRead: true,
  };
  const pages = pagesOf((ExclusiveStartKey) =>
    dynamo.send(new QueryCommand({ ...query, ExclusiveStartKey }), abortable(signal)),
  );
  for await (const page of pages) {
    const read = readSlotTasks(page.Items);
    tasks.push(...read.tasks);
    malformed.push(...read.malformed);
  }
  return { tasks, malformed };
}

/**
 * Deletes up to 25 tasks in one PartiQL batch, each on the condition that it is unchanged. BatchWriteItem has no
 * conditions, and in a transaction one failed condition would cancel all deletes.
 */
async function deleteAll({ dynamo, table, signal }: TasksTable, writes: readonly SlotWrite[]): Promise<WriteOutcome[]> {
  const Statements = writes.map(({ task: { slotKey, taskId, version, state, desiredState } }) => ({
    Statement:
      `DELETE FROM "${table}" WHERE "slotKey" = ? AND "taskId" = ? ` +
      'AND "version" = ? AND "state" = ? AND "desiredState" = ?',
    Parameters: [slotKey, taskId, version, state, desiredState],
  }));
  const command = new BatchExecuteStatementCommand({ Statements, ReturnConsumedCapacity: 'INDEXES' });
  const { Responses = [] } = await dynamo.send(command, abortable(signal));
  return writes.map((_, at) => outcomeOf(Responses[at]));
}

function outcomeOf(response: Pick<BatchStatementResponse, 'Error'> | undefined): WriteOutcome {
  if (response === undefined) return new BugError('BatchExecuteStatement: a statement was not answered');
  if (response.Error === undefined) return 'done';
  const failure = statementError(response.Error);
  return failure instanceof ConflictError ? 'changed' : failure;
}

/**
 * Sets the desired state of tasks to `remove`. If one of them has changed meanwhile, none is written, and all are read
 * again. If one can never be written, the batch is halved until that task is alone, so that the others are written.
 */
async function requestRemovals(
  mark: (writes: readonly SlotWrite[]) => Promise<void>,
  writes: readonly SlotWrite[],
): Promise<WriteOutcome[]> {
  try {
    await mark(writes);
    return writes.map(() => 'done');
  } catch (error) {
    const failure = storeError(error);
    if (failure instanceof ConflictError) return writes.map(() => 'changed');
    if (failure instanceof RetryError || writes.length === 1) return writes.map(() => failure);
    const half = Math.ceil(writes.length / 2);
    const first = await requestRemovals(mark, writes.slice(0, half));
    return [...first, ...(await requestRemovals(mark, writes.slice(half)))];
  }
}
