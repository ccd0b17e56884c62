import { GetCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { gunzip, gzip } from '../gzip.ts';
import { sha256 } from '../hash.ts';
import { type Document, type DocumentKind, type FoundItem, type ItemRef, LANES_PREFIX } from '../plan-applier/items.ts';
import { RESULTS } from '../settings/settings.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import { orStoreError } from './errors.ts';
import { pieceKey } from './keys.ts';
import type { PlanDatabase } from './plan-items.ts';

/**
 * Stores a multi-transaction plan and its decision in the Plans table, split into pieces. The key is the hash of the
 * JSON, so a write needs no condition, and a reader no schema. Each piece is compressed separately, so that pieces from
 * writers with different zlib versions can be mixed.
 */

/** Bytes of JSON in one piece. It fits an item even if it cannot be compressed at all. */
const PIECE_BYTES = 384 * 1024;

export async function putDocument(
  { dynamo, tables, signal }: PlanDatabase,
  { key, value }: Document,
  at: EpochMs,
): Promise<void> {
  const json = Buffer.from(JSON.stringify(value));
  const pieces = Math.ceil(json.length / PIECE_BYTES);
  const expiresAt = expiryAfter(at, RESULTS.documentSeconds);
  const put = async (number: number) => {
    const bytes = gzip(json.subarray(number * PIECE_BYTES, (number + 1) * PIECE_BYTES));
    const Item = { planId: pieceKey(key, number), pieces, bytes, expiresAt };
    await orStoreError(
      dynamo.send(
        new PutCommand({ TableName: tables.plans, Item, ReturnConsumedCapacity: 'INDEXES' }),
        abortable(signal),
      ),
    );
  };
  await Promise.all(Array.from({ length: pieces }, (_, number) => put(number)));
}

export async function readDocument(
  { dynamo, tables, signal }: PlanDatabase,
  ref: ItemRef<DocumentKind>,
): Promise<FoundItem> {
  const packed: Uint8Array[] = [];
  for (let pieces = 1; packed.length < pieces; ) {
    const Key = { planId: pieceKey(ref.key, packed.length) };
    const get = new GetCommand({
      TableName: tables.plans,
      Key,
      ConsistentRead: true,
      ReturnConsumedCapacity: 'INDEXES',
    });
    const { Item } = await orStoreError(dynamo.send(get, abortable(signal)));
    if (!Item) return ref;
    packed.push(Item.bytes);
    pieces = Number(Item.pieces);
  }
  const damaged = (why: string) => ({ ...ref, damage: `the stored ${ref.kind} ${ref.key} is malformed: ${why}` });
  try {
    // Pieces of gzip data, one after the other, are gzip data (RFC 1952, section 2.2).
    const json = gunzip(Buffer.concat(packed), packed.length * PIECE_BYTES);
    return sha256(json).toString('base64url') === ref.key.replace(LANES_PREFIX, '')
      ? { ...ref, value: JSON.parse(json) }
      : damaged('its hash differs');
  } catch (error) {
    return damaged(String(error));
  }
}
