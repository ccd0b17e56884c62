import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import { mayRunOn } from '../fit/pod-fit.ts';
import { fits, hasRoomOn, podsByNodeIn, roomOn, uncordoned } from '../fit/room.ts';
import { findSleepingGroupFor, isExpendable, podsIn, unschedulableIn, type WaitingPod } from '../fit/waiting-pods.ts';
import { hasLasted } from '../state/annotations.ts';
import type { StepMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { ObservedPod, PoolState } from '../state/observation.ts';
import { refusalsOf } from '../state/refusals.ts';
import { hasOnlyEvictablePods, wouldLoseWork } from '../state/sessions.ts';
import { isInShrinkStep, podsOf, replacementKeyOf, workloadsMovingFrom, workloadsNotYetMoved } from '../state/steps.ts';
import { mayBeUncordoned } from './scale-up.ts';

/** Cancels shrink steps whose pods could not be moved, and records which workloads to leave alone for a while. */

/** The nodes to uncordon, each with the reason. */
export type NodesToUncordon = ReadonlyMap<PoolNode, string>;

export interface StepReview {
  readonly toUncordon: NodesToUncordon;
  readonly memory: StepMemory;
}

export function nodesInSteps(pool: GroupNodes): PoolNode[] {
  return nodesOf(pool, 'draining').filter(({ node }) => isInShrinkStep(node));
}

/**
 * True if a shrink step has to wait for this pod's replacement. That always holds for a pod with a volume, and for
 * others unless they are terminating, expendable, or unready although they started at least `evictionSeconds` ago.
 */
export function mustBeRescheduled(pod: ObservedPod, state: PoolState): boolean {
  if (pod.hasClaim) return true;
  const isBroken = !pod.ready && hasLasted(pod.startedAt, state.spec.evictionSeconds, state.now);
  return !pod.deleting && !isExpendable(pod) && !isBroken;
}

/**
 * The nodes to uncordon because the group has changed to a fixed size before their shrink step has moved their pods.
 */
export function unfinishedSteps(state: PoolState, pool: GroupNodes): NodesToUncordon {
  const unfinished = nodesInSteps(pool).filter(
    (one) => mayBeUncordoned(one, state) && workloadsNotYetMoved(one.node, state.snapshot).length > 0,
  );
  return new Map(unfinished.map((one) => [one, 'the group no longer follows its pods']));
}

/**
 * Finds the shrink steps to cancel, and updates the stored unmovable workloads and cooldown.
 * @param podsNeedNodes true if Pending pods need more nodes
 */
export function reviewSteps(state: PoolState, pool: GroupNodes, podsNeedNodes: boolean): StepReview {
  const { snapshot, now } = state;
  const before = state.memory?.podDemand?.steps;
  const known = (before?.unmovable ?? []).filter(({ at }) => !hasLasted(at, SCALER.unmovableSeconds, now));
  const knownWorkloads = new Set(known.map(({ workload }) => workload));
  const nodes = nodesInSteps(pool).filter((one) => mayBeUncordoned(one, state));
  const began = Math.max(...nodes.map(({ cordonedAt = now }) => cordonedAt));
  const latestStep = nodes.filter(({ cordonedAt = now }) => began - cordonedAt < SCALER.tickSeconds * 1000);

  const unscheduled = findUnscheduledPods(latestStep, knownWorkloads, state);
  // If a pod is Pending although a node has room, it has a constraint that Berth does not model, such as anti-affinity.
  const failed = new Set(unscheduled.filter((pod) => isPendingDespiteRoom(pod, pool, state)).map(replacementKeyOf));
  const toUncordon = new Map<PoolNode, string>();
  for (const poolNode of nodes) {
    const stuck = findStuckWorkloads(poolNode, state);
    for (const workload of stuck) failed.add(workload);
    if (stuck.length > 0) toUncordon.set(poolNode, `${stuck[0]} could not be moved`);
    else if (unscheduled[0] && latestStep.includes(poolNode))
      toUncordon.set(poolNode, `a pod of ${replacementKeyOf(unscheduled[0])} has no node`);
    else if (hasUnexpectedPod(poolNode, state)) toUncordon.set(poolNode, 'a new pod has started on it');
  }

  const newlyUnmovable = [...failed].filter((workload) => !knownWorkloads.has(workload));
  // No cooldown is needed if a particular workload explains the failure, because nodes without it can still be drained.
  const isExplained = newlyUnmovable.some((workload) => podsOf(workload, snapshot).length > 0);
  const needsCooldown = !isExplained && (podsNeedNodes || toUncordon.size > 0);
  const moved = new Set([...(before?.starting ?? []), ...nodes.flatMap(({ node }) => workloadsMovingFrom(node))]);
  const starting = [...moved].filter((workload) => podsOf(workload, snapshot).some(({ ready }) => !ready));
  const memory = {
    unmovable: [...known, ...newlyUnmovable.map((workload) => ({ workload, at: now }))].slice(
      -SCALER.refusalsRemembered,
    ),
    starting: starting.slice(0, SCALER.refusalsRemembered),
    rest: needsCooldown ? nextCooldown(before?.rest, now) : before?.rest,
  };
  return { toUncordon, memory };
}

/**
 * One Pending pod of each workload that the shrink step may have left without a node, however briefly. Workloads of
 * other nodes that are known to be unmovable do not count, or a broken CronJob would cancel every step.
 */
function findUnscheduledPods(
  step: readonly PoolNode[],
  unmovable: ReadonlySet<string>,
  state: PoolState,
): WaitingPod[] {
  if (step.length === 0) return [];
  const moving = new Set(step.flatMap(({ node }) => workloadsMovingFrom(node)));
  const began = Math.min(...step.map(({ cordonedAt = state.now }) => cordonedAt));
  const waiting = podsIn(unschedulableIn(state.snapshot)).filter(
    (pod) => moving.has(replacementKeyOf(pod)) || (pod.waiting.since >= began && !unmovable.has(replacementKeyOf(pod))),
  );
  const wouldRunHere = (pod: WaitingPod): boolean =>
    !isExpendable(pod) &&
    step.some(({ node }) => mayRunOn(uncordoned(node), pod.waiting) && fits(pod, roomOn(node))) &&
    findSleepingGroupFor(state, pod) === undefined;
  const byWorkload = new Map(waiting.map((pod) => [replacementKeyOf(pod), pod]));
  return [...byWorkload].flatMap(([workload, pod]) => (moving.has(workload) || wouldRunHere(pod) ? [pod] : []));
}

function isPendingDespiteRoom(pod: WaitingPod, { nodes }: GroupNodes, { snapshot }: PoolState): boolean {
  const constrained = { ...pod, constraints: pod.waiting };
  return nodes.some(({ node }) => hasRoomOn(node, constrained, podsByNodeIn(snapshot).get(node.name)));
}

/** The workloads that the last tick found to be blocking this node's drain, unless they have moved since. */
function findStuckWorkloads({ node, plainPods = [] }: PoolNode, state: PoolState): string[] {
  const refusal = refusalsOf(state).get(node.uid);
  if (!refusal?.wasDrained || refusal.at !== state.memory?.seen?.at) return [];
  const left = [
    ...workloadsNotYetMoved(node, state.snapshot),
    ...plainPods.filter((pod) => !pod.deleting).map(replacementKeyOf),
  ];
  return left.filter((workload) => workload === (refusal.workload ?? workload));
}

/** True if a pod or a game server was scheduled on the node between planning its drain and cordoning it. */
function hasUnexpectedPod(poolNode: PoolNode, state: PoolState): boolean {
  const moving = workloadsMovingFrom(poolNode.node);
  const isUnexpected = (pod: ObservedPod): boolean =>
    wouldLoseWork(pod) || (mustBeRescheduled(pod, state) && !moving.includes(replacementKeyOf(pod)));
  return !hasOnlyEvictablePods(poolNode) || (poolNode.plainPods ?? []).some(isUnexpected);
}

/**
 * Starts a cooldown without shrink steps. It doubles if room runs out again soon after the last one, to prevent
 * flapping.
 */
function nextCooldown(last: StepMemory['rest'], now: EpochMs): StepMemory['rest'] {
  const { restSeconds, longestRestSeconds } = SCALER;
  if (!last || hasLasted(last.at, last.seconds + longestRestSeconds, now)) return { at: now, seconds: restSeconds };
  const factor = hasLasted(last.at, last.seconds, now) ? 2 : 1;
  return { at: now, seconds: Math.min(factor * last.seconds, longestRestSeconds) };
}

/** The length of the current cooldown, during which even empty nodes are kept. Undefined if there is none. */
export function cooldownSecondsOf({ rest }: StepMemory, now: EpochMs): number | undefined {
  return rest && !hasLasted(rest.at, rest.seconds, now) ? rest.seconds : undefined;
}
