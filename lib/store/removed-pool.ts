import { type DynamoDBDocumentClient, GetCommand, QueryCommand, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import type { NodeId } from '../ids.ts';
import { accountKey } from './account-item.ts';
import type { Item } from './dynamo.ts';
import { accountPartition } from './keys.ts';
import type { TableNames } from './tables.ts';

/**
 * A removed pool's item stays as a tombstone, with `removedIndex`. A new pool of that name continues its index, shards,
 * wake-ups and change log, so that caches in running functions and clients stay valid.
 *
 * The pool counts as removed only while its index is unchanged and it has no node. No condition can stop a concurrent
 * node registration, so that revives the pool instead of leaving a hidden node.
 */

interface Database {
  readonly dynamo: Pick<DynamoDBDocumentClient, 'send'>;
  readonly tables: Pick<TableNames, 'nodes'>;
  readonly signal?: AbortSignal | undefined;
}

/** True if the pool is marked as removed and has no nodes. Sends no request for an unmarked pool. */
export async function isRemovedPool(db: Database, item: Item): Promise<boolean> {
  return isMarkedRemoved(item) && (await someNodes(db, item)).length === 0;
}

/** Like `isRemovedPool`, for an agent, which may not list nodes. It checks only whether its own node exists. */
export async function isRemovedPoolFor({ dynamo, tables }: Database, item: Item, node: NodeId): Promise<boolean> {
  if (!isMarkedRemoved(item)) return false;
  const Key = accountKey(item.pool, item.shards, node);
  return !(await dynamo.send(new GetCommand({ TableName: tables.nodes, Key, ConsistentRead: true }))).Item;
}

function isMarkedRemoved({ removedIndex, index }: Item): boolean {
  return removedIndex !== undefined && removedIndex === index;
}

/** The write that brings a removed pool back. */
export function restorePoolCommand(tables: Pick<TableNames, 'pools'>, pool: string): UpdateCommand {
  return new UpdateCommand({
    TableName: tables.pools,
    Key: { pool },
    UpdateExpression: 'REMOVE removedIndex',
    ConditionExpression: 'attribute_exists(shards)',
  });
}

/** The ids of up to three nodes of each shard of a pool, damaged ones too, by consistent reads. */
export async function someNodes({ dynamo, tables, signal }: Database, { pool, shards }: Item): Promise<string[]> {
  const ofShard = async (_: unknown, shard: number): Promise<string[]> => {
    const query = new QueryCommand({
      TableName: tables.nodes,
      KeyConditionExpression: 'poolShard = :shard',
      ExpressionAttributeValues: { ':shard': accountPartition(pool, shard) },
      ConsistentRead: true,
      Limit: 3,
    });
    const { Items = [] } = await dynamo.send(query, abortable(signal));
    return Items.map(({ nodeId }) => nodeId);
  };
  return (await Promise.all(Array.from({ length: shards }, ofShard))).flat().sort();
}
