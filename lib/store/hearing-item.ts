import { ConditionalCheckFailedException } from '@aws-sdk/client-dynamodb';
import { type DynamoDBDocumentClient, GetCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import { abortable } from '../aws/requests.ts';
import { type NodeId, nodeId, type PoolName } from '../ids.ts';
import type { SignOfLife } from '../model/signs-of-life.ts';
import { epochMs } from '../schema.ts';
import type { Hearing } from '../task-reporter/hearing.ts';
import type { EpochMs } from '../time.ts';
import { batchReadTable } from './batch-read.ts';
import type { TableNames } from './tables.ts';

/** The items of the Nodes table that record each node's last heartbeat, and when Berth could receive reports at all. */

interface Database {
  readonly dynamo: DynamoDBDocumentClient;
  readonly tables: Pick<TableNames, 'nodes'>;
  readonly signal?: AbortSignal | undefined;
}

interface Key {
  readonly poolShard: string;
  readonly nodeId: string;
}

/** The key of the item that records the last probe of the reports queue. No pool's name begins with a `#`. */
const PROBE_KEY: Key = { poolShard: '#reports', nodeId: 'probe' };

function heartbeatCheckKey(pool: PoolName): Key {
  return { poolShard: `${pool}#hearing`, nodeId: 'checks' };
}

/** Stores a heartbeat time, unless a later one is stored. An `assumed` time replaces only one that was `unasked`. */
export async function writeHeartbeat(db: Database, key: Key, sign: SignOfLife): Promise<void> {
  const { heardAt, assumed } = sign;
  const command = new PutCommand({
    TableName: db.tables.nodes,
    Item: { ...key, ...sign },
    ConditionExpression: assumed ? 'attribute_not_exists(heardAt) OR attribute_exists(unasked)' : 'NOT heardAt >= :at',
    ExpressionAttributeValues: assumed ? undefined : { ':at': heardAt },
  });
  try {
    await db.dynamo.send(command, abortable(db.signal));
  } catch (error) {
    if (!(error instanceof ConditionalCheckFailedException)) throw error;
  }
}

export function writeProbeTime(db: Database, sentAt: EpochMs): Promise<void> {
  return writeHeartbeat(db, PROBE_KEY, { heardAt: sentAt });
}

export async function readProbeTime(db: Database): Promise<EpochMs | undefined> {
  return epochMs.safeParse((await read(db, PROBE_KEY))?.heardAt).data;
}

const heartbeatCheckSchema = z.object({
  checkedAt: epochMs,
  until: epochMs,
  delivered: z.optional(epochMs),
  deaf: z.boolean(),
  gaps: z.array(z.tuple([z.number(), z.number()])),
  unheard: z.optional(z.array(nodeId)),
});

/** Reads the state of a pool's heartbeat check. A damaged item counts as missing, so the next check starts afresh. */
export async function readHearing(db: Database, pool: PoolName): Promise<Hearing | undefined> {
  return heartbeatCheckSchema.safeParse(await read(db, heartbeatCheckKey(pool))).data;
}

/** How long the result of a heartbeat check stays valid. Checks stop when a pool's heartbeats are turned off. */
const CHECK_VALID_MS = 300_000;

/**
 * Returns the nodes with overdue heartbeats that the last check left `ready`, because too much of the pool was silent
 * or reports were delayed.
 */
export async function readUnheard(db: Database, pool: PoolName, now: EpochMs): Promise<readonly NodeId[]> {
  return (await readFreshHearing(db, pool, now))?.unheard ?? [];
}

/** Reads the state of a pool's heartbeat check. Undefined unless a check has run in the last five minutes. */
export async function readFreshHearing(db: Database, pool: PoolName, now: EpochMs): Promise<Hearing | undefined> {
  const [item] = await batchReadTable(db, db.tables.nodes, [heartbeatCheckKey(pool)]);
  const hearing = heartbeatCheckSchema.safeParse(item).data;
  return hearing && now < hearing.checkedAt + CHECK_VALID_MS ? hearing : undefined;
}

/**
 * Stores the heartbeat check's state if it still matches `before`. Without `before`, it also replaces a damaged item.
 */
export async function writeHearing(
  db: Database,
  pool: PoolName,
  hearing: Hearing,
  before: Hearing | undefined,
): Promise<void> {
  const condition = before && {
    ConditionExpression: 'checkedAt = :before',
    ExpressionAttributeValues: { ':before': before.checkedAt },
  };
  const put = { TableName: db.tables.nodes, Item: { ...heartbeatCheckKey(pool), ...hearing }, ...condition };
  await db.dynamo.send(new PutCommand(put), abortable(db.signal));
}

async function read({ dynamo, tables, signal }: Database, Key: Key) {
  const command = new GetCommand({ TableName: tables.nodes, Key, ConsistentRead: true });
  return (await dynamo.send(command, abortable(signal))).Item;
}
