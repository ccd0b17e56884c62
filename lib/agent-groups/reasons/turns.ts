import type { EpochMs } from '../../time.ts';

/**
 * Returns one page of at most `most` items, and the next page in the next hour. This bounds a tick's work, and no item waits
 * forever.
 */
export function turnOfHour<T>(all: readonly T[], most: number, now: EpochMs): T[] {
  const first = (Math.floor(now / 3_600_000) % Math.ceil(all.length / most)) * most;
  return all.slice(first, first + most);
}
