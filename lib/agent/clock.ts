import { join } from 'node:path';
import { bootId } from './pids.ts';
import { readJson, writeJson } from './state.ts';

/** Returns a monotonic time in milliseconds, which changes of the system time do not affect. */
export type Clock = () => number;

/** Reads the system's monotonic clock, which all processes share until the next boot. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

interface StoredClock {
  readonly boot: string;
  /** The milliseconds to add to the system's monotonic clock. */
  readonly offset: number;
}

/**
 * The clock of a state directory. The first agent after a boot sets it to the time of day, so that it can be compared with
 * times that were stored earlier. Later agents continue it, because all processes of a boot share one monotonic clock.
 */
export function openClock(stateDir: string, onUnsaved?: (error: unknown) => void): Clock {
  const file = join(stateDir, 'clock.json');
  const stored = readJson<StoredClock>(file);
  const system = monotonicMs();
  const offset = stored?.boot === bootId() ? stored.offset : Date.now() - system;
  const origin = offset + system - performance.now();
  try {
    if (offset !== stored?.offset) writeJson(file, { boot: bootId(), offset } satisfies StoredClock, false);
  } catch (error) {
    // On a full disk the next agent starts from the time of day.
    onUnsaved?.(error);
  }
  return () => Math.round(origin + performance.now());
}
