import { PermanentError } from '../errors.ts';
import type { PoolName } from '../ids.ts';
import type { OpenPlan, Pool } from '../model/pool.ts';
import type { PlanResult } from '../model/result.ts';
import type { EpochMs } from '../time.ts';
import { evaluateBatch, rejectWithoutPool } from './evaluate-batch.ts';
import type { Cancelled, Commit, Found } from './items.ts';
import { continueOpenPlan, openPlan } from './open-plan.ts';
import type { Delivery } from './plan-message.ts';
import type { Answer, CommitRequest, Parked, Request, Run } from './run.ts';
import { idOf, type Known, type Reads, WorkingState } from './working-state.ts';

/**
 * The applier as a pure state machine: `nextStep` chooses the next database request, and `afterAnswer` applies its
 * response. `applyPlans` sends the requests, and the tests try every interleaving of several runs.
 */

/** Creates the initial state for one pool. Without deliveries, the run only finishes the pool's open plan. */
export function newRun(name: PoolName, deliveries: readonly Delivery[], allowance: number): Run {
  return {
    name,
    allowance,
    pending: deliveries,
    known: new Map(),
    rounds: 0,
    decided: [],
    parked: [],
    sent: [],
    commits: 0,
  };
}

/** The next request of a run; none at its end. Throws PermanentError if a decided plan needs a damaged item. */
export function nextStep(start: Run, now: EpochMs): { readonly run: Run; readonly request?: Request } {
  for (let run = withResults(start); ; run = withResults(run)) {
    const { pool } = run;
    if (pool === undefined) return { run, request: { type: 'read-pool' } };
    const open = pool === 'missing' ? undefined : pool.open;
    if (isOutOfReach(run, open)) return { run };
    const state =
      pool === 'missing' ? undefined : new WorkingState({ pool, known: run.known, now, reads: readsFor(run, pool) });
    if (state && open) return { run, request: continueOpenPlan(run, state, open) };
    const [first] = run.pending;
    if (!first) return { run };
    try {
      if (!state) return { run, request: rejectWithoutPool(run, first, now) };
      const batch = evaluateBatch(run, state);
      return { run, request: batch.type === 'open' ? openPlan(state, batch) : batch };
    } catch (error) {
      if (!(error instanceof PermanentError)) throw error;
      run = parkFirst(run, error.message);
    }
  }
}

function readsFor({ careful }: Run, { open, index, crowdedUntil = 0 }: Pool): Reads {
  if (open) return open.phase === 'decided' ? 'accounts' : 'everything';
  if (careful) return 'everything';
  return index < crowdedUntil ? 'accounts' : 'needed';
}

/**
 * True if this run abandons a plan for an operator, but must stop: it may touch only that plan, and only before its
 * commit point.
 */
function isOutOfReach({ abandon, pending: [first] }: Run, open: OpenPlan | undefined): boolean {
  const undecided = open?.phase === 'undecided' ? open : undefined;
  if (abandon !== undefined) return undecided?.planId !== abandon;
  return open !== undefined && first?.abandoned === true && undecided?.fingerprint !== first.fingerprint;
}

/**
 * Returns the run's state after the response to `request`. Throws a non-retryable database error if the pool is unread
 * or has an open plan.
 */
export function afterAnswer(run: Run, request: Request, answer: Answer): Run {
  // A commit may have taken effect whatever the response says, because the SDK retries after a lost response.
  const sent = request.type === 'commit' ? [...run.sent, ...request.outcomes] : run.sent;
  switch (answer.type) {
    case 'pool':
      return { ...forgotten(run), pool: answer.pool };
    case 'found':
      return withSeen(run, answer.found);
    case 'written':
      if (request.type === 'commit') return committed({ ...run, sent }, request);
      if (request.type !== 'put-document') return run;
      return { ...run, known: withItems(run.known, [request.document]), stored: request.document.key };
    case 'each':
      return request.type === 'parts' ? afterParts(run, request.commits, answer.answers) : run;
    case 'cancelled':
      return cancelled({ ...run, sent }, answer);
    case 'unanswered':
      return { ...run, sent };
    case 'impossible':
      if (run.pool === undefined || (run.pool !== 'missing' && run.pool.open)) throw answer.error;
      // The transaction may be too large, or an unread item may be damaged. Retry one plan at a time with all items
      // read, and quarantine the plan if that fails too.
      return run.careful ? parkFirst(run, answer.error.message) : { ...run, careful: true };
  }
}

function committed(run: Run, { commit, parks }: CommitRequest): Run {
  const { before, after } = commit.pool ?? {};
  const isTry = before?.open !== undefined && after?.open?.phase === 'undecided';
  let next: Run = {
    ...run,
    pool: after ?? 'missing',
    known: withItems(run.known, writtenBy(commit)),
    tried: after?.open?.planId,
    commits: run.commits + (isTry ? 0 : 1),
  };
  if (parks) next = withParked(next, parks);
  // Keep the cached items while a committed plan is being written out. Every new evaluation needs fresh reads.
  return after?.open?.phase === 'decided' ? next : forgotten(next);
}

function writtenBy({ writes }: Commit): Found[] {
  return writes.flatMap((write): Found[] => {
    if ('value' in write) return [write];
    return write.expected ? [{ kind: 'account', key: write.key, value: write.expected }] : [];
  });
}

/**
 * Applies the responses to parallel transactions. One that got no response is sent again later; if it had taken effect,
 * the condition on its lane's cursor then fails.
 */
function afterParts(run: Run, commits: readonly Commit[], answers: readonly Answer[]): Run {
  for (const answer of answers) if (answer.type === 'impossible') throw answer.error;
  const written = commits.filter((_, at) => answers[at]?.type === 'written');
  const failed = answers.filter((answer) => answer.type === 'cancelled');
  const next: Run = {
    ...run,
    pool: written.find(({ pool }) => pool)?.pool?.after ?? run.pool,
    known: withItems(run.known, written.flatMap(writtenBy)),
    commits: run.commits + written.length,
  };
  if (failed.length === 0) return next;
  return cancelled(next, { pool: failed.find(({ pool }) => pool)?.pool, found: failed.flatMap(({ found }) => found) });
}

function cancelled(run: Run, { pool, found }: Cancelled): Run {
  const shown = found.map((item) => (item.kind === 'account' ? { ...item, hasCancelled: true } : item));
  const next = withSeen({ ...run, pool: pool ?? run.pool }, shown);
  const isUndecided = next.pool !== 'missing' && next.pool?.open?.phase === 'undecided';
  // If the pool's item or a lane's cursor has changed, another writer has committed. No condition verifies a rejection
  // or a missing task, so those are valid only if their items were read after the pool's index. Therefore drop the
  // cached items, including those of this cancellation, which are not a consistent snapshot.
  const isOvertaken = found.some(({ kind }) => kind === 'lane');
  return pool !== undefined || isUndecided || isOvertaken ? forgotten(next) : next;
}

/** True for results and documents, which never change, and for cursors, which never go back. */
function lasts({ kind, value }: Found): boolean {
  if (kind === 'lane') return true;
  return value !== undefined && (kind === 'plan' || kind === 'decision' || (kind === 'result' && 'result' in value));
}

/** Drops the cached items that another writer may have changed. */
function forgotten(run: Run): Run {
  return { ...run, known: new Map([...run.known].filter(([, found]) => lasts(found))), rounds: 0, stored: undefined };
}

function withSeen(run: Run, found: readonly Found[]): Run {
  const round = run.rounds + 1;
  const seen = found.map((item) => (lasts(item) ? item : { ...item, round }));
  return { ...run, rounds: round, known: withItems(run.known, seen) };
}

function withItems(known: Known, items: readonly Found[]): Known {
  const all = new Map(known);
  for (const item of items) all.set(idOf(item.kind, item.key), item);
  return all;
}

function parkFirst(run: Run, reason: string): Run {
  const [delivery] = run.pending;
  return delivery ? withParked(run, { delivery, reason }) : run;
}

function withParked(run: Run, parked: Parked): Run {
  const pending = run.pending.filter((delivery) => delivery !== parked.delivery);
  return { ...run, pending, parked: [...run.parked, parked] };
}

/** Takes the first deliveries off `pending` as long as their results are known. */
function withResults(run: Run): Run {
  const decided = [...run.decided];
  let { sent } = run;
  for (const delivery of run.pending) {
    const stored = storedResult(run, delivery);
    if (!stored) break;
    const own = sent.findLast(({ result }) => isSameResult(result, stored.result));
    sent = sent.filter(({ result }) => result.planId !== delivery.planId);
    decided.push({
      delivery,
      result: stored.result,
      marked: own?.marked ?? [],
      withheld: own?.withheld ?? [],
      ...(own?.raced && { raced: own.raced }),
      stored: own === undefined,
      differs: stored.fingerprint !== delivery.fingerprint,
    });
  }
  return { ...run, decided, sent, pending: run.pending.slice(decided.length - run.decided.length) };
}

/** Returns the outcomes of the open plans that this run finished although their messages were not in its batch. */
export function resumedBy(run: Run): Run['sent'] {
  const ended = run.sent.filter(({ result }) => isSameResult(result, storedResult(run, result)?.result));
  return [...new Map(ended.map((outcome) => [outcome.result.planId, outcome])).values()];
}

function storedResult({ known }: Run, { planId }: Pick<Delivery, 'planId'>) {
  const found = known.get(idOf('result', planId));
  return found?.kind === 'result' && found.value && 'result' in found.value ? found.value : undefined;
}

function isSameResult(sent: PlanResult, stored: PlanResult | undefined): boolean {
  return (['planId', 'pool', 'index', 'appliedAt'] as const).every((field) => sent[field] === stored?.[field]);
}
