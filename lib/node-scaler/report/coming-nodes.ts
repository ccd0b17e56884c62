import { zoneOf } from '../fit/room.ts';
import { mayHaveZonalVolume } from '../fit/volume-zones.ts';
import type { WaitingPod } from '../fit/waiting-pods.ts';
import type { TickPlan } from '../plan/plan.ts';
import { isAwaitedByVolume } from '../plan/successor-nodes.ts';
import { hasLasted } from '../state/annotations.ts';
import { liveMachines, missingMachines, type PoolNode } from '../state/node-pool.ts';
import type { Group, PoolState } from '../state/observation.ts';
import { launchesInSeveralZones, scalingGroupsOf, underfullZones } from '../state/zones.ts';

/** Says that the zone of a Pending pod's volume is about to get a node, so that nobody raises the group's size for it. */

/** Returns a function that says how a pod's zone will get a node, or undefined if nothing is under way for it. */
export function comingNodeTextsIn(state: PoolState, plan: TickPlan): (pod: WaitingPod) => string | undefined {
  if (!launchesInSeveralZones(state.group) || state.spec.paused) return () => undefined;
  const afterDrain = plan.planned.flatMap((one) =>
    one.kind === 'remove' && one.getsSuccessor ? zoneOf(one.node.node) : [],
  );
  const starting = zonesOfStartingMachines(state, plan);
  const released = plan.rebalancing?.released;
  const underfull = scalingGroupsOf(state.group).flatMap(underfullZones);
  return (pod) => {
    const { volumeZones } = pod.waiting;
    const needsOneOf = (zones: readonly string[]) => volumeZones?.some((zone) => zones.includes(zone));
    if (needsOneOf(afterDrain))
      return 'Berth is draining a node there, and Auto Scaling will then launch its successor';
    if (needsOneOf(starting)) return 'A successor or another node is on its way';
    // Ticks stop reading the volumes once the new machine has evened out the zones, so a pod's zone may be unknown.
    if (released === undefined || !(needsOneOf(underfull) ?? mayHaveZonalVolume(pod))) return undefined;
    return `Berth has released machine ${released} from scale-in protection, so that Auto Scaling replaces it with one in the emptiest zone as soon as that has capacity`;
  };
}

/**
 * The zones of the machines that cannot take a waiting pod yet, and are not overdue. A machine whose zone is not known, as
 * before its launch, may start in any.
 */
function zonesOfStartingMachines(state: PoolState, { pool }: TickPlan): readonly string[] {
  const { spec, ledger, now } = state;
  const isComing = (one: PoolNode) => ['joining', 'active'].includes(one.class) && isAwaitedByVolume(one, state);
  const started = pool.nodes.filter((one) => !isComing(one));
  const overdue = ledger.unjoined?.filter(({ since }) => hasLasted(since, spec.joinSeconds, now)) ?? [];
  const others = new Set([...started, ...overdue].map(({ instance }) => instance));
  return scalingGroupsOf(state.group).flatMap((group) => {
    const { launchZones = [], zones } = group;
    if (isAboutToLaunch(group)) return launchZones;
    const starting = liveMachines(group).filter((instance) => !others.has(instance));
    return starting.flatMap((instance) => zones?.ofInstances.get(instance) ?? launchZones);
  });
}

function isAboutToLaunch(group: Group): boolean {
  return missingMachines(group) > 0 && group.shortage === undefined && !group.replacementSuspended?.includes('Launch');
}
