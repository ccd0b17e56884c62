import { setMaxListeners } from 'node:events';
import { type DynamoDBDocumentClient, PutCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { ConflictError, PermanentError } from '../errors.ts';
import type { HistoryEntries, HistoryEvent, RejectedSlot } from '../model/history.ts';
import { HistoryBudget } from '../model/history-budget.ts';
import type { GroupTotals } from '../model/usage.ts';
import { EVENTS } from '../settings/stored-events.ts';
import type { Clock } from '../time.ts';
import { storeError } from './errors.ts';
import { eventPuts, type HistoryPut, rejectedPut, usagePut } from './history-items.ts';

export interface HistoryWriterOptions {
  readonly dynamo: Pick<DynamoDBDocumentClient, 'send'>;
  readonly table: string;
  /** For how long events are kept. */
  readonly days: number;
  readonly clock: Clock;
  /** Called with the number of entries that could not be written now. */
  readonly onFailure: (error: Error, unwritten: number) => void;
}

type Entry = HistoryEvent | RejectedSlot | GroupTotals;

/**
 * Writes a Lambda environment's entries to the History table. Failed ones stay in memory, and the next call retries
 * them.
 */
export class HistoryWriter {
  readonly #options: HistoryWriterOptions;
  readonly #budget = new HistoryBudget();
  #unwritten: Entry[] = [];
  /** Set after a failed write. Nothing is written before `until`, so that an outage does not slow every batch. */
  #backoff: { readonly until: number; readonly error: Error } | undefined;

  constructor(options: HistoryWriterOptions) {
    this.#options = options;
  }

  /** Never throws, and ends within `EVENTS.writeMs` or with `signal`. Sends no request if there is nothing to write. */
  async write({ events, rejected = [], usage = [] }: HistoryEntries, signal?: AbortSignal): Promise<void> {
    const now = this.#options.clock();
    const fresh = [...this.#budget.admitRejected(rejected, now), ...this.#budget.admit(events, now), ...usage];
    if (this.#backoff && now < this.#backoff.until) {
      if (fresh.length > 0) this.#keepForRetry(fresh, this.#backoff.error);
      return;
    }
    const entries = [...this.#unwritten.splice(0), ...fresh];
    if (entries.length === 0) return;
    const limit = AbortSignal.any([AbortSignal.timeout(EVENTS.writeMs), ...(signal ? [signal] : [])]);
    setMaxListeners(0, limit);
    const { left, error } = await this.#putAll(entries, limit);
    if (!error) return;
    this.#backoff = { until: this.#options.clock() + EVENTS.restMs, error };
    this.#keepForRetry(left, error);
  }

  #keepForRetry(entries: readonly Entry[], error: Error): void {
    this.#unwritten = [...this.#unwritten, ...entries].slice(0, EVENTS.mostUnwritten);
    this.#options.onFailure(error, entries.length);
  }

  /**
   * Writes entries concurrently, and returns the unwritten ones. After a retryable failure, it starts no more writes.
   */
  async #putAll(entries: readonly Entry[], signal: AbortSignal): Promise<{ left: Entry[]; error: Error | undefined }> {
    const { onFailure } = this.#options;
    const waiting = entries.values();
    const left: Entry[] = [];
    let error: Error | undefined;
    const worker = async () => {
      for (const entry of waiting) {
        try {
          if (error) throw error;
          for (const put of this.#putsOf(entry)) await this.#put(put, signal);
        } catch (thrown) {
          const failure = storeError(thrown);
          // An item that the table will never take must not hold up the others.
          if (failure instanceof PermanentError) onFailure(failure, 1);
          else {
            error = failure;
            left.push(entry);
          }
        }
      }
    };
    await Promise.all(Array.from({ length: Math.min(entries.length, EVENTS.writesAtOnce) }, worker));
    return { left, error };
  }

  #putsOf(entry: Entry): HistoryPut[] {
    if ('id' in entry) return eventPuts(entry, this.#options.days, this.#options.clock());
    return ['totals' in entry ? usagePut(entry) : rejectedPut(entry)];
  }

  async #put(put: HistoryPut, signal: AbortSignal): Promise<void> {
    const { dynamo, table } = this.#options;
    try {
      await dynamo.send(new PutCommand({ TableName: table, ...put }), abortable(signal));
    } catch (error) {
      // A failed condition means that this entry, or a newer one, is already stored.
      if (!(storeError(error) instanceof ConflictError)) throw error;
    }
  }
}
