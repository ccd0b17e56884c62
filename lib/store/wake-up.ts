import { type DynamoDBDocumentClient, UpdateCommand, type UpdateCommandInput } from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import { abortable } from '../aws/requests.ts';
import { ConflictError } from '../errors.ts';
import { type NodeId, nodeId, type PoolName } from '../ids.ts';
import { failedItem, type Item } from './dynamo.ts';
import { storeError } from './errors.ts';
import { wakeUpKey } from './keys.ts';
import type { TableNames } from './tables.ts';

/**
 * A pool's wake-up item notifies workers of changes outside plans, such as ended tasks, registrations and drains. It is
 * separate from the pool's item and from all transactions, so it never conflicts with a commit.
 */
export const wakeUpsSchema = z.object({
  /** The number of wake-ups so far. */
  count: z.int(),
  /** The nodes of the last wake-ups, the newest first. Null stands for more nodes than the item can name. */
  recent: z.array(z.nullable(z.array(nodeId))),
});
export type WakeUps = z.output<typeof wakeUpsSchema>;
type Entry = WakeUps['recent'][number];

/** The maximum size of `recent`. With the longest pool name, the item stays under 1 KB, which is one write unit. */
const RECENT_BYTES = 840;
/** The last attempt, which is unconditional and drops all older entries. Their readers then reload the whole pool. */
const LAST_ATTEMPT = 4;

interface Database {
  readonly dynamo: Pick<DynamoDBDocumentClient, 'send'>;
  readonly tables: Pick<TableNames, 'pools'>;
}

/**
 * Notifies the pool's workers that `nodes` have changed. Call it after the change, and also when a retry finds the
 * change already made: an extra call costs a read, but a missing one delays workers. It takes one request, or two to
 * four when the item is full. Throws store errors.
 */
export async function wakeUp(
  db: Database,
  pool: PoolName,
  nodes: Iterable<NodeId>,
  signal?: AbortSignal,
): Promise<void> {
  const named = [...new Set(nodes)];
  if (named.length === 0) return;
  const entry = bytesOf([named]) > RECENT_BYTES ? null : named;
  let fullItem: Item | undefined;
  for (let attempt = 1; ; attempt++) {
    const update = fullItem ? trimUpdate(fullItem, entry) : prependUpdate(entry);
    const command = new UpdateCommand({
      TableName: db.tables.pools,
      Key: { pool: wakeUpKey(pool) },
      ExpressionAttributeNames: { '#count': 'count', '#recent': 'recent', '#bytes': 'bytes' },
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
      ...(attempt === LAST_ATTEMPT ? replaceUpdate([entry]) : update),
    });
    try {
      await db.dynamo.send(command, abortable(signal));
      return;
    } catch (error) {
      const failure = storeError(error);
      if (!(failure instanceof ConflictError) || attempt === LAST_ATTEMPT) throw failure;
      fullItem = fullItem ? undefined : failedItem(error as object);
    }
  }
}

type Update = Pick<UpdateCommandInput, 'UpdateExpression' | 'ConditionExpression' | 'ExpressionAttributeValues'>;

function prependUpdate(entry: Entry): Update {
  const bytes = bytesOf([entry]);
  return {
    UpdateExpression: 'SET #recent = list_append(:entry, if_not_exists(#recent, :none)) ADD #count :one, #bytes :bytes',
    ConditionExpression: 'attribute_not_exists(#bytes) OR #bytes <= :room',
    ExpressionAttributeValues: {
      ':entry': [entry],
      ':none': [],
      ':one': 1,
      ':bytes': bytes,
      ':room': RECENT_BYTES - bytes,
    },
  };
}

/** Drops the oldest entries until a third of the item is free, so that the next wake-ups take one request again. */
function trimUpdate(fullItem: Item, entry: Entry): Update {
  const recent = [entry, ...wakeUpsFromItem(fullItem).recent];
  while (recent.length > 1 && bytesOf(recent) > (RECENT_BYTES * 2) / 3) recent.pop();
  const { UpdateExpression, ExpressionAttributeValues: values } = replaceUpdate(recent);
  return {
    UpdateExpression,
    ConditionExpression: '#count = :count',
    ExpressionAttributeValues: { ...values, ':count': fullItem.count },
  };
}

function replaceUpdate(recent: readonly Entry[]): Update {
  return {
    UpdateExpression: 'SET #recent = :recent, #bytes = :bytes ADD #count :one',
    ExpressionAttributeValues: { ':recent': recent, ':bytes': bytesOf(recent), ':one': 1 },
  };
}

/** DynamoDB counts three bytes for a list and one for each of its elements. Ids are ASCII. */
function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, nodes) => sum + 5 + (nodes ?? []).join(' ').length, 0);
}

/**
 * Parses a pool's wake-up item. A missing or damaged one lists no nodes, so a reader that is behind reloads the pool.
 */
export function wakeUpsFromItem(item: Item | undefined): WakeUps {
  return wakeUpsSchema.safeParse(item).data ?? { count: Number(item?.count) || 0, recent: [] };
}

/** Returns the nodes that changed after wake-up number `seen`, or undefined if the item no longer lists them all. */
export function wokenSince({ count, recent }: WakeUps, seen: number): NodeId[] | undefined {
  const missed = recent.slice(0, count - seen);
  if (missed.length !== count - seen || missed.includes(null)) return undefined;
  return missed.flatMap((nodes) => nodes ?? []);
}
