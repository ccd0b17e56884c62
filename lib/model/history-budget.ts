import { EVENT_RATES, EVENTS, type Rate } from '../settings/stored-events.ts';
import { countedNoun } from '../text.ts';
import type { EpochMs } from '../time.ts';
import type { HistoryEvent, RejectedSlot } from './history.ts';
import { historyEvent } from './history-event.ts';

/** The maximum number of cached token buckets, and of event ids. Evicting one only allows extra writes. */
const MAX_CACHE_ENTRIES = 10_000;

interface OmittedEvents {
  /** The first event that was left out since the last summary. */
  first: HistoryEvent | undefined;
  count: number;
  toldAt: number;
}

/**
 * Rate-limits a Lambda environment's writes to the event history, so that a burst or a crash loop has a bounded cost.
 * Dropped events are counted and reported in a summary event.
 */
export class HistoryBudget {
  /** For each token bucket, the time at which it is full again. */
  readonly #fullAt = new Map<string, number>();
  readonly #seen = new Map<string, true>();
  readonly #omitted = new Map<string, OmittedEvents>();

  /** The events to write: those of `events` that are new and within the rates, and the summaries that are due. */
  admit(events: readonly HistoryEvent[], now: EpochMs): HistoryEvent[] {
    const admitted = events.filter((event) => this.#isNew(event.id) && this.#admits(event, now));
    return [...admitted, ...this.#summaries(now)];
  }

  /** Selects the rejected placements to store: the latest of each slot, if it is new and within the rate limits. */
  admitRejected(slots: readonly RejectedSlot[], now: EpochMs): RejectedSlot[] {
    const inOrder = slots.toSorted((a, b) => a.at - b.at);
    const last = new Map(inOrder.map((one) => [`${one.pool} ${one.slot}`, one]));
    return [...last].flatMap(([key, one]) => {
      const buckets = [
        [`rejected ${one.pool}`, EVENT_RATES.rejectedSlots],
        [`rejected ${key}`, EVENT_RATES.rejectedSlot],
      ] as const;
      return this.#isNew(`${key} ${one.planId}`) && this.#takeTokens(buckets, now) ? [one] : [];
    });
  }

  #isNew(id: string): boolean {
    if (this.#seen.has(id)) return false;
    setBounded(this.#seen, id, true);
    return true;
  }

  #admits(event: HistoryEvent, now: EpochMs): boolean {
    const key = `${event.kind} ${event.level} ${event.pool ?? event.cluster}`;
    const ofSlot = event.slot === undefined ? [] : [[`${key} ${event.slot}`, EVENT_RATES.slot] as const];
    if (this.#takeTokens([[key, EVENT_RATES.kind], ...ofSlot], now)) return true;
    const omitted = this.#omitted.get(key) ?? { first: undefined, count: 0, toldAt: Number.NEGATIVE_INFINITY };
    omitted.first ??= event;
    omitted.count++;
    this.#omitted.set(key, omitted);
    return false;
  }

  /** Takes a token from every bucket. If one is empty, takes none and returns false. */
  #takeTokens(buckets: readonly (readonly [string, Rate])[], now: EpochMs): boolean {
    const after = buckets.map(([key, { burst, everyMs }]) => {
      const fullAt = Math.max(this.#fullAt.get(key) ?? now, now) + everyMs;
      return { key, fullAt, fits: fullAt - now <= burst * everyMs };
    });
    if (!after.every(({ fits }) => fits)) return false;
    for (const { key, fullAt } of after) setBounded(this.#fullAt, key, fullAt);
    return true;
  }

  #summaries(now: EpochMs): HistoryEvent[] {
    const summaries: HistoryEvent[] = [];
    for (const [key, { first, count, toldAt }] of this.#omitted) {
      if (now - toldAt < EVENTS.summaryMs) continue;
      if (first === undefined) {
        this.#omitted.delete(key);
        continue;
      }
      summaries.push(summaryOf(first, count, now));
      this.#omitted.set(key, { first: undefined, count: 0, toldAt: now });
    }
    return summaries;
  }
}

function summaryOf(first: HistoryEvent, omitted: number, at: EpochMs): HistoryEvent {
  const { kind, level, pool, cluster } = first;
  const place = pool === undefined ? (cluster === undefined ? {} : { cluster }) : { pool };
  const message = `${countedNoun(omitted, 'more event')} of this kind arrived too quickly to be stored. The first: ${first.message}`;
  return historyEvent({ at, kind, level, message, omitted, ...place }, first.id);
}

function setBounded<T>(map: Map<string, T>, key: string, value: T): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > MAX_CACHE_ENTRIES) map.delete(map.keys().next().value as string);
}
