import {
  type DynamoDBDocumentClient,
  GetCommand,
  ScanCommand,
  TransactWriteCommand,
  type TransactWriteItem,
} from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { ConflictError } from '../errors.ts';
import { isId, type PoolName, type ServiceId } from '../ids.ts';
import type { Pool } from '../model/pool.ts';
import { type ServiceRef, serviceKeyOf } from '../model/task.ts';
import type { EpochMs } from '../time.ts';
import { batchReadTable } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { orStoreError, storeError } from './errors.ts';
import { allPages } from './pages.ts';
import { poolFromItem } from './records.ts';
import type { TableNames } from './tables.ts';

/**
 * Replaces a pool's `removedServices` if the list is unchanged. It increments the index, so that no plan commits on the
 * old list. With `closed`, it also requires that no multi-transaction plan is open.
 */
export function removedServicesWrite(
  table: string,
  before: Pool,
  names: readonly ServiceId[],
  { closed = false } = {},
): TransactWriteItem {
  const unchanged = before.removedServices ? '#names = :before' : 'attribute_not_exists(#names)';
  const attributes = { '#names': 'removedServices', '#index': 'index' };
  return {
    Update: {
      TableName: table,
      Key: { pool: before.pool },
      UpdateExpression: 'SET #names = :names ADD #index :one',
      ConditionExpression: closed ? `${unchanged} AND attribute_not_exists(#open)` : unchanged,
      ExpressionAttributeNames: closed ? { ...attributes, '#open': 'open' } : attributes,
      ExpressionAttributeValues: { ':names': names, ':before': before.removedServices, ':one': 1 },
    },
  };
}

interface RemovalTables {
  readonly dynamo: DynamoDBDocumentClient;
  readonly tables: Pick<TableNames, 'pools' | 'services'>;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns an id for a sweep that resumes a service's removal. The first sweep's id as a prefix lets it finish the
 * removal.
 */
export function resumedSweepId(record: Item | undefined, unique: string): string {
  return `${record?.removalId ?? 'removal'}-${unique}`;
}

/** `SweepStore.readRemovals` in DynamoDB. */
export async function readRemovals(
  { dynamo, tables, signal }: RemovalTables,
  unique: string,
): Promise<(ServiceRef & { readonly sweepId: string })[]> {
  const scan = {
    TableName: tables.pools,
    FilterExpression: 'size(#names) > :none',
    ProjectionExpression: '#pool, #names',
    ExpressionAttributeNames: { '#pool': 'pool', '#names': 'removedServices' },
    ExpressionAttributeValues: { ':none': 0 },
  };
  const pools = await allPages((ExclusiveStartKey) =>
    orStoreError(dynamo.send(new ScanCommand({ ...scan, ExclusiveStartKey }), abortable(signal))),
  );
  const refs = pools.flatMap(({ pool, removedServices }): ServiceRef[] =>
    isId(pool) && Array.isArray(removedServices)
      ? removedServices.filter(isId).map((name) => ({ pool: pool as PoolName, serviceId: name as ServiceId }))
      : [],
  );
  const keys = refs.map((ref) => ({ serviceId: serviceKeyOf(ref) }));
  const records = new Map(
    (await batchReadTable({ dynamo, signal }, tables.services, keys)).map((item) => [item.serviceId, item]),
  );
  return refs.map((ref, at) => ({
    ...ref,
    sweepId: resumedSweepId(records.get(serviceKeyOf(ref)), `${unique}-${at}`),
  }));
}

/** `SweepStore.endRemoval` in DynamoDB. */
export async function endRemoval(
  { dynamo, tables, signal }: RemovalTables,
  ref: ServiceRef,
  sweepId: string,
  now: EpochMs,
): Promise<boolean> {
  const read = async (TableName: string, Key: Item) =>
    (await dynamo.send(new GetCommand({ TableName, Key, ConsistentRead: true }), abortable(signal))).Item;
  const key = { serviceId: serviceKeyOf(ref) };
  try {
    const item = await read(tables.pools, { pool: ref.pool });
    const pool = item && poolFromItem(item);
    if (!pool?.removedServices?.includes(ref.serviceId)) return true;
    const record = (await read(tables.services, key)) ?? {};
    if (!sweepId.startsWith(record.removalId ?? '')) return true;
    if (pool.open) return false;
    const others = pool.removedServices.filter((name) => name !== ref.serviceId);
    const writes = [removedServicesWrite(tables.pools, pool, others, { closed: true })];
    // If the service has been created again meanwhile, its record needs no `clearedAt`.
    if (record.removalId !== undefined) {
      writes.push({
        Put: {
          TableName: tables.services,
          Item: { ...record, clearedAt: now },
          ConditionExpression: '#removal = :sweep',
          ExpressionAttributeNames: { '#removal': 'removalId' },
          ExpressionAttributeValues: { ':sweep': record.removalId },
        },
      });
    }
    await dynamo.send(new TransactWriteCommand({ TransactItems: writes }), abortable(signal));
    return true;
  } catch (error) {
    const failure = storeError(error);
    if (failure instanceof ConflictError) return false;
    throw failure;
  }
}
