import { BerthError } from '../../errors.ts';
import type { PlanId } from '../../ids.ts';
import { integer, parsed } from '../../schema.ts';

export interface SubmitOptions {
  /** Milliseconds to wait for the result, from 0 to 2,147,483,647. Default 60,000. */
  readonly timeoutMs?: number;
  /** Cancels the wait. A plan that has been sent stays in the queue. */
  readonly signal?: AbortSignal;
}

/**
 * Thrown when a result did not come in time. The plan may still take effect, or expire: submit it again, unchanged, to learn
 * which.
 */
export class PlanTimeoutError extends BerthError {
  static override readonly brand = 'PlanTimeoutError';
  override readonly name = 'PlanTimeoutError';
  readonly planId: PlanId;

  constructor(planId: PlanId, timeoutMs: number, cause?: Error) {
    const why = cause ? `, because results cannot be read (${cause.message})` : '';
    super(
      `plan ${planId} has no result after ${timeoutMs} ms${why}; it may still take effect: submit it again unchanged to keep waiting`,
      cause && { cause },
    );
    this.planId = planId;
  }
}

/** A timer of more milliseconds would fire at once. */
const timeoutSchema = integer(0, 2 ** 31 - 1, 'milliseconds');

export interface TimeLimit {
  /** Aborts at the time-out (with PlanTimeoutError), with the caller's signal, and when the work has ended. */
  readonly signal: AbortSignal;
  /** Milliseconds until the time-out. */
  leftMs(): number;
  /** The timer of the time-out runs in real time, so it does not notice that a test has moved the clock. */
  abortIfOver(): void;
}

/** Runs `work` within the time-out. `reads` knows why results cannot be read, if they cannot. */
export async function inTime<T>(
  planId: PlanId,
  { timeoutMs = 60_000, signal }: SubmitOptions,
  { elapsed, reads }: { readonly elapsed: () => number; readonly reads?: { readonly failure: Error | undefined } },
  work: (limit: TimeLimit) => Promise<T>,
): Promise<T> {
  const deadline = elapsed() + parsed(timeoutSchema, Math.ceil(timeoutMs), 'timeoutMs');
  const over = new AbortController();
  const timeOut = (): void => over.abort(new PlanTimeoutError(planId, timeoutMs, reads?.failure));
  const timer = setTimeout(timeOut, timeoutMs);
  try {
    return await work({
      signal: signal ? AbortSignal.any([signal, over.signal]) : over.signal,
      leftMs: () => deadline - elapsed(),
      abortIfOver() {
        if (elapsed() >= deadline) timeOut();
      },
    });
  } finally {
    clearTimeout(timer);
    over.abort('done');
  }
}

/** A promise that `start` settles, unless `signal` aborts first. */
export function untilAborted<T>(
  signal: AbortSignal,
  start: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    start(resolve, reject);
  });
}
