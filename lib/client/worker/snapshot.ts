import * as z from 'zod/mini';
import { BerthError } from '../../errors.ts';
import { type NodeId, nodeId, type PoolName } from '../../ids.ts';
import { type Account, accountAt, isSchedulable } from '../../model/account.ts';
import type { Pool } from '../../model/pool.ts';
import type { Profile } from '../../model/profile.ts';
import { InvalidInputError, integer, listOf, objectOf, parsed, quantity } from '../../schema.ts';
import { accountFromItem, accountKey } from '../../store/account-item.ts';
import type { Item } from '../../store/dynamo.ts';
import { unlessDamaged } from '../../store/node-reads.ts';
import { wokenSince } from '../../store/wake-up.ts';
import type { EpochMs } from '../../time.ts';
import type { Connection } from '../connection.ts';
import { type ProfileCache, queryAccounts, readProfiles, withCommits } from '../stored/pool-nodes.ts';
import { batchGet } from '../stored/table-reads.ts';
import { systemTime } from '../system-time.ts';
import { changedNodes, type PoolHead, readHead } from './changes.ts';

/** A node as a worker sees it: its account and its profile. */
export interface NodeView
  extends Omit<Account, 'taken'>,
    Pick<Profile, 'addresses' | 'devices' | 'labels' | 'cores' | 'reservedPorts'> {
  /** True if a new task may be placed on it: it is ready, eligible and not draining. */
  readonly schedulable: boolean;
}

/** A pool and its nodes. */
export interface PoolSnapshot extends Pool {
  /** Every commit up to this index is in the snapshot. Some nodes may show later commits. */
  readonly index: number;
  /** Sorted by id. A node that was not read again is the same object as in the earlier snapshot. */
  readonly nodes: readonly NodeView[];
  /** Nodes that are left out because their stored accounts are malformed. An operator must mend them. */
  readonly damaged: readonly NodeId[];
  /** The number of the pool's wake-ups that the snapshot includes. */
  readonly wakeUps: number;
  /** When the last full read began, in milliseconds since 1970. */
  readonly readAt: EpochMs;
  /** The read units that the accounts cost in the last full read. */
  readonly readUnits: number;
}

export interface IndexOptions {
  /**
   * The lowest index that the answer must show, such as the `refreshIndex` of a result. The call waits for it.
   * Default: the current index.
   */
  readonly atLeast?: number;
  /** Milliseconds to wait. Default 10,000. */
  readonly timeoutMs?: number;
  /** Cancels the wait. */
  readonly signal?: AbortSignal;
}

export interface SnapshotOptions extends IndexOptions {
  /** An earlier snapshot of the pool. Only the nodes that have changed since are read, unless all of them cost less. */
  readonly since?: PoolSnapshot | undefined;
  /** Nodes to read again in any case, such as the `rejectedNodes` of a result. At most 10,000. */
  readonly nodes?: readonly string[];
  /**
   * Age in milliseconds past which `since` is read again in full, from 0 to 1,800,000. That finds a change whose writer
   * died before it could wake the workers. Default 30,000.
   */
  readonly maxAgeMs?: number;
}

/** Thrown when a pool does not reach an index in time. */
export class PoolIndexTimeoutError extends BerthError {
  static override readonly brand = 'PoolIndexTimeoutError';
  override readonly name = 'PoolIndexTimeoutError';

  constructor({ pool, index }: PoolHead, atLeast: number, timeoutMs: number) {
    const advice = pool.open ? `plan ${pool.open.planId} is still open` : 'check that this index belongs to this pool';
    super(`pool ${pool.pool} is at index ${index} and has not reached ${atLeast} in ${timeoutMs} ms; ${advice}`);
  }
}

export const WAIT_MS = 10_000;
const MAX_AGE_MS = 30_000;
export const maxAgeSchema = z.optional(integer(0, 1_800_000));

const waitSchema = objectOf({
  atLeast: z._default(quantity, 0),
  timeoutMs: z._default(integer(0, 86_400_000), WAIT_MS),
});

const refreshSchema = objectOf({
  maxAgeMs: maxAgeSchema,
  nodes: z.optional(listOf(nodeId, 10_000)),
});
type Refresh = z.output<typeof refreshSchema> & Pick<SnapshotOptions, 'since'>;

/** Pauses between two reads of the index, in milliseconds. */
const SHORTEST_MS = 20;
const LONGEST_MS = 500;

/** A pool that a client reads, with the profiles that it knows. */
export interface PoolReader {
  readonly connection: Connection;
  readonly name: PoolName;
  readonly profiles: ProfileCache;
}

/** Reads a pool as `options` ask. Throws InvalidInputError, PoolNotFoundError, PoolIndexTimeoutError. */
export async function takeSnapshot(
  reader: PoolReader,
  { since, nodes, maxAgeMs, ...wait }: SnapshotOptions = {},
): Promise<PoolSnapshot> {
  const refresh = parsed(refreshSchema, { nodes, maxAgeMs }, 'an option of the snapshot');
  assertSamePool(reader, since);
  return snapshotAt(reader, await headAtLeast(reader, wait), { ...refresh, since });
}

export function assertSamePool({ name }: PoolReader, since: PoolSnapshot | undefined): void {
  if (!since || since.pool === name) return;
  const message = `expected a snapshot of pool ${name}, got one of pool ${since.pool}`;
  throw new InvalidInputError('the options of the snapshot', [{ path: 'since', message }]);
}

/** Waits until every commit up to `atLeast` is written in full. */
export async function headAtLeast(
  { connection, name }: PoolReader,
  { signal, ...wait }: IndexOptions,
): Promise<PoolHead> {
  const { atLeast, timeoutMs } = parsed(waitSchema, wait, 'an option of the snapshot');
  const begin = connection.elapsed();
  for (let ms = SHORTEST_MS; ; ms = Math.min(LONGEST_MS, ms * 2)) {
    const head = await readHead(connection, name);
    if (head.index >= atLeast) return head;
    const left = timeoutMs - (connection.elapsed() - begin);
    if (left <= 0) throw new PoolIndexTimeoutError(head, atLeast, timeoutMs);
    await connection.sleep(Math.min(ms, left), signal);
  }
}

/** The snapshot that belongs to `head`, by the cheaper of two ways. */
export async function snapshotAt(reader: PoolReader, head: PoolHead, refresh: Refresh): Promise<PoolSnapshot> {
  const { connection, profiles } = reader;
  const { pool, shards } = head.pool;
  const claimed = { ...head.pool, index: head.index, wakeUps: head.wakeUps.count };
  const now = systemTime(connection);
  const { since } = refresh;
  const changed = await nodesToRead(connection, head, refresh);
  if (since && changed) {
    const keys = [...changed].map((node) => accountKey(pool, shards, node));
    const { nodes, damaged } = await nodesOf(reader, head, await batchGet(connection, connection.tables.nodes, keys));
    for (const node of since.nodes) if (!changed.has(node.nodeId)) nodes.push(viewAt(node, now));
    for (const node of since.damaged) if (!changed.has(node)) damaged.push(node);
    return { ...claimed, nodes: nodes.sort(byId), damaged, readAt: since.readAt, readUnits: since.readUnits };
  }
  const { items, units } = await queryAccounts(connection, head.pool);
  const there = new Set(items.map((item) => item.nodeId));
  for (const node of profiles.keys()) if (!there.has(node)) profiles.delete(node);
  return { ...claimed, ...(await nodesOf(reader, head, items)), readAt: now, readUnits: units };
}

/** Undefined stands for all nodes. */
async function nodesToRead(
  connection: Connection,
  head: PoolHead,
  { since, nodes = [], maxAgeMs = MAX_AGE_MS }: Refresh,
): Promise<Set<NodeId> | undefined> {
  if (!since) return undefined;
  const age = systemTime(connection) - since.readAt;
  const woken = wokenSince(head.wakeUps, since.wakeUps);
  if (age < 0 || age > maxAgeMs || !woken) return undefined;
  // A query pays for each 4 KB, a read of single items for each 4 KB of each item.
  const unitsPerAccount = Math.max(1, Math.ceil(since.readUnits / Math.max(1, since.nodes.length)));
  const budget = since.readUnits / unitsPerAccount;
  return changedNodes(connection, head, { since, also: [...woken, ...nodes], budget });
}

async function nodesOf(reader: PoolReader, { pool, commits }: PoolHead, items: readonly Item[]) {
  const accounts: Account[] = [];
  const damaged: NodeId[] = [];
  for (const item of await withCommits(reader.connection, pool, items, commits)) {
    // A `NodeView` omits `taken`. Removing it before parsing saves its validation and a copy of the account.
    delete item.taken;
    const account = unlessDamaged(accountFromItem, item);
    if (account) accounts.push(account);
    else damaged.push(item.nodeId);
  }
  return { nodes: await viewsOf(reader, pool, accounts.sort(byId)), damaged };
}

const byId = (a: Account, b: Account) => (a.nodeId < b.nodeId ? -1 : 1);

async function viewsOf(
  { connection, profiles }: PoolReader,
  pool: Pool,
  accounts: readonly Account[],
): Promise<NodeView[]> {
  // Another snapshot of this client may drop profiles from the cache while this one waits for its own.
  const cached = accounts.map((account) => profiles.get(account.nodeId));
  await readProfiles(connection, pool, accounts, profiles);
  const now = systemTime(connection);
  return accounts.flatMap((stored, at) => {
    const profile = profiles.get(stored.nodeId) ?? cached[at];
    // An account without a profile belongs to a node that was removed between the two reads.
    if (!profile) return [];
    const account = accountAt(stored, now);
    const { addresses, devices, labels, cores, reservedPorts } = profile;
    return { ...account, schedulable: isSchedulable(account), addresses, devices, labels, cores, reservedPorts };
  });
}

/** `view` at the time `now`: the node is eligible again if its time has come. */
function viewAt(view: NodeView, now: EpochMs): NodeView {
  if (view.eligibleAt === undefined || view.eligibleAt > now) return view;
  const eligible = { ...view, eligibleAt: undefined, eligibility: 'eligible' as const };
  return { ...eligible, schedulable: isSchedulable(eligible) };
}
