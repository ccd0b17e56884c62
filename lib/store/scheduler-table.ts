import {
  type DynamoDBDocumentClient,
  PutCommand,
  TransactWriteCommand,
  type TransactWriteItem,
} from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { ConflictError, RetryError } from '../errors.ts';
import type { PoolName } from '../ids.ts';
import type { Template } from '../model/template.ts';
import type { SchedulerStore } from '../scheduler/ports.ts';
import type { SchedulerRecord } from '../scheduler/state/record.ts';
import { batchReadTable } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { cancellationReasons, storeError } from './errors.ts';
import { unlessDamaged } from './node-reads.ts';
import { queryPartition } from './pages.ts';
import { readRelease } from './release-item.ts';
import {
  blockedFromItem,
  blockedItem,
  definitionFromItem,
  nameItem,
  namesStampKey,
  noticeFromItem,
  noticeItem,
  recordFromItem,
  recordItem,
  type SchedulerKind,
  schedulerKey,
  schedulerPartition,
  templateFromItem,
  troubleFromItem,
  troubleItem,
} from './scheduler-items.ts';
import { versionCondition } from './writes.ts';

export interface SchedulerTable {
  readonly dynamo: DynamoDBDocumentClient;
  readonly table: string;
  readonly signal?: AbortSignal | undefined;
  /** Templates that were read, by pool and hash. They never change. */
  readonly templates: Map<string, Template>;
}

/** The maximum number of cached templates. Each may take 256 KiB. */
const MAX_CACHED_TEMPLATES = 200;

export type SchedulerItems = Pick<
  SchedulerStore,
  | 'readService'
  | 'readTemplate'
  | 'readImageVolumes'
  | 'readDefinitions'
  | 'readBlocked'
  | 'readNotices'
  | 'readTroubles'
  | 'writeRecord'
  | 'stampNames'
  | 'deleteService'
> & {
  /** The items of the pool's definitions as they are stored, the damaged ones too. */
  readDefinitionItems(pool: PoolName): Promise<Item[]>;
};

/** The reads and writes of the Scheduler table. */
export function schedulerItems(db: SchedulerTable): SchedulerItems {
  const { table: TableName, templates } = db;
  const all = async <T>(pool: PoolName, kind: SchedulerKind, parse: (item: Item) => T): Promise<T[]> => {
    const items = await queryPartition(db, TableName, ['poolKind', schedulerPartition(pool, kind)]);
    return items.flatMap((item) => unlessDamaged(parse, item) ?? []);
  };
  return {
    async readService({ pool, serviceId }) {
      const keys = [schedulerKey(pool, 'definitions', serviceId), schedulerKey(pool, 'records', serviceId)];
      const items = await batchReadTable(db, TableName, keys);
      const [definition, record] = keys.map(({ poolKind }) => items.find((item) => item.poolKind === poolKind));
      return { definition: definition && definitionFromItem(definition), record: record && recordFromItem(record) };
    },
    async readTemplate(pool, hash) {
      const name = `${pool}#${hash}`;
      if (templates.has(name)) return templates.get(name);
      const [item] = await batchReadTable(db, TableName, [schedulerKey(pool, 'templates', hash)]);
      // A damaged template counts as missing: it then stops no other service, and `apply` writes it again.
      const template = item && unlessDamaged(templateFromItem, item);
      if (!template) return undefined;
      if (templates.size >= MAX_CACHED_TEMPLATES) templates.clear();
      templates.set(name, template);
      return template;
    },
    readImageVolumes: async (pool, hash) => (await readRelease(db, pool, hash)).imageVolumes ?? [],
    readDefinitions: (pool) => all(pool, 'definitions', definitionFromItem),
    readDefinitionItems: (pool) => all(pool, 'definitions', (item) => item),
    readBlocked: (pool) => all(pool, 'blocked', blockedFromItem),
    readNotices: (pool) => all(pool, 'notices', noticeFromItem),
    readTroubles: (pool) => all(pool, 'troubles', troubleFromItem),
    writeRecord(ref, record, before, { blocked, notice, name, trouble } = {}) {
      const Put = { TableName, Item: recordItem(ref, record), ...versionCondition('name', before ?? 0) };
      const write = (kind: SchedulerKind, Item: Item | null | undefined): TransactWriteItem[] => {
        if (Item === null) return [{ Delete: { TableName, Key: schedulerKey(ref.pool, kind, ref.serviceId) } }];
        return Item ? [{ Put: { TableName, Item } }] : [];
      };
      const relatedWrites = [
        ...write('blocked', blocked && blockedItem(ref.pool, blocked)),
        ...write('notices', notice && noticeItem(ref.pool, notice)),
        ...write('names', name && nameItem(ref.pool, name)),
        ...write('troubles', trouble && troubleItem(ref.pool, trouble)),
      ];
      if (relatedWrites.length > 0) return transact(db, [{ Put }, ...relatedWrites]);
      return isWritten(db.dynamo.send(new PutCommand(Put), abortable(db.signal)));
    },
    async stampNames(pool, stamp) {
      const put = new PutCommand({ TableName, Item: { ...namesStampKey(pool), stamp } });
      await isWritten(db.dynamo.send(put, abortable(db.signal)));
    },
    deleteService: ({ pool, serviceId, version }) =>
      transact(db, [
        {
          Delete: {
            TableName,
            Key: schedulerKey(pool, 'definitions', serviceId),
            ...versionCondition('name', version),
          },
        },
        { Delete: { TableName, Key: schedulerKey(pool, 'records', serviceId) } },
        { Delete: { TableName, Key: schedulerKey(pool, 'blocked', serviceId) } },
        { Delete: { TableName, Key: schedulerKey(pool, 'notices', serviceId) } },
        { Delete: { TableName, Key: schedulerKey(pool, 'names', serviceId) } },
        { Delete: { TableName, Key: schedulerKey(pool, 'troubles', serviceId) } },
      ]),
  };
}

/** The records of a pool by service. Throws PermanentError if one is damaged. */
export async function readRecords(db: SchedulerTable, pool: PoolName): Promise<Map<string, SchedulerRecord>> {
  const items = await queryPartition(db, db.table, ['poolKind', schedulerPartition(pool, 'records')]);
  return new Map(items.map((item) => [String(item.name), recordFromItem(item)]));
}

function transact({ dynamo, signal }: SchedulerTable, TransactItems: TransactWriteItem[]): Promise<boolean> {
  return isWritten(dynamo.send(new TransactWriteCommand({ TransactItems }), abortable(signal)));
}

/** Awaits a conditional write, and returns false if its condition failed. A transaction conflict throws RetryError. */
export async function isWritten(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    const codes = cancellationReasons(error)?.map(({ Code }) => Code) ?? [(error as Error).name];
    if (codes.some((code) => code?.startsWith('ConditionalCheckFailed'))) return false;
    const failure = storeError(error);
    throw failure instanceof ConflictError ? new RetryError(failure.message, { cause: error }) : failure;
  }
}
