import { ConflictError, RetryError } from '../../errors.ts';
import { storeError } from '../../store/errors.ts';
import { pause } from '../pause.ts';

/** Retries before the last error is thrown. Two writers of one item rarely collide twice. */
const TRIES = 20;
const BASE_MS = 10;
const CAP_MS = 1_000;

/**
 * Runs `attempt` until it succeeds. It is run again after a conflict, when it must read again itself, and after a
 * temporary error. Pauses grow exponentially, with full jitter. Throws the last error as a store error, or the reason
 * of `signal` once that is aborted.
 */
export async function retrying<T>(attempt: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      signal?.throwIfAborted();
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      const failure = storeError(error);
      if ((!(failure instanceof ConflictError) && !(failure instanceof RetryError)) || tries >= TRIES) throw failure;
      await pause(Math.random() * Math.min(CAP_MS, BASE_MS * 2 ** tries), signal);
    }
  }
}
