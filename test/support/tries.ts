import * as fc from 'fast-check';
import { FIXED_SEED } from './fixed-seed.ts';

/**
 * Sizes of the random tests and of those that try every point of a run. `npm test` tries some, always the same;
 * `npm run test:long` sets FULL_SIZE and tries many. `HISTORIES=100000 npx vitest run FILE` sets a number of histories.
 */
const { HISTORIES: asked, FULL_SIZE, SEED } = process.env;

/** The seed of everything that is random in a run: vitest.config.ts sets it, or takes it from SEED. */
export const RUN_SEED = Number(SEED);

/**
 * Asserts a property whose test then checks that the examples were varied enough. Those of one known seed are, and they run
 * besides those of the run's seed, so that the check cannot fail by chance.
 */
export function assertVaried<T>(property: fc.IProperty<T>, parameters: fc.Parameters<T>): void {
  for (const seed of new Set([FIXED_SEED, RUN_SEED])) void fc.assert(property, { ...parameters, seed });
}

/** The short size of a test, or its full one in `npm run test:long`. */
export function sized<T = number>(short: T, full: T): T {
  return FULL_SIZE === undefined ? short : full;
}

/**
 * Some of `all`, drawn by the run's seed and in their order: `short` of them, or `full` in `npm run test:long`.
 * With FULL_SIZE=all nothing is left out.
 */
export function drawn<T>(all: readonly T[], short: number, full: number = all.length): readonly T[] {
  const count = sized(short, full);
  if (FULL_SIZE === 'all' || count >= all.length) return all;
  const some = fc.subarray([...all], { minLength: count, maxLength: count });
  return fc.sample(some, { seed: RUN_SEED, numRuns: 1 })[0] ?? [];
}

const many = (short: number, full: number) => Number(asked ?? sized(short, full));

/** Histories of plans. One takes some ten milliseconds of one core. */
export const HISTORIES = many(100, 5_000);

/** Milliseconds that trying them may take: no test passes or fails by its duration. */
export const HISTORIES_MS = 600_000 + HISTORIES * 1_000;

/** Histories of slots, which take some three milliseconds each. */
export const SLOT_HISTORIES = many(500, 5_000);

export const SLOT_HISTORIES_MS = 600_000 + SLOT_HISTORIES * 1_000;

/** Histories of what the users of the scheduler see, which take some fifty milliseconds each. */
export const USER_HISTORIES = many(40, 5_000);

export const USER_HISTORIES_MS = 600_000 + USER_HISTORIES * 1_000;

/** Histories of the scaler in memory. */
export const TICK_HISTORIES = many(60, 2_000);

/** Histories of the scaler over HTTP, which take a second each. */
export const HTTP_HISTORIES = Math.ceil(many(300, 1_000) / 100);

/** Histories of agent groups, which take some hundred milliseconds each. */
export const GROUP_HISTORIES = many(6, 300);
