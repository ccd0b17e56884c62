import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import { mayHaveZonalVolume, volumeZonesIn } from '../fit/volume-zones.ts';
import { type EquivalentPods, podsIn, podsThatNeedNodes, type WaitingPod, waitingPodsOf } from '../fit/waiting-pods.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import { GroupHours } from '../gameservernode/group-hours.ts';
import { maxReplicasAt } from '../gameservernode/target.ts';
import { hasLasted } from '../state/annotations.ts';
import { classify, nodesOf } from '../state/node-pool.ts';
import type { Group, PoolState } from '../state/observation.ts';
import { perSnapshot } from '../state/per-snapshot.ts';
import { findGivenUpPods, mayNeedZone } from './pod-rounds.ts';
import { withinSpread } from './spread-share.ts';
import { findSkippedZones } from './zone-probes.ts';

/** Decides how long a group leaves Pending pods to the older groups that could run them too. */

/** An older group that can still grow. */
interface OlderGroup {
  readonly state: PoolState;
  /** The Pending pods that it grows for, and those of them that their spread allows in its zones. */
  readonly pods: ReadonlySet<WaitingPod>;
  readonly share: ReadonlySet<WaitingPod>;
  /** The pods for which it only tries a zone now and then. */
  readonly probed: ReadonlySet<WaitingPod>;
  readonly skippedZones: readonly string[];
}

const cacheOf = perSnapshot((): { groups: Map<string, OlderGroup[]>; hours?: GroupHours } => ({ groups: new Map() }));

/** Finds the Pending pods for which this group adds no nodes yet, because an older one does. */
export function findPodsOfOlderGroups(waiting: EquivalentPods[], state: PoolState, times: CronTimes): Set<WaitingPod> {
  const { group, memory, now } = state;
  if (waiting.length === 0) return new Set();
  const { olderGroups, hours } = olderGroupsOf(state, times);
  const isLeftTo = (older: OlderGroup, pod: WaitingPod): boolean => {
    const isInOtherZones = group?.launchZones?.every((zone) => !older.state.group?.launchZones?.includes(zone));
    if (!(isInOtherZones ? older.share : older.pods).has(pod)) return false;
    const seconds = Math.min(secondsToWait(pod, older, state, hours), state.spec.joinSeconds);
    return seconds > 0 && ![pod.waiting.since, memory?.podsWaitSince].every((at) => hasLasted(at, seconds, now));
  };
  return new Set(podsIn(waiting).filter((pod) => olderGroups.some((older) => isLeftTo(older, pod))));
}

/** True if older groups that stay up longer still try a zone for all these pods. This group would put them to sleep. */
export function areProbedByOlderGroups(pods: ReadonlySet<WaitingPod>, state: PoolState, times: CronTimes): boolean {
  const { olderGroups, hours } = olderGroupsOf(state, times);
  return [...pods].every((pod) =>
    olderGroups.some((older) => older.probed.has(pod) && hours.sleepsBefore(state.spec, older.state.spec)),
  );
}

function olderGroupsOf(state: PoolState, times: CronTimes): { olderGroups: OlderGroup[]; hours: GroupHours } {
  const { olderWithMaxReplicas = [], snapshot, now } = state;
  const cache = cacheOf(snapshot);
  cache.hours ??= new GroupHours(now, times);
  const olderGroups = olderWithMaxReplicas.flatMap((older) => {
    const found = cache.groups.get(older.object) ?? ifGrowing({ ...state, ...older }, times);
    cache.groups.set(older.object, found);
    return found;
  });
  return { olderGroups, hours: cache.hours };
}

function ifGrowing(state: PoolState, times: CronTimes): OlderGroup[] {
  const maxNodes = maxReplicasAt(state.spec, state.now, times);
  if (maxNodes === undefined || state.spec.paused) return [];
  const pool = classify(state);
  const isFull = nodesOf(pool, 'active').length >= Math.min(maxNodes, state.group?.max ?? maxNodes);
  if (isFull) return [];
  const waiting = podsThatNeedNodes(waitingPodsOf(state, pool));
  const givenUp = state.memory?.podDemand?.givenUp;
  const givenUpPods = findGivenUpPods(givenUp, waiting);
  const probed = givenUp?.probe ? givenUpPods : new Set<WaitingPod>();
  const stillTried = (some: EquivalentPods[]): Set<WaitingPod> =>
    new Set(podsIn(some).filter((pod) => !givenUpPods.has(pod)));
  const skippedZones = findSkippedZones(podsIn(waiting), state, pool);
  return [{ state, pods: stillTried(waiting), share: stillTried(withinSpread(waiting, state)), probed, skippedZones }];
}

/** A shortage shortens the wait only for a group on which the pod would keep its hours. */
function secondsToWait(pod: WaitingPod, older: OlderGroup, { spec, group }: PoolState, hours: GroupHours): number {
  const keepsHours = (): boolean => hours.keepsHoursOf(older.state.spec, spec);
  // An object that lists several node groups is never `outOfCapacity`, because it falls back to its own next group.
  if (older.state.group?.outOfCapacity && keepsHours()) {
    // If both groups sleep tonight, the pods return in the morning, so there is no reason to wait.
    return hours.secondsUntilSleep(spec) <= SCALER.sleepsSoonSeconds ? 0 : SCALER.briefShortageSeconds;
  }
  if (!mayMissZone(pod, older.state.group)) return spec.joinSeconds;
  return isDelayedByShortage(pod, older, group) && !keepsHours() ? spec.joinSeconds : SCALER.wrongZoneSeconds;
}

/** True if a pod may need a zone in which an older group's next machine will not start. */
function mayMissZone(pod: WaitingPod, older: Group | undefined): boolean {
  if (older?.shortage !== undefined) return mayNeedZone(pod);
  if (older?.launchZones?.every((zone) => pod.waiting.volumeZones?.includes(zone))) return false;
  return mayNeedZone({ ...pod, hasClaim: mayHaveZonalVolume(pod) });
}

/** True if the older group has every zone in which `own` could run a pod, but has lacked capacity while the pod waited. */
function isDelayedByShortage(pod: WaitingPod, { state, skippedZones }: OlderGroup, own: Group | undefined): boolean {
  const zones = volumeZonesIn(own, pod.waiting) ?? own?.launchZones;
  const hasZones = zones?.every((zone) => state.group?.launchZones?.includes(zone)) === true;
  if (!hasZones && !pod.waiting.volumesFitAnyZone) return false;
  return (lastShortageOf(state) ?? 0) >= pod.waiting.since || skippedZones.some((zone) => zones?.includes(zone));
}

/** When AWS last had no capacity for a group, or for one that it lists. */
export function lastShortageOf({ group, memory, now }: PoolState): EpochMs | undefined {
  const isShort = [group, ...(group?.parts?.values() ?? [])].some((one) => one?.outOfCapacity);
  return isShort ? now : memory?.podDemand?.shortAt;
}
