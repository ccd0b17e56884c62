import { setMaxListeners } from 'node:events';
import type { Context } from 'aws-lambda';
import { type EpochMs, systemClock } from '../time.ts';

/** The time limits of an invocation. */
export interface TimeLeft {
  /** Cancels requests that are under way, so that there is time to answer. */
  readonly signal: AbortSignal;
  /** No work starts after this time. */
  readonly deadline: EpochMs;
}

/** The time limits of an invocation. `abortMs` and `reserveMs` are milliseconds before Lambda ends it. */
export function timeLeft(
  context: Pick<Context, 'getRemainingTimeInMillis'>,
  { abortMs, reserveMs }: { readonly abortMs: number; readonly reserveMs: number },
): TimeLeft {
  const remaining = context.getRemainingTimeInMillis();
  const signal = AbortSignal.timeout(Math.max(1, remaining - abortMs));
  // Each request under way listens to it, and Node would log the eleventh as a leak.
  setMaxListeners(0, signal);
  return {
    signal,
    deadline: (systemClock() + remaining - reserveMs) as EpochMs,
  };
}
