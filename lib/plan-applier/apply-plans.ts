import { BerthError, ConflictError, PermanentError, RetryError } from '../errors.ts';
import type { PlanId, PoolName } from '../ids.ts';
import type { Pool } from '../model/pool.ts';
import { APPLIER, PLATFORM } from '../settings/settings.ts';
import type { Clock, EpochMs } from '../time.ts';
import type { PlanOutcome } from './decision.ts';
import type { PlanStore } from './items.ts';
import type { Delivery } from './plan-message.ts';
import type { Run, StoreRequest, StoreResponse } from './run.ts';
import { afterResponse, newRun, nextStep, resumedOutcomes } from './steps.ts';

/** The pool items that a warm Lambda environment keeps between invocations, each with the time when it was cached. */
export type PoolCache = Map<PoolName, { readonly pool: Pool; readonly at: EpochMs }>;

export interface ApplyContext {
  readonly store: PlanStore;
  readonly clock: Clock;
  /** No database request is sent after this time. */
  readonly deadline: EpochMs;
  readonly sleep: (ms: number) => Promise<void>;
  /** A random number from 0 to below 1, for the jitter of pauses. */
  readonly random: () => number;
  /** The applier updates this cache after each batch. A stale entry costs one cancelled transaction. */
  readonly pools: PoolCache;
  /** The maximum number of actions in one transaction, at least 4. Default: DynamoDB's limit. */
  readonly allowance?: number;
}

/**
 * What happened to one pool's plans. Each has a result (`decided`), must be quarantined (`parked`), or must be
 * redelivered (`left`). See the invariant "Nothing lost".
 */
export interface ApplyResult extends Pick<Run, 'decided' | 'parked'> {
  /** The plans that have no result yet. SQS must redeliver them in this order. */
  readonly left: readonly Delivery[];
  /** The multi-transaction plans that this call finished although their messages were not in the batch. */
  readonly resumed: readonly PlanOutcome[];
  /** The pool as it was seen last; undefined if it could not be read or does not exist. */
  readonly pool: Pool | undefined;
  /** The reason why the work is not finished. */
  readonly error?: Error | undefined;
}

/** The invocation reached its deadline before all plans were applied. */
export class OutOfTimeError extends BerthError {
  static override readonly brand = 'OutOfTimeError';
  override readonly name = 'OutOfTimeError';
  /** True if the invocation has committed something. Then it is worthwhile to deliver the rest again at once. */
  readonly progressed: boolean;

  /** `cause` is the last error that was being retried when the deadline passed, if there was one. */
  constructor(progressed: boolean, cause?: Error) {
    super('no time is left in this invocation', { cause });
    this.progressed = progressed;
  }
}

/**
 * Applies one pool's plans in order (invariant "In order"). It first finishes the pool's open plan, which is a plan
 * that needs several transactions. Never throws: an error is returned together with the unapplied plans.
 */
export async function applyPlans(deliveries: readonly Delivery[], context: ApplyContext): Promise<ApplyResult> {
  const name = deliveries[0]?.pool;
  if (name === undefined) return { decided: [], parked: [], left: [], resumed: [], pool: undefined };
  const cached = context.pools.get(name);
  const isCurrent = cached !== undefined && context.clock() - cached.at <= APPLIER.poolCurrentMs;
  return runToCompletion(
    { ...initialRun(name, deliveries, context), pool: isCurrent ? cached.pool : undefined },
    context,
  );
}

/** Finishes the pool's open (multi-transaction) plan, if it has one. */
export function resumePool(name: PoolName, context: ApplyContext): Promise<ApplyResult> {
  return runToCompletion(initialRun(name, [], context), context);
}

/** Ends an open plan as `rejected`, unless it has passed its commit point or has ended. */
export function abandonPlan(name: PoolName, planId: PlanId, context: ApplyContext): Promise<ApplyResult> {
  return runToCompletion({ ...initialRun(name, [], context), abandon: planId }, context);
}

function initialRun(name: PoolName, deliveries: readonly Delivery[], { allowance }: ApplyContext): Run {
  return newRun(name, deliveries, allowance ?? PLATFORM.transactionActions);
}

/** Sends the requests that `nextStep` chooses, with retries, until the run is finished or fails. */
async function runToCompletion(start: Run, context: ApplyContext): Promise<ApplyResult> {
  let run = start;
  /** The errors since the last successful write. Their number sets the back-off. */
  let failures: Error[] = [];
  try {
    for (;;) {
      const step = nextStep(run, context.clock());
      run = step.run;
      if (!step.request) return finish(run, context);
      if (context.clock() >= context.deadline) throw new OutOfTimeError(run.commits > 0, failures.at(-1));
      const response = await send(step.request, run.name, context);
      run = afterResponse(run, step.request, response);
      const worst = worstResponse(response);
      if (responsesIn(response).some(({ type }) => type === 'written')) failures = [];
      if (worst.type === 'cancelled')
        failures.push(new ConflictError('another writer changed the items of a transaction'));
      // Retry the first conflict of parallel transactions at once. The competing write, which ends a task, is over by
      // now, and a pause would delay all lanes.
      const isFirstParallelFailure = response.type === 'each' && failures.length === 0;
      if (worst.type === 'unanswered' && isFirstParallelFailure && worst.error instanceof ConflictError)
        failures.push(worst.error);
      else if (worst.type === 'unanswered') await backOff(context, failures.push(worst.error) - 1, worst.error);
    }
  } catch (error) {
    return finish(run, context, error instanceof Error ? error : new Error(String(error)));
  }
}

function responsesIn(response: StoreResponse): readonly StoreResponse[] {
  return response.type === 'each' ? response.answers : [response];
}

/**
 * Picks the response that determines the back-off: throttling or an outage, then a conflict, then a failed condition.
 */
function worstResponse(response: StoreResponse): StoreResponse {
  const responses = responsesIn(response);
  const unanswered = responses.filter((each) => each.type === 'unanswered');
  const throttled = unanswered.find(({ error }) => error instanceof RetryError);
  return throttled ?? unanswered[0] ?? responses.find(({ type }) => type === 'cancelled') ?? response;
}

async function send(request: StoreRequest, name: PoolName, context: ApplyContext): Promise<StoreResponse> {
  const { store, clock } = context;
  try {
    switch (request.type) {
      case 'read-pool':
        return { type: 'pool', pool: await store.readPool(name) };
      case 'read':
        return { type: 'found', found: await store.read(request.pool, request.refs) };
      case 'put-document':
        await store.putDocument(request.document, clock());
        return { type: 'written' };
      case 'parts': {
        const sent = request.commits.map((commit) => send({ type: 'commit', commit, outcomes: [] }, name, context));
        // Wait for all transactions, so that none is still in flight if one throws.
        await Promise.allSettled(sent);
        return { type: 'each', answers: await Promise.all(sent) };
      }
      case 'commit': {
        const outcome = await store.commit(request.commit);
        return outcome === 'committed' ? { type: 'written' } : { type: 'cancelled', ...outcome };
      }
    }
  } catch (error) {
    if (error instanceof RetryError || error instanceof ConflictError) return { type: 'unanswered', error };
    if (error instanceof PermanentError) return { type: 'impossible', error };
    throw error;
  }
}

function finish(run: Run, { pools, clock }: ApplyContext, error?: Error): ApplyResult {
  const pool = run.pool === 'missing' ? undefined : run.pool;
  if (pool && !pool.open && !error) pools.set(run.name, { pool, at: clock() });
  else pools.delete(run.name);
  return { decided: run.decided, parked: run.parked, left: run.pending, resumed: resumedOutcomes(run), pool, error };
}

/**
 * The number of transaction conflicts before the back-off starts to grow. Each is usually with a different task report,
 * so a longer wait would not avoid it.
 */
const CONFLICTS_BEFORE_BACKOFF = 5;

/** Exponential back-off with full jitter (AWS Architecture Blog, "Exponential Backoff And Jitter"), never past the deadline. */
async function backOff({ sleep, random, clock, deadline }: ApplyContext, tries: number, error: Error): Promise<void> {
  const doublings = error instanceof ConflictError ? Math.max(0, tries - CONFLICTS_BEFORE_BACKOFF) : tries;
  const cap = Math.min(APPLIER.backoffCapMs, APPLIER.backoffBaseMs * 2 ** Math.min(doublings, 16));
  const ms = Math.max(error instanceof RetryError ? error.afterMs : 0, random() * cap);
  await sleep(Math.max(0, Math.min(ms, deadline - clock())));
}
