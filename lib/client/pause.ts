import { setTimeout as sleep } from 'node:timers/promises';

/** Waits for `ms` milliseconds. Throws the reason of `signal` once that is aborted. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  try {
    await sleep(ms, undefined, signal && { signal });
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
}
