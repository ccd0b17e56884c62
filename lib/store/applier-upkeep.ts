import { DeleteCommand, PutCommand, QueryCommand, ScanCommand, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import type { PlanId, PoolName } from '../ids.ts';
import type { Pool } from '../model/pool.ts';
import { scoreOf } from '../model/rejection-window.ts';
import { QUEUES, RESULTS } from '../settings/settings.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import { orStoreError } from './errors.ts';
import { stallKey, UNSENT_PARTITION } from './keys.ts';
import { allPages, queryPartition } from './pages.ts';
import type { PlanDatabase } from './plan-items.ts';
import { windowFromItem } from './records.ts';

/** The plan applier's database requests outside of commits. Each throws a StoreError. */

/** Lists the pools with an unfinished multi-transaction plan, and when each plan was started. */
export async function poolsWithOpenPlan({
  dynamo,
  tables,
  signal,
}: PlanDatabase): Promise<{ readonly pool: PoolName; readonly openedAt: EpochMs }[]> {
  const items = await allPages((start) => {
    const scan = new ScanCommand({
      TableName: tables.pools,
      FilterExpression: 'attribute_exists(#open)',
      ExpressionAttributeNames: { '#open': 'open' },
      ConsistentRead: true,
      ExclusiveStartKey: start,
    });
    return dynamo.send(scan, abortable(signal));
  });
  // Not parsed: one damaged pool must not keep the others from being resumed.
  return items.map(({ pool, open }) => ({ pool, openedAt: (Number(open?.openedAt) || 0) as EpochMs }));
}

/** The highest number of rejections that a node of the pool has in its window. */
export async function highestRejectionCount(db: PlanDatabase, { pool, settings }: Pool, now: EpochMs): Promise<number> {
  const items = await queryPartition(db, db.tables.rejections, ['pool', pool]);
  return items.reduce((most, item) => Math.max(most, scoreOf(windowFromItem(item), now, settings.tracker)), 0);
}

/** Records that a message was delivered while its pool was at `index`. Returns the number of such deliveries. */
export async function countStall(
  { dynamo, tables, signal }: PlanDatabase,
  messageId: string,
  index: number,
  now: EpochMs,
): Promise<number> {
  const update = new UpdateCommand({
    TableName: tables.rejections,
    Key: stallKey(messageId, index),
    UpdateExpression: 'ADD deliveries :one SET expiresAt = :expiresAt',
    ExpressionAttributeValues: { ':one': 1, ':expiresAt': expiryAfter(now, QUEUES.planRetentionSeconds) },
    ReturnValues: 'UPDATED_NEW',
  });
  const { Attributes } = await orStoreError(dynamo.send(update, abortable(signal)));
  return Number(Attributes?.deliveries);
}

/** Plans whose events are still to be sent. The events are made from their results. */
export interface UnsentEvents {
  readonly key: string;
  readonly plans: readonly PlanId[];
}

/** Stores that the events of `plans` are still to be sent. */
export async function storeUnsentEvents(
  { dynamo, tables, signal }: PlanDatabase,
  plans: readonly PlanId[],
  now: EpochMs,
): Promise<void> {
  const expiresAt = expiryAfter(now, RESULTS.retentionSeconds);
  const Item = { pool: UNSENT_PARTITION, nodeId: `${now}#${plans[0]}#${plans.length}`, plans, expiresAt };
  await orStoreError(dynamo.send(new PutCommand({ TableName: tables.rejections, Item }), abortable(signal)));
}

/** Reads the oldest entries of unsent events, at most `limit`. */
export async function readUnsentEvents(
  { dynamo, tables, signal }: PlanDatabase,
  limit: number,
): Promise<UnsentEvents[]> {
  const query = new QueryCommand({
    TableName: tables.rejections,
    KeyConditionExpression: '#pool = :unsent',
    ExpressionAttributeNames: { '#pool': 'pool' },
    ExpressionAttributeValues: { ':unsent': UNSENT_PARTITION },
    ConsistentRead: true,
    Limit: limit,
  });
  const { Items = [] } = await orStoreError(dynamo.send(query, abortable(signal)));
  return Items.map(({ nodeId, plans }) => ({ key: nodeId, plans: Array.isArray(plans) ? plans : [] }));
}

export async function deleteUnsentEvents(
  { dynamo, tables, signal }: PlanDatabase,
  { key }: UnsentEvents,
): Promise<void> {
  const command = new DeleteCommand({ TableName: tables.rejections, Key: { pool: UNSENT_PARTITION, nodeId: key } });
  await orStoreError(dynamo.send(command, abortable(signal)));
}
