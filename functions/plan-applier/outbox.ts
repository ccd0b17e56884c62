import type { Logger } from '@aws-lambda-powertools/logger';
import type { EventBridgeClient } from '@aws-sdk/client-eventbridge';
import type { PlanId } from '../../lib/ids.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import { eventsOf, type PlanEvent } from '../../lib/plan-applier/events.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import { deleteUnsentEvents, readUnsentEvents, storeUnsentEvents } from '../../lib/store/applier-upkeep.ts';
import type { PlanDatabase } from '../../lib/store/plan-items.ts';
import { readResults } from '../../lib/store/plan-store.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { EventsError, MAX_EVENTS_PER_REQUEST, putEvents } from '../event-bus.ts';

/** How many stored entries of unsent events are read and sent together. */
const ENTRIES_PER_READ = 10;
/** The maximum number of plan ids in one entry of unsent events. It exceeds a batch, and still fits a DynamoDB item. */
const MAX_PLANS_PER_ENTRY = 2_000;

/** Sends the events of results, at least once. If the bus fails or is slow, they are stored and sent later. */
export class Outbox {
  readonly #client: EventBridgeClient;
  readonly #bus: string;
  readonly #logger: Logger;
  /** Until this time, events are stored instead of sent, because EventBridge has just failed or was slow. */
  #pausedUntil = 0;
  /** The total time (`ms`) by which PutEvents calls were late between `from` and `to`, both from `performance.now`. */
  #delay = { ms: 0, from: 0, to: 0 };
  /** Plans whose events could be neither sent nor stored. The next batch in this Lambda environment stores them. */
  readonly #unstored: PlanId[] = [];

  constructor(client: EventBridgeClient, bus: string, logger: Logger) {
    this.#client = client;
    this.#bus = bus;
    this.#logger = logger;
  }

  /** Sends the events of `results` within `APPLIER.eventsMs`, or stores them. Returns how many were not sent. Never throws. */
  async send(db: PlanDatabase, results: readonly PlanResult[]): Promise<number> {
    const events = results.flatMap(eventsOf);
    const isSent = events.length === 0 || (await this.#sendNow(events));
    if (!isSent) this.#unstored.push(...new Set(events.map(({ detail }) => detail.planId)));
    const plans = this.#unstored.splice(0, MAX_PLANS_PER_ENTRY);
    if (plans.length > 0) {
      await storeUnsentEvents(db, plans, systemClock()).catch((error: Error) => {
        this.#unstored.push(...plans);
        this.#logger.error('events could be neither sent nor stored; berth plan show has the results', {
          plans,
          error,
        });
      });
    }
    return isSent ? 0 : events.length;
  }

  async #sendNow(events: readonly PlanEvent[]): Promise<boolean> {
    if (systemClock() < this.#pausedUntil) return false;
    const due = performance.now() + Math.ceil(events.length / MAX_EVENTS_PER_REQUEST) * APPLIER.eventsRequestMs;
    try {
      await putEvents(this.#client, this.#bus, events, AbortSignal.timeout(APPLIER.eventsMs));
      this.#countDelay(due);
      return true;
    } catch (error) {
      this.#pausedUntil = systemClock() + APPLIER.eventsRestMs;
      this.#logger.warn('events are stored, and sent later', { events: events.length, error: error as Error });
      return false;
    }
  }

  /**
   * Adds up how late PutEvents calls are, and pauses sending at a limit. A bus that is slow but never times out would
   * otherwise delay every batch.
   */
  #countDelay(due: number): void {
    const now = performance.now();
    if (now <= due) return;
    const isRecent = now - this.#delay.from < APPLIER.eventsRestMs;
    const { ms, from, to } = isRecent ? this.#delay : { ms: 0, from: due, to: due };
    // The pools of a batch send concurrently, so overlapping delays count once.
    this.#delay = { ms: ms + now - Math.max(due, to), from, to: now };
    if (this.#delay.ms < APPLIER.eventsMs) return;
    this.#pausedUntil = systemClock() + APPLIER.eventsRestMs;
    this.#logger.warn('the event bus is slow; the next events are stored, and sent later');
  }

  /** Sends stored events, the oldest first, until `deadline`. Returns how many the bus did not take. Throws a StoreError. */
  async sendStored(db: PlanDatabase, deadline: EpochMs): Promise<number> {
    while (systemClock() < deadline) {
      const entries = await readUnsentEvents(db, ENTRIES_PER_READ);
      if (entries.length === 0) break;
      const results = await readResults(
        db,
        entries.flatMap(({ plans }) => plans),
      );
      try {
        await putEvents(this.#client, this.#bus, results.flatMap(eventsOf), db.signal);
      } catch (error) {
        if (!(error instanceof EventsError)) throw error;
        this.#logger.warn('stored events are kept for the next attempt', { error });
        return error.unsent;
      }
      this.#pausedUntil = 0;
      await Promise.all(entries.map((entry) => deleteUnsentEvents(db, entry)));
    }
    return 0;
  }
}
