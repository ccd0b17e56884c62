import * as z from 'zod/mini';
import type { NodeId, PlanId } from '../../ids.ts';
import type { Changes } from '../../model/pool.ts';
import { amountOf } from '../../model/resources.ts';
import type { PlanResult } from '../../model/result.ts';
import { integer, objectOf, parsed, quantity } from '../../schema.ts';
import { batchGet } from '../stored/table-reads.ts';
import { commitsAfter, readHead, withEarlierCommits } from './changes.ts';
import { outcomeOf } from './results.ts';
import {
  assertSamePool,
  maxAgeSchema,
  type NodeView,
  type PoolReader,
  type PoolSnapshot,
  snapshotAt,
} from './snapshot.ts';

/**
 * A difference of a node between two snapshots. `registered`: it is new, or has registered again. `room`: more of a resource
 * is free. `status`, `eligibility`, `drain`: the snapshot has the new value. `changed`: none of these, but its account was
 * written, for example because a task was placed, or one has ended and another has taken its room.
 */
type NodeDifference = 'registered' | 'removed' | 'room' | 'status' | 'eligibility' | 'drain' | 'damaged' | 'changed';

export type WatchEntry =
  | { readonly kind: 'commit'; readonly index: number; readonly nodes: readonly NodeId[] }
  | ({ readonly kind: 'preempted'; readonly planId: PlanId } & NonNullable<PlanResult['preempted']>[number])
  | { readonly kind: NodeDifference; readonly nodeId: NodeId };

/** The pool as it is now, and the changes since the last update. */
export interface PoolUpdate {
  readonly snapshot: PoolSnapshot;
  readonly entries: readonly WatchEntry[];
}

export interface WatchOptions {
  /**
   * A snapshot: the first update comes when the pool differs from it. An index: the first update comes at once, with the
   * commits and preemptions since. Default: the current index.
   */
  readonly since?: PoolSnapshot | number;
  /** Milliseconds between two reads while nothing changes, from 10 to 60,000. Default 1,000. */
  readonly intervalMs?: number;
  /**
   * Milliseconds after which all nodes are read again, as for a snapshot. That finds a change whose writer was killed
   * before it woke the workers. Default 30,000.
   */
  readonly maxAgeMs?: number;
  /** Ends the iteration, which throws the reason. */
  readonly signal?: AbortSignal;
}

const optionsSchema = objectOf({
  since: z.optional(quantity),
  intervalMs: z._default(integer(10, 60_000), 1_000),
  maxAgeMs: maxAgeSchema,
});

/** Commits that one update lists, the newest ones. Its snapshot has the effects of all. */
const MOST_COMMITS = 1_000;

/** Yields an update whenever the pool has changed. Nothing is read while the caller works on an update. */
export async function* watchPool(
  reader: PoolReader,
  { since, signal, ...rest }: WatchOptions = {},
): AsyncGenerator<PoolUpdate, never> {
  const { connection, name } = reader;
  let last = typeof since === 'object' ? since : undefined;
  assertSamePool(reader, last);
  const options = parsed(optionsSchema, { ...rest, since: last?.index ?? since }, 'an option of the watch');
  for (;;) {
    signal?.throwIfAborted();
    const next = connection.elapsed() + options.intervalMs;
    const read = await readHead(connection, name);
    const from = Math.max(last?.index ?? options.since ?? read.index, read.index - MOST_COMMITS);
    const head = await withEarlierCommits(connection, read, from);
    const isQuiet = head.index === last?.index && head.wakeUps.count === last.wakeUps;
    const snapshot = await snapshotAt(reader, head, { since: last, maxAgeMs: options.maxAgeMs });
    const commits = commitsAfter(head, from);
    const entries: WatchEntry[] = [
      ...commits.map(({ index, nodes }) => ({ kind: 'commit' as const, index, nodes })),
      ...(await preemptionsOf(reader, commits)),
      ...(last ? nodeEntries(last, snapshot) : []),
    ];
    last = snapshot;
    if (!isQuiet || entries.length > 0) yield { snapshot, entries };
    await connection.sleep(Math.max(0, next - connection.elapsed()), signal);
  }
}

async function preemptionsOf({ connection }: PoolReader, commits: readonly Changes[]): Promise<WatchEntry[]> {
  const keys = commits.flatMap(({ preempting = [] }) => preempting.map((planId) => ({ planId })));
  const outcomes = (await batchGet(connection, connection.tables.plans, keys)).map(outcomeOf);
  return outcomes.flatMap((outcome) => {
    if (outcome === undefined || outcome instanceof Error) return [];
    const { planId, preempted = [] } = outcome.result;
    return preempted.map((task) => ({ kind: 'preempted' as const, planId, ...task }));
  });
}

function nodeEntries(before: PoolSnapshot, after: PoolSnapshot): WatchEntry[] {
  const left = new Map(before.nodes.map((node) => [node.nodeId, node]));
  const entries: WatchEntry[] = [];
  for (const node of after.nodes) {
    const { nodeId } = node;
    for (const kind of differencesOf(left.get(nodeId), node)) entries.push({ kind, nodeId });
    left.delete(nodeId);
  }
  for (const nodeId of left.keys())
    entries.push({ kind: after.damaged.includes(nodeId) ? 'damaged' : 'removed', nodeId });
  return entries;
}

function differencesOf(before: NodeView | undefined, after: NodeView): NodeDifference[] {
  if (before === after) return [];
  if (!before) return ['registered'];
  if (before.incarnation !== after.incarnation) return ['removed', 'registered'];
  const kinds: NodeDifference[] = (['status', 'eligibility', 'drain'] as const).filter(
    (name) => before[name] !== after[name],
  );
  if (before.profile !== after.profile) kinds.push('registered');
  if (Object.entries(after.free).some(([name, amount]) => amount > amountOf(before.free, name))) kinds.push('room');
  return kinds.length === 0 && before.version !== after.version ? ['changed'] : kinds;
}
