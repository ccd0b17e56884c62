import { groupBy } from '../group-by.ts';
import type { Plan } from '../model/plan.ts';
import type { DecidedPlan } from '../model/pool.ts';
import { delayedRangeAfter } from '../model/races.ts';
import { taskKeyOf } from '../model/task.ts';
import { PLATFORM, RESULTS } from '../settings/settings.ts';
import { expiryAfter } from '../time.ts';
import { writeNodeOperations } from './carry-out.ts';
import {
  type BatchMember,
  batchMembersOf,
  changesTasks,
  countOperations,
  type Lane,
  type LaneStep,
  type Stage,
} from './decision.ts';
import { changeLogEntry, readRequestForMisses, readRequestIfNeeded } from './evaluate-batch.ts';
import type { Commit } from './items.ts';
import type { StoreRequest } from './run.ts';
import { splitWhereUntied } from './ties.ts';
import type { WorkingState } from './working-state.ts';

/**
 * Writes out a committed multi-transaction plan. Each transaction is called a part. First come the lanes (sequences of
 * parts that run in parallel), stage by stage, then the remaining operations sequentially, and then the results. At
 * most one of the parallel parts writes the pool's item, so that they do not conflict.
 */

interface OpenPlanContext {
  readonly state: WorkingState;
  readonly open: DecidedPlan;
  readonly members: readonly BatchMember[];
  /** The maximum number of actions in one transaction. */
  readonly maxActions: number;
}

/** The next request for a decided plan. Throws PermanentError if it needs a damaged item. */
export function continueDecidedPlan(state: WorkingState, open: DecidedPlan, maxActions: number): StoreRequest {
  const plan = state.document('plan', open.content);
  const decision = state.document('decision', open.decision);
  if (!plan || !decision) return readRequestForMisses(state);
  const members = batchMembersOf(open, plan, decision);
  const context = { state, open, members, maxActions };
  const { stages } = decision;
  const request = stages ? (nextParallelWrites(context, stages) ?? markTasksOfRemovedServices(context)) : undefined;
  return request ?? nextSequentialWrite(context, stages) ?? finalCommit(context);
}

/**
 * Builds the next parallel transactions, one for each unfinished lane of the current stage. Undefined after the last
 * stage.
 */
function nextParallelWrites(context: OpenPlanContext, stages: readonly Stage[]): StoreRequest | undefined {
  const { state, open } = context;
  // A lane's stored progress is never read. It is assumed to be 0 until a failed condition returns the real value.
  const cursors = stages.map((lanes, stage) =>
    lanes.map((steps, lane) => {
      const key = `${open.decision}/${stage}/${lane}`;
      return { steps, key, done: (state.isCached('lane', key) && state.get('lane', key)?.done) || 0 };
    }),
  );
  const unfinishedLanes = cursors
    .map((lanes) => lanes.filter(({ steps, done }) => done < countOperations(steps)))
    .find((lanes) => lanes.length > 0);
  if (!unfinishedLanes) return undefined;
  const progress = cursors.flat().reduce((sum, { done }) => sum + done, 0);
  const expiresAt = expiryAfter(state.now, RESULTS.documentSeconds);
  const commits = unfinishedLanes.map(({ steps, key, done }, at): Commit => {
    const start = state.fork();
    // Reserve a transaction action for the lane's cursor. Its real value is set below.
    start.put('lane', key, { done, expiresAt });
    const part = fillTransaction({ ...context, state: start }, steps, done);
    part.state.put('lane', key, { done: done + part.operations, expiresAt });
    // The first of the parallel transactions also stores the plan's progress in the pool's item, for operators.
    if (at === 0 && progress > open.done) return part.state.commit({ open: { ...open, done: progress } });
    return { name: state.pool.pool, pool: undefined, home: state.pool, writes: part.state.writes, at: state.now };
  });
  return readRequestIfNeeded(state) ?? { type: 'parts', commits };
}

/**
 * Sets the desired state `remove` on tasks that the plan placed for a service that has since been removed. Parallel
 * writes do not check for removals, so the service's cleanup may have missed them. The plan's final transaction is
 * conditional on the list of removed services. Returns undefined if there are no such tasks.
 */
function markTasksOfRemovedServices(context: OpenPlanContext): StoreRequest | undefined {
  const { state, open, members } = context;
  const { removedServices = [] } = state.pool;
  if (removedServices.length === 0) return undefined;
  const stops: Plan['stops'][number][] = [];
  const steps: LaneStep[] = [];
  for (const [member, { plan, decision }] of members.entries()) {
    for (const group of decision.groups) {
      for (const operation of group.operations) {
        const order = operation.do === 'place' ? plan.placements[operation.entry] : undefined;
        const task = order && removedServices.includes(order.serviceId) && state.get('task', taskKeyOf(order));
        if (!task || task.desiredState === 'remove') continue;
        const entry = stops.push({ ...order, desiredState: 'remove' }) - 1;
        steps.push({
          nodeId: group.nodeId,
          incarnation: group.incarnation,
          member,
          operations: [{ do: 'stop', entry }],
        });
      }
    }
  }
  if (steps.length === 0) return readRequestIfNeeded(state);
  // As in any removal of a service, the tasks keep their resources until they have ended.
  const membersWithStops = members.map(
    (member): BatchMember => ({
      ...member,
      plan: { ...member.plan, stops },
      decision: { ...member.decision, stopRelease: 'terminal' },
    }),
  );
  const part = fillTransaction(
    { ...context, members: membersWithStops },
    [...groupBy(steps, ({ nodeId }) => nodeId).values()].flat(),
    0,
  );
  return readRequestIfNeeded(state) ?? { type: 'commit', commit: part.state.commit({ open }), outcomes: [] };
}

/**
 * Builds the next transaction of the operations that are written sequentially, if any are left. Rejection counts are
 * always among them, because only the condition on the pool's index proves that their node was not removed.
 */
function nextSequentialWrite(context: OpenPlanContext, stages: readonly Stage[] | undefined): StoreRequest | undefined {
  const { state, open, members } = context;
  const steps = members.flatMap(({ decision }, member) =>
    decision.groups.filter((group) => !stages || !changesTasks(group)).map((group) => ({ ...group, member })),
  );
  const inLanes = open.total - countOperations(steps);
  const from = Math.max(open.done, inLanes);
  if (from === open.total) return undefined;
  const part = fillTransaction(context, steps, from - inLanes);
  const commit = part.state.commit({ open: { ...open, done: from + part.operations } });
  return readRequestIfNeeded(state) ?? { type: 'commit', commit, outcomes: [] };
}

function finalCommit({ state, open, members }: OpenPlanContext): StoreRequest {
  for (const member of members) putResult(state, member);
  const outcomes = members.map(({ decision }) => decision);
  const nodes = outcomes.flatMap(({ groups, result }) => [
    ...groups.filter(changesTasks).map(({ nodeId }) => nodeId),
    ...result.ineligibleNodes,
  ]);
  const record = changeLogEntry(open.index, [...new Set(nodes)], outcomes);
  const delayed = delayedRangeAfter(state.pool, open, state.now);
  return { type: 'commit', commit: state.commit({ open: undefined, delayed }, record), outcomes };
}

/**
 * Writes a plan's result. If its id already has a result or a damaged item, that is kept, so that the plan can finish.
 */
export function putResult(state: WorkingState, { fingerprint, decision: { result } }: Omit<BatchMember, 'plan'>): void {
  const { value, damage } = state.found('result', result.planId) ?? {};
  if (damage === undefined && (!value || 'openIn' in value))
    state.put('result', result.planId, { result, fingerprint });
}

/** Fills one transaction from `lane`, skipping the first `done` operations. Returns its state and operation count. */
function fillTransaction({ state, members, maxActions }: OpenPlanContext, lane: Lane, done: number) {
  const maxMisses = state.misses + PLATFORM.batchGetKeys;
  const fill = (units: readonly Lane[], minOperations: number) => {
    let part = { state, operations: 0 };
    for (const unit of units) {
      const next = part.state.fork();
      for (const step of unit) {
        const { plan, decision } = members[step.member] as BatchMember;
        writeNodeOperations(next, plan, decision, step);
      }
      if (!next.fits(maxActions) && part.operations >= minOperations) break;
      part = { state: next, operations: part.operations + countOperations(unit) };
      if (state.misses >= maxMisses) break;
    }
    return part;
  };
  // Split a small plan, a move, or one node's operations only if they do not fit a transaction of their own.
  let steps = stepsFrom(lane, done, maxActions);
  for (const ties of [['plan', 'move'], ['move'], []] as const) {
    const units = splitWhereUntied(ties, steps);
    const part = fill(units, 0);
    if (part.operations > 0) return part;
    steps = units[0] ?? [];
  }
  return fill(steps.flatMap(splitIntoSingleOperations), 1);
}

/** Returns the steps after the first `done` operations, cut off beyond what one transaction could hold. */
function stepsFrom(lane: Lane, done: number, maxActions: number): LaneStep[] {
  // An in-place update is two operations, but only one transaction action.
  const maxOperations = 2 * maxActions;
  const left: LaneStep[] = [];
  let skipped = done;
  for (const step of lane) {
    const operations = step.operations.slice(skipped, skipped + maxOperations);
    skipped = Math.max(0, skipped - step.operations.length);
    if (operations.length > 0) left.push({ ...step, operations });
    if ((left.length >= maxActions && !step.tie) || operations.length === maxOperations) break;
  }
  return left;
}

function splitIntoSingleOperations(step: LaneStep): Lane[] {
  return step.operations.map((operation) => [{ ...step, operations: [operation] }]);
}
