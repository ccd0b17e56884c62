import type { EpochMs } from '../../time.ts';
import type { CronTimes, ZonedCron } from './cron-times.ts';

/** The cached start times of one schedule: all that are after `from` and up to `to`, in order. */
interface CachedStarts {
  from: number;
  to: number;
  readonly starts: EpochMs[];
}

export interface RememberedTimes extends CronTimes {
  /** Number of calls to the underlying `times`. */
  asked(): number;
}

/**
 * Caches the start times that `times` returns, because iterating over a week asks for the same ones at every boundary.
 * Create one for each forward iteration, since nothing is ever evicted. Schedules are compared by identity.
 */
export function rememberedTimes(times: CronTimes): RememberedTimes {
  const known = new Map<ZonedCron, CachedStarts>();
  let asked = 0;
  const ask = (method: 'last' | 'next', schedule: ZonedCron, after: EpochMs, until: EpochMs) => {
    asked += 1;
    return method === 'last' ? times.last(schedule, after, until) : times.next(schedule, after);
  };
  /** Adds the schedule's next start time to the cache. */
  const extend = (schedule: ZonedCron, cached: CachedStarts) => {
    const next = ask('next', schedule, cached.to as EpochMs, cached.to as EpochMs);
    if (next !== undefined) cached.starts.push(next);
    cached.to = next ?? Number.POSITIVE_INFINITY;
  };

  return {
    asked: () => asked,
    hasZone: (zone) => times.hasZone(zone),
    dateAt: (instant, zone) => times.dateAt(instant, zone),

    last(schedule, after, until) {
      const cached = known.get(schedule);
      if (cached === undefined || until < cached.from) {
        const last = ask('last', schedule, after, until);
        if (cached === undefined) {
          const starts = last === undefined ? [] : [last];
          known.set(schedule, { from: last === undefined ? after : last - 1, to: until, starts });
        }
        return last;
      }
      while (cached.to < until) extend(schedule, cached);
      const last = cached.starts.findLast((start) => start <= until);
      if (last !== undefined) return last > after ? last : undefined;
      if (after >= cached.from) return undefined;
      const earlier = ask('last', schedule, after, cached.from as EpochMs);
      if (earlier !== undefined) cached.starts.unshift(earlier);
      cached.from = earlier === undefined ? after : earlier - 1;
      return earlier;
    },

    next(schedule, after) {
      let cached = known.get(schedule);
      if (cached === undefined) {
        cached = { from: after, to: after, starts: [] };
        known.set(schedule, cached);
      }
      if (after < cached.from) return ask('next', schedule, after, after);
      for (;;) {
        const at = cached.starts.findLastIndex((start) => start <= after) + 1;
        const next = cached.starts[at];
        if (next !== undefined || cached.to === Number.POSITIVE_INFINITY) return next;
        extend(schedule, cached);
      }
    },
  };
}
