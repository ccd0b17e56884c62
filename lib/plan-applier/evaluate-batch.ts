import { PermanentError } from '../errors.ts';
import type { NodeId } from '../ids.ts';
import { appendToChangeLog } from '../model/change-log.ts';
import type { Changes, Pool } from '../model/pool.ts';
import { APPLIER, PLATFORM } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import { backlogOf, type PendingPlan, taskCountOf } from './batch.ts';
import { writeDecision } from './carry-out.ts';
import type { Decision, PlanOutcome } from './decision.ts';
import { evaluatePlan, poolNotFound } from './evaluate-plan.ts';
import type { Delivery } from './plan-message.ts';
import type { CommitRequest, Run, StoreRequest } from './run.ts';
import { cacheKeyOf, type WorkingState } from './working-state.ts';

/**
 * Says that the first pending plan needs the multi-transaction protocol, because it is too large for one transaction or
 * is the start of a backlog.
 */
interface PlanToOpen extends PendingPlan {
  readonly type: 'open';
}

/**
 * Evaluates pending plans in order, each seeing the effects of the earlier ones, until a transaction is full. Returns
 * that transaction, or a read that is needed first. Throws PermanentError if the first plan must be quarantined.
 */
export function evaluateBatch(run: Run, start: WorkingState): StoreRequest | PlanToOpen {
  // If the previous plan was a duplicate, the next ones may be too, so do not treat them as a backlog. One ordinary
  // transaction detects many duplicates at once.
  const [first] = run.isolatesPlans || run.decided.at(-1)?.stored ? [] : backlogOf(run.pending, run.maxActions);
  if (first && !hasResult(start, first.delivery) && start.misses === 0) return { type: 'open', ...first };
  let state = start;
  const decisions: Decision[] = [];
  for (const delivery of run.isolatesPlans ? run.pending.slice(0, 1) : run.pending) {
    const next = state.fork();
    try {
      if (hasResult(next, delivery)) continue;
      const decision = addPlanToTransaction(next, delivery, run.maxActions);
      if ('type' in decision) {
        if (decisions.length === 0) return readRequestIfNeeded(state) ?? decision;
        break;
      }
      decisions.push(decision);
    } catch (error) {
      // Commit the earlier plans first. The failing plan then leads the next batch, and throws again.
      if (decisions.length > 0 && error instanceof PermanentError) break;
      throw error;
    }
    state = next;
    if (!state.fits(run.maxActions - 1) || state.misses >= PLATFORM.batchGetKeys) break;
  }
  return readRequestIfNeeded(state) ?? commitRequestFor(state, decisions);
}

/** True if the plan is known to have a result. Throws PermanentError if another pool's open plan has the same id. */
export function hasResult(state: WorkingState, { planId, redelivered }: Delivery): boolean {
  const stored = redelivered ? state.get('result', planId) : state.getOptimistically('result', planId);
  if (stored && 'openIn' in stored && stored.openIn !== state.pool.pool) throw idTakenError(planId, stored.openIn);
  return stored !== undefined && 'result' in stored;
}

function idTakenError(planId: string, pool: string): PermanentError {
  return new PermanentError(`another plan with the id ${planId} is open in pool ${pool}; give every plan its own id`);
}

/** Evaluates a plan, and adds its writes and its result to the transaction in `state`. */
function addPlanToTransaction(state: WorkingState, delivery: Delivery, maxActions: number): Decision | PlanToOpen {
  const plan = 'plan' in delivery.content && !delivery.abandoned ? delivery.content.plan : undefined;
  if (plan && taskCountOf(plan) >= maxActions) return { type: 'open', delivery, plan };
  const decision = evaluatePlan(state, delivery);
  if (plan) writeDecision(state, plan, decision);
  state.put('result', delivery.planId, { result: decision.result, fingerprint: delivery.fingerprint });
  return plan && !state.fits(maxActions) ? { type: 'open', delivery, plan } : decision;
}

/** Returns a request for the items that were looked up in `state` but not read yet, if there are any. */
export function readRequestIfNeeded(state: WorkingState): StoreRequest | undefined {
  return state.misses > 0 ? readRequestForMisses(state) : undefined;
}

export function readRequestForMisses({ pool, missed }: WorkingState): StoreRequest {
  return { type: 'read', pool, refs: missed };
}

/** The transaction that commits `decisions` at the next index, and leaves no plan open. */
export function commitRequestFor(state: WorkingState, decisions: readonly Decision[]): CommitRequest {
  const { index, pool } = state;
  const isCrowded = decisions.some(({ crowded }) => crowded);
  const crowdedUntil = isCrowded ? index + APPLIER.crowdedCommits : pool.crowdedUntil;
  const change = { ...logChanges(state, decisions), index, open: undefined, crowdedUntil };
  return { type: 'commit', commit: state.commit(change), outcomes: decisions };
}

/**
 * Adds the commit to the pool's change log. A commit without a result is not logged, which makes readers reload the
 * whole pool.
 */
function logChanges(state: WorkingState, outcomes: readonly PlanOutcome[]): Pick<Pool, 'recent' | 'log'> {
  const { writes } = state;
  const stored = writes.find((write) => write.kind === 'result')?.value;
  if (!stored || !('result' in stored)) return {};
  const nodes = writes.flatMap((write) => (write.kind === 'account' ? [write.key] : []));
  const { page, ...change } = appendToChangeLog(
    state.pool,
    changeLogEntry(state.index, nodes, outcomes),
    stored.result,
  );
  if (page) state.put('result', stored.result.planId, { ...stored, changes: page });
  return change;
}

export function changeLogEntry(index: number, nodes: readonly NodeId[], outcomes: readonly PlanOutcome[]): Changes {
  const preempting = outcomes.filter(({ result }) => result.preempted).map(({ result }) => result.planId);
  return preempting.length > 0 ? { index, nodes, preempting } : { index, nodes };
}

/**
 * Builds the commit of an `invalid` result for a plan whose pool does not exist. Throws PermanentError if the plan's id
 * belongs to a damaged item or to an open plan.
 */
export function rejectWithoutPool({ name, known }: Run, delivery: Delivery, now: EpochMs): CommitRequest {
  const { planId, fingerprint } = delivery;
  const { damage, value } = known.get(cacheKeyOf('result', planId)) ?? {};
  if (damage !== undefined) throw new PermanentError(damage);
  if (value && 'openIn' in value) throw idTakenError(planId, value.openIn);
  const result = poolNotFound(delivery, now);
  const writes = [{ kind: 'result', key: planId, before: undefined, value: { result, fingerprint } }] as const;
  return {
    type: 'commit',
    commit: { name, pool: undefined, writes, at: now },
    outcomes: [{ result, marked: [], withheld: [] }],
  };
}
