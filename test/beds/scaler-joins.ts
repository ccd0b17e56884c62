import { missingMachines } from '../../lib/node-scaler/state/node-pool.ts';
import type { ScalerBed } from './scaler.ts';
import { nextTick, settledPool } from './scaler-pool.ts';
import { pass } from './scaler-registered.ts';

/** Launches the machines that the group of a bed lacks, and returns their ids. They get no Node. */
export function launchMissing({ world }: ScalerBed): string[] {
  return Array.from({ length: missingMachines(world.group) }, () => {
    const instance = `i-${100 + (world.group?.instances.size ?? 0)}`;
    world.setInstance(instance, 'InService');
    return instance;
  });
}

export function isInService({ world }: ScalerBed, instance: string): boolean {
  return world.group?.instances.get(instance) === 'InService';
}

/** A pool of one node. The last tick was the first to see its second machine, i-101, which has no Node. */
export async function withNewMachine(extra: object = {}): Promise<ScalerBed> {
  const bed = settledPool(1, 2, extra);
  bed.memory = {};
  await nextTick(bed);
  launchMissing(bed);
  await nextTick(bed);
  return bed;
}

/** Runs a tick every twenty minutes, and one at the end. */
export async function tickFor(bed: ScalerBed, minutes: number): ReturnType<typeof nextTick> {
  pass(bed, Math.min(minutes, 20) - 1);
  const tick = await nextTick(bed);
  return minutes > 20 ? tickFor(bed, minutes - 20) : tick;
}

export function join(bed: ScalerBed, instance = 'i-101'): string {
  return bed.addNode({ grow: false, instance });
}
