import { type DynamoDBDocumentClient, GetCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { BugError, ConflictError, PermanentError, RetryError } from '../errors.ts';
import { isId, type PlanId, type PoolName } from '../ids.ts';
import type { Pool } from '../model/pool.ts';
import type { PlanResult } from '../model/result.ts';
import { isLive, slotKeyOfName, taskKeyOf } from '../model/task.ts';
import type { CancelledCommit, Commit, FoundItem, ItemRef, PlanStore, WrittenKind } from '../plan-applier/items.ts';
import { APPLIER, PLATFORM } from '../settings/settings.ts';
import { batchRead, type TableKey } from './batch-read.ts';
import { chunksOf } from './chunks.ts';
import { putDocument, readDocument } from './documents.ts';
import { failedItem, type Item } from './dynamo.ts';
import { type CancellationReason, cancellationReasons, orStoreError, storeError } from './errors.ts';
import { queryPartition } from './pages.ts';
import {
  actionOf,
  changesItem,
  locationOf,
  type PlanDatabase,
  type PlanTables,
  type PoolLocation,
  parseItem,
  poolAction,
} from './plan-items.ts';
import { poolFromItem, taskFromItem } from './records.ts';
import { isRemovedPool } from './removed-pool.ts';
import { TABLES } from './tables.ts';
import { transactionCommand } from './transaction-command.ts';

/**
 * The state of the plan applier in DynamoDB. `signal` cancels requests when the invocation runs out of time. A
 * cancelled commit may have taken effect: when its plans are delivered again, their stored results show it.
 */
export function planStore(dynamo: DynamoDBDocumentClient, tables: PlanTables, signal?: AbortSignal): PlanStore {
  const db: PlanDatabase = { dynamo, tables, signal };
  return {
    async readPool(pool) {
      // A message group can be any text, and the table holds other items than pools.
      if (!isId(pool)) return 'missing';
      const command = new GetCommand({
        TableName: tables.pools,
        Key: { pool },
        ConsistentRead: true,
        ReturnConsumedCapacity: 'INDEXES',
      });
      const { Item } = await orStoreError(dynamo.send(command, abortable(signal)));
      return poolIn(db, Item);
    },
    async read(pool, refs) {
      const found: FoundItem[] = [];
      await readInto(found, db, pool, refs).catch((error) => {
        // Return a partial result. A read of thousands of items may always be throttled, and would never end if it
        // restarted.
        if (found.length === 0 || !(error instanceof RetryError)) throw error;
      });
      return found;
    },
    putDocument: (document, at) => putDocument(db, document, at),
    async commit(commit) {
      // Write the change log entry first. After the plan has finished, nobody would retry it following a crash.
      await putChangeLogEntry(db, commit);
      return transact(db, commit);
    },
  };
}

/** Reads `refs` into `found`. If a request fails, `found` keeps what the other requests have returned. */
async function readInto(
  found: FoundItem[],
  db: PlanDatabase,
  location: PoolLocation,
  refs: readonly ItemRef[],
): Promise<void> {
  const items: ItemRef<WrittenKind>[] = [];
  const reads: (() => Promise<FoundItem | FoundItem[]>)[] = [];
  for (const ref of refs) {
    if (ref.kind === 'slot') reads.push(() => readSlot(db, location, ref));
    else if (ref.kind === 'plan' || ref.kind === 'decision') reads.push(() => readDocument(db, ref));
    else items.push(ref);
  }
  for (const chunk of chunksOf(items, PLATFORM.batchGetKeys)) reads.push(() => readItems(db, location, chunk));
  for (const wave of chunksOf(reads, APPLIER.readsAtOnce)) {
    const results = await Promise.allSettled(wave.map((start) => start()));
    found.push(...results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [])));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }
}

async function readItems(
  { dynamo, tables, signal }: PlanDatabase,
  location: PoolLocation,
  refs: readonly ItemRef<WrittenKind>[],
): Promise<FoundItem[]> {
  const wanted = refs.map((ref) => ({ ref, ...locationOf(location, ref) }));
  const keys = wanted.map(({ table, key }): TableKey => [tables[table], key]);
  const found = await batchRead({ dynamo, signal }, keys);
  const items = new Map<string, Item>();
  for (const table of new Set(wanted.map((one) => one.table))) {
    for (const item of found.get(tables[table]) ?? []) items.set(keyText(table, item), item);
  }
  return wanted.map(({ ref, table, key }) => foundIn(ref, items.get(keyText(table, key))));
}

function keyText(table: keyof PlanTables, item: Item): string {
  const { partitionKey, sortKey = partitionKey } = TABLES[table];
  return JSON.stringify([table, item[partitionKey], item[sortKey]]);
}

async function readSlot(db: PlanDatabase, { pool }: PoolLocation, ref: ItemRef<'slot'>): Promise<FoundItem> {
  const items = await queryPartition(db, db.tables.tasks, ['slotKey', slotKeyOfName(pool, ref.key)]);
  return parsed(ref, () => items.map(taskFromItem).filter(isLive).map(taskKeyOf));
}

function foundIn(ref: ItemRef<WrittenKind>, item: Item | undefined): FoundItem {
  return parsed(ref, () => item && parseItem(ref.kind, item));
}

/** A damaged item is reported and not thrown, so that it stops only the plans that need it. */
function parsed({ kind, key }: ItemRef, parse: () => FoundItem['value']): FoundItem {
  try {
    return { kind, key, value: parse() } as FoundItem;
  } catch (error) {
    if (!(error instanceof PermanentError)) throw error;
    return { kind, key, damage: error.message } as FoundItem;
  }
}

async function transact(db: PlanDatabase, commit: Commit): Promise<CancelledCommit | 'committed'> {
  const { dynamo, tables, signal } = db;
  const { pool, name, writes } = commit;
  // Without a pool only results are written, whose keys need no shards.
  const location = pool?.after ?? commit.home ?? { pool: name, shards: 1, index: 0 };
  // The pool's update comes first, so that the condition that excludes a second applier is checked first.
  const TransactItems = [
    ...(pool ? [poolAction(tables.pools, pool.before, pool.after)] : []),
    ...writes.map((write) => actionOf(tables, location, write)),
  ];
  try {
    await dynamo.send(transactionCommand(TransactItems), abortable(signal));
    return 'committed';
  } catch (error) {
    const failure = storeError(error);
    const reasons = cancellationReasons(error) ?? [];
    if (!(failure instanceof ConflictError) || !reasons.some(hasFailed)) throw failure;
    if (reasons.length === TransactItems.length) return parseCancellation(db, reasons, commit);
    const message = `a transaction of ${TransactItems.length} actions was cancelled with ${reasons.length} reasons`;
    throw new BugError(message, { cause: error });
  }
}

async function parseCancellation(
  db: PlanDatabase,
  reasons: readonly CancellationReason[],
  { pool, writes }: Commit,
): Promise<CancelledCommit> {
  const found = writes.flatMap((write, at) => {
    const reason = reasons[pool ? at + 1 : at];
    return reason && hasFailed(reason) ? [foundIn(write, failedItem(reason))] : [];
  });
  const [first] = reasons;
  if (!pool || !first || !hasFailed(first)) return { found };
  return { found, pool: await poolIn(db, failedItem(first)) };
}

/** Parses a pool's item. A removed pool counts as missing, because a commit would change its index and so revive it. */
async function poolIn(db: PlanDatabase, item: Item | undefined): Promise<Pool | 'missing'> {
  if (!item) return 'missing';
  const pool = poolFromItem(item);
  return (await orStoreError(isRemovedPool(db, item))) ? 'missing' : pool;
}

function hasFailed({ Code }: CancellationReason): boolean {
  return Code === 'ConditionalCheckFailed';
}

/** Writes a commit's change log entry, and ignores errors: a reader that misses an entry reads the whole pool. */
async function putChangeLogEntry(
  { dynamo, tables, signal }: PlanDatabase,
  { name, record, at }: Commit,
): Promise<void> {
  if (!record) return;
  const Item = changesItem(name, record, at);
  const put = new PutCommand({ TableName: tables.plans, Item, ReturnConsumedCapacity: 'INDEXES' });
  await dynamo.send(put, abortable(signal)).catch(() => undefined);
}

/** The results of `plans`. Those that are missing or damaged are left out. */
export async function readResults(db: PlanDatabase, plans: readonly PlanId[]): Promise<PlanResult[]> {
  const refs = [...new Set(plans)].map((key) => ({ kind: 'result', key }) as const);
  const found: FoundItem[] = [];
  // Any pool will do, because a result's key does not contain it.
  await readInto(found, db, { pool: '' as PoolName, shards: 1 }, refs);
  return found.flatMap(({ kind, value }) => (kind === 'result' && value && 'result' in value ? [value.result] : []));
}
