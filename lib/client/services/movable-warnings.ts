import type { Definition } from '../../model/definition.ts';
import { isMovableFor, mayMount, volumeNamesOf, volumeText } from '../../model/volume-copies.ts';
import { boundDataPaths } from '../../scheduler/placement/demand.ts';
import { oneLine } from '../../schema.ts';
import { readAllVolumes } from '../../store/volume-copies.ts';
import type { Connection } from '../connection.ts';
import { reading } from '../stored/definitions.ts';
import { withVolumeTable } from '../volumes/stored.ts';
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

/** The volumes and bind mounts of the release `hash` that a `movable` service has not given up, because it left them earlier. */
export async function findKeptData(connection: Connection, definition: Definition, hash: string): Promise<string[]> {
  const { pool, serviceId, movable } = definition;
  if (!movable || hash === definition.template) return [];
  const read = (of: string) => reading(connection, (items) => items.readTemplate(pool, of));
  const [current, next] = [await read(definition.template), await read(hash)];
  // A damaged record must not keep a service from its rollback. `berth volume list` shows it.
  const volumes = await withVolumeTable(connection, (db) => readAllVolumes(db, pool, () => undefined));
  return volumes.flatMap(({ name, uses }) => {
    const isKept = uses.some((use) => use.serviceId === serviceId && !isMovableFor(definition, current, name, use));
    return isKept && next && mayMount(next, serviceId, name) ? name : [];
  });
}

export function movableEndText(serviceId: string, kept: readonly string[]): string {
  return `service ${serviceId} is no longer movable, because it returns to its data in ${oneLine(kept.map(volumeText).join(', '), 400)}. If you apply that release with x-berth.movable, it gives up that data`;
}
