import type { Finding } from '../node-scaler/state/actions.ts';
import { isOnHold } from '../node-scaler/state/annotations.ts';
import type { ObservedNode } from '../node-scaler/state/observation.ts';
import { SCALER } from '../settings/settings.ts';
import { listed } from '../text.ts';
import type { PoolSnapshot } from './agent-cluster.ts';
import type { NodeMark } from './ports.ts';
import { hasRestarted } from './unhealthy.ts';

/** The annotation of a node whose machine was terminated while it held a named volume. Its value is the group's name. */
export const LOST_VOLUME_ANNOTATION = 'berth/lost-volume-of';

/** True if the node's machine was terminated with a volume, and no user has run `berth volume forget` for it yet. */
export function hasLostVolume({ annotations, nodeId }: NodeMark, poolSnapshot: PoolSnapshot | undefined): boolean {
  return (
    LOST_VOLUME_ANNOTATION in annotations &&
    poolSnapshot?.volumes.has(nodeId) === true &&
    !poolSnapshot.loads.has(nodeId)
  );
}

export function lostVolumes(group: string, marks: readonly NodeMark[], poolSnapshot: PoolSnapshot): Finding[] {
  const lost = marks.filter(
    (mark) => mark.annotations[LOST_VOLUME_ANNOTATION] === group && hasLostVolume(mark, poolSnapshot),
  );
  if (lost.length === 0) return [];
  const named = listed(
    lost.map(({ nodeId }) => `${poolSnapshot.volumes.get(nodeId)} on ${nodeId}`),
    SCALER.namesInMessage,
  );
  const message = `volumes were lost with their machines: ${named}. Give each up with \`berth volume forget\`, and restore its backup`;
  return [{ reason: 'VolumeLost', message }];
}

export function volumesAtRisk(nodes: readonly ObservedNode[], poolSnapshot: PoolSnapshot): Finding[] {
  const named = nodes.flatMap((node) => {
    const { announced, name } = node;
    const data = poolSnapshot.loads.get(name)?.data;
    if (announced?.kind !== 'at-risk' || data === undefined || isOnHold(node)) return [];
    return hasRestarted(node, poolSnapshot) ? [] : [`${name} holds ${data}, and has ${announced.what}`];
  });
  if (named.length === 0) return [];
  const message = `${listed(named, SCALER.namesInMessage)}. Back up the volume, and then stop and start the machine in EC2, which keeps its disk. To wait for the maintenance instead, run \`berth scaler hold NODE\``;
  return [{ reason: 'VolumeAtRisk', message }];
}
