import { BATCH, nodeNames, PLACEMENTS } from '../demo/run/load.ts';
import { BOUNDS_UNCONTENDED } from '../demo/run/uncontended.ts';
import { roomyPool, VirtualApplier } from './applier.ts';
import { type Bed, expectStatuses } from './bed.ts';
import { count, type Measure } from './figure.ts';

const PLANS = 10 * BATCH;

/** Measures the applier's requests to DynamoDB for plans that all fit, while one environment gets every batch. */
export async function uncontended(bed: Bed): Promise<Measure[]> {
  const plans = await roomyPool(bed, { pool: 'uncontended' }, nodeNames(BATCH * PLACEMENTS));
  const applier = new VirtualApplier(bed);
  await applier.apply(plans(2 * BATCH));
  const run = await applier.apply(plans(PLANS));
  expectStatuses(run.results, { applied: PLANS });
  const { transactionsPerPlan, writeUnitsPerPlacement } = BOUNDS_UNCONTENDED;
  return [
    count('requests per plan', run.requests / PLANS, { atMost: transactionsPerPlan }),
    count('reads', run.reads, { atMost: 0 }),
    count('write units per placement', run.writeUnits / run.placements, {
      unit: 'WCU',
      atMost: writeUnitsPerPlacement,
    }),
  ];
}
