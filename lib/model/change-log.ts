import type { PlanId, PoolName } from '../ids.ts';
import { PLATFORM } from '../settings/settings.ts';
import type { ChangeLog, Changes, Pool } from './pool.ts';

/**
 * The change log tells readers which nodes each commit has changed. The pool's item lists the newest commits. Before one
 * leaves that list, it is copied to a page. A full transaction has no room for another item, so the page is stored in the
 * item of a result (docs/contributing/design.md#the-change-log).
 */

/**
 * A page of the change log, oldest commit first. It takes at most 15 KB: one commit, plus those from the pool's item.
 */
export interface ChangePage {
  readonly pool: PoolName;
  readonly commits: readonly Changes[];
  readonly previous?: ChangeLog['page'];
}

export const EMPTY_LOG: ChangeLog = { commits: 0, reads: 0 };

/** Bytes that the pool's item keeps free for the attributes that a commit adds, besides the id of a plan. */
const GROWTH_BYTES = 64;

/**
 * Appends a commit to the pool's change log. If the pool's item overflows, also returns a page to store with `result`.
 */
export function appendToChangeLog(
  pool: Pool,
  changes: Changes,
  result: { readonly planId: PlanId },
): Pick<Pool, 'recent' | 'log'> & { readonly page?: ChangePage } {
  const { page: previous, commits, reads } = pool.log ?? EMPTY_LOG;
  const log = { page: previous, commits: commits + 1, reads: reads + changes.nodes.length };
  const all = [...(pool.recent ?? []), changes];
  const idBytes = Math.max(result.planId.length, previous?.planId.length ?? 0);
  const rest = bytesOf({ ...pool, open: undefined, recent: undefined, log: undefined }) + GROWTH_BYTES + idBytes;
  const fitting = countFitting(all, PLATFORM.writeUnitBytes - rest);
  // The newest commit stays in any case: a snapshot checks its accounts against it.
  const recent = all.slice(-Math.max(1, fitting));
  const uncopied = all.filter(({ index }) => index > (previous?.index ?? 0));
  if (uncopied.length <= fitting) return { recent, log };
  const page = { pool: pool.pool, commits: uncopied, previous };
  const pageReads = Math.ceil((bytesOf([result, page]) + RESULT_OVERHEAD_BYTES) / PLATFORM.readUnitBytes);
  return {
    recent,
    log: { ...log, page: { planId: result.planId, index: changes.index }, reads: log.reads + pageReads },
    page,
  };
}

/** An upper bound on the bytes of the key, fingerprint and expiry in a result's item. */
const RESULT_OVERHEAD_BYTES = 256;

/** The number of the newest commits that fit into `room` bytes. */
function countFitting(commits: readonly Changes[], room: number): number {
  let left = room;
  const lastTooMany = commits.findLastIndex((commit) => {
    left -= bytesOf(commit);
    return left < 0;
  });
  return commits.length - 1 - lastTooMany;
}

/** Uses the size of a value's JSON as an upper bound on its size in DynamoDB. */
function bytesOf(value: object): number {
  return Buffer.byteLength(JSON.stringify(value));
}
