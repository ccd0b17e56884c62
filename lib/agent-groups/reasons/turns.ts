import type { EpochMs } from '../../time.ts';

/**
 * Returns one page of at most `pageSize` items, and the next page in the next hour. This bounds a tick's work, and no item waits
 * forever.
 */
export function hourlyPageOf<T>(all: readonly T[], pageSize: number, now: EpochMs): T[] {
  const first = (Math.floor(now / 3_600_000) % Math.ceil(all.length / pageSize)) * pageSize;
  return all.slice(first, first + pageSize);
}
