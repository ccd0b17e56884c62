import type { PoolName } from '../../ids.ts';
import { separateMountsOf } from '../../model/image-volumes.ts';
import type { Template } from '../../model/template.ts';
import { type VolumeCopies, type VolumeUse, volumeNamesOf } from '../../model/volume-copies.ts';
import { isGlobal } from '../../scheduler/placement/demand.ts';
import type { Connection } from '../connection.ts';
import { reading } from '../stored/definitions.ts';

/** Names the volumes that agents have made for the `VOLUME` paths below the named volume `name`, for one of its uses. */
export type SeparateVolumes = (name: string, use: VolumeUse) => string[];

interface ReleaseVolumes {
  readonly serviceId: string;
  readonly isGlobal: boolean;
  readonly template: Template;
  readonly paths: readonly string[];
}

/** Reads the last two releases of the services that use `volumes`, because no agent may have reported on the newest yet. */
export async function readSeparateVolumes(
  connection: Connection,
  pool: PoolName,
  volumes: readonly VolumeCopies[],
): Promise<SeparateVolumes> {
  const users = new Set(volumes.flatMap(({ uses }) => uses.map(({ serviceId }) => serviceId)));
  const releases = await reading(connection, async (items) => {
    const definitions = users.size > 0 ? await items.readDefinitions(pool) : [];
    const reads = definitions
      .filter(({ serviceId }) => users.has(serviceId))
      .flatMap(({ serviceId, mode, template, previousTemplate }) =>
        [template, previousTemplate].map(async (hash): Promise<ReleaseVolumes[]> => {
          const paths = hash ? await items.readImageVolumes(pool, hash) : [];
          const found = hash && paths.length > 0 && (await items.readTemplate(pool, hash));
          return found ? [{ serviceId, isGlobal: isGlobal(mode), template: found, paths }] : [];
        }),
      );
    return (await Promise.all(reads)).flat();
  });
  return (name, use) =>
    releases
      .flatMap((release) => (release.serviceId === use.serviceId ? namesIn(release, use) : []))
      .filter((separate) => separate.startsWith(`${name}.`));
}

function namesIn({ isGlobal, template, paths }: ReleaseVolumes, { serviceId, slots }: VolumeUse): string[] {
  return (isGlobal ? [undefined] : slots).flatMap((slot) =>
    volumeNamesOf({ mounts: separateMountsOf(paths, template, slot) }, serviceId, slot),
  );
}
