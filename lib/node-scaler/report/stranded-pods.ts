import { countedNoun } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import { asksForZero } from '../gameservernode/asked-sizes.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import { isShared } from '../gameservernode/shared-spec.ts';
import { clamp, maxReplicasAt, nextTransition, type Target, targetAt } from '../gameservernode/target.ts';
import { goingOf } from '../plan/drain.ts';
import { Relocation } from '../plan/relocation.ts';
import { planDown } from '../plan/scale-down.ts';
import { type GroupNodes, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { ClusterSnapshot, ObservedPod, PoolState } from '../state/observation.ts';
import { mayRunOn } from '../state/pod-fit.ts';
import { isWork, namesOf } from '../state/sessions.ts';
import { findOwner, isAtZero, type KnownGroup } from '../state/sleeping-groups.ts';
import { identityOf } from '../state/steps.ts';
import { isCritical } from '../state/workloads.ts';
import type { CheckedGroup } from './coming-drains.ts';
import type { Warning } from './warning.ts';

/** Finds the pods that a coming shrink would leave without a node. Only a dry tick does this. */

/** Enough for a night that comes in stages. */
const CHANGES_AHEAD = 4;

/** Warns of a fixed size above zero. */
export function warnOfStrandedPods(
  state: PoolState,
  pool: GroupNodes,
  objects: readonly KnownGroup[],
  times: CronTimes,
): Warning[] {
  const { spec, group, karpenter } = state;
  if (karpenter || isShared(spec) || spec.buffer) return [];
  let at: EpochMs | undefined = state.now;
  for (let changes = 0; at !== undefined && changes <= CHANGES_AHEAD; changes++) {
    const moment: EpochMs = at;
    const [target, most] = [targetAt(spec, moment, times), maxReplicasAt(spec, moment, times)];
    const size = clamp(Math.max(target.replicas, most ?? 0), group).replicas;
    const shrinks = target.replicas > 0 && size < nodesOf(pool, 'active').length;
    const pods = shrinks
      ? findStranded(
          state,
          pool,
          size,
          objects.filter((one) => isAtZero(one, moment, times)),
        )
      : [];
    if (pods.length > 0) {
      const advice = most === undefined ? adviceForFixedSize(target) : 'raise maxReplicas';
      const message = `when the group shrinks to ${countedNoun(size, 'node')}, ${countedNoun(pods.length, 'pod')} of today will be evicted and find no node: ${namesOf(oneOfEachFirst(pods))}`;
      const fix = `Unless the load falls by then, ${advice} (docs/node-groups.md#a-group-that-only-shrinks)`;
      return [{ kind: 'stranded-pods', message, fix }];
    }
    at = nextTransition(spec, moment, times)?.at;
  }
  return [];
}

function adviceForFixedSize({ source }: Target): string {
  if (source === 'override') return 'raise the override';
  const where = source === 'schedule' ? 'both in that schedule and beside spec.replicas' : 'beside spec.replicas';
  return `set maxReplicas ${where}, so that the group shrinks only as far as its pods allow`;
}

/** The pods that will have no node while all groups that close have a target of 0. */
export function findSleepingPods(groups: readonly CheckedGroup[]): Set<ObservedPod> {
  const leaving = groups
    .filter(({ spec, now }) => asksForZero(spec, now) && !spec.buffer)
    .flatMap((one) => (one.group?.min ? nodesToRemove(one, one.pool, one.group.min) : one.pool.nodes));
  const snapshot = groups[0]?.snapshot;
  if (snapshot === undefined) return new Set();
  const remaining = without(snapshot, leaving);
  const mayPreempt = (pod: ObservedPod): boolean =>
    isCritical(pod) && remaining.nodes.some((node) => mayRunOn(node, pod.constraints));
  return new Set(strandedBy(leaving, remaining).filter((pod) => !mayPreempt(pod)));
}

function findStranded(state: PoolState, pool: GroupNodes, size: number, asleep: readonly KnownGroup[]): ObservedPod[] {
  const awake = state.snapshot.nodes.filter((node) => findOwner(asleep, node) === undefined);
  const leaving = nodesToRemove(state, pool, size);
  return strandedBy(leaving, without({ ...state.snapshot, nodes: awake }, leaving));
}

function nodesToRemove(state: PoolState, pool: GroupNodes, size: number): PoolNode[] {
  const spec = { ...state.spec, maxNodesDownPerTick: undefined };
  const { planned } = planDown({ ...state, spec }, pool, size);
  return [...goingOf(pool), ...planned.flatMap((one) => (one.kind === 'cordon' ? one.node : []))];
}

function without(snapshot: ClusterSnapshot, leaving: readonly PoolNode[]): ClusterSnapshot {
  const names = new Set(leaving.map(({ node }) => node.name));
  return { ...snapshot, nodes: snapshot.nodes.filter(({ name }) => !names.has(name)) };
}

/** Work ends by itself, and a pod with a negative priority gives its room to others. */
function strandedBy(leaving: readonly PoolNode[], remaining: ClusterSnapshot): ObservedPod[] {
  const relocation = new Relocation(remaining, [], (pod) => isWork(pod) || (pod.priority ?? 0) < 0);
  return leaving.flatMap((one) => relocation.remove(one));
}

/** A message names only the first pods, and the replicas of one service must not hide a database. */
function oneOfEachFirst(pods: readonly ObservedPod[]): ObservedPod[] {
  const ofEach = new Map(pods.map((pod) => [identityOf(pod), pod])).values();
  return [...new Set([...pods.filter(({ hasClaim }) => hasClaim), ...ofEach, ...pods])];
}
