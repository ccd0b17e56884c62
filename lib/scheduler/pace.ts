/**
 * Sizes an evaluation's rounds, each of which decides some slots and sends their plans. The first is small. Each later
 * one is sized to take `ROUND_MS` at the previous speed, so evaluations slow down when the plan applier is behind.
 */

/** The maximum number of slots in a round, which fills one plan. Larger rounds would overlap less with the applier. */
export const FULL_ROUND = 2_000;
const ROUND_SIZES = { least: 50, first: 100, most: FULL_ROUND } as const;
/** How long a round waits for the results of its plans. */
export const RESULT_WAIT_MS = 10_000;
/**
 * The target duration of a round. It is well below `RESULT_WAIT_MS`, since other services may grow their rounds too.
 */
const ROUND_MS = 4_000;
/** The maximum growth factor after a round that sent no plan, and so did not measure the applier's speed. */
const MAX_GROWTH_WITHOUT_PLANS = 4;

/** Returns the first round's size. `stalls` counts the consecutive evaluations whose plans had no effect. */
export function firstRoundSize(stalls: number): number {
  return stalls > 0 ? ROUND_SIZES.least : ROUND_SIZES.first;
}

/**
 * The size of the round after one of `size` slots that sent plans for `ordered` of them. `ms` is the time that it took to
 * decide, or to get the results, whichever is longer.
 */
export function nextRoundSize(
  size: number,
  { ordered, ms }: { readonly ordered: number; readonly ms: number },
): number {
  const fitting = Math.floor(((ordered || size) * ROUND_MS) / Math.max(1, ms));
  const maxSize = ordered > 0 ? ROUND_SIZES.most : Math.min(ROUND_SIZES.most, size * MAX_GROWTH_WITHOUT_PLANS);
  return Math.min(maxSize, Math.max(fitting, ms > ROUND_MS ? ROUND_SIZES.least : ROUND_SIZES.first));
}
