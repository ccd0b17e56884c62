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
  /** Throws if the tables have a format that the applier does not work on. */
  checkFormat?(records: readonly QueueRecord[]): Promise<void>;
  /** Puts a message into the quarantine queue. Throws if that fails. */
  quarantine(record: QueueRecord, reason: string): Promise<void>;
  /** Reports the plans that have a result. Never throws: nothing that is told can give a batch back. */
  report(applied: ApplyResult): Promise<void>;
  /** Counts a delivery that finds its pool at `index`. Returns how many of this message have. */
  countStall(record: QueueRecord, index: number): Promise<number>;
  /** Has `records` delivered again after `seconds`, and not only when their visibility time-out ends. Never throws. */
  returnToQueue(records: readonly QueueRecord[], error: Error, seconds: number): Promise<void>;
}

/** How far the records of a pool have come: the number that can be deleted, and why the others cannot. */
interface Progress {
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
    (cause): Progress => ({ finished: 0, error: errorOf(cause) }),
  );
  const left = records.slice(finished);
  const [next] = left;
  if (!next) return left;
  const reason = error ?? new OutOfTimeError(true);
  const backoff = Math.min(APPLIER.giveBackCapSeconds, 2 ** next.receives);
  await effects.returnToQueue(left, reason, hasProgressed(reason) ? 0 : backoff);
  return left;
}

/**
 * Parks a message that is delivered again and again without moving its pool. SQS cannot tell that: it also counts the
 * deliveries in which a message only waited behind others. The count comes first, because a crash writes nothing.
 */
async function applyOrQuarantine(
  records: readonly QueueRecord[],
  context: ApplyContext,
  effects: SideEffects,
): Promise<Progress> {
  await effects.checkFormat?.(records);
  const [first] = records;
  if (!first || first.receives <= APPLIER.uncountedReceives) return applyMessages(records, context, effects);
  const pool = await context.store.readPool(first.group as PoolName);
  // An open plan counts its own tries, and the messages behind it are not at fault.
  const isOpen = pool !== 'missing' && pool.open !== undefined;
  const stalls = isOpen ? 0 : await effects.countStall(first, pool === 'missing' ? 0 : pool.index);
  let cause = 'the function crashed or timed out';
  if (stalls <= APPLIER.stalledDeliveries) {
    // A suspect goes alone, so that it is not blamed for a later message.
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
): Promise<Progress> {
  const messages = records.map((record) => ({ record, ...readMessage(record) }));
  const deliveries = messages.flatMap((message) => message.deliveries);
  // Every plan resumes its pool too, so a resume message matters only if no plan follows it.
  const last = messages.findLast((message) => message.deliveries.length > 0 || message.unusable === undefined);
  const resume = last?.deliveries.length === 0 ? last : undefined;
  const applied =
    resume && deliveries.length === 0
      ? await resumePool(resume.record.group as PoolName, context)
      : await applyPlans(deliveries, context);
  await effects.report(applied);
  const left = new Set(applied.left);
  const parked = new Map(applied.parked.map(({ delivery, reason }) => [delivery, reason]));
  for (const [finished, message] of messages.entries()) {
    if (message.deliveries.some((delivery) => left.has(delivery)) || (message === resume && applied.error)) {
      return { finished, error: applied.error };
    }
    // An array goes to the quarantine queue whole. If it is redriven, its other plans find their results.
    const reason = message.unusable ?? message.deliveries.map((delivery) => parked.get(delivery)).find(Boolean);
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
