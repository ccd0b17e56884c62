import type { EpochMs } from '../../time.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import { targetAt } from '../gameservernode/target.ts';
import { planPodDemand, podsThatNeedNodes } from '../plan/pod-demand.ts';
import type { Warning, WarningsByObject } from '../report/warning.ts';
import { classify } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { emptyNodesOf } from '../state/places.ts';
import { findSleepingGroups, isAtZero, type KnownGroup, knownTaintsOf } from '../state/sleeping-groups.ts';
import { podsIn, templateNodesOf, type WaitingPod } from '../state/waiting-pods.ts';
import { asKnownGroup, asPending, type CheckedGroup, targetChangeTimes } from './coming-drains.ts';
import { findSleepingPods, withoutNodes } from './coming-removals.ts';
import { workloadNamesOf } from './workload-names.ts';

/**
 * Warns of a group whose range begins at 0, and that will launch a machine for the pods of a group that opens with it.
 * Ticks do not prevent that launch, because the pods that really need the second group would then start late.
 */

type Group = CheckedGroup & KnownGroup;

/** A time at which a group's range opens at 0, and the groups that open with a floor at the same time. */
interface Opening {
  readonly at: EpochMs;
  readonly withFloor: readonly string[];
}

export function warnOfNeedlessLaunches(checked: readonly CheckedGroup[], times: CronTimes): WarningsByObject {
  // A paused group neither sleeps nor grows.
  const groups = checked.filter(({ spec, deleting }) => !spec.paused && !deleting).map(asKnownGroup);
  return new Map(groups.map((group) => [group.object, warnOf(group, groups, times)]));
}

function warnOf(group: Group, groups: readonly Group[], times: CronTimes): Warning[] {
  const opening = hasTaint(group) ? undefined : findSharedOpening(group, groups, times);
  if (opening === undefined) return [];
  const morning = forecastState(group, groups, opening.at, times);
  const pods = podsToLaunchFor(morning, times);
  const homes = (morning.sleeping ?? []).filter(
    ({ object, wouldRun }) => opening.withFloor.includes(object) && pods.some(wouldRun),
  );
  // A pod that none of those groups could run needs the machine anyway.
  if (pods.length === 0 || !pods.every((pod) => homes.some(({ wouldRun }) => wouldRun(pod)))) return [];
  const names = homes.map(({ object }) => object).join(' or ');
  const message = `this group has no taint and opens at the same time as ${names}, so it will launch a machine for Pending pods that could run there, and may keep it all day: ${workloadNamesOf(pods)}`;
  const exception =
    group.spec.provider === 'eks'
      ? 'if a Pending pod tolerates every taint'
      : 'that stays empty for about a quarter of an hour';
  const fix = `That is intended if this group is there for overflow. Otherwise taint it: its own pods then need a toleration, and it still launches a machine ${exception}. Or open it ten minutes later: its own pods then start later. So do pods that do not fit on the scheduled replicas of ${names}, and this group still grows for those (docs/reference/node-groups.md#pods-that-wait)`;
  return [{ kind: 'needless-launch', message, fix }];
}

function hasTaint(group: Group): boolean {
  const ofNodes = emptyNodesOf(group, templateNodesOf(group.pool)).flatMap(({ taints }) => taints);
  return [...knownTaintsOf(group), ...ofNodes].some(({ effect }) => effect !== 'PreferNoSchedule');
}

function findSharedOpening(group: Group, groups: readonly Group[], times: CronTimes): Opening | undefined {
  const opensAt = (one: Group, at: EpochMs): boolean =>
    isAtZero(one, justBefore(at), times) && !isAtZero(one, at, times);
  const hasFloor = ({ spec }: Group, at: EpochMs): boolean => targetAt(spec, at, times).replicas > 0;
  for (const at of targetChangeTimes(group, group.now, times)) {
    if (at === group.now || hasFloor(group, at) || !opensAt(group, at)) continue;
    const withFloor = groups.filter((one) => hasFloor(one, at) && opensAt(one, at)).map(({ name }) => name);
    if (withFloor.length > 0) return { at, withFloor };
  }
  return undefined;
}

function justBefore(at: EpochMs): EpochMs {
  return (at - 1) as EpochMs;
}

/** What a group's tick will see at that time: the groups that were at zero have no nodes, and their pods are Pending. */
function forecastState(group: Group, groups: readonly Group[], at: EpochMs, times: CronTimes): PoolState {
  const asleep = groups.filter((one) => isAtZero(one, justBefore(at), times));
  // A group that is at zero now, but not then, will have taken the pods that it can run.
  const nightGroups = (group.sleeping ?? []).filter(
    ({ object, isWaking }) => !isWaking && !asleep.some(({ name }) => name === object),
  );
  const pending = [...findSleepingPods(asleep)]
    .filter(({ ownerKind }) => ownerKind !== undefined)
    .map((pod) => asPending(pod, group.now))
    .filter((pod) => !nightGroups.some(({ wouldRun }) => wouldRun(pod)));
  const remaining = withoutNodes(
    group.snapshot,
    asleep.flatMap(({ pool }) => pool.nodes),
  );
  const snapshot = { ...remaining, pods: pending };
  const later = groups.map((one) => ({ ...(asleep.includes(one) ? afterSleep(one, at) : one), snapshot, now: at }));
  const sleeping = findSleepingGroups(later, at, times);
  const older = later.slice(0, groups.indexOf(group)).map((one) => ({ ...one, sleeping }));
  return { ...afterSleep(group, at), snapshot, now: at, sleeping, olderWithMaxReplicas: older };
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
