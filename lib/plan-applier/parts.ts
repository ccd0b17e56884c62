import { groupBy } from '../group-by.ts';
import type { Plan } from '../model/plan.ts';
import type { DecidedPlan } from '../model/pool.ts';
import { delayedAfter } from '../model/races.ts';
import { taskKeyOf } from '../model/task.ts';
import { PLATFORM, RESULTS } from '../settings/settings.ts';
import { expiryAfter } from '../time.ts';
import { carryOutGroup } from './carry-out.ts';
import { changesTasks, type Lane, type Member, membersOf, operationsIn, type Stage, type Step } from './decision.ts';
import { changesOf, readMissed, readOf } from './evaluate-batch.ts';
import type { Commit } from './items.ts';
import type { Request } from './run.ts';
import { cutOutside } from './ties.ts';
import type { WorkingState } from './working-state.ts';

/**
 * Carries out an open plan that has passed its commit point: first its lanes, stage by stage, then in one line whatever is
 * in no lane, and then its end. The parts of lanes do not write the pool's item, which would make them conflict.
 */

interface Work {
  readonly state: WorkingState;
  readonly open: DecidedPlan;
  readonly members: readonly Member[];
  /** Most actions of one transaction. */
  readonly allowance: number;
}

/** The next request for a decided plan. Throws PermanentError if it needs a damaged item. */
export function continueDecided(state: WorkingState, open: DecidedPlan, allowance: number): Request {
  const plan = state.document('plan', open.content);
  const decision = state.document('decision', open.decision);
  if (!plan || !decision) return readMissed(state);
  const members = membersOf(open, plan, decision);
  const work = { state, open, members, allowance };
  const { stages } = decision;
  const request = stages ? (nextRound(work, stages) ?? markRemoved(work)) : undefined;
  return request ?? nextInLine(work, stages) ?? end(work);
}

/** One part for each lane of the first stage that is not done; undefined if all are. */
function nextRound(work: Work, stages: readonly Stage[]): Request | undefined {
  const { state, open } = work;
  // A cursor is never read. It is presumed to be at the start, until a failed condition shows it.
  const cursors = stages.map((lanes, stage) =>
    lanes.map((steps, lane) => {
      const key = `${open.decision}/${stage}/${lane}`;
      return { steps, key, done: (state.knows('lane', key) && state.get('lane', key)?.done) || 0 };
    }),
  );
  const due = cursors
    .map((lanes) => lanes.filter(({ steps, done }) => done < operationsIn(steps)))
    .find((lanes) => lanes.length > 0);
  if (!due) return undefined;
  const progress = cursors.flat().reduce((sum, { done }) => sum + done, 0);
  const expiresAt = expiryAfter(state.now, RESULTS.documentSeconds);
  const commits = due.map(({ steps, key, done }, at): Commit => {
    const start = state.fork();
    // The cursor is counted among the actions before its value is known.
    start.put('lane', key, { done, expiresAt });
    const part = partOf({ ...work, state: start }, steps, done);
    part.state.put('lane', key, { done: done + part.operations, expiresAt });
    // One part of the round tells operators how far the plan is.
    if (at === 0 && progress > open.done) return part.state.commit({ open: { ...open, done: progress } });
    return { name: state.pool.pool, pool: undefined, home: state.pool, writes: part.state.writes, at: state.now };
  });
  return readOf(state) ?? { type: 'parts', commits };
}

/**
 * A lane does not notice that a service is being removed, and may write a task after the removal has passed its slot. So
 * such tasks are marked before the end, which is conditional on the list of removed services. Undefined if there are none.
 */
function markRemoved(work: Work): Request | undefined {
  const { state, open, members } = work;
  const { removedServices = [] } = state.pool;
  if (removedServices.length === 0) return undefined;
  const stops: Plan['stops'][number][] = [];
  const steps: Step[] = [];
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
  if (steps.length === 0) return readOf(state);
  // Like the removal itself, this releases nothing: a task keeps its room until it has ended.
  const stopping = members.map(
    (one): Member => ({ ...one, plan: { ...one.plan, stops }, decision: { ...one.decision, stopRelease: 'terminal' } }),
  );
  const part = partOf({ ...work, members: stopping }, [...groupBy(steps, ({ nodeId }) => nodeId).values()].flat(), 0);
  return readOf(state) ?? { type: 'commit', commit: part.state.commit({ open }), outcomes: [] };
}

/**
 * The next part of the operations that are in no lane; undefined if there is none. Its cursor is in the pool's item. Counts
 * of rejections are always written here, because only the pool's index shows that their node was not removed.
 */
function nextInLine(work: Work, stages: readonly Stage[] | undefined): Request | undefined {
  const { state, open, members } = work;
  const steps = members.flatMap(({ decision }, member) =>
    decision.groups.filter((group) => !stages || !changesTasks(group)).map((group) => ({ ...group, member })),
  );
  const inLanes = open.total - operationsIn(steps);
  const from = Math.max(open.done, inLanes);
  if (from === open.total) return undefined;
  const part = partOf(work, steps, from - inLanes);
  const commit = part.state.commit({ open: { ...open, done: from + part.operations } });
  return readOf(state) ?? { type: 'commit', commit, outcomes: [] };
}

function end({ state, open, members }: Work): Request {
  for (const member of members) putResult(state, member);
  const outcomes = members.map(({ decision }) => decision);
  const nodes = outcomes.flatMap(({ groups, result }) => [
    ...groups.filter(changesTasks).map(({ nodeId }) => nodeId),
    ...result.ineligibleNodes,
  ]);
  const record = changesOf(open.index, [...new Set(nodes)], outcomes);
  const delayed = delayedAfter(state.pool, open, state.now);
  return { type: 'commit', commit: state.commit({ open: undefined, delayed }, record), outcomes };
}

/** An item that has taken the placeholder's place stays, so that the plan ends all the same. */
export function putResult(state: WorkingState, { fingerprint, decision: { result } }: Omit<Member, 'plan'>): void {
  const { value, damage } = state.found('result', result.planId) ?? {};
  if (damage === undefined && (!value || 'openIn' in value))
    state.put('result', result.planId, { result, fingerprint });
}

/** The writes of one transaction, which begins after the first `done` operations of `lane`, and the operations in it. */
function partOf({ state, members, allowance }: Work, lane: Lane, done: number) {
  const mostMisses = state.misses + PLATFORM.batchGetKeys;
  const fill = (units: readonly Lane[], least: number) => {
    let part = { state, operations: 0 };
    for (const unit of units) {
      const next = part.state.fork();
      for (const step of unit) {
        const { plan, decision } = members[step.member] as Member;
        carryOutGroup(next, plan, decision, step);
      }
      if (!next.fits(allowance) && part.operations >= least) break;
      part = { state: next, operations: part.operations + operationsIn(unit) };
      if (state.misses >= mostMisses) break;
    }
    return part;
  };
  // A small plan, a move or a group is cut only if it is too large for a transaction of its own.
  let steps = stepsFrom(lane, done, allowance);
  for (const ties of [['plan', 'move'], ['move'], []] as const) {
    const units = cutOutside(ties, steps);
    const part = fill(units, 0);
    if (part.operations > 0) return part;
    steps = units[0] ?? [];
  }
  return fill(steps.flatMap(oneByOne), 1);
}

/** The steps without the first `done` operations, as far as a transaction of `allowance` actions could get. */
function stepsFrom(lane: Lane, done: number, allowance: number): Step[] {
  // An update in place is two operations and one action.
  const most = 2 * allowance;
  const left: Step[] = [];
  let skipped = done;
  for (const step of lane) {
    const operations = step.operations.slice(skipped, skipped + most);
    skipped = Math.max(0, skipped - step.operations.length);
    if (operations.length > 0) left.push({ ...step, operations });
    if ((left.length >= allowance && !step.tie) || operations.length === most) break;
  }
  return left;
}

function oneByOne(step: Step): Lane[] {
  return step.operations.map((operation) => [{ ...step, operations: [operation] }]);
}
