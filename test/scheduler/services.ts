import type { TaskState } from '../../lib/model/task-states.ts';
import { LACKS_VOLUME } from '../../lib/model/volume-copies.ts';
import type { SlotTask } from '../../lib/scheduler/reconcile/slot-view.ts';
import { Bed } from './bed.ts';
import type { ServiceSetup, Setup } from './world.ts';

/** A pool in which the service `web` has come to rest. */
export function withWeb(service: ServiceSetup = {}, setup: Setup = {}): Promise<Bed> {
  const bed = new Bed(setup);
  bed.define('web', service);
  return bed.run();
}

export const START_FIRST = { order: 'start-first' } as const;
export const only = (node: string): ServiceSetup => ({ constraints: [{ key: 'node.id', is: '==', value: node }] });
export const PORT_80 = [{ published: 80, target: 8080 }];
export const VOLUME = [{ type: 'volume' as const, source: 'data', target: '/data' }];

/** Notes the lowest and highest value that `measure` has after any plan or report. */
export function extremes(bed: Bed, measure: () => number): { least: number; most: number } {
  const seen = { least: measure(), most: measure() };
  bed.observe = () => {
    seen.least = Math.min(seen.least, measure());
    seen.most = Math.max(seen.most, measure());
  };
  return seen;
}

/** Tasks for which `test` holds end as `state` in place of starting. */
export function cannotStart(bed: Bed, test: (task: SlotTask) => boolean, state: TaskState = 'rejected'): void {
  const { agent } = bed;
  bed.agent = (task, usual) => (usual === 'running' && test(task) ? state : agent(task, usual));
}

/** The nodes of the tasks for which `test` holds reject them for lack of an external volume. */
export function lacksVolumeFor(bed: Bed, test: (task: SlotTask) => boolean): void {
  const { agent } = bed;
  bed.agent = (task, usual) => {
    if (usual !== 'running' || !test(task)) return agent(task, usual);
    bed.report(task, 'rejected', `${LACKS_VOLUME} data`);
    return 'rejected';
  };
}

/** Tasks for which `test` holds end as `state` when they have run for `seconds`. It needs `tick`. */
export function crashAfter(bed: Bed, seconds: number, test: (task: SlotTask) => boolean, state: TaskState = 'failed') {
  const { agent } = bed;
  const isDue = ({ stateTimes }: SlotTask) => bed.now >= (stateTimes.running ?? Infinity) + seconds * 1000;
  bed.agent = (task, usual) => (!usual && isDue(task) && test(task) ? state : agent(task, usual));
}

/** Lets time pass in steps, so that agents can act although nothing else happens. */
export async function tick<B extends Bed>(bed: B, seconds: number, step = 1): Promise<B> {
  for (let passed = 0; passed < seconds; passed += step) await bed.run(step);
  return bed;
}
