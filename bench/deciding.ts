import { BATCH, nodeFor, nodeNames, ownNodes, planOn } from '../demo/run/load.ts';
import type { NodeId } from '../lib/ids.ts';
import { accountOf } from '../lib/model/account.ts';
import { nodeSpecSchema } from '../lib/model/node.ts';
import { type Pool, poolSpecSchema } from '../lib/model/pool.ts';
import type { FoundItem } from '../lib/plan-applier/items.ts';
import { readMessage } from '../lib/plan-applier/plan-message.ts';
import { newRun, nextStep } from '../lib/plan-applier/steps.ts';
import { cacheKeyOf } from '../lib/plan-applier/working-state.ts';
import type { EpochMs } from '../lib/time.ts';
import type { Bed } from './bed.ts';
import { CountingMap } from './counting-map.ts';
import { clock, count, type Measure, median } from './figure.ts';
import { costsOfBatches } from './measured-function.ts';

const POOL = { ...poolSpecSchema.parse({ pool: 'deciding' }), index: 1 } as Pool;
const NOW = Date.UTC(2026, 0, 1) as EpochMs;

/** Most CPU for a plan, as a multiple of `JSON.parse` of its message. */
const MOST_RATIO = 131;
/** Measured batches of the bundle. As many before them warm it up. */
const BATCHES = 200;

/** Node 20 tells only the CPU time of the whole process, which includes the threads of the compiler and the collector. */
const { threadCpuUsage = process.cpuUsage } = process as { threadCpuUsage?: typeof process.cpuUsage };
const cpuUsage = threadCpuUsage.bind(process);

/** Measures the CPU time of the deployed bundle from the event to the signed request, and of the deciding part alone. */
export async function deciding(bed: Bed): Promise<Measure[]> {
  const costs = (await costsOfBatches(bed, { pool: POOL.pool, batches: 2 * BATCHES })).slice(BATCHES);
  const ratio = median(costs.map(({ cpuMs, parseMs }) => cpuMs / parseMs));
  const [small, large] = [decidingAmong(1_000), decidingAmong(10_000)];
  return [
    clock('CPU per plan, with parsing, marshalling and signing', median(costs.map(({ cpuMs }) => cpuMs)) / BATCH, {
      unit: 'ms',
    }),
    clock('the same, by JSON.parse of its message', ratio, { atMost: MOST_RATIO }),
    clock('deciding 10 plans, 1,000 nodes and 10,000 tasks known', small.ms, { unit: 'ms', atMost: 5 }),
    clock('deciding 10 plans, 10,000 nodes and 100,000 tasks known', large.ms, { unit: 'ms', atMost: 5 }),
    // This shows on a busy machine too that a larger pool takes no more time.
    count('items looked up in the larger pool, by those in the smaller', large.looks / small.looks, { atMost: 1 }),
  ];
}

/** Decides batches of ten plans until each node has ten tasks, with every item in memory. Answers the cost of the last ones. */
function decidingAmong(nodes: number): { readonly ms: number; readonly looks: number } {
  const names = nodeNames(nodes) as NodeId[];
  const known = new CountingMap<string, FoundItem>();
  for (const key of names) {
    const value = accountOf(nodeSpecSchema.parse(nodeFor(POOL.pool, key, 10)));
    known.set(cacheKeyOf('account', key), { kind: 'account', key, value });
  }
  const times: number[] = [];
  for (let first = 0; first < 2 * nodes; first += 10) {
    const plans = Array.from({ length: 10 }, (_, at) => planOn(POOL.pool, first + at, ownNodes(first + at, names)));
    const { deliveries } = readMessage({ body: JSON.stringify(plans), group: POOL.pool, sentAt: NOW });
    const begin = cpuUsage();
    // The allowance lets all ten into one commit.
    const batch = nextStep({ ...newRun(POOL.pool, deliveries, 200), pool: POOL, known }, NOW).request;
    const { user, system } = cpuUsage(begin);
    times.push((user + system) / 1000);
    if (batch?.type !== 'commit' || batch.outcomes.length < 10) throw new Error('the batch was not decided');
    for (const write of batch.commit.writes) if (write.kind === 'task') known.set(cacheKeyOf('task', write.key), write);
  }
  return { ms: times.slice(-100).reduce((sum, ms) => sum + ms) / 100, looks: known.looks / times.length };
}
