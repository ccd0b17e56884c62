import { PermanentError } from '../errors.ts';
import { sha256 } from '../hash.ts';
import { nodesOf, type Plan } from '../model/plan.ts';
import type { DecidedPlan, OpenPlan, UndecidedPlan } from '../model/pool.ts';
import { slotNameOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import { batchOf, type Waiting } from './batch.ts';
import { carryOutGroup, takeFenceAndMarks } from './carry-out.ts';
import { changesTasks, type Member, membersOf, operationsIn, type StoredDecision } from './decision.ts';
import { commitOf, hasResult, readMissed } from './evaluate-batch.ts';
import { abandoned, BY_OPERATOR, evaluatePlan } from './evaluate-plan.ts';
import { LANES_PREFIX } from './items.ts';
import { stagesOf } from './lanes.ts';
import { continueDecided, putResult } from './parts.ts';
import type { Delivery } from './plan-message.ts';
import type { CommitRequest, Request, Run } from './run.ts';
import { withTies } from './ties.ts';
import type { WorkingState } from './working-state.ts';

/**
 * A plan that does not fit one transaction, or that heads a backlog, is a redo log (docs/contributing/models/protocol.md). It
 * is stored and opened, decided whole together with the plans behind it, committed by one write to the pool's item, and then
 * only carried out. Nobody else takes room in the pool meanwhile, so nothing is reserved and nothing is undone.
 */

/** Stores the first pending plan, and then opens it. */
export function openPlan(state: WorkingState, { delivery, plan }: Waiting): Request {
  const content = hashOf(plan);
  if (!state.knows('plan', content))
    return { type: 'put-document', document: { kind: 'plan', key: content, value: plan } };
  const { planId, fingerprint, receivedAt } = delivery;
  const { pool, now } = state;
  state.put('result', planId, { openIn: pool.pool });
  return moveTo(state, { planId, fingerprint, content, receivedAt, openedAt: now, tries: 1, phase: 'undecided' });
}

/** The next request for the open plan of a pool. Throws PermanentError if a decided plan needs a damaged item. */
export function continueOpenPlan(run: Run, state: WorkingState, open: OpenPlan): Request {
  if (open.phase === 'decided') return continueDecided(state, open, run.allowance);
  const delivery = run.pending.find(
    ({ planId, fingerprint }) => planId === open.planId && fingerprint === open.fingerprint,
  );
  if (run.abandon !== undefined || delivery?.abandoned) return abandon(state, open, BY_OPERATOR);
  if (run.tried !== open.planId) {
    if (open.tries >= APPLIER.decideTries) return abandon(state, open, `it was not decided in ${open.tries} attempts`);
    return moveTo(state, { ...open, tries: open.tries + 1 });
  }
  try {
    return decide(run, state, open);
  } catch (error) {
    if (!(error instanceof PermanentError)) throw error;
    const reason = error.message;
    const request = abandon(state, open, reason);
    return request.type === 'commit' && delivery ? { ...request, parks: { delivery, reason } } : request;
  }
}

function decide(run: Run, start: WorkingState, open: UndecidedPlan): Request {
  const state = start.fork();
  const plan = state.document('plan', open.content);
  if (!plan) return readMissed(state);
  const stored = run.stored === undefined ? undefined : state.get('decision', run.stored);
  if (stored) return commitPoint(state, { ...open, decision: run.stored as string }, membersOf(open, plan, stored));

  // All accounts are read before any task. A task that is still unreleased later was so when its account was read, so
  // its room counts once. The other way round, the room of a task that ends in between would count twice.
  for (const node of nodesOf(plan)) state.get('account', node);
  const followers = followersOf(run, state, open);
  if (state.misses > 0) return readMissed(state);

  const batch = [{ delivery: deliveryOf(state, open, plan), plan }, ...followers];
  lookUpAll(state, batch);
  if (state.misses > 0) return readMissed(state);

  const { members, after } = decideEach(state, batch, run.allowance);
  if (state.misses > 0) return readMissed(state);
  const decisions = members.map(({ decision }) => decision);
  if (!decisions.some(({ groups }) => groups.some(changesTasks)) && after.fits(run.allowance)) {
    return commitOf(after, decisions);
  }
  const [first, ...others] = members as [Member, ...Member[]];
  const stages = stagesOf(state, members, run.allowance);
  const hasLanes = others.length > 0 || stages.some((lanes) => lanes.length >= APPLIER.leastLanes);
  const value: StoredDecision = hasLanes ? { ...first.decision, followers: others, stages } : first.decision;
  const key = `${hasLanes ? LANES_PREFIX : ''}${hashOf(value)}`;
  return { type: 'put-document', document: { kind: 'decision', key, value } };
}

/**
 * The plans behind the open one that are decided with it, and whose accounts are looked up. A plan that has been tried
 * several times goes alone, so that it is not abandoned for the fault of another.
 */
function followersOf({ pending, allowance, careful }: Run, state: WorkingState, open: UndecidedPlan): Waiting[] {
  if (careful || open.tries > APPLIER.batchTries) return [];
  const [first, ...others] = batchOf(pending, allowance);
  if (first?.delivery.planId !== open.planId || first.delivery.fingerprint !== open.fingerprint) return [];
  const ids = new Set([open.planId]);
  const followers: Waiting[] = [];
  try {
    for (const { delivery, plan } of others) {
      if (ids.has(delivery.planId) || hasResult(state, delivery)) continue;
      ids.add(delivery.planId);
      for (const node of nodesOf(plan)) state.get('account', node);
      followers.push({ delivery, plan });
    }
  } catch (error) {
    // That plan meets the same error when it is the first.
    if (!(error instanceof PermanentError)) throw error;
  }
  return followers;
}

/** Finds out what the plans need to have read, which is much cheaper than deciding about them. */
function lookUpAll(state: WorkingState, batch: readonly Waiting[]): void {
  try {
    for (const { plan } of batch) {
      if (plan.evalId !== undefined && plan.fence !== undefined) state.get('fence', plan.evalId);
      state.lookUp(plan);
      for (const order of plan.placements) if (order.replaces !== undefined) state.get('slot', slotNameOf(order));
    }
  } catch (error) {
    // The decision meets the same error if it needs that item.
    if (!(error instanceof PermanentError)) throw error;
  }
}

/**
 * Decides about the plans in order, each on the state that the ones before it leave, as far as one transaction can hold
 * their results. Throws PermanentError if the first one needs a damaged item.
 */
function decideEach(
  start: WorkingState,
  batch: readonly Waiting[],
  allowance: number,
): { members: Member[]; after: WorkingState } {
  const state = start.fork();
  const members: Member[] = [];
  let resultBytes = 0;
  try {
    for (const { delivery, plan } of batch) {
      const decision = withTies(state, plan, evaluatePlan(state, delivery), allowance);
      const member = { plan, fingerprint: delivery.fingerprint, decision };
      tryOut(state, member, members.length === batch.length - 1);
      members.push(member);
      resultBytes += JSON.stringify(decision.result).length;
      if (resultBytes > APPLIER.commitBytes / 2) break;
    }
  } catch (error) {
    if (members.length === 0 || !(error instanceof PermanentError)) throw error;
    return decideEach(start, batch.slice(0, members.length), allowance);
  }
  return { members, after: state };
}

/**
 * Carries a decision out in memory. That reads everything that the parts will need, and meets damaged items while the plan
 * can be abandoned. New tasks need nothing that their evaluation has not read, so they matter only to a later plan.
 */
function tryOut(state: WorkingState, member: Member, isLast: boolean): void {
  const { plan, decision } = member;
  takeFenceAndMarks(state, plan, decision);
  for (const group of decision.groups) {
    if (isLast && group.operations.every((operation) => operation.do === 'place')) continue;
    carryOutGroup(state, plan, decision, group);
  }
  putResult(state, member);
}

/** Before this write the plans have changed nothing. After it, nothing can reject them. */
function commitPoint(
  state: WorkingState,
  open: UndecidedPlan & Pick<DecidedPlan, 'decision'>,
  members: readonly Member[],
): CommitRequest {
  const { index, pool } = state;
  for (const { plan, decision } of members) takeFenceAndMarks(state, plan, decision);
  for (const { plan } of members.slice(1)) state.put('result', plan.planId, { openIn: pool.pool });
  const total = operationsIn(members.flatMap(({ decision }) => decision.groups));
  const decided: DecidedPlan = { ...open, phase: 'decided', index, done: 0, total };
  return { type: 'commit', commit: state.commit({ index, open: decided }), outcomes: [] };
}

function abandon(state: WorkingState, open: UndecidedPlan, reason: string): Request {
  // A plan whose content is lost ends too, with a result that names no nodes.
  const isDamaged = state.found('plan', open.content)?.damage !== undefined;
  const plan = isDamaged ? undefined : state.get('plan', open.content);
  const decision = abandoned(state, deliveryOf(state, open, plan), reason);
  putResult(state, { ...open, decision });
  // The items that a failed decision has missed are not needed any more.
  return state.knows('plan', open.content) ? commitOf(state, [decision]) : readMissed(state);
}

function moveTo(state: WorkingState, open: OpenPlan): CommitRequest {
  return { type: 'commit', commit: state.commit({ open }), outcomes: [] };
}

function deliveryOf({ pool }: WorkingState, open: OpenPlan, plan: Plan | undefined): Delivery {
  const { planId, fingerprint, receivedAt } = open;
  return { planId, fingerprint, receivedAt, pool: pool.pool, content: plan ? { plan } : { problems: [] } };
}

function hashOf(document: Plan | StoredDecision): string {
  return sha256(JSON.stringify(document)).toString('base64url');
}
