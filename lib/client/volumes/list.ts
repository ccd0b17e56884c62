import type { NodeId, PoolName } from '../../ids.ts';
import type { NodeStatus } from '../../model/node.ts';
import { slotNameOf } from '../../model/task.ts';
import { nodesWithCopy, recordNameOf, type VolumeCopies } from '../../model/volume-copies.ts';
import { readAllVolumes } from '../../store/volume-copies.ts';
import type { Connection } from '../connection.ts';
import type { WorkerCalls } from '../worker/calls.ts';
import { readSeparateVolumes } from './separate.ts';
import { withVolumeTable } from './stored.ts';

/** The data of a named volume on one node, or that of a bind mount on a machine of an agent group. */
export interface VolumeCopy {
  readonly nodeId: string;
  /** `removed` if the pool no longer has the node. */
  readonly nodeStatus: NodeStatus | 'removed';
  /** The services that have run with this copy, also those that were removed since. */
  readonly services: readonly string[];
  /** The slots whose data this copy is, such as `db#1`. Global services have none, and a `movable` slot may have left. */
  readonly slots: readonly string[];
  /** The node's volumes that hold an image's `VOLUME` below this one. A backup needs them too. Omitted if there are none. */
  readonly separateVolumes?: readonly string[];
  /** The bind mounts that its services have written on the same machine of an agent group. Omitted if there are none. */
  readonly bindMounts?: readonly string[];
}

export interface VolumeSummary {
  /** For a bind mount, this is its path, which begins with a slash. */
  readonly name: string;
  readonly copies: readonly VolumeCopy[];
}

export interface VolumeList {
  /** Sorted by name, and the copies of each by node. */
  readonly volumes: readonly VolumeSummary[];
  /** A sentence for each record that cannot be read. */
  readonly damaged: readonly string[];
}

export async function listVolumes(
  connection: Connection,
  worker: Pick<WorkerCalls, 'snapshot'>,
  pool: PoolName,
): Promise<VolumeList> {
  const statuses = new Map((await worker.snapshot(pool)).nodes.map(({ nodeId, status }) => [nodeId, status]));
  const damaged = new Set<string>();
  const stored = await withVolumeTable(connection, (db) => readAllVolumes(db, pool, (problem) => damaged.add(problem)));
  const separateOf = await readSeparateVolumes(connection, pool, stored);
  const describe = (volume: VolumeCopies, node: NodeId): VolumeCopy => {
    const names = volume.uses.flatMap((use) => (use.nodeId === node ? separateOf(volume.name, use) : []));
    const separateVolumes = [...new Set(names)].sort();
    return { ...copyOn(volume, node, statuses.get(node)), ...(names.length > 0 && { separateVolumes }) };
  };
  const volumes = stored
    .filter(({ uses }) => uses.length > 0)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((volume) => ({
      name: volume.name,
      copies: nodesWithCopy(volume)
        .sort()
        .map((node) => describe(volume, node)),
    }));
  return { volumes, damaged: [...damaged] };
}

/** The copies of a volume or a bind mount, each with the name under which it is recorded. */
export function copiesNamed(
  { volumes }: VolumeList,
  asked: string,
): { readonly name: string; readonly copy: VolumeCopy }[] {
  const wanted = recordNameOf(asked);
  return volumes.flatMap(({ name, copies }) =>
    copies.filter(({ bindMounts }) => name === wanted || bindMounts?.includes(wanted)).map((copy) => ({ name, copy })),
  );
}

export function copyOn(volume: VolumeCopies, nodeId: NodeId, status: NodeStatus | undefined): VolumeCopy {
  const uses = volume.uses.filter((use) => use.nodeId === nodeId);
  const bindMounts = [...new Set(uses.flatMap((use) => use.bindMounts ?? []))];
  return {
    nodeId,
    nodeStatus: status ?? 'removed',
    services: uses.map(({ serviceId }) => serviceId),
    slots: uses.flatMap((use) => use.slots.toSorted((a, b) => a - b).map((slot) => slotNameOf({ ...use, slot }))),
    ...(bindMounts.length > 0 && { bindMounts }),
  };
}
