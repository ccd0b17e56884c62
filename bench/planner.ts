import { nodeNames } from '../demo/run/load.ts';
import { emptyNode } from '../demo/testing/views.ts';
import { SnapshotPlanner } from '../lib/client/index.ts';
import type { PoolName } from '../lib/ids.ts';
import { nodeSpecSchema } from '../lib/model/node.ts';
import { clock, count, type Measure, median } from './figure.ts';

const POOL = 'planner' as PoolName;
const TASKS = 1_000;
const TURNS = 5;

/** Measures the CPU time in which the planner places 1,000 tasks on 500 nodes and on 5,000. The two take turns. */
export function planner(): Measure[] {
  const [small, large] = [placingOn(500), placingOn(5_000)];
  // The first turn warms the compiler up.
  const turns = Array.from({ length: TURNS + 1 }, () => ({ few: small(), many: large() })).slice(1);
  return [
    clock('CPU for 1,000 tasks on 500 nodes', median(turns.map(({ few }) => few)), { unit: 'ms' }),
    clock('CPU for 1,000 tasks on 5,000 nodes', median(turns.map(({ many }) => many)), { unit: 'ms' }),
    count('with 5,000 nodes, as a multiple of 500', median(turns.map(({ few, many }) => many / few)), { atMost: 15 }),
  ];
}

/** Returns a function that plans the tasks, and returns its milliseconds of CPU. Every tenth task has the same port. */
function placingOn(size: number): () => number {
  const nodes = nodeNames(size).map((nodeId, at) => {
    const capacity = { cpu: 2_000 * (1 + (at % 7)), memory: 4_096 * (1 + (at % 5)) };
    return emptyNode(nodeSpecSchema.parse({ pool: POOL, nodeId, capacity }));
  });
  return () => {
    const begin = process.cpuUsage();
    const planning = new SnapshotPlanner({ pool: POOL, index: 1, nodes });
    for (let slot = 0; slot < TASKS; slot++) {
      const resources = { cpu: 250 * (1 + (slot % 4)), memory: 512 * (1 + (slot % 3)) };
      const ports = slot % 10 === 0 ? [{ ip: '0.0.0.0', value: 80 }] : [];
      planning.place({ taskId: `t${slot}`, serviceId: 'job', slot, resources, ports });
    }
    const { placements } = planning.plan();
    const { user, system } = process.cpuUsage(begin);
    if (placements.length < TASKS) throw new Error('some tasks were not placed: the bench measured something else');
    return (user + system) / 1000;
  };
}
