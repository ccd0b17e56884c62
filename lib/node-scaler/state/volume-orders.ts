import type { GroupNodes } from './node-pool.ts';
import type { Group, PoolState } from './observation.ts';
import { countNodesFor } from './packing.ts';
import { volumeZonesIn } from './volume-zones.ts';
import { onlyPods, podsThatNeedNodes, waitingPodsOf } from './waiting-pods.ts';

/**
 * The further machines that each node group of a list needs for the Pending pods whose volumes it is the first to reach.
 * @param parts the node groups that can grow, in order of preference
 */
export function machinesForVolumes(parts: readonly Group[], state: PoolState, pool: GroupNodes): number[] {
  const pods = podsThatNeedNodes(waitingPodsOf(state, pool));
  return parts.map((part) => {
    const own = onlyPods(pods, ({ waiting }) => parts.find((one) => volumeZonesIn(one, waiting)?.length) === part);
    const ready = pool.nodes.filter(({ node, instance = '' }) => node.ready && part.instances.has(instance)).length;
    const starting = Math.max(0, part.desired - ready);
    return Math.max(0, Math.min(countNodesFor(own) - starting, part.max - part.desired));
  });
}
