import { asksForZero } from '../gameservernode/asked-sizes.ts';
import { goingOf } from '../plan/drain.ts';
import { Relocation } from '../plan/relocation.ts';
import { planDown } from '../plan/scale-down.ts';
import { nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { ClusterSnapshot, ObservedPod } from '../state/observation.ts';
import { mayRunOn } from '../state/pod-fit.ts';
import { isWork } from '../state/sessions.ts';
import { findOwner, type KnownGroup } from '../state/sleeping-groups.ts';
import { isCritical } from '../state/workloads.ts';
import type { CheckedGroup } from './coming-drains.ts';

/** Foresees which nodes a shrink will remove, and which pods then have no place. Only a dry tick does this. */

export interface NightForecast {
  readonly snapshot: ClusterSnapshot;
  /** The result of `findSleepingPods`. */
  readonly sleeping: ReadonlySet<ObservedPod>;
}

/** The pods that will have no node while all groups that close have a target of 0. */
export function findSleepingPods(groups: readonly CheckedGroup[]): Set<ObservedPod> {
  const leaving = groups
    .filter(({ spec, now }) => asksForZero(spec, now) && !spec.buffer)
    .flatMap((one) => (one.group?.min ? nodesToRemove(one, one.group.min) : one.pool.nodes));
  const snapshot = groups[0]?.snapshot;
  if (snapshot === undefined) return new Set();
  const remaining = without(snapshot, leaving);
  const mayPreempt = (pod: ObservedPod): boolean =>
    isCritical(pod) && remaining.nodes.some((node) => mayRunOn(node, pod.constraints));
  return new Set(strandedBy(leaving, remaining).filter((pod) => !mayPreempt(pod)));
}

export function findStranded(state: CheckedGroup, size: number, asleep: readonly KnownGroup[]): ObservedPod[] {
  const awake = state.snapshot.nodes.filter((node) => findOwner(asleep, node) === undefined);
  const leaving = nodesToRemove(state, size);
  return strandedBy(leaving, without({ ...state.snapshot, nodes: awake }, leaving));
}

/** True if a shrink would choose one of the `stuck` nodes, and too few others can go instead without stranding a pod. */
export function lacksStandIns(group: CheckedGroup, size: number, stuck: ReadonlySet<string | undefined>): boolean {
  if (!nodesToRemove(group, size).some(({ node }) => stuck.has(node.name))) return false;
  const relocation = new Relocation(group.snapshot, [], givesWay);
  let kept = 0;
  for (const one of nodesOf(group.pool, 'active')) {
    if (relocation.isExhausted) return false;
    if (stuck.has(one.node.name) || relocation.strandedOn(one) !== undefined) kept += 1;
    else relocation.remove(one);
  }
  return kept > size;
}

function nodesToRemove({ pool, ...state }: CheckedGroup, size: number): PoolNode[] {
  const spec = { ...state.spec, maxNodesDownPerTick: undefined };
  const { planned } = planDown({ ...state, spec }, pool, size);
  return [...goingOf(pool), ...planned.flatMap((one) => (one.kind === 'cordon' ? one.node : []))];
}

function without(snapshot: ClusterSnapshot, leaving: readonly PoolNode[]): ClusterSnapshot {
  const names = new Set(leaving.map(({ node }) => node.name));
  return { ...snapshot, nodes: snapshot.nodes.filter(({ name }) => !names.has(name)) };
}

/** Work ends by itself, and a pod with a negative priority gives its room to others. */
function givesWay(pod: ObservedPod): boolean {
  return isWork(pod) || (pod.priority ?? 0) < 0;
}

function strandedBy(leaving: readonly PoolNode[], remaining: ClusterSnapshot): ObservedPod[] {
  const relocation = new Relocation(remaining, [], givesWay);
  return leaving.flatMap((one) => relocation.remove(one));
}
