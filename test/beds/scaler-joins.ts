import { missingMachines } from '../../lib/node-scaler/state/node-pool.ts';
import type { ScalerBed } from './scaler.ts';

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
