import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import { hasLasted } from '../state/annotations.ts';
import type { StepMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { ObservedPod, PoolState } from '../state/observation.ts';
import { mayRunOn } from '../state/pod-fit.ts';
import { refusalsOf } from '../state/refusals.ts';
import { fits, residentsIn, roomOn, uncordoned } from '../state/room.ts';
import { isEmpty, wouldLoseWork } from '../state/sessions.ts';
import { identityOf, isInStep, movingFrom, podsOf, unplacedFrom } from '../state/steps.ts';
import { findSleepingHost, isExpendable, podsIn, unschedulableIn, type WaitingPod } from '../state/waiting-pods.ts';
import { hasRoomOn } from '../state/workloads.ts';
import { mayBeUncordoned } from './scale-up.ts';

/** Cancels shrink steps whose pods could not be moved, and records which workloads to leave alone for a while. */

/** The nodes to uncordon, each with the reason. */
export type Returns = ReadonlyMap<PoolNode, string>;

export interface StepReview {
  readonly returns: Returns;
  readonly memory: StepMemory;
}

export function nodesInSteps(pool: GroupNodes): PoolNode[] {
  return nodesOf(pool, 'draining').filter(({ node }) => isInStep(node));
}

/**
 * True if a shrink step has to wait for this pod's replacement. That always holds for a pod with a volume, and for
 * others unless they are terminating, expendable or have long been unready.
 */
export function mustBePlaced(pod: ObservedPod, state: PoolState): boolean {
  if (pod.hasClaim) return true;
  const isBroken = !pod.ready && hasLasted(pod.startedAt, state.spec.evictionSeconds, state.now);
  return !pod.deleting && !isExpendable(pod) && !isBroken;
}

/**
 * The nodes to uncordon because the group has changed to a fixed size before their shrink step has moved their pods.
 */
export function unfinishedSteps(state: PoolState, pool: GroupNodes): Returns {
  const open = nodesInSteps(pool).filter(
    (one) => mayBeUncordoned(one, state) && unplacedFrom(one.node, state.snapshot).length > 0,
  );
  return new Map(open.map((one) => [one, 'the group no longer follows its pods']));
}

/**
 * Finds the shrink steps to cancel, and updates the stored unmovable workloads and cooldown.
 * @param podsNeedNodes true if Pending pods need more nodes
 */
export function reviewSteps(state: PoolState, pool: GroupNodes, doPodsAsk: boolean): StepReview {
  const { snapshot, now } = state;
  const before = state.memory?.podDemand?.steps;
  const known = (before?.unmovable ?? []).filter(({ at }) => !hasLasted(at, SCALER.unmovableSeconds, now));
  const knownWorkloads = new Set(known.map(({ workload }) => workload));
  const nodes = nodesInSteps(pool).filter((one) => mayBeUncordoned(one, state));
  const began = Math.max(...nodes.map(({ cordonedAt = now }) => cordonedAt));
  const last = nodes.filter(({ cordonedAt = now }) => began - cordonedAt < SCALER.tickSeconds * 1000);

  const homeless = findHomeless(last, knownWorkloads, state);
  // If a pod is Pending although a node has room, it has a constraint that Berth does not model, such as anti-affinity.
  const failed = new Set(homeless.filter((pod) => waitsBesideRoom(pod, pool, state)).map(identityOf));
  const returns = new Map<PoolNode, string>();
  for (const one of nodes) {
    const stuck = findStuck(one, state);
    for (const workload of stuck) failed.add(workload);
    if (stuck.length > 0) returns.set(one, `${stuck[0]} could not be moved`);
    else if (homeless[0] && last.includes(one)) returns.set(one, `a pod of ${identityOf(homeless[0])} has no node`);
    else if (hasUnexpectedPod(one, state)) returns.set(one, 'a new pod has started on it');
  }

  const learnt = [...failed].filter((workload) => !knownWorkloads.has(workload));
  // No cooldown is needed if a particular workload explains the failure, because nodes without it can still be drained.
  const isExplained = learnt.some((workload) => podsOf(workload, snapshot).length > 0);
  const mustRest = !isExplained && (doPodsAsk || returns.size > 0);
  const moved = new Set([...(before?.starting ?? []), ...nodes.flatMap(({ node }) => movingFrom(node))]);
  const starting = [...moved].filter((workload) => podsOf(workload, snapshot).some(({ ready }) => !ready));
  const memory = {
    unmovable: [...known, ...learnt.map((workload) => ({ workload, at: now }))].slice(-SCALER.refusalsRemembered),
    starting: starting.slice(0, SCALER.refusalsRemembered),
    rest: mustRest ? nextRest(before?.rest, now) : before?.rest,
  };
  return { returns, memory };
}

/**
 * One Pending pod of each workload that the shrink step may have left without a node, however briefly. Workloads of
 * other nodes that are known to be unmovable do not count, or a broken CronJob would cancel every step.
 */
function findHomeless(step: readonly PoolNode[], unmovable: ReadonlySet<string>, state: PoolState): WaitingPod[] {
  if (step.length === 0) return [];
  const moving = new Set(step.flatMap(({ node }) => movingFrom(node)));
  const began = Math.min(...step.map(({ cordonedAt = state.now }) => cordonedAt));
  const waiting = podsIn(unschedulableIn(state.snapshot)).filter(
    (pod) => moving.has(identityOf(pod)) || (pod.waiting.since >= began && !unmovable.has(identityOf(pod))),
  );
  const wouldRunHere = (pod: WaitingPod): boolean =>
    !isExpendable(pod) &&
    step.some(({ node }) => mayRunOn(uncordoned(node), pod.waiting) && fits(pod, roomOn(node))) &&
    findSleepingHost(state, pod) === undefined;
  const byWorkload = new Map(waiting.map((pod) => [identityOf(pod), pod]));
  return [...byWorkload].flatMap(([workload, pod]) => (moving.has(workload) || wouldRunHere(pod) ? [pod] : []));
}

function waitsBesideRoom(pod: WaitingPod, { nodes }: GroupNodes, { snapshot }: PoolState): boolean {
  const constrained = { ...pod, constraints: pod.waiting };
  return nodes.some(({ node }) => hasRoomOn(node, constrained, residentsIn(snapshot).get(node.name)));
}

/** The workloads that the last tick found to be blocking this node's drain, unless they have moved since. */
function findStuck({ node, plainPods = [] }: PoolNode, state: PoolState): string[] {
  const refusal = refusalsOf(state).get(node.uid);
  if (!refusal?.wasDrained || refusal.at !== state.memory?.seen?.at) return [];
  const left = [...unplacedFrom(node, state.snapshot), ...plainPods.filter((pod) => !pod.deleting).map(identityOf)];
  return left.filter((workload) => workload === (refusal.workload ?? workload));
}

/** True if a pod or a game server was scheduled on the node between planning its drain and cordoning it. */
function hasUnexpectedPod(one: PoolNode, state: PoolState): boolean {
  const moving = movingFrom(one.node);
  const isUnexpected = (pod: ObservedPod): boolean =>
    wouldLoseWork(pod) || (mustBePlaced(pod, state) && !moving.includes(identityOf(pod)));
  return !isEmpty(one) || (one.plainPods ?? []).some(isUnexpected);
}

/**
 * Starts a cooldown without shrink steps. It doubles if room runs out again soon after the last one, to prevent
 * flapping.
 */
function nextRest(last: StepMemory['rest'], now: EpochMs): StepMemory['rest'] {
  const { restSeconds, longestRestSeconds } = SCALER;
  if (!last || hasLasted(last.at, last.seconds + longestRestSeconds, now)) return { at: now, seconds: restSeconds };
  const times = hasLasted(last.at, last.seconds, now) ? 2 : 1;
  return { at: now, seconds: Math.min(times * last.seconds, longestRestSeconds) };
}

/** The length of the current cooldown, during which even empty nodes are kept. Undefined if there is none. */
export function restSecondsOf({ rest }: StepMemory, now: EpochMs): number | undefined {
  return rest && !hasLasted(rest.at, rest.seconds, now) ? rest.seconds : undefined;
}
