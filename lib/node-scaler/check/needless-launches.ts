import type { EpochMs } from '../../time.ts';
import { emptyNodesOf, templateNodesOf } from '../fit/node-templates.ts';
import { findSleepingGroups, isAtZero, type KnownGroup, knownTaintsOf } from '../fit/sleeping-groups.ts';
import { podsIn, podsThatNeedNodes, type WaitingPod } from '../fit/waiting-pods.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import { maxReplicasAt, targetAt } from '../gameservernode/target.ts';
import { planPodDemand } from '../plan/pod-demand.ts';
import type { Warning, WarningsByObject } from '../report/warning.ts';
import { classify } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { asKnownGroup, asPending, type CheckedGroup, targetChangeTimes } from './coming-drains.ts';
import { findSleepingPods, withoutNodes } from './coming-removals.ts';
import { workloadNamesOf } from './workload-names.ts';

/**
 * Warns of a group whose range begins at 0, and that will launch a machine for the pods of a group that opens with it.
 * Ticks do not prevent that launch, because the pods that really need the second group would then start late.
 */

interface Group extends CheckedGroup, Pick<KnownGroup, 'name'> {
  /** True if its pods may keep running all night, so that the morning cannot be forecast for them. */
  readonly mayKeepPods: boolean;
}

/** A time at which a group's range opens at 0, and the groups that open with a floor at the same time. */
interface Opening {
  readonly at: EpochMs;
  readonly withFloor: readonly string[];
  /** The groups that may grow for pods then. */
  readonly withRange: readonly string[];
}

const KINDS_THAT_KEEP_PODS: readonly Warning['kind'][] = ['blocking-budgets', 'marked-pods', 'taken-pods'];

/** @param earlier the results of the other checks */
export function warnOfNeedlessLaunches(
  checked: readonly CheckedGroup[],
  earlier: readonly WarningsByObject[],
  times: CronTimes,
): WarningsByObject {
  const groups = checked.map((group): Group => {
    const warnings = earlier.flatMap((byObject) => byObject.get(group.object) ?? []);
    const isKept = warnings.some(({ kind }) => KINDS_THAT_KEEP_PODS.includes(kind));
    return { ...asKnownGroup(group), mayKeepPods: isKept || group.spec.paused || group.deleting === true };
  });
  const mornings = new Map<EpochMs, readonly PoolState[]>();
  const warningsOf = (group: Group, index: number): Warning[] => {
    const opening = hasTaint(group) ? undefined : findSharedOpening(group, groups, times);
    if (opening === undefined) return [];
    const states = mornings.get(opening.at) ?? forecastStates(groups, opening.at, times);
    mornings.set(opening.at, states);
    return warnOfLaunch(states[index] as PoolState, opening, times);
  };
  return new Map(groups.map((group, index) => [group.object, warningsOf(group, index)]));
}

function warnOfLaunch(morning: PoolState, { withFloor, withRange }: Opening, times: CronTimes): Warning[] {
  const pods = podsToLaunchFor(morning, times);
  const homes = (morning.sleeping ?? []).filter(
    ({ object, wouldRun }) => withFloor.includes(object) && pods.some(wouldRun),
  );
  // A pod that none of those groups could run needs the machine anyway.
  if (pods.length === 0 || !pods.every((pod) => homes.some(({ wouldRun }) => wouldRun(pod)))) return [];
  const names = homes.map(({ object }) => object).join(' or ');
  const message = `each morning, this group will launch machines for pods that ${names} could run: ${workloadNamesOf(pods)}`;
  const taint =
    morning.spec.provider === 'eks'
      ? 'taint it, and give its own pods a toleration and a nodeSelector'
      : 'taint it, list the taint in config.taints, and give its own pods a toleration and a nodeSelector, which still leaves an empty machine for a quarter of an hour';
  // The oldest group takes all growth, so a later start would not keep it from the pods of a group with a range.
  const alternative = homes.some(({ object }) => withRange.includes(object))
    ? `delete its object and apply it again during its hours, so that ${names} is older and grows first`
    : 'open it ten minutes later';
  const fix = `Unless it is there for overflow, ${taint}. Or ${alternative} (docs/several-groups.md)`;
  return [{ kind: 'needless-launch', message, fix }];
}

function hasTaint(group: Group): boolean {
  const nodes = group.pool.nodes.map(({ node }) => node);
  const ofNodes = emptyNodesOf(group, nodes).flatMap(({ taints }) => taints);
  return [...knownTaintsOf(group), ...ofNodes].some(({ effect }) => effect !== 'PreferNoSchedule');
}

function findSharedOpening(group: Group, groups: readonly Group[], times: CronTimes): Opening | undefined {
  const opensAt = (one: Group, at: EpochMs): boolean =>
    !one.mayKeepPods && isAtZero(one, justBefore(at), times) && !isAtZero(one, at, times);
  const hasFloor = ({ spec }: Group, at: EpochMs): boolean => targetAt(spec, at, times).replicas > 0;
  for (const at of targetChangeTimes(group, group.now, times)) {
    if (at === group.now || hasFloor(group, at) || !opensAt(group, at)) continue;
    const withFloor = groups.filter((one) => hasFloor(one, at) && opensAt(one, at)).map(({ name }) => name);
    if (withFloor.length === 0) continue;
    const withRange = groups.filter(({ spec }) => maxReplicasAt(spec, at, times) !== undefined).map(({ name }) => name);
    return { at, withFloor, withRange };
  }
  return undefined;
}

function justBefore(at: EpochMs): EpochMs {
  return (at - 1) as EpochMs;
}

/** What each group's tick will see at that time: the groups that were at zero have no nodes, and their pods are Pending. */
function forecastStates(groups: readonly Group[], at: EpochMs, times: CronTimes): PoolState[] {
  const present = groups[0] as Group;
  const asleep = groups.filter((one) => isAtZero(one, justBefore(at), times));
  const emptied = asleep.filter(({ mayKeepPods }) => !mayKeepPods);
  // A group that is at zero now, but not then, will have taken the pods that it can run.
  const nightGroups = (present.sleeping ?? []).filter(
    ({ object, isWaking }) => !isWaking && !asleep.some(({ name }) => name === object),
  );
  const pending = [...findSleepingPods(emptied)]
    .filter(({ ownerKind }) => ownerKind !== undefined)
    .map((pod) => asPending(pod, present.now))
    .filter((pod) => !nightGroups.some(({ wouldRun }) => wouldRun(pod)));
  const removed = emptied.flatMap(({ pool }) => pool.nodes);
  const snapshot = { ...withoutNodes(present.snapshot, removed), pods: pending };
  const later = groups.map((one) => (asleep.includes(one) ? afterSleep(one, at) : one));
  const sleeping = findSleepingGroups(later, at, times);
  const states = later.map((one) => ({ ...one, snapshot, sleeping, now: at }));
  return states.map((one, index) => ({ ...one, olderWithMaxReplicas: states.slice(0, index) }));
}

/** A group remembers only its zones and its last node over a night. A shortage of today is assumed to have ended. */
function afterSleep(sleeper: Group, at: EpochMs): Group {
  const { group, memory, pool } = sleeper;
  const [node] = emptyNodesOf(sleeper, templateNodesOf(pool).slice(0, 1));
  return {
    ...sleeper,
    group: group && { ...group, outOfCapacity: undefined },
    memory: { zones: memory?.zones, asleep: { at: justBefore(at), node } },
  };
}

function podsToLaunchFor(state: PoolState, times: CronTimes): WaitingPod[] {
  const demand = planPodDemand(targetAt(state.spec, state.now, times), state, classify(state), times);
  if (demand === undefined || demand.target.replicas === 0) return [];
  return podsIn(podsThatNeedNodes(demand.waiting)).filter((pod) => !demand.leftToOlderGroups.has(pod));
}
