import { PermanentError, RetryError } from '../../errors.ts';
import type { PlanId } from '../../ids.ts';
import type { PlanResult, StoredResult } from '../../model/result.ts';
import { batchReadTable } from '../../store/batch-read.ts';
import type { Item } from '../../store/dynamo.ts';
import { storeError } from '../../store/errors.ts';
import { resultFromItem } from '../../store/records.ts';
import type { Connection } from '../connection.ts';
import { retrying } from '../stored/retrying.ts';
import { batchGet } from '../stored/table-reads.ts';
import { type TimeLimit, untilAborted } from './waiting.ts';

interface Waiter {
  readonly planId: PlanId;
  readonly limit: TimeLimit;
  readonly resolve: (stored: StoredResult) => void;
  readonly reject: (error: unknown) => void;
}

/** Pauses between two reads, in milliseconds: short when somebody has just begun to wait, longer later. */
const SHORTEST_MS = 15;
const LONGEST_MS = 500;
/** Even a missing item costs a read unit. Pausing this long for each key limits a client to 1,000 units a second. */
const MS_PER_KEY = 1;

/** Waits for results. One consistent batch read serves a hundred waits. */
export class ResultWaiters {
  readonly #connection: Connection;
  readonly #waiters = new Set<Waiter>();
  /** When the newest wait began, by `Connection.elapsed`. */
  #newestAt = 0;
  #isPolling = false;
  /** Why the latest attempt to read results has failed, if it has. */
  #failure: Error | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** The result of a plan. Rejects with the signal's reason, or with PermanentError if the stored result is damaged. */
  wait(planId: PlanId, limit: TimeLimit): Promise<StoredResult> {
    const { signal } = limit;
    return untilAborted(signal, (resolve, reject) => {
      const waiter = { planId, limit, resolve, reject };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', () => this.#waiters.delete(waiter), { once: true });
      this.#newestAt = this.#connection.elapsed();
      if (!this.#isPolling) void this.#poll();
    });
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  async #poll(): Promise<void> {
    this.#isPolling = true;
    while (this.#waiters.size > 0) {
      await this.#read();
      const patience = Math.min(LONGEST_MS, (this.#connection.elapsed() - this.#newestAt) / 4);
      for (const { limit } of this.#waiters) limit.abortIfOver();
      if (this.#waiters.size === 0) break;
      await this.#connection.sleep(Math.max(SHORTEST_MS, patience, this.#waiters.size * MS_PER_KEY));
    }
    this.#isPolling = false;
    this.#failure = undefined;
  }

  async #read(): Promise<void> {
    const waiters = [...this.#waiters];
    try {
      const keys = [...new Set(waiters.map(({ planId }) => planId))].map((planId) => ({ planId }));
      const { dynamo, tables } = this.#connection;
      const items = await batchReadTable(
        { dynamo, attempt: (read) => retrying(() => this.#noteFailure(read)) },
        tables.plans,
        keys,
      );
      this.#failure = undefined;
      const outcomes = new Map(items.map((item) => [item.planId, outcomeOf(item)]));
      for (const waiter of waiters) this.#settle(waiter, outcomes.get(waiter.planId));
    } catch (error) {
      // A database that is away is asked again for as long as somebody waits.
      if (error instanceof RetryError) this.#failure = error;
      else for (const waiter of waiters) this.#settle(waiter, error as Error);
    }
  }

  /** A wait may end long before the retries of a read do. */
  async #noteFailure<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      this.#failure = storeError(error);
      throw error;
    }
  }

  #settle(waiter: Waiter, outcome: StoredResult | Error | undefined): void {
    if (outcome === undefined) return;
    this.#waiters.delete(waiter);
    if (outcome instanceof Error) waiter.reject(outcome);
    else waiter.resolve(outcome);
  }
}

/** The result in `item`, undefined while its plan is open, or the error that says how it is damaged. */
export function outcomeOf(item: Item): StoredResult | PermanentError | undefined {
  try {
    return resultFromItem(item);
  } catch (cause) {
    if (cause instanceof PermanentError) return cause;
    return new PermanentError(`the stored result of plan ${item.planId} is malformed: ${cause}`, { cause });
  }
}

/** The results of those of `planIds` that have one, in no order. */
export async function readResults(connection: Connection, planIds: readonly PlanId[]): Promise<PlanResult[]> {
  const keys = [...new Set(planIds)].map((planId) => ({ planId }));
  return (await batchGet(connection, connection.tables.plans, keys)).flatMap(
    (item) => resultFromItem(item)?.result ?? [],
  );
}
