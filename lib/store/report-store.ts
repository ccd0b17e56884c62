import { setTimeout as sleep } from 'node:timers/promises';
import {
  type DynamoDBDocumentClient,
  GetCommand,
  PutCommand,
  type PutCommandInput,
  ScanCommand,
  type TransactWriteItem,
} from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import type { NodeId, PoolName } from '../ids.ts';
import { hasHeartbeats, type Marks, type Pool } from '../model/pool.ts';
import type { Profile } from '../model/profile.ts';
import { isOfFormerAgent, type SignOfLife } from '../model/signs-of-life.ts';
import type { Task } from '../model/task.ts';
import { BOUNDS } from '../settings/settings.ts';
import type {
  HeardNode,
  NodeCommit,
  ReporterContext,
  ReportStore,
  Stored,
  TaskChange,
  Wanted,
} from '../task-reporter/ports.ts';
import { MachineElsewhereError } from '../task-reporter/ports.ts';
import type { Clock, EpochMs } from '../time.ts';
import { accountFromItem, accountKey, heartbeatKey, newIncarnation, profileKey } from './account-item.ts';
import type { Item } from './dynamo.ts';
import { writeTaskEnds } from './end-task.ts';
import { orStoreError } from './errors.ts';
import { readHearing, readProbeTime, writeHearing, writeHeartbeat, writeProbeTime } from './hearing-item.ts';
import { accountPartition, heartbeatPartition, nodeRemovalKey } from './keys.ts';
import { machineConflictsIn, machineWrites } from './machine-item.ts';
import { readItems, taskKeysOn, unlessDamaged } from './node-reads.ts';
import { allPages, queryPartition } from './pages.ts';
import { eventsFromItem, poolFromItem, taskFromItem, windowFromItem } from './records.ts';
import { profileWrite } from './registration.ts';
import { storeFirstDigest, storeImageVolumes } from './release-item.ts';
import { isRemovedPool } from './removed-pool.ts';
import type { TableNames } from './tables.ts';
import { wakeUp } from './wake-up.ts';
import { eventsWrite, taskWrite, windowWrite } from './writes.ts';

interface Database {
  readonly dynamo: DynamoDBDocumentClient;
  readonly tables: Pick<TableNames, 'nodes' | 'tasks' | 'pools' | 'rejections'> & {
    readonly scheduler?: string | undefined;
  };
  /** Cancels requests when the invocation runs out of time. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Builds the task reporter's context on DynamoDB. Its deadline, queue and callbacks are no-ops for the caller to
 * replace.
 */
export function reporterContext(db: Database, clock: Clock): ReporterContext {
  return {
    store: reportStore(db),
    queue: { backlog: async () => ({ waiting: 0, inFlight: 0 }), send: async () => undefined },
    clock,
    deadline: Number.POSITIVE_INFINITY as EpochMs,
    sleep: (ms) => sleep(ms),
    random: Math.random,
    newIncarnation,
    tell: () => undefined,
    count: () => undefined,
  };
}

function reportStore(db: Database): ReportStore {
  return {
    readPool: (name) => orStoreError(readPool(db, name)),
    read: (pool, wanted) => orStoreError(read(db, pool, wanted)),
    writeTask: (change) => orStoreError(writeTask(db, change)),
    async storeDigest({ pool }, template, digest) {
      const table = db.tables.scheduler;
      if (table) await orStoreError(storeFirstDigest({ ...db, table }, pool, template, digest));
    },
    async storeImageVolumes({ pool }, template, paths) {
      const table = db.tables.scheduler;
      if (table) await orStoreError(storeImageVolumes({ ...db, table }, pool, template, paths));
    },
    commit: (pool, change, now) => orStoreError(commit(db, pool, change, now)),
    heard(pool, node, heardAt, assumed) {
      const sign: SignOfLife = { heardAt, assumed, unasked: hasHeartbeats(pool) ? undefined : true };
      return orStoreError(writeHeartbeat(db, heartbeatKey(pool.pool, pool.shards, node), sign));
    },
    probed: (at) => orStoreError(writeProbeTime(db, at)),
    readProbed: () => orStoreError(readProbeTime(db)),
    readHearing: ({ pool }) => orStoreError(readHearing(db, pool)),
    writeHearing: ({ pool }, hearing, before) => orStoreError(writeHearing(db, pool, hearing, before)),
    wake: ({ pool }, nodes) => wakeUp(db, pool, nodes, db.signal),
    poolsWithHeartbeats: () => orStoreError(poolsWithHeartbeats(db)),
    readHeard: (pool) => orStoreError(readNodesWithHeartbeats(db, pool)),
    readTasksOn: (pool, node) => orStoreError(readTasksOn(db, pool, node)),
  };
}

async function readPool({ dynamo, tables, signal }: Database, pool: PoolName): Promise<Pool | undefined> {
  const command = new GetCommand({ TableName: tables.pools, Key: { pool }, ConsistentRead: true });
  const { Item } = await dynamo.send(command, abortable(signal));
  return Item && !(await isRemovedPool({ dynamo, tables, signal }, Item)) ? poolFromItem(Item) : undefined;
}

async function read(db: Database, pool: Pool, wanted: Wanted): Promise<Stored> {
  const { accounts, profiles, tasks, windows, removals } = wanted;
  const items = await readItems(db, [
    ...accounts.map((node) => [db.tables.nodes, accountKey(pool.pool, pool.shards, node)] as const),
    ...profiles.map((node) => [db.tables.nodes, profileKey(pool.pool, pool.shards, node)] as const),
    ...tasks.map((address) => [db.tables.tasks, address] as const),
    ...windows.map((nodeId) => [db.tables.rejections, { pool: pool.pool, nodeId }] as const),
    ...removals.map((node) => [db.tables.rejections, nodeRemovalKey(pool.pool, node)] as const),
  ]);
  const byName = new Map(items.map((item) => [lookupKeyOf(item), item]));
  // Items are parsed when they are asked for, so that a damaged one fails only the reports that need it.
  const parsed = <T>(name: string, parse: (item: Item) => T) => {
    const item = byName.get(name);
    return item && parse(item);
  };
  return {
    account: (node) => parsed(`account ${node}`, accountFromItem),
    profile: (node) => byName.get(`profile ${node}`) as Profile | undefined,
    window: (node) => parsed(`window ${node}`, windowFromItem),
    removedAt: (node) => byName.get(`removal ${node}`)?.removedAt,
    task: ({ slotKey, taskId }) => parsed(`${slotKey} ${taskId}`, taskFromItem),
  };
}

/** Returns a lookup key for an item, whose kind is inferred from its attributes. */
function lookupKeyOf({ slotKey, taskId, poolShard, nodeId, removedAt }: Item): string {
  if (slotKey) return `${slotKey} ${taskId}`;
  if (removedAt) return `removal ${nodeId}`;
  if (poolShard?.endsWith('#profile')) return `profile ${nodeId}`;
  return poolShard ? `account ${nodeId}` : `window ${nodeId}`;
}

async function writeTask({ dynamo, tables, signal }: Database, { before, image }: TaskChange): Promise<void> {
  const { Put } = taskWrite(tables.tasks, before, { before: before.version, image });
  await dynamo.send(new PutCommand(Put as PutCommandInput), abortable(signal));
}

async function commit(db: Database, pool: Pool, change: NodeCommit, now: EpochMs): Promise<void> {
  const { nodeId, account, ends, window, marks, heardAt } = change;
  const beside = await profileWrites(db, pool, change, now);
  if (window) beside.push(windowWrite(db.tables.rejections, pool.pool, window.image, window.before));
  if (marks) beside.push(rateLimitWrite(db.tables.pools, pool, marks));
  if (heardAt !== undefined) {
    beside.push({
      ConditionCheck: {
        TableName: db.tables.nodes,
        Key: heartbeatKey(pool.pool, pool.shards, nodeId),
        ConditionExpression: 'heardAt = :at',
        ExpressionAttributeValues: { ':at': heardAt },
      },
    });
  }
  try {
    await writeTaskEnds(db, { key: accountKey(pool.pool, pool.shards, nodeId), ends, account, beside });
  } catch (error) {
    const [problem] = machineConflictsIn((error as Error).cause).values();
    throw problem === undefined ? error : new MachineElsewhereError(problem, { cause: error });
  }
}

/**
 * Stores the rate limit after a node is made ineligible, and increments the pool's index to invalidate the appliers'
 * caches. The index is not a condition, which would always fail in a busy pool.
 */
function rateLimitWrite(table: string, { pool, marks: before }: Pool, marks: Marks): TransactWriteItem {
  return {
    Update: {
      TableName: table,
      Key: { pool },
      UpdateExpression: 'SET #marks = :marks, #index = #index + :one',
      ConditionExpression: `attribute_not_exists(#open) AND ${before ? '#marks = :before' : 'attribute_not_exists(#marks)'}`,
      ExpressionAttributeNames: { '#marks': 'marks', '#index': 'index', '#open': 'open' },
      ExpressionAttributeValues: { ':marks': marks, ':one': 1, ':before': before },
    },
  };
}

/**
 * Builds the writes to a node's profile. A registration includes new events, as a transaction writes an item only once.
 */
async function profileWrites(db: Database, pool: Pool, change: NodeCommit, now: EpochMs): Promise<TransactWriteItem[]> {
  const { nodeId, account, registration } = change;
  const key = profileKey(pool.pool, pool.shards, nodeId);
  const [profile] = change.events.length > 0 ? await readItems(db, [[db.tables.nodes, key]]) : [];
  const before = profile && eventsFromItem(profile);
  const events = before && [...before, ...change.events].slice(-BOUNDS.nodeEvents);
  if (registration && account) {
    return [
      profileWrite(db.tables.nodes, pool, registration.description, {
        nodeId,
        revision: account.profile,
        basedOn: registration.basedOn,
        now,
        events,
      }),
      ...machineWrites(db.tables.nodes, pool.pool, { before: registration.before, after: account, alone: true }),
    ];
  }
  return before && events ? [eventsWrite(db.tables.nodes, key, { before, events })] : [];
}

async function poolsWithHeartbeats({ dynamo, tables, signal }: Database): Promise<PoolName[]> {
  const items = await allPages((start) => {
    const command = new ScanCommand({
      TableName: tables.pools,
      FilterExpression: 'attribute_exists(#settings.heartbeatSeconds)',
      ProjectionExpression: '#pool',
      ExpressionAttributeNames: { '#settings': 'settings', '#pool': 'pool' },
      ExclusiveStartKey: start,
    });
    return dynamo.send(command, abortable(signal));
  });
  return items.map(({ pool }) => pool);
}

async function readNodesWithHeartbeats(db: Database, { pool, shards }: Pool): Promise<HeardNode[]> {
  const ofShard = async (shard: number) => {
    const accounts = await queryPartition(db, db.tables.nodes, ['poolShard', accountPartition(pool, shard)]);
    const heartbeats = await queryPartition(db, db.tables.nodes, ['poolShard', heartbeatPartition(pool, shard)]);
    // The next heartbeat replaces an unasked time, so hardly any check has to read a profile.
    const keys = heartbeats.flatMap(({ nodeId, unasked }) => (unasked ? [profileKey(pool, shards, nodeId)] : []));
    const described = await readItems(
      db,
      keys.map((key) => [db.tables.nodes, key]),
    );
    const profiles = new Map(described.map((item) => [item.nodeId, item as Profile]));
    const current = heartbeats.filter((item) => !isOfFormerAgent(item as SignOfLife, profiles.get(item.nodeId)));
    const times = new Map(current.map(({ nodeId, heardAt, assumed }) => [nodeId, { heardAt, assumed }]));
    return accounts
      .flatMap((item) => unlessDamaged(accountFromItem, item) ?? [])
      .map((account) => ({ account, heardAt: undefined, ...times.get(account.nodeId) }));
  };
  return (await Promise.all(Array.from({ length: shards }, (_, shard) => ofShard(shard)))).flat();
}

async function readTasksOn(db: Database, { pool }: Pool, node: NodeId): Promise<Task[]> {
  const keys = await taskKeysOn(db, pool, node);
  const items = await readItems(
    db,
    keys.map((key) => [db.tables.tasks, key]),
  );
  return items.flatMap((item) => unlessDamaged(taskFromItem, item) ?? []).filter(({ nodeId }) => nodeId === node);
}
