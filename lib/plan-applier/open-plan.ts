import { PermanentError } from '../errors.ts';
import { sha256 } from '../hash.ts';
import { nodesOf, type Plan } from '../model/plan.ts';
import type { DecidedPlan, OpenPlan, UndecidedPlan } from '../model/pool.ts';
import { slotNameOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import { nextBatch, type PendingPlan } from './batch.ts';
import { writeFenceAndRateLimit, writeNodeOperations } from './carry-out.ts';
import { type BatchMember, batchMembersOf, changesTasks, countOperations, type StoredDecision } from './decision.ts';
import { commitRequestFor, hasResult, readRequestForMisses } from './evaluate-batch.ts';
import { ABANDONED_BY_OPERATOR, abandonedDecision, evaluatePlan } from './evaluate-plan.ts';
import { LANES_PREFIX } from './items.ts';
import { stagesOf } from './lanes.ts';
import { continueDecidedPlan, putResult } from './parts.ts';
import type { Delivery } from './plan-message.ts';
import type { CommitRequest, Run, StoreRequest } from './run.ts';
import { withTransactionTies } from './ties.ts';
import type { WorkingState } from './working-state.ts';

/**
 * An "open" plan is one that is written in several transactions, because it is large or starts a backlog. It works like
 * a redo log (docs/contributing/models/protocol.md): the plan is stored, evaluated with the plans queued behind it,
 * committed by one write to the pool's item, and then written out. No other plan of the pool is applied meanwhile, so
 * nothing needs to be reserved or rolled back.
 */

/** Returns the next request to start a multi-transaction plan: first store it, then record it in the pool's item. */
export function openPlan(state: WorkingState, { delivery, plan }: PendingPlan): StoreRequest {
  const content = hashOf(plan);
  if (!state.isCached('plan', content))
    return { type: 'put-document', document: { kind: 'plan', key: content, value: plan } };
  const { planId, fingerprint, receivedAt } = delivery;
  const { pool, now } = state;
  state.put('result', planId, { openIn: pool.pool });
  return saveOpenPlan(state, { planId, fingerprint, content, receivedAt, openedAt: now, tries: 1, phase: 'undecided' });
}

/** The next request for the open plan of a pool. Throws PermanentError if a decided plan needs a damaged item. */
export function continueOpenPlan(run: Run, state: WorkingState, open: OpenPlan): StoreRequest {
  if (open.phase === 'decided') return continueDecidedPlan(state, open, run.maxActions);
  const delivery = run.pending.find(
    ({ planId, fingerprint }) => planId === open.planId && fingerprint === open.fingerprint,
  );
  if (run.abandon !== undefined || delivery?.abandoned) return abandon(state, open, ABANDONED_BY_OPERATOR);
  if (run.attemptCountedFor !== open.planId) {
    if (open.tries >= APPLIER.decideTries) return abandon(state, open, `it was not decided in ${open.tries} attempts`);
    return saveOpenPlan(state, { ...open, tries: open.tries + 1 });
  }
  try {
    return decide(run, state, open);
  } catch (error) {
    if (!(error instanceof PermanentError)) throw error;
    const reason = error.message;
    const request = abandon(state, open, reason);
    return request.type === 'commit' && delivery ? { ...request, toQuarantine: { delivery, reason } } : request;
  }
}

function decide(run: Run, start: WorkingState, open: UndecidedPlan): StoreRequest {
  const state = start.fork();
  const plan = state.document('plan', open.content);
  if (!plan) return readRequestForMisses(state);
  const stored = run.storedDocumentKey === undefined ? undefined : state.get('decision', run.storedDocumentKey);
  if (stored)
    return commitPoint(
      state,
      { ...open, decision: run.storedDocumentKey as string },
      batchMembersOf(open, plan, stored),
    );

  // Read all node accounts before any task. In the other order, the resources of a task that ends between the reads
  // would be freed twice: once in the account, and once by the plan.
  for (const node of nodesOf(plan)) state.get('account', node);
  const followers = plansToBatchWith(run, state, open);
  if (state.misses > 0) return readRequestForMisses(state);

  const batch = [{ delivery: deliveryOf(state, open, plan), plan }, ...followers];
  lookUpAll(state, batch);
  if (state.misses > 0) return readRequestForMisses(state);

  const { members, after } = decideEach(state, batch, run.maxActions);
  if (state.misses > 0) return readRequestForMisses(state);
  const decisions = members.map(({ decision }) => decision);
  if (!decisions.some(({ groups }) => groups.some(changesTasks)) && after.fits(run.maxActions)) {
    return commitRequestFor(after, decisions);
  }
  const [first, ...others] = members as [BatchMember, ...BatchMember[]];
  const stages = stagesOf(state, members, run.maxActions);
  const hasLanes = others.length > 0 || stages.some((lanes) => lanes.length >= APPLIER.leastLanes);
  const value: StoredDecision = hasLanes ? { ...first.decision, followers: others, stages } : first.decision;
  const key = `${hasLanes ? LANES_PREFIX : ''}${hashOf(value)}`;
  return { type: 'put-document', document: { kind: 'decision', key, value } };
}

/**
 * Selects the queued plans to evaluate together with the open plan, and looks up their nodes. After several attempts
 * the open plan is evaluated alone, so that another plan's failure cannot get it abandoned.
 */
function plansToBatchWith(
  { pending, maxActions, isolatesPlans }: Run,
  state: WorkingState,
  open: UndecidedPlan,
): PendingPlan[] {
  if (isolatesPlans || open.tries > APPLIER.batchTries) return [];
  const [first, ...others] = nextBatch(pending, maxActions);
  if (first?.delivery.planId !== open.planId || first.delivery.fingerprint !== open.fingerprint) return [];
  const ids = new Set([open.planId]);
  const followers: PendingPlan[] = [];
  try {
    for (const { delivery, plan } of others) {
      if (ids.has(delivery.planId) || hasResult(state, delivery)) continue;
      ids.add(delivery.planId);
      for (const node of nodesOf(plan)) state.get('account', node);
      followers.push({ delivery, plan });
    }
  } catch (error) {
    // End the batch before the failing plan. It throws again when it reaches the front of the queue.
    if (!(error instanceof PermanentError)) throw error;
  }
  return followers;
}

/** Looks up the items that the plans need, so that they can be read before the much more expensive evaluation. */
function lookUpAll(state: WorkingState, batch: readonly PendingPlan[]): void {
  try {
    for (const { plan } of batch) {
      if (plan.evalId !== undefined && plan.fence !== undefined) state.get('fence', plan.evalId);
      state.lookUp(plan);
      for (const order of plan.placements) if (order.replaces !== undefined) state.get('slot', slotNameOf(order));
    }
  } catch (error) {
    // Ignore a damaged item here. The evaluation throws the same error if it needs that item.
    if (!(error instanceof PermanentError)) throw error;
  }
}

/**
 * Evaluates the plans in order, each seeing the effects of the earlier ones, while their results fit one transaction.
 * Throws PermanentError if the first plan needs a damaged item.
 */
function decideEach(
  start: WorkingState,
  batch: readonly PendingPlan[],
  maxActions: number,
): { members: BatchMember[]; after: WorkingState } {
  const state = start.fork();
  const members: BatchMember[] = [];
  let resultBytes = 0;
  try {
    for (const { delivery, plan } of batch) {
      const decision = withTransactionTies(state, plan, evaluatePlan(state, delivery), maxActions);
      const member = { plan, fingerprint: delivery.fingerprint, decision };
      dryRun(state, member, members.length === batch.length - 1);
      members.push(member);
      resultBytes += JSON.stringify(decision.result).length;
      if (resultBytes > APPLIER.commitBytes / 2) break;
    }
  } catch (error) {
    if (members.length === 0 || !(error instanceof PermanentError)) throw error;
    return decideEach(start, batch.slice(0, members.length), maxActions);
  }
  return { members, after: state };
}

/**
 * Applies a decision in memory, to find unread and damaged items while the plan can still be abandoned. The last plan's
 * new tasks are skipped: they need no further reads, and no later plan depends on them.
 */
function dryRun(state: WorkingState, member: BatchMember, isLast: boolean): void {
  const { plan, decision } = member;
  writeFenceAndRateLimit(state, plan, decision);
  for (const group of decision.groups) {
    if (isLast && group.operations.every((operation) => operation.do === 'place')) continue;
    writeNodeOperations(state, plan, decision, group);
  }
  putResult(state, member);
}

/**
 * Builds the write that commits the plans. Before it they have changed nothing, and after it they cannot be rejected.
 */
function commitPoint(
  state: WorkingState,
  open: UndecidedPlan & Pick<DecidedPlan, 'decision'>,
  members: readonly BatchMember[],
): CommitRequest {
  const { index, pool } = state;
  for (const { plan, decision } of members) writeFenceAndRateLimit(state, plan, decision);
  for (const { plan } of members.slice(1)) state.put('result', plan.planId, { openIn: pool.pool });
  const total = countOperations(members.flatMap(({ decision }) => decision.groups));
  const decided: DecidedPlan = { ...open, phase: 'decided', index, done: 0, total };
  return { type: 'commit', commit: state.commit({ index, open: decided }), outcomes: [] };
}

function abandon(state: WorkingState, open: UndecidedPlan, reason: string): StoreRequest {
  // A plan whose stored document is damaged can still be abandoned. Its result then lists no nodes.
  const isDamaged = state.found('plan', open.content)?.damage !== undefined;
  const plan = isDamaged ? undefined : state.get('plan', open.content);
  const decision = abandonedDecision(state, deliveryOf(state, open, plan), reason);
  putResult(state, { ...open, decision });
  // Only the plan's document must have been read. Other items that the failed evaluation looked up are not needed.
  return state.isCached('plan', open.content) ? commitRequestFor(state, [decision]) : readRequestForMisses(state);
}

function saveOpenPlan(state: WorkingState, open: OpenPlan): CommitRequest {
  return { type: 'commit', commit: state.commit({ open }), outcomes: [] };
}

function deliveryOf({ pool }: WorkingState, open: OpenPlan, plan: Plan | undefined): Delivery {
  const { planId, fingerprint, receivedAt } = open;
  return { planId, fingerprint, receivedAt, pool: pool.pool, content: plan ? { plan } : { problems: [] } };
}

function hashOf(document: Plan | StoredDecision): string {
  return sha256(JSON.stringify(document)).toString('base64url');
}
