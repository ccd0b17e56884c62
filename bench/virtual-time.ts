import { setImmediate as turn } from 'node:timers/promises';
import type { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';

/** Milliseconds for receiving a batch, invoking the function and deleting the messages, together. */
export const HAND_OVER_MS = 20;
/** A read, or the write of one item. */
export const PLAIN_MS = 7.5;
/** Sending a plan, and the mean time until a poll finds its result. */
export const ROUND_TRIP_MS = 40;
/** A stream is polled four times a second, and the forwarder must run too. */
export const TRIGGER_MS = 250 + HAND_OVER_MS;

/**
 * Milliseconds of a transaction, cancelled or not. Published medians are 25 for 5 actions and 32 for 25; the 54 of a full
 * one are extrapolated.
 */
export function transactionMs(actions: number): number {
  return Math.min(54, 25 + 0.35 * Math.max(0, actions - 5));
}

/** A request on the virtual clock. */
export interface Span {
  readonly operation: string;
  readonly from: number;
  readonly to: number;
}

/**
 * A clock on which requests take as long as on AWS and computing takes no time, so that a bench gives the same figures on
 * every machine. Requests that are sent side by side overlap.
 */
export class VirtualTime {
  /** Milliseconds since the start. */
  now = 0;
  readonly spans: Span[] = [];
  readonly #timers: { readonly at: number; readonly work: Promise<unknown>; readonly wake: () => void }[] = [];
  #isRunning = false;

  /** Returns `ms` later on this clock, and not before `work` has ended. */
  sleep(ms: number, work: Promise<unknown> = Promise.resolve()): Promise<void> {
    return new Promise((wake) => {
      this.#timers.push({ at: this.now + ms, work: work.catch(() => undefined), wake });
      if (!this.#isRunning) void this.#run();
    });
  }

  /** `dynamo` with the latencies of AWS. */
  delayed(dynamo: DynamoDBDocumentClient): DynamoDBDocumentClient {
    const send = async (command: { readonly input: { readonly TransactItems?: readonly unknown[] } }) => {
      const actions = command.input.TransactItems?.length;
      const ms = actions === undefined ? PLAIN_MS : transactionMs(actions);
      const operation = command.constructor.name.replace(/Command$/, '');
      this.spans.push({ operation, from: this.now, to: this.now + ms });
      const answer = (dynamo.send as (command: object) => Promise<unknown>)(command);
      await this.sleep(ms, answer);
      return answer;
    };
    return { send } as unknown as DynamoDBDocumentClient;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (;;) {
      // Code that was woken sets its next timers before the clock moves on.
      await turn();
      const timer = this.#timers.sort((a, b) => a.at - b.at).shift();
      if (!timer) break;
      await timer.work;
      this.now = timer.at;
      timer.wake();
    }
    this.#isRunning = false;
  }
}

/** The spans that a caller has waited for: of those that began together, the longest. */
export function criticalPath(spans: readonly Span[]): Span[] {
  const path: Span[] = [];
  for (const span of spans.toSorted((a, b) => a.from - b.from || b.to - a.to)) {
    if (span.to > (path.at(-1)?.to ?? 0)) path.push(span);
  }
  return path;
}
