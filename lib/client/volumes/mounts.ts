import type { PoolName, ServiceId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import { type VolumeCopies, volumeNamesOf } from '../../model/volume-copies.ts';
import { readAllVolumes } from '../../store/volume-copies.ts';
import type { Connection } from '../connection.ts';
import { readDefinedServices, withVolumeTable } from './stored.ts';

export interface MountingService
  extends Pick<Definition, 'serviceId' | 'mode' | 'replicas' | 'colocation' | 'externalMounts'> {
  readonly template: Pick<Template, 'mounts'>;
}

type LiveService = Omit<Definition, 'template'> & { readonly template: Template };

/** Who mounts the volumes of a pool, before and after a change. */
export interface Mounts<T> {
  /** The services that the change defines. */
  readonly services: readonly T[];
  /** The pool's services before the change. */
  readonly live: readonly LiveService[];
  /** The pool's services after the change. */
  readonly all: readonly (T | LiveService)[];
  readonly volumes: readonly VolumeCopies[];
}

/** `pruned` are services of the pool that the change removes. Reads nothing if none of `services` mounts a volume. */
export async function readMounts<T extends MountingService>(
  connection: Connection,
  pool: PoolName,
  services: readonly T[],
  pruned: readonly ServiceId[] = [],
): Promise<Mounts<T>> {
  if (services.every((service) => sharableVolumesOf(service).length === 0))
    return { services, live: [], all: services, volumes: [] };
  const replaced = new Set([...pruned, ...services.map(({ serviceId }) => serviceId)]);
  const live = (await readDefinedServices(connection, pool)).flatMap(({ definition, template }) =>
    template ? [{ ...definition, template }] : [],
  );
  // A damaged record must not keep a file from being applied. `berth volume list` shows it.
  const volumes = await withVolumeTable(connection, (db) => readAllVolumes(db, pool, () => undefined));
  return { services, live, all: [...services, ...live.filter(({ serviceId }) => !replaced.has(serviceId))], volumes };
}

/** A name that still has a placeholder stands for another volume in each slot or on each node. */
export function sharableVolumesOf({ template, serviceId }: MountingService): string[] {
  return volumeNamesOf(template, serviceId).filter((name) => !name.includes('{{'));
}
