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

/** Calls off the steps that have gone wrong, and notes what is not to be tried again soon. */

/** The nodes to uncordon, each with the reason. */
export type Returns = ReadonlyMap<PoolNode, string>;

export interface StepReview {
  readonly returns: Returns;
  readonly memory: StepMemory;
}

export function nodesInSteps(pool: GroupNodes): PoolNode[] {
  return nodesOf(pool, 'draining').filter(({ node }) => isInStep(node));
}

/** False for a pod that needs no successor: it is ending, only holds room, or has long been broken. */
export function mustBePlaced(pod: ObservedPod, state: PoolState): boolean {
  if (pod.hasClaim) return true;
  const isBroken = !pod.ready && hasLasted(pod.startedAt, state.spec.evictionSeconds, state.now);
  return !pod.deleting && !isExpendable(pod) && !isBroken;
}

/** Once the group has an exact size, that decides which nodes go. */
export function unfinishedSteps(state: PoolState, pool: GroupNodes): Returns {
  const open = nodesInSteps(pool).filter(
    (one) => mayBeUncordoned(one, state) && unplacedFrom(one.node, state.snapshot).length > 0,
  );
  return new Map(open.map((one) => [one, 'the group no longer follows its pods']));
}

/** @param doPodsAsk true if waiting pods ask for more nodes */
export function reviewSteps(state: PoolState, pool: GroupNodes, doPodsAsk: boolean): StepReview {
  const { snapshot, now } = state;
  const before = state.memory?.podDemand?.steps;
  const known = (before?.unmovable ?? []).filter(({ at }) => !hasLasted(at, SCALER.unmovableSeconds, now));
  const knownWorkloads = new Set(known.map(({ workload }) => workload));
  const nodes = nodesInSteps(pool).filter((one) => mayBeUncordoned(one, state));
  const began = Math.max(...nodes.map(({ cordonedAt = now }) => cordonedAt));
  const last = nodes.filter(({ cordonedAt = now }) => began - cordonedAt < SCALER.tickSeconds * 1000);

  const homeless = findHomeless(last, knownWorkloads, state);
  // A pod that waits beside free room has a rule that the estimate lacks.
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
  // If one workload explains the failure, the other nodes can still go.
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
 * One pod of each workload that has found no node since the step began. It does not get the usual half minute. Pods from
 * elsewhere that are known to wait beside free room do not count, or a broken CronJob would call off every step.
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

/** The workloads for which the last tick has given up the drain, unless they have moved since. */
function findStuck({ node, plainPods = [] }: PoolNode, state: PoolState): string[] {
  const refusal = refusalsOf(state).get(node.uid);
  if (!refusal?.wasDrained || refusal.at !== state.memory?.seen?.at) return [];
  const left = [...unplacedFrom(node, state.snapshot), ...plainPods.filter((pod) => !pod.deleting).map(identityOf)];
  return left.filter((workload) => workload === (refusal.workload ?? workload));
}

/** True if a pod or a game came between the estimate and the cordon. */
function hasUnexpectedPod(one: PoolNode, state: PoolState): boolean {
  const moving = movingFrom(one.node);
  const isUnexpected = (pod: ObservedPod): boolean =>
    wouldLoseWork(pod) || (mustBePlaced(pod, state) && !moving.includes(identityOf(pod)));
  return !isEmpty(one) || (one.plainPods ?? []).some(isUnexpected);
}

/** Each shortage that follows a rest doubles the next one, so that the group does not follow a load that swings. */
function nextRest(last: StepMemory['rest'], now: EpochMs): StepMemory['rest'] {
  const { restSeconds, longestRestSeconds } = SCALER;
  if (!last || hasLasted(last.at, last.seconds + longestRestSeconds, now)) return { at: now, seconds: restSeconds };
  const times = hasLasted(last.at, last.seconds, now) ? 2 : 1;
  return { at: now, seconds: Math.min(times * last.seconds, longestRestSeconds) };
}

/** The length of the rest that is under way, during which even empty nodes stay. Undefined: there is none. */
export function restSecondsOf({ rest }: StepMemory, now: EpochMs): number | undefined {
  return rest && !hasLasted(rest.at, rest.seconds, now) ? rest.seconds : undefined;
}
