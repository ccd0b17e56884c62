import { PermanentError } from '../errors.ts';
import type { NodeId } from '../ids.ts';
import { logged } from '../model/change-log.ts';
import type { Changes, Pool } from '../model/pool.ts';
import { APPLIER, PLATFORM } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import { backlogOf, taskCountOf, type Waiting } from './batch.ts';
import { carryOut } from './carry-out.ts';
import type { Decision, Outcome } from './decision.ts';
import { evaluatePlan, poolNotFound } from './evaluate-plan.ts';
import type { Delivery } from './plan-message.ts';
import type { CommitRequest, Request, Run } from './run.ts';
import { idOf, type WorkingState } from './working-state.ts';

/**
 * Says that the first pending plan needs the multi-transaction protocol, because it is too large for one transaction or
 * is the start of a backlog.
 */
interface ToOpen extends Waiting {
  readonly type: 'open';
}

/**
 * Evaluates pending plans in order, each seeing the effects of the earlier ones, until a transaction is full. Returns
 * that transaction, or a read that is needed first. Throws PermanentError if the first plan must be quarantined.
 */
export function evaluateBatch(run: Run, start: WorkingState): Request | ToOpen {
  // If the previous plan was a duplicate, the next ones may be too, so do not treat them as a backlog. One ordinary
  // transaction detects many duplicates at once.
  const [first] = run.careful || run.decided.at(-1)?.stored ? [] : backlogOf(run.pending, run.allowance);
  if (first && !hasResult(start, first.delivery) && start.misses === 0) return { type: 'open', ...first };
  let state = start;
  const decisions: Decision[] = [];
  for (const delivery of run.careful ? run.pending.slice(0, 1) : run.pending) {
    const next = state.fork();
    try {
      if (hasResult(next, delivery)) continue;
      const decision = enter(next, delivery, run.allowance);
      if ('type' in decision) {
        if (decisions.length === 0) return readOf(state) ?? decision;
        break;
      }
      decisions.push(decision);
    } catch (error) {
      // Commit the earlier plans first. The failing plan then leads the next batch, and throws again.
      if (decisions.length > 0 && error instanceof PermanentError) break;
      throw error;
    }
    state = next;
    if (!state.fits(run.allowance - 1) || state.misses >= PLATFORM.batchGetKeys) break;
  }
  return readOf(state) ?? commitOf(state, decisions);
}

/** True if the plan is known to have a result. Throws PermanentError if another pool's open plan has the same id. */
export function hasResult(state: WorkingState, { planId, redelivered }: Delivery): boolean {
  const stored = redelivered ? state.get('result', planId) : state.presume('result', planId);
  if (stored && 'openIn' in stored && stored.openIn !== state.pool.pool) throw idTaken(planId, stored.openIn);
  return stored !== undefined && 'result' in stored;
}

function idTaken(planId: string, pool: string): PermanentError {
  return new PermanentError(`another plan with the id ${planId} is open in pool ${pool}; give every plan its own id`);
}

/** Evaluates a plan, and adds its writes and its result to the transaction in `state`. */
function enter(state: WorkingState, delivery: Delivery, allowance: number): Decision | ToOpen {
  const plan = 'plan' in delivery.content && !delivery.abandoned ? delivery.content.plan : undefined;
  if (plan && taskCountOf(plan) >= allowance) return { type: 'open', delivery, plan };
  const decision = evaluatePlan(state, delivery);
  if (plan) carryOut(state, plan, decision);
  state.put('result', delivery.planId, { result: decision.result, fingerprint: delivery.fingerprint });
  return plan && !state.fits(allowance) ? { type: 'open', delivery, plan } : decision;
}

/** Returns a request for the items that were looked up in `state` but not read yet, if there are any. */
export function readOf(state: WorkingState): Request | undefined {
  return state.misses > 0 ? readMissed(state) : undefined;
}

export function readMissed({ pool, missed }: WorkingState): Request {
  return { type: 'read', pool, refs: missed };
}

/** The transaction that commits `decisions` at the next index, and leaves no plan open. */
export function commitOf(state: WorkingState, decisions: readonly Decision[]): CommitRequest {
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
function logChanges(state: WorkingState, outcomes: readonly Outcome[]): Pick<Pool, 'recent' | 'log'> {
  const { writes } = state;
  const stored = writes.find((write) => write.kind === 'result')?.value;
  if (!stored || !('result' in stored)) return {};
  const nodes = writes.flatMap((write) => (write.kind === 'account' ? [write.key] : []));
  const { page, ...change } = logged(state.pool, changesOf(state.index, nodes, outcomes), stored.result);
  if (page) state.put('result', stored.result.planId, { ...stored, changes: page });
  return change;
}

export function changesOf(index: number, nodes: readonly NodeId[], outcomes: readonly Outcome[]): Changes {
  const preempting = outcomes.filter(({ result }) => result.preempted).map(({ result }) => result.planId);
  return preempting.length > 0 ? { index, nodes, preempting } : { index, nodes };
}

/**
 * Builds the commit of an `invalid` result for a plan whose pool does not exist. Throws PermanentError if the plan's id
 * belongs to a damaged item or to an open plan.
 */
export function rejectWithoutPool({ name, known }: Run, delivery: Delivery, now: EpochMs): CommitRequest {
  const { planId, fingerprint } = delivery;
  const { damage, value } = known.get(idOf('result', planId)) ?? {};
  if (damage !== undefined) throw new PermanentError(damage);
  if (value && 'openIn' in value) throw idTaken(planId, value.openIn);
  const result = poolNotFound(delivery, now);
  const writes = [{ kind: 'result', key: planId, before: undefined, value: { result, fingerprint } }] as const;
  return {
    type: 'commit',
    commit: { name, pool: undefined, writes, at: now },
    outcomes: [{ result, marked: [], withheld: [] }],
  };
}
