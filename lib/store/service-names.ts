import { DeleteCommand, type DynamoDBDocumentClient, QueryCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import type { PoolName } from '../ids.ts';
import type { ServiceName } from '../model/service-names.ts';
import { batchReadTable } from './batch-read.ts';
import { unlessDamaged } from './node-reads.ts';
import { allPages, queryPartition } from './pages.ts';
import { nameFromItem, namesStampKey, schedulerPartition } from './scheduler-items.ts';

interface Table {
  readonly dynamo: DynamoDBDocumentClient;
  readonly table: string;
  readonly signal?: AbortSignal | undefined;
}

/** Reads the token that changes with the pool's service names. Undefined if no service has ever had a name. */
export async function readNamesStamp(db: Table, pool: PoolName, isConsistent: boolean): Promise<string | undefined> {
  const [item] = await batchReadTable({ ...db, isConsistent }, db.table, [namesStampKey(pool)]);
  return item && String(item.stamp);
}

/** Reads the service discovery records of one stack, skipping damaged items. */
export async function readNamesOfStack(db: Table, pool: PoolName, stack: string): Promise<ServiceName[]> {
  const items = await allPages((start) => {
    const query = new QueryCommand({
      TableName: db.table,
      KeyConditionExpression: 'poolKind = :partition AND begins_with(#name, :prefix)',
      ExpressionAttributeNames: { '#name': 'name' },
      ExpressionAttributeValues: { ':partition': schedulerPartition(pool, 'names'), ':prefix': `${stack}_` },
      ConsistentRead: true,
      ExclusiveStartKey: start,
      ReturnConsumedCapacity: 'INDEXES',
    });
    return db.dynamo.send(query, abortable(db.signal));
  });
  // Filter by stack, because the prefix `shop_` also matches the services of a stack `shop_eu`.
  return items.flatMap((item) => unlessDamaged(nameFromItem, item) ?? []).filter((name) => name.stack === stack);
}

/** Reads the service discovery records of a whole pool, skipping damaged items. */
export async function readNamesOfPool(db: Table, pool: PoolName): Promise<ServiceName[]> {
  const items = await queryPartition(db, db.table, ['poolKind', schedulerPartition(pool, 'names')]);
  const named = items.filter(({ name }) => name !== namesStampKey(pool).name);
  return named.flatMap((item) => unlessDamaged(nameFromItem, item) ?? []);
}

/** Deletes all service discovery records of a pool, and their change token. */
export async function deleteAllNames(db: Table, pool: PoolName): Promise<void> {
  for (const { poolKind, name } of await queryPartition(db, db.table, [
    'poolKind',
    schedulerPartition(pool, 'names'),
  ])) {
    await db.dynamo.send(new DeleteCommand({ TableName: db.table, Key: { poolKind, name } }), abortable(db.signal));
  }
}
