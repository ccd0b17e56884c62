import { GetCommand, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import type { NodeConnection } from '../../lib/client/connection.ts';
import { NEW_POOL } from '../../lib/client/services/apply.ts';
import { retrying } from '../../lib/client/stored/retrying.ts';
import type { PoolName } from '../../lib/ids.ts';
import { poolSettingsSchema } from '../../lib/model/pool.ts';
import { POOL_DEFAULTS } from '../../lib/settings/settings.ts';
import type { Item } from '../../lib/store/dynamo.ts';
import { isRemovedPool } from '../../lib/store/removed-pool.ts';

const NEW_POOL_SETTINGS = { ...NEW_POOL, agents: 'verified', ineligibleForSeconds: POOL_DEFAULTS.ineligibleForSeconds };

/** Adds a role to the pool's `agentRoles`, and changes no other setting. A missing pool is created with verified agents. */
export async function addAgentRole(connection: NodeConnection, pool: PoolName, role: string): Promise<void> {
  const hasRoom = await retrying(async () => {
    const stored = await readPoolItem(connection, pool);
    const isNew = stored === undefined || (await isRemovedPool(connection, stored));
    const settings: Item = isNew ? poolSettingsSchema.parse(NEW_POOL_SETTINGS) : stored.settings;
    if (rolesOf(settings).includes(role)) return true;
    const agentRoles = [...rolesOf(settings), role];
    if (!poolSettingsSchema.safeParse({ agentRoles }).success) return false;
    await writePoolSettings(connection, pool, stored, { ...settings, agentRoles });
    return true;
  });
  if (hasRoom) return;
  throw new Error(
    `pool ${pool} has the maximum number of agent roles: remove one with berth pool set, or use another pool`,
  );
}

/** Takes a role out of the pool's `agentRoles`. A pool that was removed stays removed. */
export function removeAgentRole(connection: NodeConnection, pool: PoolName, role: string): Promise<void> {
  return retrying(async () => {
    const stored = await readPoolItem(connection, pool);
    if (!stored || !rolesOf(stored.settings).includes(role) || (await isRemovedPool(connection, stored))) return;
    const agentRoles = rolesOf(stored.settings).filter((one) => one !== role);
    await writePoolSettings(connection, pool, stored, { ...stored.settings, agentRoles });
  });
}

function rolesOf(settings: Item): string[] {
  return settings.agentRoles ?? [];
}

async function readPoolItem({ dynamo, tables }: NodeConnection, pool: PoolName): Promise<Item | undefined> {
  return (await dynamo.send(new GetCommand({ TableName: tables.pools, Key: { pool }, ConsistentRead: true }))).Item;
}

/**
 * Writes a pool's settings unless they have changed since they were read, as CloudFormation creates a pool's groups
 * concurrently. It also increments the pool's index, so that the plan applier sees the change.
 */
async function writePoolSettings(
  { dynamo, tables }: NodeConnection,
  pool: PoolName,
  stored: Item | undefined,
  settings: Item,
): Promise<void> {
  const before = stored && { ':before': stored.settings };
  await dynamo.send(
    new UpdateCommand({
      TableName: tables.pools,
      Key: { pool },
      UpdateExpression: 'SET #settings = :settings, #shards = if_not_exists(#shards, :shards) ADD #index :one',
      ConditionExpression: before ? '#settings = :before' : 'attribute_not_exists(#settings)',
      ExpressionAttributeNames: { '#index': 'index', '#settings': 'settings', '#shards': 'shards' },
      ExpressionAttributeValues: { ':settings': settings, ':shards': POOL_DEFAULTS.shards, ':one': 1, ...before },
    }),
  );
}
