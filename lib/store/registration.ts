import type { TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import type { NodeId, PoolName } from '../ids.ts';
import { ownersOf } from '../model/owners.ts';
import type { Pool } from '../model/pool.ts';
import type { NodeEvent } from '../model/profile.ts';
import type { NodeDescription } from '../model/registration.ts';
import { REPORTER } from '../settings/reporter.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import { profileKey } from './account-item.ts';
import { nodeRemovalKey } from './keys.ts';

interface ProfileChange {
  readonly nodeId: NodeId;
  readonly revision: number;
  /** The revision that the description was made from, which must still be stored. Default: any. */
  readonly basedOn?: number | undefined;
  readonly now: EpochMs;
  /** All events of the node. Default: they stay as they are. */
  readonly events?: readonly NodeEvent[] | undefined;
}

/** Writes the profile of a node. The time of its first registration stays. */
export function profileWrite(
  table: string,
  pool: Pick<Pool, 'pool' | 'shards'>,
  { shares, ...described }: NodeDescription,
  { nodeId, revision, basedOn, now, events }: ProfileChange,
): TransactWriteItem {
  const values = { ...described, revision, owners: ownersOf(shares, revision) };
  const names = Object.keys(values);
  return {
    Update: {
      TableName: table,
      Key: profileKey(pool.pool, pool.shards, nodeId),
      UpdateExpression: `SET ${names.map((name) => `#${name} = :${name}`).join(', ')}, #at = if_not_exists(#at, :now), #events = ${events ? ':events' : 'if_not_exists(#events, :events)'}`,
      ...(basedOn === undefined ? {} : { ConditionExpression: '#revision = :basedOn' }),
      ExpressionAttributeNames: {
        ...Object.fromEntries(names.map((name) => [`#${name}`, name])),
        '#at': 'registeredAt',
        '#events': 'events',
      },
      ExpressionAttributeValues: {
        ...Object.fromEntries(Object.entries(values).map(([name, value]) => [`:${name}`, value])),
        ...(basedOn === undefined ? {} : { ':basedOn': basedOn }),
        ':now': now,
        ':events': events ?? [],
      },
    },
  };
}

/**
 * Builds a tombstone for a removed node. It lasts as long as SQS can hold an old registration that would revive the
 * node.
 */
export function nodeTombstoneWrite(table: string, pool: PoolName, node: NodeId, removedAt: EpochMs): TransactWriteItem {
  const expiresAt = expiryAfter(removedAt, REPORTER.retentionSeconds);
  return { Put: { TableName: table, Item: { ...nodeRemovalKey(pool, node), removedAt, expiresAt } } };
}
