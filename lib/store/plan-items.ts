import type { DynamoDBDocumentClient, TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import { type PoolName, poolName } from '../ids.ts';
import { restoreUnknownAttributes, unknownAttributesOf, withUnknownAttributes } from '../model/additions.ts';
import type { Changes, Pool } from '../model/pool.ts';
import { taskOfKey } from '../model/task.ts';
import type { ItemRef, Put, ValueOf, Write, WrittenKind } from '../plan-applier/items.ts';
import { RESULTS } from '../settings/settings.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import { accountFromItem, accountKey, profileKey } from './account-item.ts';
import type { Item } from './dynamo.ts';
import { changesKey, fenceKey, laneKey } from './keys.ts';
import { eventsFromItem, resultFromItem, resultItem, taskFromItem, windowFromItem } from './records.ts';
import { fromItem, storedSeconds } from './stored.ts';
import type { TableNames } from './tables.ts';
import { volumeFromItem, volumeItem, volumeKey } from './volume-item.ts';
import {
  accountWrite,
  eventsWrite,
  RETURN_ITEM_ON_FAILURE,
  taskWrite,
  versionCondition,
  windowWrite,
} from './writes.ts';

/** Where each item of the plan applier is stored, how it is parsed, and by which action it is written. */

export type PlanTables = Pick<TableNames, 'nodes' | 'tasks' | 'plans' | 'pools' | 'rejections'>;

/** The database of the plan applier. */
export interface PlanDatabase {
  readonly dynamo: DynamoDBDocumentClient;
  readonly tables: PlanTables;
  readonly signal?: AbortSignal | undefined;
}

/** The pool that an item belongs to. */
export type PoolLocation = Pick<Pool, 'pool' | 'shards'>;

export function locationOf(
  { pool, shards }: PoolLocation,
  { kind, key }: ItemRef<WrittenKind>,
): { readonly table: keyof PlanTables; readonly key: Item } {
  switch (kind) {
    case 'account':
      return { table: 'nodes', key: accountKey(pool, shards, key) };
    case 'events':
      return { table: 'nodes', key: profileKey(pool, shards, key) };
    case 'window':
      return { table: 'rejections', key: { pool, nodeId: key } };
    case 'task':
      return { table: 'tasks', key: taskOfKey(pool, key) };
    case 'volume':
      return { table: 'pools', key: volumeKey(pool, key) };
    case 'fence':
      return { table: 'plans', key: { planId: fenceKey(key) } };
    case 'lane':
      return { table: 'plans', key: { planId: laneKey(key) } };
    case 'result':
      return { table: 'plans', key: { planId: key } };
  }
}

const fenceSchema = z.object({ fence: z.int(), expiresAt: storedSeconds });
const cursorSchema = z.object({ done: z.int(), expiresAt: storedSeconds });
const placeholderSchema = z.object({ openIn: poolName });

const PARSERS: { readonly [K in WrittenKind]: (item: Item) => ValueOf<K> } = {
  account: accountFromItem,
  events: eventsFromItem,
  window: windowFromItem,
  task: taskFromItem,
  volume: volumeFromItem,
  fence: ({ planId, ...item }) => withUnknownAttributes(fromItem(fenceSchema, item, `item ${String(planId)}`), item),
  lane: (item) => fromItem(cursorSchema, item, `item ${String(item.planId)}`),
  result: (item) => resultFromItem(item) ?? fromItem(placeholderSchema, item, `result of plan ${String(item.planId)}`),
};

/** Throws PermanentError if the item is damaged. */
export function parseItem<K extends WrittenKind>(kind: K, item: Item): ValueOf<K> {
  return PARSERS[kind](item);
}

/** Converts a write to a conditional transaction action. `index` is the commit's pool index. */
export function actionOf(
  tables: PlanTables,
  { pool, shards, index }: PoolLocation & Pick<Pool, 'index'>,
  write: Write,
): TransactWriteItem {
  switch (write.kind) {
    case 'account': {
      const key = accountKey(pool, shards, write.key);
      if ('change' in write)
        return accountWrite(tables.nodes, key, { kind: 'conditional', change: write.change }, index);
      return accountWrite(tables.nodes, key, { kind: 'known', image: write.value });
    }
    case 'events':
      return eventsWrite(tables.nodes, profileKey(pool, shards, write.key), {
        before: write.before ?? [],
        events: write.value,
      });
    case 'window':
      return windowWrite(tables.rejections, pool, write.value, write.before);
    case 'task':
      return taskWrite(tables.tasks, write.value, { before: write.before?.version ?? 0, image: write.value });
    case 'volume': {
      const condition = versionCondition('pool', write.before?.version ?? 0);
      return {
        Put: { TableName: tables.pools, Item: volumeItem(pool, write.value), ...condition, ...RETURN_ITEM_ON_FAILURE },
      };
    }
    case 'fence':
      return fenceAction(tables.plans, write);
    case 'lane':
      return cursorAction(tables.plans, write);
    case 'result':
      return resultAction(tables.plans, pool, write);
  }
}

function fenceAction(table: string, { key, before, value }: Put<'fence'>): TransactWriteItem {
  return {
    Put: {
      TableName: table,
      Item: { ...restoreUnknownAttributes(unknownAttributesOf(before)), planId: fenceKey(key), ...value },
      ConditionExpression: before ? 'fence = :fence AND expiresAt = :expiresAt' : 'attribute_not_exists(planId)',
      ExpressionAttributeValues: before && { ':fence': before.fence, ':expiresAt': before.expiresAt },
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** Advances a lane's progress if it is unchanged, so that two appliers cannot write the same operations. */
function cursorAction(table: string, { key, before, value }: Put<'lane'>): TransactWriteItem {
  return {
    Put: {
      TableName: table,
      Item: { planId: laneKey(key), ...value },
      ConditionExpression: before ? 'done = :done' : 'attribute_not_exists(planId)',
      ExpressionAttributeValues: before && { ':done': before.done },
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** Stores a result or its placeholder, and never replaces a result (invariant "At most once"). Only results expire. */
function resultAction(table: string, pool: PoolName, { key, value }: Put<'result'>): TransactWriteItem {
  return {
    Put: {
      TableName: table,
      Item: 'result' in value ? resultItem(value) : { planId: key, ...value },
      ConditionExpression: 'attribute_not_exists(planId) OR openIn = :pool',
      ExpressionAttributeValues: { ':pool': pool },
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** The attributes of the pool's item that the applier writes. */
const POOL_FIELDS = ['index', 'open', 'marks', 'recent', 'log', 'crowdedUntil', 'delayed'] as const;

/** Updates the pool's item if its index and open plan are unchanged, so that two appliers cannot both commit. */
export function poolAction(table: string, before: Pool, after: Pool): TransactWriteItem {
  const names: Record<string, string> = { '#open': 'open' };
  const values: Item = { ':before': before.index };
  const conditions = ['#index = :before'];
  const { open } = before;
  if (open) {
    const progress = {
      planId: open.planId,
      phase: open.phase,
      ...(open.phase === 'decided' ? { done: open.done } : {}),
    };
    for (const [field, value] of Object.entries(progress)) {
      names[`#${field}`] = field;
      values[`:${field}`] = value;
      conditions.push(`#open.#${field} = :${field}`);
    }
  } else {
    conditions.push('attribute_not_exists(#open)');
  }
  const sets = POOL_FIELDS.filter((field) => field === 'index' || (after[field] && after[field] !== before[field]));
  for (const field of sets) {
    names[`#${field}`] = field;
    values[`:${field}`] = after[field];
  }
  const removal = open && !after.open ? ' REMOVE #open' : '';
  return {
    Update: {
      TableName: table,
      Key: { pool: before.pool },
      UpdateExpression: `SET ${sets.map((field) => `#${field} = :${field}`).join(', ')}${removal}`,
      ConditionExpression: conditions.join(' AND '),
      ExpressionAttributeNames: names,
      ExpressionAttributeValues: values,
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** Builds the change log item of a multi-transaction plan. */
export function changesItem(pool: PoolName, changes: Changes, at: EpochMs): Item {
  return { planId: changesKey(pool, changes.index), ...changes, expiresAt: expiryAfter(at, RESULTS.changesSeconds) };
}
