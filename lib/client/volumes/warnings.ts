import type { PoolName, ServiceId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import { nodesWithCopy, unknownVolume, type VolumeCopies, volumeNamesOf } from '../../model/volume-copies.ts';
import { clip } from '../../schema.ts';
import { readAllVolumes } from '../../store/volume-copies.ts';
import type { Connection } from '../connection.ts';
import { readDefinedServices, withVolumeTable } from './stored.ts';

export interface MountingService extends Pick<Definition, 'serviceId' | 'mode' | 'replicas'> {
  readonly template: Pick<Template, 'mounts'>;
}

/**
 * Warns of each of `services` that is about to mount a volume for the first time, and cannot be sure to find the data of
 * the others in it. `pruned` are services of the pool that the same call removes. Reads nothing if no volume is mounted.
 */
export async function volumeWarnings(
  connection: Connection,
  pool: PoolName,
  services: readonly MountingService[],
  pruned: readonly ServiceId[] = [],
): Promise<string[]> {
  if (services.every((service) => sharableVolumesOf(service).length === 0)) return [];
  const replaced = new Set([...pruned, ...services.map(({ serviceId }) => serviceId)]);
  const staying = (await readDefinedServices(connection, pool)).flatMap(({ definition, template }) =>
    template && !replaced.has(definition.serviceId) ? [{ ...definition, template }] : [],
  );
  // A damaged record must not keep a file from being applied. `berth volume list` shows it.
  const volumes = await withVolumeTable(connection, (db) => readAllVolumes(db, pool, () => undefined));
  const all = [...services, ...staying];
  return services.flatMap((service) =>
    sharableVolumesOf(service).flatMap((name) => {
      const volume = volumes.find((one) => one.name === name) ?? unknownVolume(name);
      return warningOf(service.serviceId, volume, all) ?? [];
    }),
  );
}

/** A name that still has a placeholder stands for another volume in each slot or on each node. */
function sharableVolumesOf({ template, serviceId }: MountingService): string[] {
  return volumeNamesOf(template, serviceId).filter((name) => !name.includes('{{'));
}

function warningOf(serviceId: ServiceId, volume: VolumeCopies, all: readonly MountingService[]): string | undefined {
  if (hasUsed(serviceId, volume)) return undefined;
  const subject = `service ${serviceId} mounts volume ${volume.name}`;
  const advice =
    'Each node has its own copy, so a task sees only the data on its node; choose the node with a constraint';
  const nodes = nodesWithCopy(volume);
  if (nodes.length > 1) return `${subject}, which has copies on ${clip(nodes.join(', '), 200)}. ${advice}`;
  const other = all.find((one) => one.serviceId !== serviceId && spreads(one, volume));
  return other && `${subject}, which service ${other.serviceId} can spread over several nodes. ${advice}`;
}

function hasUsed(serviceId: ServiceId, { uses }: VolumeCopies): boolean {
  return uses.some((use) => use.serviceId === serviceId);
}

function spreads(service: MountingService, volume: VolumeCopies): boolean {
  if (!sharableVolumesOf(service).includes(volume.name)) return false;
  if (service.mode === 'global' || service.mode === 'global-job') return true;
  const joinsOnlyCopy = nodesWithCopy(volume).length === 1 && !hasUsed(service.serviceId, volume);
  return service.replicas > 1 && !joinsOnlyCopy;
}
