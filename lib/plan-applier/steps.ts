import { PermanentError } from '../errors.ts';
import type { PoolName } from '../ids.ts';
import type { OpenPlan, Pool } from '../model/pool.ts';
import type { PlanResult } from '../model/result.ts';
import type { EpochMs } from '../time.ts';
import { evaluateBatch, rejectWithoutPool } from './evaluate-batch.ts';
import type { CancelledCommit, Commit, FoundItem } from './items.ts';
import { continueOpenPlan, openPlan } from './open-plan.ts';
import type { Delivery } from './plan-message.ts';
import type { CommitRequest, QuarantinedDelivery, Run, StoreRequest, StoreResponse } from './run.ts';
import { cacheKeyOf, type ItemCache, type ReadMode, WorkingState } from './working-state.ts';

/**
 * The applier as a pure state machine: `nextStep` chooses the next database request, and `afterResponse` applies its
 * response. `applyPlans` sends the requests, and the tests try every interleaving of several runs.
 *
 * Plans are decided by `evaluatePlan`, which is called through `evaluateBatch`, or through `continueOpenPlan` for plans
 * that need several transactions.
 */

/** Creates the initial state for one pool. Without deliveries, the run only finishes the pool's open plan. */
export function newRun(name: PoolName, deliveries: readonly Delivery[], maxActions: number): Run {
  return {
    name,
    maxActions,
    pending: deliveries,
    known: new Map(),
    readRounds: 0,
    decided: [],
    parked: [],
    sent: [],
    commits: 0,
  };
}

/** The next request of a run; none at its end. Throws PermanentError if a decided plan needs a damaged item. */
export function nextStep(start: Run, now: EpochMs): { readonly run: Run; readonly request?: StoreRequest } {
  for (let run = withKnownResults(start); ; run = withKnownResults(run)) {
    const { pool } = run;
    if (pool === undefined) return { run, request: { type: 'read-pool' } };
    const open = pool === 'missing' ? undefined : pool.open;
    if (cannotAbandon(run, open)) return { run };
    const state =
      pool === 'missing' ? undefined : new WorkingState({ pool, known: run.known, now, reads: readModeFor(run, pool) });
    if (state && open) return { run, request: continueOpenPlan(run, state, open) };
    const [first] = run.pending;
    if (!first) return { run };
    try {
      if (!state) return { run, request: rejectWithoutPool(run, first, now) };
      const batch = evaluateBatch(run, state);
      return { run, request: batch.type === 'open' ? openPlan(state, batch) : batch };
    } catch (error) {
      if (!(error instanceof PermanentError)) throw error;
      run = quarantineFirst(run, error.message);
    }
  }
}

function readModeFor({ isolatesPlans }: Run, { open, index, crowdedUntil = 0 }: Pool): ReadMode {
  if (open) return open.phase === 'decided' ? 'accounts' : 'everything';
  if (isolatesPlans) return 'everything';
  return index < crowdedUntil ? 'accounts' : 'needed';
}

/**
 * True if this run abandons a plan for an operator, but must stop: it may touch only that plan, and only before its
 * commit point.
 */
function cannotAbandon({ abandon, pending: [first] }: Run, open: OpenPlan | undefined): boolean {
  const undecided = open?.phase === 'undecided' ? open : undefined;
  if (abandon !== undefined) return undecided?.planId !== abandon;
  return open !== undefined && first?.abandoned === true && undecided?.fingerprint !== first.fingerprint;
}

/**
 * Returns the run's state after the response to `request`. Throws a non-retryable database error if the pool is unread
 * or has an open plan.
 */
export function afterResponse(run: Run, request: StoreRequest, response: StoreResponse): Run {
  // A commit may have taken effect whatever the response says, because the SDK retries after a lost response.
  const sent = request.type === 'commit' ? [...run.sent, ...request.outcomes] : run.sent;
  switch (response.type) {
    case 'pool':
      return { ...withoutMutableItems(run), pool: response.pool };
    case 'found':
      return withReadItems(run, response.found);
    case 'written':
      if (request.type === 'commit') return afterCommit({ ...run, sent }, request);
      if (request.type !== 'put-document') return run;
      return { ...run, known: withItems(run.known, [request.document]), storedDocumentKey: request.document.key };
    case 'each':
      return request.type === 'parts' ? afterParallelWrites(run, request.commits, response.answers) : run;
    case 'cancelled':
      return afterCancellation({ ...run, sent }, response);
    case 'unanswered':
      return { ...run, sent };
    case 'impossible':
      if (run.pool === undefined || (run.pool !== 'missing' && run.pool.open)) throw response.error;
      // The transaction may be too large, or an unread item may be damaged. Retry one plan at a time with all items
      // read, and quarantine the plan if that fails too.
      return run.isolatesPlans ? quarantineFirst(run, response.error.message) : { ...run, isolatesPlans: true };
  }
}

function afterCommit(run: Run, { commit, toQuarantine }: CommitRequest): Run {
  const { before, after } = commit.pool ?? {};
  const onlyCountsAttempt = before?.open !== undefined && after?.open?.phase === 'undecided';
  let next: Run = {
    ...run,
    pool: after ?? 'missing',
    known: withItems(run.known, writtenBy(commit)),
    attemptCountedFor: after?.open?.planId,
    commits: run.commits + (onlyCountsAttempt ? 0 : 1),
  };
  if (toQuarantine) next = withQuarantined(next, toQuarantine);
  // Keep the cached items while a committed plan is being written out. Every new evaluation needs fresh reads.
  return after?.open?.phase === 'decided' ? next : withoutMutableItems(next);
}

function writtenBy({ writes }: Commit): FoundItem[] {
  return writes.flatMap((write): FoundItem[] => {
    if ('value' in write) return [write];
    return write.expected ? [{ kind: 'account', key: write.key, value: write.expected }] : [];
  });
}

/**
 * Applies the responses to parallel transactions. One that got no response is sent again later; if it had taken effect,
 * the condition on its lane's cursor then fails.
 */
function afterParallelWrites(run: Run, commits: readonly Commit[], responses: readonly StoreResponse[]): Run {
  for (const response of responses) if (response.type === 'impossible') throw response.error;
  const written = commits.filter((_, at) => responses[at]?.type === 'written');
  const failed = responses.filter((response) => response.type === 'cancelled');
  const next: Run = {
    ...run,
    pool: written.find(({ pool }) => pool)?.pool?.after ?? run.pool,
    known: withItems(run.known, written.flatMap(writtenBy)),
    commits: run.commits + written.length,
  };
  if (failed.length === 0) return next;
  return afterCancellation(next, {
    pool: failed.find(({ pool }) => pool)?.pool,
    found: failed.flatMap(({ found }) => found),
  });
}

function afterCancellation(run: Run, { pool, found }: CancelledCommit): Run {
  const returned = found.map((item) => (item.kind === 'account' ? { ...item, hasCancelled: true } : item));
  const next = withReadItems({ ...run, pool: pool ?? run.pool }, returned);
  const isUndecided = next.pool !== 'missing' && next.pool?.open?.phase === 'undecided';
  // If the pool's item or a lane's cursor has changed, another writer has committed. No condition verifies a rejection
  // or a missing task, so those are valid only if their items were read after the pool's index. Therefore drop the
  // cached items, including those of this cancellation, which are not a consistent snapshot.
  const isOvertaken = found.some(({ kind }) => kind === 'lane');
  return pool !== undefined || isUndecided || isOvertaken ? withoutMutableItems(next) : next;
}

/** True for results and documents, which never change, and for cursors, which never go back. */
function isSafeToCache({ kind, value }: FoundItem): boolean {
  if (kind === 'lane') return true;
  return value !== undefined && (kind === 'plan' || kind === 'decision' || (kind === 'result' && 'result' in value));
}

/** Drops the cached items that another writer may have changed. */
function withoutMutableItems(run: Run): Run {
  return {
    ...run,
    known: new Map([...run.known].filter(([, found]) => isSafeToCache(found))),
    readRounds: 0,
    storedDocumentKey: undefined,
  };
}

function withReadItems(run: Run, found: readonly FoundItem[]): Run {
  const round = run.readRounds + 1;
  const seen = found.map((item) => (isSafeToCache(item) ? item : { ...item, round }));
  return { ...run, readRounds: round, known: withItems(run.known, seen) };
}

function withItems(known: ItemCache, items: readonly FoundItem[]): ItemCache {
  const all = new Map(known);
  for (const item of items) all.set(cacheKeyOf(item.kind, item.key), item);
  return all;
}

function quarantineFirst(run: Run, reason: string): Run {
  const [delivery] = run.pending;
  return delivery ? withQuarantined(run, { delivery, reason }) : run;
}

function withQuarantined(run: Run, parked: QuarantinedDelivery): Run {
  const pending = run.pending.filter((delivery) => delivery !== parked.delivery);
  return { ...run, pending, parked: [...run.parked, parked] };
}

/** Takes the first deliveries off `pending` as long as their results are known. */
function withKnownResults(run: Run): Run {
  const decided = [...run.decided];
  let { sent } = run;
  for (const delivery of run.pending) {
    const stored = storedResult(run, delivery);
    if (!stored) break;
    const ownOutcome = sent.findLast(({ result }) => isSameResult(result, stored.result));
    sent = sent.filter(({ result }) => result.planId !== delivery.planId);
    decided.push({
      delivery,
      result: stored.result,
      marked: ownOutcome?.marked ?? [],
      withheld: ownOutcome?.withheld ?? [],
      ...(ownOutcome?.raced && { raced: ownOutcome.raced }),
      stored: ownOutcome === undefined,
      differs: stored.fingerprint !== delivery.fingerprint,
    });
  }
  return { ...run, decided, sent, pending: run.pending.slice(decided.length - run.decided.length) };
}

/** Returns the outcomes of the open plans that this run finished although their messages were not in its batch. */
export function resumedOutcomes(run: Run): Run['sent'] {
  const ended = run.sent.filter(({ result }) => isSameResult(result, storedResult(run, result)?.result));
  return [...new Map(ended.map((outcome) => [outcome.result.planId, outcome])).values()];
}

function storedResult({ known }: Run, { planId }: Pick<Delivery, 'planId'>) {
  const found = known.get(cacheKeyOf('result', planId));
  return found?.kind === 'result' && found.value && 'result' in found.value ? found.value : undefined;
}

function isSameResult(sent: PlanResult, stored: PlanResult | undefined): boolean {
  return (['planId', 'pool', 'index', 'appliedAt'] as const).every((field) => sent[field] === stored?.[field]);
}
