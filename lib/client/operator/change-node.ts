import { TransactWriteCommand, type TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import { BerthError } from '../../errors.ts';
import type { NodeId, PoolName } from '../../ids.ts';
import type { Account } from '../../model/account.ts';
import { decideNodeChange, type NodeChange } from '../../model/change-node.ts';
import { withFieldTimes } from '../../model/field-times.ts';
import type { NodeEvent } from '../../model/profile.ts';
import { BOUNDS } from '../../settings/settings.ts';
import { accountWrite, eventsWrite } from '../../store/writes.ts';
import type { Connection, NodeConnection } from '../connection.ts';
import { NodeNotFoundError, readNode, type StoredNode } from '../stored/nodes.ts';
import { poolShards } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { systemTime } from '../system-time.ts';
import { wakeWorkers } from './pools.ts';

/** Thrown when the state of a node does not allow a change. The message says what to do first. */
export class NodeChangeError extends BerthError {
  static override readonly brand = 'NodeChangeError';
  override readonly name = 'NodeChangeError';
}

/**
 * Changes a node and adds an event that says so. Returns true if anything changed. If an applier writes the account
 * between the read and the write, it is read again and decided again. Throws PoolNotFoundError, NodeNotFoundError,
 * NodeChangeError.
 */
export async function changeNode(
  connection: Connection,
  pool: PoolName,
  node: NodeId,
  change: NodeChange,
): Promise<boolean> {
  await poolShards(connection, pool);
  const outcome = await retrying(async () => {
    const stored = await readNode(connection, pool, node);
    if (!stored.account) return undefined;
    const now = systemTime(connection);
    const decision = decideNodeChange(stored.account, change, now);
    if (change.kind === 'status') {
      // The time is noted even if the status stays, because an older report that says otherwise may still come.
      const { image = { ...stored.account, version: stored.account.version + 1 }, event } =
        decision.kind === 'write' ? decision : {};
      await writeNode(connection, stored, withFieldTimes(image, ['status'], now), event);
    } else if (decision.kind === 'write') {
      await writeNode(connection, stored, decision.image, decision.event);
    }
    return decision;
  });
  if (!outcome) throw new NodeNotFoundError(pool, node);
  if (outcome.kind === 'rejected') throw new NodeChangeError(outcome.reason);
  // Also without a change: an earlier call may have failed between its write and this.
  await wakeWorkers(connection, pool, [node]);
  return outcome.kind === 'write';
}

/** Writes an account that was computed from `stored`, with an event. Throws if either has changed in between. */
export async function writeNode(
  connection: NodeConnection,
  stored: StoredNode,
  image: Account,
  event: NodeEvent | undefined,
): Promise<void> {
  await connection.dynamo.send(
    new TransactWriteCommand({ TransactItems: nodeWrites(connection, stored, image, event) }),
  );
}

/** The actions of `writeNode`. */
export function nodeWrites(
  { tables }: NodeConnection,
  { accountKey, profileKey, events }: StoredNode,
  image: Account,
  event: NodeEvent | undefined,
): TransactWriteItem[] {
  const account = accountWrite(tables.nodes, accountKey, { kind: 'known', image });
  if (!events || !event) return [account];
  const longer = [...events, event].slice(-BOUNDS.nodeEvents);
  return [account, eventsWrite(tables.nodes, profileKey, { before: events, events: longer })];
}
