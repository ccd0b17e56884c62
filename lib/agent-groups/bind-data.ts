import type { AgentGroup } from '../model/agent-group.ts';
import { isBindMount, unknownVolume, type VolumeCopies, type VolumeUse, withUse } from '../model/volume-copies.ts';
import { isPinnedByVolume } from '../scheduler/placement/demand.ts';
import type { PoolSnapshot } from './agent-cluster.ts';
import { boundDataOn } from './load.ts';
import { groupOf } from './nodes.ts';

type User = Pick<VolumeUse, 'nodeId' | 'serviceId'>;

/**
 * Returns the records of volumes that must be written, so that they show the bind mounts on the disks of a group's machines.
 * A path gets a record of its own, which outlives its service and its node until `berth volume forget` gives it up. If the
 * service also has a named volume, that already keeps the machine, so the path is only noted in the volume's record.
 */
export function volumesWithBindData(
  group: AgentGroup,
  { nodes, work }: Pick<PoolSnapshot, 'nodes' | 'work'>,
): VolumeCopies[] {
  // A group that 0.10.0 declared does not say which paths are on shared storage.
  if (!group.localMounts) return [];
  const stored = new Map(work.volumes.map((volume) => [volume.name, volume]));
  const volumes = new Map(stored);
  for (const node of nodes.filter((one) => groupOf(one) === group.name)) {
    for (const { path, definition } of boundDataOn(node, work, group)) {
      const user = { nodeId: node.nodeId, serviceId: definition.serviceId };
      if (isPinnedByVolume(definition, work.templates.get(definition.template))) {
        for (const [name, volume] of volumes) volumes.set(name, withBindMount(volume, user, path));
      } else {
        volumes.set(path, withUse(volumes.get(path) ?? unknownVolume(path), user));
      }
    }
  }
  return [...volumes.values()].filter((volume) => volume !== stored.get(volume.name));
}

/** Notes the path in a named volume that the service uses on the node. Returns the same object if nothing changes. */
function withBindMount(volume: VolumeCopies, { nodeId, serviceId }: User, path: string): VolumeCopies {
  const use = volume.uses.find((one) => one.nodeId === nodeId && one.serviceId === serviceId);
  if (!use || use.bindMounts?.includes(path) || isBindMount(volume.name)) return volume;
  return {
    ...volume,
    uses: volume.uses.map((one) => (one === use ? { ...use, bindMounts: [...(use.bindMounts ?? []), path] } : one)),
  };
}
