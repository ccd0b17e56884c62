import { type DynamoDBDocumentClient, GetCommand, PutCommand, QueryCommand, ScanCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { BugError, ConflictError } from '../errors.ts';
import { isId, type NodeId, type PoolName } from '../ids.ts';
import { accountKey } from './account-item.ts';
import type { Item } from './dynamo.ts';
import { orStoreError, storeError } from './errors.ts';
import { checkFormatOf, FORMAT, FORMAT_KEY, formatOfAccount, formatOfTask } from './format.ts';
import { accountPartition } from './keys.ts';
import { readItems } from './node-reads.ts';
import { allPages } from './pages.ts';
import type { TableNames } from './tables.ts';

/** Functions and clients check the tables' storage format version once, before their first write. */

interface Database {
  readonly dynamo: Pick<DynamoDBDocumentClient, 'send'>;
  readonly tables: Pick<TableNames, 'pools' | 'nodes' | 'tasks'>;
  readonly signal?: AbortSignal | undefined;
}

/** Reads a few items and returns their storage format versions. Each function samples what its IAM role may read. */
export type FormatSampler = (db: Database) => Promise<readonly number[]>;

/** The maximum number of items in one sample. */
const SAMPLE_SIZE = 25;

export function readFormatRecord(db: Database): Promise<Item | undefined> {
  return readPoolsItem(db, FORMAT_KEY);
}

async function readPoolsItem({ dynamo, tables, signal }: Database, pool: string): Promise<Item | undefined> {
  const get = new GetCommand({ TableName: tables.pools, Key: { pool }, ConsistentRead: true });
  return (await orStoreError(dynamo.send(get, abortable(signal)))).Item;
}

/**
 * Returns a check that throws FormatError for an unsupported storage format. Once it has passed on a format record or
 * on sampled items, it sends no more requests.
 */
export function formatGate(): (db: Database, sample: FormatSampler) => Promise<void> {
  let hasPassed = false;
  return async (db, sample) => {
    if (hasPassed) return;
    const record = await readFormatRecord(db);
    const found = record ? [record] : (await sample(db)).map((format) => ({ format }));
    found.forEach(checkFormatOf);
    hasPassed = found.length > 0;
  };
}

/** Samples the storage format from the first node accounts of each pool. */
export const sampleAccountFormats: FormatSampler = async ({ dynamo, tables, signal }) => {
  const pools = await allPages((ExclusiveStartKey) =>
    dynamo.send(
      new ScanCommand({ TableName: tables.pools, ConsistentRead: true, ExclusiveStartKey }),
      abortable(signal),
    ),
  );
  const formats: number[] = [];
  for (const { pool, shards } of pools.filter((item) => isId(item.pool))) {
    const before = formats.length;
    for (let shard = 0; shard < shards && formats.length === before; shard++) {
      const query = new QueryCommand({
        TableName: tables.nodes,
        KeyConditionExpression: 'poolShard = :shard',
        ExpressionAttributeValues: { ':shard': accountPartition(pool, shard) },
        Limit: SAMPLE_SIZE,
      });
      const { Items = [] } = await orStoreError(dynamo.send(query, abortable(signal)));
      formats.push(...Items.map(formatOfAccount));
    }
  }
  return formats;
};

/** Samples the storage format from the first tasks of the table. */
export const sampleTaskFormats: FormatSampler = async ({ dynamo, tables, signal }) => {
  const scan = new ScanCommand({ TableName: tables.tasks, Limit: SAMPLE_SIZE });
  return ((await orStoreError(dynamo.send(scan, abortable(signal)))).Items ?? []).map(formatOfTask);
};

/** Samples the storage format from the accounts of the given nodes. */
export function formatSamplerForNodes(nodes: () => ReadonlyMap<PoolName, readonly NodeId[]>): FormatSampler {
  return async (db) => {
    const keys: (readonly [string, Item])[] = [];
    for (const [pool, ids] of nodes()) {
      const shards = ids.length === 0 ? undefined : (await readPoolsItem(db, pool))?.shards;
      if (!Number.isInteger(shards)) continue;
      for (const id of [...new Set(ids)].slice(0, SAMPLE_SIZE)) {
        keys.push([db.tables.nodes, { ...accountKey(pool, shards, id) }]);
      }
    }
    return (await orStoreError(readItems(db, keys))).map(formatOfAccount);
  };
}

const GUARD_MIDDLEWARE = 'berthFormatGuard';
const WRITE_COMMANDS = /^(PutItem|UpdateItem|DeleteItem|BatchWriteItem|TransactWriteItems)Command$/;

/**
 * Has the first write of `dynamo` check the format, and record it if the tables have no record yet. Events in the table
 * `history` need no check: a deployment of the node scaler alone has that table, but none of `tables`.
 */
export function guardWrites(dynamo: DynamoDBDocumentClient, tables: Database['tables'], history?: string): void {
  let checked: Promise<void> | undefined;
  dynamo.middlewareStack.add(
    (next, { commandName = '' }) =>
      async (request) => {
        const isEvent = history !== undefined && (request.input as { TableName?: string }).TableName === history;
        if (WRITE_COMMANDS.test(commandName) && !writesFormatRecord(request.input) && !isEvent) {
          checked ??= checkAndRecord({ dynamo, tables }).catch((error) => {
            checked = undefined;
            throw error;
          });
          await checked;
        }
        return next(request);
      },
    { step: 'initialize', name: GUARD_MIDDLEWARE },
  );
}

/** Lets `dynamo` write to tables of any format, as a migration must. */
export function unguardWrites(dynamo: DynamoDBDocumentClient): void {
  dynamo.middlewareStack.remove(GUARD_MIDDLEWARE);
}

function writesFormatRecord(input: object): boolean {
  return (input as { Item?: Item }).Item?.pool === FORMAT_KEY;
}

async function checkAndRecord(db: Database): Promise<void> {
  try {
    const record = await readFormatRecord(db);
    if (record) return checkFormatOf(record);
    for (const format of await sampleAccountFormats(db)) checkFormatOf({ format });
    const Item = { pool: FORMAT_KEY, format: FORMAT };
    const absent = {
      ConditionExpression: 'attribute_not_exists(#pool)',
      ExpressionAttributeNames: { '#pool': 'pool' },
    };
    await db.dynamo.send(new PutCommand({ TableName: db.tables.pools, Item, ...absent }));
  } catch (error) {
    const failure = storeError(error);
    if (failure instanceof ConflictError) return checkFormatOf((await readFormatRecord(db)) ?? {});
    // Ignore AccessDenied: a role that is limited to some pools checks the format on those pools' items instead.
    if (!(failure instanceof BugError && failure.denied)) throw failure;
  }
}
