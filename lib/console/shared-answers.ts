import { refusalOf, tellsOfSilence } from './plain-errors.ts';
import { CONSOLE } from './settings.ts';

/** An answer as a page gets it. It has no `value`, `error` or `missing` until its first read has ended. */
export interface Reading<T = unknown> {
  /** Of the last read that succeeded. */
  readonly value?: T;
  /** The errors that this read passed over. */
  readonly warnings?: readonly string[];
  /** Milliseconds since that read began. */
  readonly ageMs?: number;
  /** Why the last read failed, unless Berth did not respond at all. */
  readonly error?: string;
  /** Set if the last read has found that its subject does not exist: `pool`, `node`, `service` or `task`. */
  readonly missing?: string;
  /** Set while Berth does not answer at all. */
  readonly unreachable?: true;
  /** Why it does not, if AWS refuses every request. */
  readonly refusal?: string;
  /** Milliseconds between two reads at present. Undefined if it is read only when a person asks. */
  readonly everyMs?: number;
  /** Milliseconds for which the next read has been under way, if it is. */
  readonly readingMs?: number;
}

/** The outcome of a read, and the requests that it took. */
export type Outcome = { readonly requests: number } & (
  | Found
  | { readonly missing: string }
  | { readonly error: string }
);

interface Found {
  readonly value: unknown;
  readonly warnings?: readonly string[];
  /** The errors of the parts that could not be read. */
  readonly failures?: readonly string[];
  /** Most milliseconds until it is read again, whatever its share of the requests is. */
  readonly mostMs?: number | undefined;
}

export interface Wanted {
  /** The same for all who want the same answer. */
  readonly key: string;
  /** Never rejects. */
  readonly read: () => Promise<Outcome>;
  /** True if a person has asked for a new read. */
  readonly fresh: boolean;
  /** True for an answer that is read only when a person asks. */
  readonly once: boolean;
}

interface Entry {
  readonly once: boolean;
  askedAt: number;
  triedAt: number;
  requests: number;
  /** Most milliseconds until the next read. Set if something got no response in the last one. */
  retryMs?: number | undefined;
  good?: (Found & { readonly at: number }) | undefined;
  missing?: string | undefined;
  error?: string | undefined;
  reading?: Promise<void> | undefined;
}

function errorsOf(outcome: Outcome): readonly string[] {
  if ('error' in outcome) return [outcome.error];
  return 'value' in outcome ? [...(outcome.failures ?? []), ...(outcome.warnings ?? [])] : [];
}

/** A missing response is likely to pass. Any other error, such as a missing permission, is not worth an early read. */
function retryAfter(errors: readonly string[], { retryMs }: Entry): number | undefined {
  if (!errors.some(tellsOfSilence)) return undefined;
  return retryMs === undefined ? CONSOLE.retry.firstMs : retryMs * CONSOLE.retry.factor;
}

/** What a read that began at `at` changes in its entry. A failure keeps the last answer. */
function stateAfter(outcome: Outcome, at: number): Pick<Entry, 'good' | 'error' | 'missing'> {
  if ('error' in outcome) return { error: outcome.error };
  if ('missing' in outcome) return { good: undefined, error: undefined, missing: outcome.missing };
  return { good: { ...outcome, at }, error: undefined, missing: undefined };
}

/**
 * The answers that all tabs share. Each answer that some tab shows gets an equal part of one budget of requests, so more
 * tabs or a larger pool make the reads rarer. First reads, those that a person asks for, those that follow a missing
 * response, and those of an answer with `mostMs` can exceed that budget. Nothing is read while no tab asks.
 */
export class SharedAnswers {
  readonly #entries = new Map<string, Entry>();
  readonly #now: () => number;
  readonly #pulse: () => Promise<string | undefined>;
  #last: { readonly at: number; readonly mark?: string | undefined } = { at: Number.NEGATIVE_INFINITY };
  #pulsingSince: number | undefined;
  /** Set if the last pulse has failed. */
  #failure: Pick<Reading, 'refusal'> | undefined;
  #busyUntil = Number.NEGATIVE_INFINITY;
  /** When Berth last became reachable again. */
  #backAt = Number.NEGATIVE_INFINITY;

  /**
   * `pulse` returns a text that changes whenever a pool does, if it knows any, and rejects if Berth cannot be reached. `now`
   * is in milliseconds since any fixed moment.
   */
  constructor(pulse: () => Promise<string | undefined>, now: () => number) {
    this.#pulse = pulse;
    this.#now = now;
  }

  /** Begins a read if one is due. `settled` ends with a read that a person waits for, and otherwise at once. */
  ask({ key, read, fresh, once }: Wanted): { readonly settled: Promise<void>; reading(): Reading } {
    const now = this.#now();
    this.#forget(now, key);
    const entry = this.#entries.get(key) ?? { once, askedAt: now, triedAt: Number.NEGATIVE_INFINITY, requests: 0 };
    entry.askedAt = now;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    this.#takePulse(now);
    const isFirst = (entry.good ?? entry.error ?? entry.missing) === undefined;
    const pause = fresh || isFirst ? CONSOLE.shortestMs : once ? Number.POSITIVE_INFINITY : this.#pauseMs(entry);
    if (entry.reading === undefined && now - entry.triedAt >= pause) entry.reading = this.#read(entry, read);
    return {
      settled: (fresh || isFirst ? entry.reading : undefined) ?? Promise.resolve(),
      reading: () => ({
        ...(entry.good && { value: entry.good.value, ageMs: Math.round(this.#now() - entry.good.at) }),
        ...(!!entry.good?.warnings?.length && { warnings: entry.good.warnings }),
        ...(entry.error !== undefined && { error: entry.error }),
        ...(entry.missing !== undefined && { missing: entry.missing }),
        ...(this.#isUnreachable() && { unreachable: true, ...this.#failure }),
        ...(!once && { everyMs: Math.round(this.#everyMs(entry)) }),
        ...(entry.reading && { readingMs: Math.round(this.#now() - entry.triedAt) }),
      }),
    };
  }

  async #read(entry: Entry, read: Wanted['read']): Promise<void> {
    const at = this.#now();
    entry.triedAt = at;
    const outcome = await read();
    entry.requests = outcome.requests;
    const errors = errorsOf(outcome);
    // If Berth went away during the read, its errors and fragments say less than the last answer and `unreachable`.
    const isOutage = errors.length > 0 && (!(await this.#berthResponds(entry)) || this.#wasUnreachableSince(at));
    if (!isOutage) Object.assign(entry, stateAfter(outcome, at));
    entry.retryMs = isOutage ? CONSOLE.retry.firstMs : retryAfter(errors, entry);
    entry.reading = undefined;
  }

  /** True if Berth responds now. The request is charged to `entry`. */
  #berthResponds(entry: Entry): Promise<boolean> {
    const begun = this.#now();
    entry.requests += 1;
    return this.#pulse().then(
      () => this.#now() - begun < CONSOLE.silentMs,
      () => false,
    );
  }

  /** A read that fails near its end has used many requests, so its share alone would keep its errors for minutes. */
  #pauseMs(entry: Entry): number {
    const everyMs = this.#everyMs(entry);
    return this.#isUnreachable() ? everyMs : Math.min(everyMs, entry.retryMs ?? everyMs);
  }

  #everyMs({ requests, good }: Entry): number {
    const now = this.#now();
    const rate = now < this.#busyUntil ? CONSOLE.busyRate : CONSOLE.quietRate;
    const shown = [...this.#entries.values()].filter(({ once, askedAt }) => !once && now - askedAt <= CONSOLE.shownMs);
    const share = (1000 * requests * Math.max(1, shown.length)) / rate;
    return Math.max(CONSOLE.shortestMs, Math.min(share, good?.mostMs ?? share));
  }

  #wasUnreachableSince(at: number): boolean {
    return this.#isUnreachable() || at < this.#backAt;
  }

  /** The client tries a request again for minutes, so its failure would come too late. */
  #isUnreachable(): boolean {
    const now = this.#now();
    return this.#failure !== undefined || now - (this.#pulsingSince ?? now) >= CONSOLE.silentMs;
  }

  #takePulse(now: number): void {
    if (this.#pulsingSince !== undefined || now - this.#last.at < CONSOLE.pulseMs) return;
    this.#pulsingSince = now;
    const before = this.#last.mark;
    const end = (mark: string | undefined, failure?: Pick<Reading, 'refusal'>): void => {
      const isBack = !failure && this.#isUnreachable();
      if (isBack) this.#backAt = this.#now();
      if (isBack || (before !== undefined && mark !== before)) this.#busyUntil = this.#now() + CONSOLE.busyMs;
      this.#last = { at: now, mark };
      this.#failure = failure;
      this.#pulsingSince = undefined;
    };
    void this.#pulse().then(end, (error: unknown) => {
      const refusal = refusalOf(error);
      end(before, refusal === undefined ? {} : { refusal });
    });
  }

  /** The entries are in the order in which they were last asked for. */
  #forget(now: number, asked: string): void {
    for (const [key, { askedAt }] of this.#entries) {
      const isCrowded = key !== asked && this.#entries.size >= CONSOLE.answers;
      if (isCrowded || now - askedAt > CONSOLE.wantedMs) this.#entries.delete(key);
    }
  }
}
