import type { PoolName } from '../../lib/ids.ts';
import {
  type ApplyContext,
  type ApplyResult,
  applyPlans,
  OutOfTimeError,
  resumePool,
} from '../../lib/plan-applier/apply-plans.ts';
import { readMessage } from '../../lib/plan-applier/plan-message.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import type { QueueRecord } from './records.ts';

/** The handler's side effects besides applying plans. */
export interface SideEffects {
  /** Throws if the tables have a storage format that this version does not support. */
  checkFormat?(records: readonly QueueRecord[]): Promise<void>;
  /** Puts a message into the quarantine queue. Throws if that fails. */
  quarantine(record: QueueRecord, reason: string): Promise<void>;
  /**
   * Writes logs, metrics and events for the plans that have a result. Never throws, because a failed log line or event
   * must not make SQS redeliver committed plans.
   */
  report(applied: ApplyResult): Promise<void>;
  /** Records that this message was delivered while its pool was at `index`. Returns the number of such deliveries. */
  countStall(record: QueueRecord, index: number): Promise<number>;
  /** Shortens the visibility timeout of `records`, so that SQS redelivers them after `seconds`. Never throws. */
  returnToQueue(records: readonly QueueRecord[], error: Error, seconds: number): Promise<void>;
}

/** How many of a pool's SQS records are done and can be deleted, and the error that stopped the rest. */
interface BatchProgress {
  readonly finished: number;
  readonly error?: Error | undefined;
}

/**
 * Handles the records of one pool, in order. Returns the records that must be delivered again: the first that failed,
 * and every one after it (invariant "In order"). Errors do not leave this function, so they cannot affect other pools.
 */
export async function applyRecords(
  records: readonly QueueRecord[],
  context: ApplyContext,
  effects: SideEffects,
): Promise<readonly QueueRecord[]> {
  const { finished, error } = await applyOrQuarantine(records, context, effects).catch(
    (cause): BatchProgress => ({ finished: 0, error: errorOf(cause) }),
  );
  const unfinished = records.slice(finished);
  const [next] = unfinished;
  if (!next) return unfinished;
  const reason = error ?? new OutOfTimeError(true);
  const backoff = Math.min(APPLIER.giveBackCapSeconds, 2 ** next.receives);
  await effects.returnToQueue(unfinished, reason, hasProgressed(reason) ? 0 : backoff);
  return unfinished;
}

/**
 * Applies the records, or quarantines the first if it keeps being redelivered while its pool makes no progress. The SQS
 * receive count cannot show that, as it also rises while a message waits behind others. The delivery is counted before
 * the attempt, so that a crash counts too.
 */
async function applyOrQuarantine(
  records: readonly QueueRecord[],
  context: ApplyContext,
  effects: SideEffects,
): Promise<BatchProgress> {
  await effects.checkFormat?.(records);
  const [first] = records;
  if (!first || first.receives <= APPLIER.uncountedReceives) return applyMessages(records, context, effects);
  const pool = await context.store.readPool(first.group as PoolName);
  // Count no stall while a multi-transaction plan is open. It counts its own attempts, and later messages only wait.
  const isOpen = pool !== 'missing' && pool.open !== undefined;
  const stalls = isOpen ? 0 : await effects.countStall(first, pool === 'missing' ? 0 : pool.index);
  let cause = 'the function crashed or timed out';
  if (stalls <= APPLIER.stalledDeliveries) {
    // Apply a message that has stalled before on its own, so that a crash on a later one is not counted against it.
    const progress = await applyMessages(stalls > 1 ? [first] : records, context, effects);
    if (stalls < APPLIER.stalledDeliveries || !progress.error || hasProgressed(progress.error)) return progress;
    cause = errorOf(
      progress.error instanceof OutOfTimeError ? (progress.error.cause ?? progress.error) : progress.error,
    ).message;
  }
  await effects.quarantine(first, `${APPLIER.stalledDeliveries} deliveries made no progress: ${cause}`);
  return { finished: 1 };
}

async function applyMessages(
  records: readonly QueueRecord[],
  context: ApplyContext,
  effects: SideEffects,
): Promise<BatchProgress> {
  const messages = records.map((record) => ({ record, ...readMessage(record) }));
  const deliveries = messages.flatMap((message) => message.deliveries);
  // Applying any plan first finishes the pool's open plan, so a `Resume` message matters only if no plan follows it.
  const last = messages.findLast((message) => message.deliveries.length > 0 || message.unusable === undefined);
  const resume = last?.deliveries.length === 0 ? last : undefined;
  const applied =
    resume && deliveries.length === 0
      ? await resumePool(resume.record.group as PoolName, context)
      : await applyPlans(deliveries, context);
  await effects.report(applied);
  const unfinished = new Set(applied.left);
  const quarantineReasons = new Map(applied.parked.map(({ delivery, reason }) => [delivery, reason]));
  for (const [finished, message] of messages.entries()) {
    if (message.deliveries.some((delivery) => unfinished.has(delivery)) || (message === resume && applied.error)) {
      return { finished, error: applied.error };
    }
    // A message with several plans is quarantined whole. After a redrive, those that have results are not applied
    // again.
    const reason =
      message.unusable ?? message.deliveries.map((delivery) => quarantineReasons.get(delivery)).find(Boolean);
    try {
      if (reason !== undefined) await effects.quarantine(message.record, reason);
    } catch (error) {
      return { finished, error: errorOf(error) };
    }
  }
  return { finished: messages.length };
}

function hasProgressed(error: Error): boolean {
  return error instanceof OutOfTimeError && error.progressed;
}

function errorOf(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
