import type { PoolName } from '../ids.ts';
import type { Definition } from '../model/definition.ts';
import type { Clock } from '../time.ts';
import type { Notice } from './state/record.ts';

/** How long a pool's definitions and notices are cached. */
const CACHE_MS = 1_000;
/** The minimum length of a list that is served from the cache. A shorter one is cheap to read each time. */
const MIN_CACHED_LENGTH = 50;

interface CachedRead<T> {
  readonly at: number;
  /** The pool's index when the read began. */
  readonly index: number;
  /** Empty if the read has failed. */
  readonly items: Promise<readonly T[]>;
}

interface Context {
  readonly store: {
    readDefinitions(pool: PoolName): Promise<Definition[]>;
    readNotices(pool: PoolName): Promise<Notice[]>;
  };
  readonly clock: Clock;
}

/**
 * The definitions and notices of large pools, which the evaluations of one environment share for a second. Otherwise the
 * work of placing all services of a pool would grow with the square of their number.
 */
export class SharedReads {
  readonly #definitions = new Map<PoolName, CachedRead<Definition>>();
  readonly #notices = new Map<PoolName, CachedRead<Notice>>();

  /**
   * Returns the pool's definitions. A cached list is used only if it contains `own`, and was read at index `since` or
   * later.
   */
  definitions(
    { store, clock }: Context,
    own: Definition,
    { index, since = 0 }: { readonly index: number; readonly since?: number },
  ): Promise<readonly Definition[]> {
    const { pool, serviceId, version, changedAt } = own;
    const isOwn = (one: Definition): boolean =>
      one.serviceId === serviceId && one.version === version && one.changedAt === changedAt;
    const isUsable = (items: readonly Definition[], read: CachedRead<Definition>): boolean =>
      read.index >= since && items.some(isOwn);
    return readThroughCache(this.#definitions, pool, { at: clock(), index, isUsable }, () =>
      store.readDefinitions(pool),
    );
  }

  notices({ store, clock }: Context, pool: PoolName): Promise<readonly Notice[]> {
    const read = (): Promise<Notice[]> => store.readNotices(pool);
    return readThroughCache(this.#notices, pool, { at: clock(), index: 0 }, read);
  }
}

async function readThroughCache<T>(
  reads: Map<PoolName, CachedRead<T>>,
  pool: PoolName,
  {
    isUsable = () => true,
    ...now
  }: Omit<CachedRead<T>, 'items'> & { isUsable?: (items: readonly T[], read: CachedRead<T>) => boolean },
  read: () => Promise<T[]>,
): Promise<readonly T[]> {
  for (const [name, { at }] of reads) if (Math.abs(now.at - at) > CACHE_MS) reads.delete(name);
  const known = reads.get(pool);
  if (known) {
    const items = await known.items;
    if (items.length >= MIN_CACHED_LENGTH && isUsable(items, known)) return items;
  }
  const items = read();
  reads.set(pool, { ...now, items: items.catch(() => []) });
  return items;
}
