import { Bed } from './bed.ts';
import type { ServiceSetup, Setup } from './world.ts';

/** A pool in which the service `web` has come to rest. */
export function withWeb(service: ServiceSetup = {}, setup: Setup = {}): Promise<Bed> {
  const bed = new Bed(setup);
  bed.define('web', service);
  return bed.run();
}

export const START_FIRST = { order: 'start-first' } as const;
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
