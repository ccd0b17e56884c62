import type { NodeId, PoolName } from '../../ids.ts';
import { EMPTY_LOG } from '../../model/change-log.ts';
import { type Changes, completeIndex, type Pool } from '../../model/pool.ts';
import { changesKey, wakeUpKey } from '../../store/keys.ts';
import { changePageSchema, changesSchema, poolFromItem } from '../../store/records.ts';
import { isRemovedPool } from '../../store/removed-pool.ts';
import { type WakeUps, wakeUpsFromItem } from '../../store/wake-up.ts';
import type { Connection } from '../connection.ts';
import { PoolNotFoundError } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { batchGet } from '../stored/table-reads.ts';

/** The two items that say what has changed in a pool. A reader reads them before any account. */
export interface PoolHead {
  readonly pool: Pool;
  /** The index that the reader may claim. */
  readonly index: number;
  /** The known commits up to `index`, the oldest first. */
  readonly commits: readonly Changes[];
  readonly wakeUps: WakeUps;
}

/** Reads the pool's item and its wake-up item in one request. Throws PoolNotFoundError. */
export async function readHead(connection: Connection, name: PoolName): Promise<PoolHead> {
  const items = await batchGet(connection, connection.tables.pools, [{ pool: name }, { pool: wakeUpKey(name) }]);
  const own = items.find((item) => item.pool === name);
  if (!own || (await retrying(() => isRemovedPool(connection, own)))) throw new PoolNotFoundError(name);
  const pool = poolFromItem(own);
  connection.shards.set(name, pool.shards);
  const index = completeIndex(pool);
  const commits = (pool.recent ?? []).filter((commit) => commit.index <= index);
  return { pool, index, commits, wakeUps: wakeUpsFromItem(items.find((item) => item !== own)) };
}

export function commitsAfter({ commits }: PoolHead, since: number): Changes[] {
  return commits.filter(({ index }) => index > since);
}

/** `head` with the commits after `since` that are in the pages of the change log, as far as those are still stored. */
async function withPages(connection: Connection, head: PoolHead, since: number): Promise<PoolHead> {
  let { commits } = head;
  let next = head.pool.log?.page;
  while (next && next.index > since) {
    const oldest = commits[0]?.index ?? Number.POSITIVE_INFINITY;
    if (oldest <= since + 1) break;
    const [item] = await batchGet(connection, connection.tables.plans, [{ planId: next.planId }]);
    const page = changePageSchema.safeParse(item?.changes).data;
    // Another plan may have the id once a result has expired.
    if (page?.pool !== head.pool.pool || page.commits.at(-1)?.index !== next.index) break;
    commits = [...page.commits.filter(({ index }) => index < oldest), ...commits];
    next = page.previous && page.previous.index < next.index ? page.previous : undefined;
  }
  return { ...head, commits };
}

/**
 * `head` with all commits after `since` that are stored: in the change log, or in the records of open plans. An index may
 * be in neither, because settings and removals of nodes move it too, and because items expire.
 */
export async function withEarlierCommits(connection: Connection, head: PoolHead, since: number): Promise<PoolHead> {
  const { commits } = await withPages(connection, head, since);
  const known = new Set(commits.map(({ index }) => index));
  const indexes = Array.from({ length: head.index - since }, (_, at) => since + 1 + at);
  const keys = indexes
    .filter((index) => !known.has(index))
    .map((index) => ({ planId: changesKey(head.pool.pool, index) }));
  const items = await batchGet(connection, connection.tables.plans, keys);
  const records = items.flatMap((item) => changesSchema.safeParse(item).data ?? []);
  return { ...head, commits: [...commits, ...records].sort((a, b) => a.index - b.index) };
}

/** What a gap in the log is taken to cost before its record is read: a large plan seldom has fewer nodes. */
const READS_PER_GAP = 25;

interface Behind {
  /** The pool as the reader has seen it, with the index that it has claimed. */
  readonly since: Pick<Pool, 'index' | 'log'>;
  /** Nodes that must be read besides those of commits. */
  readonly also: readonly NodeId[];
  /** The number of single items that cost as much as a full read. */
  readonly budget: number;
}

/**
 * The nodes that a reader at an earlier index must read again. Undefined if they are unknown, or cost more than all. Pages
 * are read only if they and their nodes are certain to be within the budget.
 */
export async function changedNodes(
  connection: Connection,
  head: PoolHead,
  { since, also, budget }: Behind,
): Promise<Set<NodeId> | undefined> {
  const behind = head.index - since.index;
  const known = commitsAfter(head, since.index);
  const named = known.flatMap(({ nodes }) => nodes);
  const changed = new Set([...also, ...named]);
  if (known.length === behind) return changed.size <= budget ? changed : undefined;

  const [before, now] = [since.log ?? EMPTY_LOG, head.pool.log ?? EMPTY_LOG];
  // An index that is not in the log may be that of a large plan, which has a record of its own.
  const gaps = behind - (now.commits - before.commits);
  const furtherReads = now.reads - before.reads - named.length;
  if (gaps < 0 || changed.size + furtherReads + gaps * READS_PER_GAP > budget) return undefined;
  const read = gaps > 0 ? withEarlierCommits : withPages;
  const commits = commitsAfter(await read(connection, head, since.index), since.index);
  const all = new Set([...also, ...commits.flatMap(({ nodes }) => nodes)]);
  return commits.length === behind && all.size <= budget ? all : undefined;
}
