import { SCALER } from '../../settings/settings.ts';
import { listed } from '../../text.ts';
import { type EpochMs, isoTime } from '../../time.ts';
import type { PlannedAction } from '../state/actions.ts';
import { hasLasted, isInFuture, isOnHold } from '../state/annotations.ts';
import { deadMachinesOf, isGivenUp } from '../state/dead-machines.ts';
import { isWithinJoinTime } from '../state/health.ts';
import type { PoolMemory } from '../state/memory.ts';
import { type GroupNodes, hasInterruptionNotice, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { sessionsOn } from '../state/sessions.ts';
import type { TickPlan } from './plan.ts';
import { isOnlyUnusable, mayBeCordoned } from './scale-down.ts';

/**
 * Limits what a node group spends on machines that join broken. A round is a launch that replaces the machines of the
 * previous one, because at least half of them are broken. After `SCALER.replacementRounds` rounds, only one machine is
 * tried, at long intervals. Normal launches resume once most machines of the last round have worked for `joinSeconds`.
 */

type ReplacementRounds = NonNullable<PoolMemory['brokenRounds']>;

export interface BoundedPlan {
  readonly plan: TickPlan;
  /**
   * The count of replacement rounds to store: `afterOrder` if the tick does request machines, and `otherwise` if not.
   */
  readonly memory: Readonly<Record<'otherwise' | 'afterOrder', ReplacementRounds | undefined>>;
}

/** The outcome of the latest launch that replaced broken machines. */
interface LastRound {
  readonly rounds: ReplacementRounds;
  readonly broken: readonly PoolNode[];
  readonly isFailing: boolean;
  readonly hasRecovered: boolean;
  /** When the machines were requested, or when the last broken one joined. Undefined if no machine was launched. */
  readonly endedAt: EpochMs | undefined;
}

/**
 * Limits the launches in `plan` if new machines keep joining broken.
 * @param planWithAtMost plans the tick again, launching at most that many machines
 */
export function withReplacementLimit(
  plan: TickPlan,
  state: PoolState,
  planWithAtMost: (machines: number) => TickPlan,
): BoundedPlan {
  const { spec, group, now } = state;
  const { rounds, broken, isFailing, hasRecovered, endedAt } = lastRoundOf(plan, state);
  const unchangedMemory = (kept: ReplacementRounds | undefined) => ({ otherwise: kept, afterOrder: kept });
  if (broken.length + rounds.unjoined === 0 && (rounds.count === 0 || plan.pool.pending === 0)) {
    return { plan, memory: unchangedMemory(undefined) };
  }
  if (spec.paused) return { plan, memory: unchangedMemory({ count: 0, at: now, unjoined: 0 }) };
  const isOver = hasRecovered && hasLasted(rounds.at, SCALER.firstRetrySeconds, now);
  const before = isOver ? { ...rounds, count: 0, unjoined: 0 } : rounds;
  const missing = plan.effectiveTarget.replicas - nodesOf(plan.pool, 'active').length;
  // Broken machines may use up the group's maximum, or the quota, and leave no room for their replacements.
  const isFull =
    rounds.at !== undefined &&
    plan.idleReason === undefined &&
    group !== undefined &&
    group.desired >= group.max &&
    missing > plan.pool.pending;
  if (!isFull && !plan.planned.some(({ kind }) => kind === 'increase'))
    return { plan, memory: unchangedMemory(before) };

  const next = { otherwise: before, afterOrder: { count: before.count + 1, at: now, unjoined: 0 } };
  const { replacementRounds } = SCALER;
  const isStopped = before.count > replacementRounds ? !hasRecovered : before.count === replacementRounds && isFailing;
  if (!isStopped) {
    const lacksRoom = isFull || group?.largestOrder !== undefined;
    const tooMany = lacksRoom ? missing - plan.pool.pending : broken.length - maxBrokenNodes(plan);
    const planned = [...cordonBrokenNodes(broken, tooMany), ...plan.planned];
    return { plan: { ...plan, planned }, memory: isFailing ? next : unchangedMemory(before) };
  }

  const retryAt = endedAt === undefined ? now : after(endedAt, retrySeconds(before.count));
  const isRetry = now >= retryAt;
  const limited = planWithAtMost(isRetry ? 1 : 0);
  const message = stoppedText(broken, isRetry ? undefined : retryAt, state);
  const sameRound = { otherwise: before, afterOrder: { ...before, at: now } };
  return {
    plan: {
      ...limited,
      planned: [
        ...cordonBrokenNodes(broken, Math.max(isRetry ? 1 : 0, broken.length - maxBrokenNodes(plan))),
        ...limited.planned,
      ],
      // Drop NodesUnusable, because NewNodesBroken names the same nodes.
      findings: [
        ...limited.findings.filter(({ reason }) => reason !== 'NodesUnusable'),
        { reason: 'NewNodesBroken', message },
      ],
      limitedBy: 'new nodes keep joining in a broken state',
    },
    memory: isRetry ? (endedAt === undefined ? sameRound : next) : unchangedMemory(before),
  };
}

function lastRoundOf(plan: TickPlan, state: PoolState): LastRound {
  const { memory, now } = state;
  const { pool } = plan;
  const last = memory?.brokenRounds ?? { count: 0, unjoined: 0 };
  const declaredAt = state.snapshot.demand?.declaredAt;
  const stored = declaredAt && last.at && last.at < declaredAt ? { count: 0, at: declaredAt, unjoined: 0 } : last;
  const at = stored.at !== undefined && isInFuture(stored.at, now) ? now : stored.at;
  const unjoined = countUnjoinedMachines(state, pool) || failedMachines(state, at) || stored.unjoined;
  // A Node's creationTimestamp is rounded down to whole seconds.
  const joined = pool.nodes.filter(({ node }) => node.createdAt > (at ?? 0) - 1000);
  const failed = joined.filter((one) => isBroken(one, state));
  const working = joined.filter((one) => isWorking(one, state));
  // A machine that was counted as never joining may have joined since.
  const failures = failed.length + Math.max(0, unjoined - working.length);
  const isMostlyBroken = failures > 0 && failures >= working.length;
  // A tick that crashes after requesting machines does not count its round, so infer such rounds from the broken nodes.
  const unrecorded = isMostlyBroken ? Math.floor(failed.length / Math.max(1, plan.effectiveTarget.replicas)) - 1 : 0;
  const count = Math.max(stored.count, Math.min(SCALER.replacementRounds, stored.count + unrecorded));
  const times = [at ?? 0, ...failed.map(({ node }) => node.createdAt)];
  return {
    rounds: { count, at, unjoined },
    broken: pool.nodes.filter((one) => isBroken(one, state)),
    isFailing: isMostlyBroken || (failures > 0 && count === 0),
    hasRecovered: working.filter(({ node }) => !isWithinJoinTime(node, state)).length > failures,
    endedAt: joined.length + unjoined + pool.pending === 0 ? undefined : (Math.max(...times) as EpochMs),
  };
}

/**
 * The most broken nodes to keep, which is what all replacement rounds can leave. Otherwise nodes that break later would
 * pile up.
 */
function maxBrokenNodes({ effectiveTarget }: TickPlan): number {
  return (SCALER.replacementRounds + 1) * effectiveTarget.replicas;
}

function after(time: EpochMs, seconds: number): EpochMs {
  return (time + seconds * 1000) as EpochMs;
}

function retrySeconds(rounds: number): number {
  return Math.min(SCALER.firstRetrySeconds * 2 ** (rounds - SCALER.replacementRounds), SCALER.longestRetrySeconds);
}

/**
 * True if a node cannot run pods, so that Berth launches a replacement. A Spot interruption does not count as broken.
 */
function isBroken(poolNode: PoolNode, state: PoolState): boolean {
  const { node, live, trouble } = poolNode;
  if (!live || hasInterruptionNotice(poolNode) || trouble?.kind === 'stopped' || isOnHold(node)) return false;
  const neverStarts = !node.ready && !isWithinJoinTime(node, state) && state.spec.replaceNotReady;
  return (
    poolNode.class === 'held' ||
    trouble?.kind === 'unusable' ||
    neverStarts ||
    (state.replaceIneligible && node.ineligible)
  );
}

function isWorking(poolNode: PoolNode, state: PoolState): boolean {
  return poolNode.live && poolNode.node.ready && poolNode.trouble === undefined && !isBroken(poolNode, state);
}

/**
 * The number of machines that were requested from a custom provider's hook and have not joined within `joinSeconds`.
 */
function countUnjoinedMachines(
  { ledger: { pendingIncrease: order }, spec, now }: PoolState,
  { nodes }: GroupNodes,
): number {
  if (order === undefined || !hasLasted(order.since, spec.joinSeconds, now)) return 0;
  const before = new Set(order.baseline);
  return Math.max(0, order.count - nodes.filter(({ node }) => !before.has(node.uid)).length);
}

/**
 * The number of machines whose launch failed after `lastRound` and that never joined. It is 0 during a capacity
 * shortage.
 */
function failedMachines(state: PoolState, lastRound = 0): number {
  if (state.group?.largestOrder !== undefined) return 0;
  return deadMachinesOf(state).filter(
    (one) => one.why === 'failed' && one.since > lastRound && isGivenUp(one, state.now),
  ).length;
}

/** Cordons unusable nodes without a session, the oldest first, until `count` broken nodes are on their way out. */
function cordonBrokenNodes(broken: readonly PoolNode[], count: number): PlannedAction[] {
  return broken
    .filter((one) => isOnlyUnusable(one) && mayBeCordoned(one) && sessionsOn(one) === 0)
    .sort((a, b) => a.node.createdAt - b.node.createdAt)
    .slice(0, Math.max(0, count - broken.filter(({ ours }) => ours).length))
    .map((node) => ({ kind: 'cordon', node, why: 'it is unusable, and another machine is tried in its place' }));
}

function stoppedText(broken: readonly PoolNode[], retryAt: EpochMs | undefined, { object }: PoolState): string {
  const names = broken.map(({ node, trouble }) => `${node.name} (${trouble?.what ?? troubleText(node)})`);
  const which =
    names.length === 0 ? 'they fail to start, or do not join the cluster' : listed(names, SCALER.namesInMessage);
  return `new machines were broken several times in a row, so Berth has stopped launching them. It will try one machine ${retryAt === undefined ? 'now' : `at ${isoTime(retryAt)}`}. To try sooner after a fix, run \`berth scaler pause ${object}\`, and after a minute \`berth scaler resume ${object}\`. The machines: ${which}`;
}

function troubleText({ ready, ineligible }: PoolNode['node']): string {
  if (!ready) return 'not ready';
  return ineligible ? 'ineligible in Berth' : 'cordoned or claimed by somebody else';
}
