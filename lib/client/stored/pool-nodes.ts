import { GetCommand, QueryCommand, type QueryCommandOutput } from '@aws-sdk/lib-dynamodb';
import type { NodeId, PoolName } from '../../ids.ts';
import type { Account } from '../../model/account.ts';
import type { Changes, Pool } from '../../model/pool.ts';
import type { Profile } from '../../model/profile.ts';
import { shardOf } from '../../model/shard.ts';
import { accountFromItem, accountKey, profileKey } from '../../store/account-item.ts';
import type { Item } from '../../store/dynamo.ts';
import { accountPartition, profilePartition } from '../../store/keys.ts';
import { pagesOf } from '../../store/pages.ts';
import type { NodeConnection } from '../connection.ts';
import { retrying } from './retrying.ts';
import { batchGet } from './table-reads.ts';

type Sharded = Pick<Pool, 'pool' | 'shards'>;

/** Profiles by node. They change rarely, and each account names the revision that belongs to it. */
export type ProfileCache = Map<NodeId, Profile>;

/** Profiles that a query reads for the price of a single one, roughly. */
const PROFILES_PER_UNIT = 16;

/** The items of all accounts, and the read units that they cost. The shards are read side by side, each at its own moment. */
export function queryAccounts(connection: NodeConnection, { pool, shards }: Sharded) {
  const partitions = Array.from({ length: shards }, (_, shard) => accountPartition(pool, shard));
  return queryAll(connection, partitions);
}

/** All accounts of a pool. */
async function allAccounts(connection: NodeConnection, pool: Sharded): Promise<Account[]> {
  return (await queryAccounts(connection, pool)).items.map(accountFromItem);
}

/** All nodes of a pool. Each account and each profile is read at its own moment. */
export async function allNodes(
  connection: NodeConnection,
  pool: PoolName,
  shards: number,
): Promise<{ readonly account: Account; readonly profile: Profile | undefined }[]> {
  const accounts = await allAccounts(connection, { pool, shards });
  const profiles: ProfileCache = new Map();
  await readProfiles(connection, { pool, shards }, accounts, profiles);
  return accounts.map((account) => ({ account, profile: profiles.get(account.nodeId) }));
}

/**
 * `accounts`, each at least as new as the `commits` that name it. A query or a batch is only read-committed: it may show an
 * account as it was before a transaction whose pool item has been read already. GetItem is serializable with
 * transactions, so its answer is final, even with a lower index: the node was then registered anew.
 *
 * Source: DynamoDB developer guide, "Isolation levels for DynamoDB transactions".
 */
export async function withCommits(
  { dynamo, tables }: NodeConnection,
  { pool, shards }: Sharded,
  accounts: readonly Item[],
  commits: readonly Changes[],
): Promise<Item[]> {
  const least = new Map(commits.flatMap(({ index, nodes }) => nodes.map((node) => [node, index])));
  const behind = new Set(accounts.filter(({ nodeId, index }) => index < (least.get(nodeId) ?? 0)));
  const again = await Promise.all(
    [...behind].map(async ({ nodeId }) => {
      const get = { TableName: tables.nodes, Key: accountKey(pool, shards, nodeId), ConsistentRead: true };
      const { Item } = await retrying(() => dynamo.send(new GetCommand(get)));
      return Item ? [Item] : [];
    }),
  );
  return [...accounts.filter((account) => !behind.has(account)), ...again.flat()];
}

/** Adds the profiles of `accounts` to the cache, unless it has the revisions that they name. */
export async function readProfiles(
  connection: NodeConnection,
  { pool, shards }: Sharded,
  accounts: readonly Account[],
  profiles: ProfileCache,
): Promise<void> {
  const stale = accounts.filter(({ nodeId, profile }) => profiles.get(nodeId)?.revision !== profile);
  const keys = stale.map(({ nodeId }) => profileKey(pool, shards, nodeId));
  const partitions = new Set(stale.map(({ nodeId }) => profilePartition(pool, shardOf(nodeId, shards))));
  const items =
    stale.length * PROFILES_PER_UNIT <= profiles.size
      ? await batchGet(connection, connection.tables.nodes, keys)
      : (await queryAll(connection, [...partitions])).items;
  for (const profile of items as unknown as Profile[]) profiles.set(profile.nodeId, profile);
}

async function queryAll(
  connection: NodeConnection,
  partitions: readonly string[],
): Promise<{ items: Item[]; units: number }> {
  const pages = (await Promise.all(partitions.map((partition) => partitionPages(connection, partition)))).flat();
  return {
    items: pages.flatMap(({ Items = [] }) => Items),
    units: pages.reduce((sum, { ConsumedCapacity }) => sum + (ConsumedCapacity?.CapacityUnits ?? 1), 0),
  };
}

async function partitionPages({ dynamo, tables }: NodeConnection, poolShard: string): Promise<QueryCommandOutput[]> {
  const query = {
    TableName: tables.nodes,
    KeyConditionExpression: '#poolShard = :poolShard',
    ExpressionAttributeNames: { '#poolShard': 'poolShard' },
    ExpressionAttributeValues: { ':poolShard': poolShard },
    ConsistentRead: true,
    ReturnConsumedCapacity: 'TOTAL' as const,
  };
  const read = (start: Item | undefined) => dynamo.send(new QueryCommand({ ...query, ExclusiveStartKey: start }));
  const pages: QueryCommandOutput[] = [];
  for await (const page of pagesOf(read, { attempt: retrying })) pages.push(page);
  return pages;
}
