import { countNodesFor } from '../fit/packing.ts';
import { volumeZonesIn } from '../fit/volume-zones.ts';
import {
  type EquivalentPods,
  onlyPods,
  podsThatNeedNodes,
  type WaitingPod,
  waitingPodsOf,
} from '../fit/waiting-pods.ts';
import { type GroupNodes, missingMachines, overdueParts } from '../state/node-pool.ts';
import type { Group, PoolState } from '../state/observation.ts';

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

/**
 * Sets aside the pods whose volumes need a later group of a list that cannot launch, so that they do not hold up the others.
 * @returns the other pods, and the number of failing machines that still count towards the size of the list
 */
export function withoutFailingOrders(
  waiting: readonly EquivalentPods[],
  state: PoolState,
): { readonly pods: readonly EquivalentPods[]; readonly failing: number } {
  const { group } = state;
  if (group?.parts === undefined) return { pods: waiting, failing: 0 };
  const parts = [...group.parts.values()];
  const [first] = parts;
  const overdue = overdueParts(group, state);
  const failingPartOf = (pod: WaitingPod): Group | undefined => {
    const inZone = parts.filter((part) => volumeZonesIn(part, pod.waiting)?.length);
    const awaited = inZone.find((part) => !overdue.includes(part)) ?? inZone[0];
    return inZone[0] !== first && awaited?.shortage !== undefined ? awaited : undefined;
  };
  const pods = onlyPods(waiting, (pod) => failingPartOf(pod) === undefined);
  // An order can outlast its pods, and must then not keep the first group from growing. Otherwise it may be a fallback,
  // for which the list waits.
  const growsInFirst = pods.length > 0 && first !== undefined && mayLaunchFirst(first, state);
  const neededIn = (part: Group): number => countNodesFor(onlyPods(waiting, (pod) => failingPartOf(pod) === part));
  const failing = parts
    .filter((part) => part.shortage !== undefined && !overdue.includes(part))
    .map((part) => (growsInFirst ? missingMachines(part) : Math.min(missingMachines(part), neededIn(part))));
  return { pods, failing: failing.reduce((sum, machines) => sum + machines, 0) };
}

function mayLaunchFirst(part: Group, { group, spec }: PoolState): boolean {
  const isLeft = group?.parts?.get(spec.rotate?.awayFrom ?? '') === part;
  const isWorking = part.steady && !part.shortage && !part.replacementSuspended?.includes('Launch');
  return isWorking && !isLeft && part.desired < part.max;
}
