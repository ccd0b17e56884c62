import { BugError } from '../errors.ts';
import { type Account, madeIneligible } from '../model/account.ts';
import type { RequiredNodeState } from '../model/conditional-update.ts';
import { keptDuringUpdate, type TaskChange } from '../model/holding.ts';
import type { Plan, PlannedPlacement, Preemption, Stop } from '../model/plan.ts';
import type { Pool, StopRelease } from '../model/pool.ts';
import { ineligibilityOf, withCountReset, withRejection } from '../model/rejection-window.ts';
import { slotKeyOf, type Task, type TaskKey, taskKeyOf } from '../model/task.ts';
import { orphanedTask } from '../model/task-report.ts';
import { type DesiredState, isTerminal, laterDesired } from '../model/task-states.ts';
import { BOUNDS, RESULTS } from '../settings/settings.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import type { CountRejection, Decision, NodeOperations, TaskOperation } from './decision.ts';
import type { WorkingState } from './working-state.ts';

/**
 * Turns a decision into writes, and never rejects a plan. A multi-transaction plan is written some time after its
 * decision. If tasks have ended or nodes have changed since, that is treated as having happened after the plan.
 */

/** Buffers a decision's writes in `state`, except for its result. `PlanStore.commit` later sends them to DynamoDB. */
export function writeDecision(state: WorkingState, plan: Plan, decision: Decision): void {
  writeFenceAndRateLimit(state, plan, decision);
  for (const group of decision.groups) writeNodeOperations(state, plan, decision, group);
}

/** Writes the plan's fencing token, and the state of the pool's rate limit for making nodes ineligible. */
export function writeFenceAndRateLimit(state: WorkingState, { evalId }: Plan, { fence, marks }: Decision): void {
  state.marks = marks;
  if (evalId === undefined || fence === undefined) return;
  state.put('fence', evalId, { fence, expiresAt: expiryAfter(state.now, RESULTS.retentionSeconds) });
}

/** Writes the operations on one node: its tasks, its account, and the volumes of the pool that they claim. */
export function writeNodeOperations(
  state: WorkingState,
  plan: Plan,
  { stopRelease }: Decision,
  group: NodeOperations,
): void {
  const { nodeId, incarnation, operations } = group;
  const entries = operations
    .filter((operation) => operation.do !== 'count')
    .map((operation) => resolveOperation(plan, operation));
  const node = state.node(nodeId);
  const isGone = node.account ? node.account.incarnation !== incarnation : node.isGone;
  const context = { plan, pool: state.pool, now: state.now, stopRelease, isGone };
  const changes = taskChangesOf(state, entries, context);
  if (changes.length > 0) state.putTasks(changes, isGone ? undefined : { nodeId, demand: requiredNodeState(group) });
  for (const operation of operations)
    if (operation.do === 'count' && !isGone) recordRejection(state, node.account, operation);
}

function taskChangesOf(
  state: WorkingState,
  entries: readonly ResolvedOperation[],
  context: WriteContext,
): TaskChange[] {
  // An in-place update is two operations, `shrink` and `update`. The second must see the result of the first.
  const changed = new Map<TaskKey, Task>();
  const changes: TaskChange[] = [];
  for (const entry of entries) {
    const key = taskKeyOf(entry.order);
    const before =
      changed.get(key) ?? (entry.do === 'place' ? state.getOptimistically('task', key) : state.get('task', key));
    const task = taskAfter(before, entry, context);
    if (!task) continue;
    changed.set(key, task);
    changes.push({ before, after: { ...task, lastPlanId: context.plan.planId } });
  }
  return changes;
}

/** The change that a stop or preemption makes to `task`; undefined if it makes none. */
export function effectOfStop(
  task: Task,
  order: Stop | Preemption,
  stopRelease: StopRelease,
): { readonly desiredState: DesiredState; readonly releases: boolean } | undefined {
  const desiredState = laterDesired(task.desiredState, 'desiredState' in order ? order.desiredState : 'shutdown');
  const releases = !task.released && !isTerminal(task.state) && stopRelease === 'plan';
  return releases || desiredState !== task.desiredState ? { desiredState, releases } : undefined;
}

interface WriteContext {
  readonly plan: Plan;
  readonly pool: Pool;
  readonly now: EpochMs;
  readonly stopRelease: StopRelease;
  /** True if the node was removed since the decision, even if another one has its name now. */
  readonly isGone: boolean;
}

/** An operation, together with the placement, stop or preemption that it refers to. */
type ResolvedOperation =
  | { readonly do: 'end'; readonly order: Stop | Preemption }
  | { readonly do: 'place' | 'shrink' | 'update'; readonly order: PlannedPlacement };

function resolveOperation({ stops, preemptions, placements }: Plan, operation: TaskOperation): ResolvedOperation {
  const entryIn = <T>(orders: readonly T[]): T => {
    const order = orders[operation.entry];
    if (order === undefined) throw new BugError(`the plan has no entry ${operation.entry} to ${operation.do}`);
    return order;
  };
  if (operation.do === 'stop') return { do: 'end', order: entryIn(stops) };
  if (operation.do === 'preempt') return { do: 'end', order: entryIn(preemptions) };
  return { do: operation.do, order: entryIn(placements) };
}

/** Returns the task after the operation is applied, or undefined if there is nothing to write. */
function taskAfter(before: Task | undefined, entry: ResolvedOperation, context: WriteContext): Task | undefined {
  const { now, isGone } = context;
  if (entry.do === 'end') return before && stoppedTask(before, entry.order, context);
  if (entry.do === 'place') {
    if (before) return undefined;
    const task = newTask(entry.order, context);
    return isGone ? orphanedTask(task, now, `node ${task.nodeId} was removed`) : task;
  }
  if (!before || before.released || isGone) return undefined;
  return entry.do === 'update'
    ? updatedTask(before, entry.order, context)
    : { ...before, ...keptDuringUpdate(before, entry.order) };
}

function stoppedTask(before: Task, order: Stop | Preemption, { stopRelease, now }: WriteContext): Task | undefined {
  const effect = effectOfStop(before, order, stopRelease);
  if (!effect) return undefined;
  return {
    ...withDesiredState(before, effect.desiredState, now),
    released: before.released || effect.releases,
    ...('preemptedBy' in order ? { preemptedBy: order.preemptedBy } : {}),
  };
}

function newTask(order: PlannedPlacement, { plan, pool, now }: WriteContext): Task {
  const { planId, evalId, priority } = plan;
  const { replaces: _checked, ifNew: _alsoChecked, desiredState = 'running', ...placement } = order;
  // V8 builds an object several times faster if a spread comes last.
  return {
    slotKey: slotKeyOf(pool.pool, order),
    pool: pool.pool,
    version: 0,
    state: 'assigned',
    // The service may have been removed since the plan was decided, and its cleanup may already be past this slot.
    desiredState: pool.removedServices?.includes(order.serviceId) ? 'remove' : desiredState,
    released: false,
    appliedAt: now,
    stateTimes: { assigned: now },
    desiredAt: now,
    createdAt: now,
    planId,
    lastPlanId: planId,
    evalId,
    priority,
    ...placement,
  };
}

/** Updates a task in place. Optional fields that the placement omits, such as `payload`, are cleared. */
function updatedTask(before: Task, order: PlannedPlacement, { plan, now }: WriteContext): Task {
  const { evalId, priority } = plan;
  const {
    replaces: _checked,
    ifNew: _alsoChecked,
    desiredState = 'running',
    payload,
    toleratesDrain,
    ...placement
  } = order;
  return { ...withDesiredState(before, desiredState, now), ...placement, payload, toleratesDrain, evalId, priority };
}

function withDesiredState(task: Task, wanted: DesiredState, now: EpochMs): Task {
  const desiredState = laterDesired(task.desiredState, wanted);
  return desiredState === task.desiredState ? task : { ...task, desiredState, desiredAt: now };
}

function requiredNodeState({ operations }: NodeOperations): RequiredNodeState {
  if (operations.some((operation) => operation.do === 'place')) return 'schedulable';
  return operations.some((operation) => operation.do === 'update') ? 'ready' : 'there';
}

function recordRejection(
  state: WorkingState,
  account: Account | undefined,
  { rejection, ineligible }: CountRejection,
): void {
  if (!account) return;
  const { nodeId } = account;
  const { settings } = state.pool;
  const window = withRejection(nodeId, state.get('window', nodeId), rejection, settings.tracker);
  state.put('window', nodeId, ineligible ? withCountReset(window) : window);
  if (!ineligible) return;
  const keepsEligibility = account.eligibility === 'ineligible' || (account.eligibilitySet ?? 0) > ineligible.version;
  if (keepsEligibility) return;
  const { until, event } = ineligibilityOf(ineligible.score, rejection.at, settings);
  state.putAccount(madeIneligible(account, until));
  const events = state.get('events', nodeId);
  if (events) state.put('events', nodeId, [...events, event].slice(-BOUNDS.nodeEvents));
}
