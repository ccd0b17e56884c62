/**
 * How many slots a round takes. The first is small, and shows how long the plan applier takes. Each further round is as
 * large as fits `ROUND_MS` at the speed of the one before it, so all evaluations slow down when the applier is behind.
 */

/** The slots of one full plan. Larger rounds would leave less to decide while the applier works. */
export const FULL_ROUND = 2_000;
const SLOTS = { least: 50, first: 100, most: FULL_ROUND } as const;
/** How long a round waits for the results of its plans. */
export const RESULT_WAIT_MS = 10_000;
/** Well below `RESULT_WAIT_MS`, since other services may grow their rounds too. */
const ROUND_MS = 4_000;
/** A round without plans says nothing about the applier. */
const QUIET_GROWTH = 4;

/** `stalls` are the evaluations in a row whose plans came to nothing. */
export function firstRoundSize(stalls: number): number {
  return stalls > 0 ? SLOTS.least : SLOTS.first;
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
  const most = ordered > 0 ? SLOTS.most : Math.min(SLOTS.most, size * QUIET_GROWTH);
  return Math.min(most, Math.max(fitting, ms > ROUND_MS ? SLOTS.least : SLOTS.first));
}
