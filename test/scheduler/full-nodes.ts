import type { Bed } from './bed.ts';
import { BalancedBed, CHOSEN } from './load-balancers/balanced-bed.ts';
import { extremes, START_FIRST, tick } from './services.ts';
import type { ServiceSetup } from './world.ts';

/** Services that fill the memory of their nodes, and stop slowly. */

export const needs = (memory: number): ServiceSetup => ({ reservations: { memory }, stopGraceSeconds: 300 });

/** A pool of nodes with 4,000 MiB, whose running tasks need `seconds` to stop. */
export async function poolWith(
  services: Record<string, ServiceSetup>,
  seconds: number,
  nodes = ['n1'],
): Promise<BalancedBed> {
  const bed = new BalancedBed({
    nodes: Object.fromEntries(nodes.map((name) => [name, { capacity: { memory: 4_000 } }])),
  });
  const { agent } = bed;
  bed.agent = (task, usual) => {
    const isStopping = usual === 'shutdown' && task.state === 'running';
    return isStopping && bed.now < task.desiredAt + seconds * 1000 ? undefined : agent(task, usual);
  };
  for (const [name, service] of Object.entries(services)) bed.define(name, service);
  return bed.run(10);
}

export function memoryInUse(bed: Bed): ReturnType<typeof extremes> {
  const running = () => bed.unended.filter(({ state }) => state === 'running');
  return extremes(bed, () => running().reduce((sum, { resources }) => sum + (resources.memory ?? 0), 0));
}

export const WAITING = 'Its task is waiting for memory on n1 that a stopping task still uses.';

export const imagesOf = (bed: Bed): (string | undefined)[] =>
  bed.live('web').flatMap((task) => (task.state === 'running' ? bed.imageOf(task) : []));
export const nodeReadsOf = (bed: Bed): number =>
  bed.calls.filter((call) => ['readTasksOfNode', 'readListedTasks'].includes(call)).length;

/** Four replicas behind a load balancer, which leave room for one more on their node. */
export async function balancedWeb(): Promise<{ bed: BalancedBed; arn: string }> {
  const bed = await poolWith({}, 0);
  const arn = bed.elb.create('web');
  const targetGroups = [{ arn, port: 80 }];
  bed.define('web', { memory: 800, replicas: 4, update: START_FIRST, ...CHOSEN, targetGroups });
  return { bed: await tick(bed, 60, 2), arn };
}

export function handOver(bed: Bed): Promise<Bed> {
  bed.define('day', { replicas: 0 });
  bed.define('night', needs(3_000));
  return bed.run();
}
