import type { DayTotals } from '../../lib/model/usage.ts';
import type { EpochMs } from '../../lib/time.ts';

const HOUR = 3600;

/** The totals of a whole day in UTC, on which three machines ran for eleven hours. */
export function dayTotals(date: string, more: Partial<DayTotals> = {}): DayTotals {
  const since = Date.parse(date) as EpochMs;
  return {
    ...{ group: 'workers', date, timezone: 'UTC', since, until: (since + 86_340_000) as EpochMs, baseline: 3 },
    ...{ observed: 24 * HOUR, ran: 33 * HOUR, saved: 39 * HOUR, asleep: 13 * HOUR, overridden: 0, late: 0 },
    ...more,
  };
}
