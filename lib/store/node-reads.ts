import { type DynamoDBDocumentClient, QueryCommand, type QueryCommandInput } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { PermanentError } from '../errors.ts';
import type { NodeId, PoolName } from '../ids.ts';
import type { TaskAddress } from '../task-reporter/ports.ts';
import { batchRead, type TableKey } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { poolNodeKey } from './keys.ts';
import { allPages } from './pages.ts';
import { BY_NODE_INDEX, type TableNames } from './tables.ts';

/** The reads about nodes and their tasks that the task reporter and agents make. */

interface Database {
  readonly dynamo: Pick<DynamoDBDocumentClient, 'send'>;
  readonly tables: Pick<TableNames, 'tasks'>;
  readonly signal?: AbortSignal | undefined;
}

/** Reads the keys of a node's unfinished or unreleased tasks from the eventually consistent by-node index. */
export async function taskKeysOn(db: Database, pool: PoolName, node: NodeId): Promise<TaskAddress[]> {
  const index = { TableName: db.tables.tasks, IndexName: BY_NODE_INDEX };
  const items = await readPartition(db, index, 'poolNode', poolNodeKey(pool, node));
  return items.map(({ slotKey, taskId }) => ({ slotKey, taskId }));
}

/** Every item of an index whose partition key `key` is `value`. */
export function readPartition(db: Database, index: QueryCommandInput, key: string, value: string): Promise<Item[]> {
  const query = {
    ...index,
    KeyConditionExpression: '#key = :value',
    ExpressionAttributeNames: { '#key': key },
    ExpressionAttributeValues: { ':value': value },
  };
  return allPages((ExclusiveStartKey) =>
    db.dynamo.send(new QueryCommand({ ...query, ExclusiveStartKey }), abortable(db.signal)),
  );
}

/** The items of `keys` that exist, from any tables, by consistent reads. A key may be named twice. */
export async function readItems(
  { dynamo, signal }: Omit<Database, 'tables'>,
  keys: readonly TableKey[],
): Promise<Item[]> {
  return [...(await batchRead({ dynamo, signal }, keys)).values()].flat();
}

/** `item` as `parse` reads it; undefined if it is damaged. */
export function unlessDamaged<T>(parse: (item: Item) => T, item: Item): T | undefined {
  try {
    return parse(item);
  } catch (error) {
    if (error instanceof PermanentError) return undefined;
    throw error;
  }
}
