import type { Finding } from '../node-scaler/state/actions.ts';
import { isOnHold } from '../node-scaler/state/annotations.ts';
import type { ObservedNode } from '../node-scaler/state/observation.ts';
import { SCALER } from '../settings/settings.ts';
import { listed } from '../text.ts';
import type { ReadPool } from './agent-cluster.ts';
import type { NodeMark } from './ports.ts';
import { hasRestarted } from './unhealthy.ts';

/** The annotation of a node whose machine was terminated while it held a named volume. Its value is the group's name. */
export const LOST_VOLUME_OF = 'berth/lost-volume-of';

/** True if the node's machine was terminated with a volume, and no user has run `berth volume forget` for it yet. */
export function hasLostVolume({ annotations, nodeId }: NodeMark, read: ReadPool | undefined): boolean {
  return LOST_VOLUME_OF in annotations && read?.volumes.has(nodeId) === true && !read.loads.has(nodeId);
}

export function lostVolumes(group: string, marks: readonly NodeMark[], read: ReadPool): Finding[] {
  const lost = marks.filter((mark) => mark.annotations[LOST_VOLUME_OF] === group && hasLostVolume(mark, read));
  if (lost.length === 0) return [];
  const named = listed(
    lost.map(({ nodeId }) => `${read.volumes.get(nodeId)} on ${nodeId}`),
    SCALER.namesInMessage,
  );
  const message = `volumes were lost with their machines: ${named}. Give each up with \`berth volume forget\`, and restore its backup`;
  return [{ reason: 'VolumeLost', message }];
}

export function volumesAtRisk(nodes: readonly ObservedNode[], read: ReadPool): Finding[] {
  const named = nodes.flatMap((node) => {
    const { announced, name } = node;
    const data = read.loads.get(name)?.data;
    if (announced?.kind !== 'at-risk' || data === undefined || isOnHold(node)) return [];
    return hasRestarted(node, read) ? [] : [`${name} holds ${data}, and has ${announced.what}`];
  });
  if (named.length === 0) return [];
  const message = `${listed(named, SCALER.namesInMessage)}. Back up the volume, and then stop and start the machine in EC2, which keeps its disk. To wait for the maintenance instead, run \`berth scaler hold NODE\``;
  return [{ reason: 'VolumeAtRisk', message }];
}
