import { volumeNamesOf } from '../../model/volume-copies.ts';
import { boundDataPaths } from '../../scheduler/placement/demand.ts';
import { oneLine } from '../../schema.ts';
import type { ScheduledService } from './spec.ts';

/** Names the data that a service gives up if it was not `movable`, and now is. */
export function movableWarnings({ serviceId, movable, template }: ScheduledService): string[] {
  const data = [
    ...volumeNamesOf(template, serviceId).map((name) => `volume ${name}`),
    ...boundDataPaths({ movable: false }, template).map((path) => `bind mount ${path}`),
  ];
  if (!movable || data.length === 0) return [];
  return [
    `service ${serviceId} becomes movable, and so gives up its data in ${oneLine(data.join(', '), 400)}. A task can then start without that data on another node, and an agent group can delete it with its machine. Unless all nodes share the data or it may be lost, remove x-berth.movable`,
  ];
}
