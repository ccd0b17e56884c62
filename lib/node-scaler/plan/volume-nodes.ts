import { fits, occupy, podsByNodeIn, type Room, roomOn, zoneOf } from '../fit/room.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { ClusterSnapshot, ObservedPod } from '../state/observation.ts';

/**
 * Finds the draining nodes without which a pod with a volume would stay Pending, because it fits on no active node of
 * its zone, and on none that comes back earlier.
 * @param draining in the order in which they would come back
 */
export function findNeededForVolumes(
  draining: readonly PoolNode[],
  active: readonly PoolNode[],
  snapshot: ClusterSnapshot,
): Set<PoolNode> {
  const roomsByZone = new Map<string, Room[]>();
  const roomsBeside = ({ node }: PoolNode): Room[] => roomsByZone.get(zoneOf(node)) ?? [];
  const keep = (poolNode: PoolNode): void => {
    const { node } = poolNode;
    roomsByZone.set(zoneOf(node), [roomOn(node, podsByNodeIn(snapshot).get(node.name)), ...roomsBeside(poolNode)]);
  };
  for (const poolNode of active) keep(poolNode);
  const needed = new Set<PoolNode>();
  for (const poolNode of draining) {
    const withVolumes = (poolNode.plainPods ?? []).filter(({ hasClaim }) => hasClaim);
    if (!withVolumes.every((pod) => reserveRoom(pod, roomsBeside(poolNode)))) needed.add(poolNode);
    // A node whose volumes can move loses its place in the order, so later ones must not count on its room.
    if (withVolumes.length === 0 || needed.has(poolNode)) keep(poolNode);
  }
  return needed;
}

/** Takes room for a pod from the first of `rooms` that has enough. Returns false if none has. */
function reserveRoom(pod: ObservedPod, rooms: readonly Room[]): boolean {
  const room = rooms.find((one) => fits(pod, one));
  if (room !== undefined) occupy(room, pod, 1);
  return room !== undefined;
}
