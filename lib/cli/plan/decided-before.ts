import type { Connection } from '../../client/connection.ts';
import type { PlanInput } from '../../client/index.ts';
import { batchReadTable } from '../../store/batch-read.ts';

/** A read that only adds a note must not hold the plans back for longer. */
const MOST_SECONDS = 3;

/** The ids of the plans that already have a result. Empty if that cannot be read within `seconds`. */
export async function decidedBefore(
  { dynamo, tables }: Connection,
  plans: readonly PlanInput[],
  seconds: number,
): Promise<Set<string>> {
  const signal = AbortSignal.timeout(Math.min(seconds, MOST_SECONDS) * 1000);
  const keys = plans.map(({ planId }) => ({ planId }));
  // The wait for the results reads the same items, and reports the error if it lasts.
  const items = await batchReadTable({ dynamo, signal }, tables.plans, keys).catch(() => []);
  return new Set(items.filter(({ result, resultPacked }) => result ?? resultPacked).map(({ planId }) => planId));
}
