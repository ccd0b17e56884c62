import { sha256 } from '../hash.ts';
import type { PoolName } from '../ids.ts';
import type { Item } from '../store/dynamo.ts';
import { type SweepPage, sweepPageSchema } from '../task-reaper/sweep.ts';
import type { EpochMs } from '../time.ts';

/**
 * The pages that replace a page of format 1 which waited in the queue during a migration. Such a page names a service
 * without a pool, so each migrated pool gets one, from the beginning. The first continues the sweep that somebody may wait
 * for. Empty if `body` is no such page.
 */
export async function replacedPages(
  body: string,
  sentAt: EpochMs,
  readRecord: () => Promise<Item | undefined>,
): Promise<SweepPage[]> {
  const old = oldPage(body);
  if (!old) return [];
  const { cursor: _cursor, ...page } = old;
  const cascades = page.reason === 'scaled-away' || page.reason === 'service-removed';
  const pools: readonly PoolName[] = (await readRecord())?.migratedPools ?? [];
  return pools.map((pool, at) => ({
    ...(cascades ? { placedBefore: sentAt } : {}),
    ...page,
    pool,
    ...(at === 0 ? {} : { sweepId: sha256(`${page.sweepId} ${pool}`).toString('hex', 0, 13), page: 0 }),
  }));
}

function oldPage(body: string): SweepPage | undefined {
  try {
    const input = JSON.parse(body);
    return input.pool === undefined ? sweepPageSchema.safeParse({ ...input, pool: 'any' }).data : undefined;
  } catch {
    return undefined;
  }
}
