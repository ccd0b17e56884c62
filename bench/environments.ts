import { BATCH, nodeNames, PLACEMENTS } from '../demo/run/load.ts';
import { seededRandom, shuffled } from '../demo/workload/random.ts';
import type { PlanResult } from '../lib/client/index.ts';
import type { PoolCache } from '../lib/plan-applier/apply-plans.ts';
import { roomyPool, VirtualApplier } from './applier.ts';
import { type Bed, expectStatuses } from './bed.ts';
import { count, type Measure } from './figure.ts';

const POOLS = 16;
const ROUNDS = 8;

/** Measures 16 pools whose batches go to any of 16 environments, so that the index that one remembers is mostly out of date. */
export async function environments(bed: Bed): Promise<Measure[]> {
  const nodes = nodeNames(BATCH * PLACEMENTS);
  const pools = await Promise.all(nodeNames(POOLS, 'environments').map((pool) => roomyPool(bed, { pool }, nodes)));
  const memories = pools.map((): PoolCache => new Map());
  const random = seededRandom(1);
  const applier = new VirtualApplier(bed);
  const run = await applier.measure(async () => {
    const results: PlanResult[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const batches = shuffled(pools, random).map((plans, at) => applier.invoke(plans(BATCH), memories[at]));
      results.push(...(await Promise.all(batches)).flat());
    }
    return results;
  });
  const plans = POOLS * ROUNDS * BATCH;
  expectStatuses(run.results, { applied: plans });
  return [
    count('transactions cancelled', run.cancelledPercent, { unit: '%', atMost: 0 }),
    count('reads per batch', run.reads / (POOLS * ROUNDS), { atMost: 1 }),
    count('requests per plan', run.requests / plans, { atMost: 0.23 }),
    count('write units per placement', run.writeUnits / run.placements, { unit: 'WCU', atMost: 6.6 }),
    count('placements a second, all pools', run.placements / run.seconds, { unit: '/s' }),
  ];
}
