import { BerthError } from '../../errors.ts';
import type { PlanId, PoolName } from '../../ids.ts';
import type { Plan, PlanInput } from '../../model/plan.ts';
import type { PlanResult } from '../../model/result.ts';
import { checkPlan } from '../../plan-applier/check-plan.ts';
import { fingerprintOf } from '../../plan-applier/plan-message.ts';
import { InvalidInputError } from '../../schema.ts';
import { PLATFORM, QUEUES } from '../../settings/settings.ts';
import type { Connection } from '../connection.ts';
import { messageBody } from '../message-body.ts';
import { Outbox } from './outbox.ts';
import { ResultWaiters } from './results.ts';
import { inTime, type SubmitOptions, type TimeLimit } from './waiting.ts';

/** Thrown when the id of a plan belongs to an earlier plan with other content or of another pool. This plan has no effect. */
export class PlanIdReusedError extends BerthError {
  static override readonly brand = 'PlanIdReusedError';
  override readonly name = 'PlanIdReusedError';
  readonly planId: PlanId;
  /** The result of the earlier plan. */
  readonly earlier: PlanResult;

  constructor({ planId, pool }: Plan, earlier: PlanResult) {
    const other = earlier.pool === pool ? 'with different content' : `of pool ${earlier.pool}`;
    super(
      `plan id ${planId} was used for a plan ${other}, decided at ${earlier.appliedAt}; this plan has no effect: submit it with a new id`,
    );
    this.planId = planId;
    this.earlier = earlier;
  }
}

/**
 * Checks a plan and makes the message for it. The message is the input as it came, without defaults: so it is no longer
 * than its author expects, and still the same when a later version adds defaults. Throws InvalidInputError with all
 * problems.
 */
export function sendablePlan(input: PlanInput): { readonly plan: Plan; readonly body: string } {
  const checked = checkPlan(input);
  if ('problems' in checked) throw new InvalidInputError('the plan', checked.problems);
  const body = messageBody(checked.mended ?? input);
  const bytes = Buffer.byteLength(body);
  if (bytes > PLATFORM.messageBytes) {
    const message = `the plan is ${bytes} bytes as JSON, but a message holds at most ${PLATFORM.messageBytes}: split it by node`;
    throw new InvalidInputError('the plan', [{ path: '', message }]);
  }
  return { plan: checked.plan, body };
}

/** The plans of one client, from the call to the result. */
export class Submitter {
  readonly #connection: Connection;
  readonly #waiters: ResultWaiters;
  readonly #outboxes = new Map<PoolName, Outbox>();

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#waiters = new ResultWaiters(connection);
  }

  async push(input: PlanInput): Promise<void> {
    const { plan, body } = sendablePlan(input);
    const { planId, pool } = plan;
    await inTime(planId, {}, this.#connection, ({ signal }) =>
      this.#outboxOf(pool).send({ planId, body: () => body, signal }),
    );
  }

  /** `onSent` is called when the plan is in the queue. Computing before that would hold the plan back. */
  async submit(input: PlanInput, options: SubmitOptions, onSent?: () => void): Promise<PlanResult> {
    const { plan, body } = sendablePlan(input);
    const { planId, pool } = plan;
    const hasExpiry = plan.validForSeconds !== undefined || plan.notAfter !== undefined;
    let own: string | undefined;
    const { result, fingerprint } = await this.#resultInTime(planId, options, async (limit) => {
      const { signal, leftMs } = limit;
      await this.#outboxOf(pool).send({ planId, body: () => (hasExpiry ? body : validFor(body, leftMs())), signal });
      own = fingerprintOf(JSON.parse(body));
      onSent?.();
      return this.#waiters.wait(planId, limit);
    });
    if (fingerprint !== own) throw new PlanIdReusedError(plan, result);
    return result;
  }

  async wait(planId: PlanId, options: SubmitOptions): Promise<PlanResult> {
    return (await this.#resultInTime(planId, options, (limit) => this.#waiters.wait(planId, limit))).result;
  }

  #resultInTime<T>(planId: PlanId, options: SubmitOptions, work: (limit: TimeLimit) => Promise<T>): Promise<T> {
    return inTime(planId, options, { elapsed: this.#connection.elapsed, reads: this.#waiters }, work);
  }

  #outboxOf(pool: PoolName): Outbox {
    const outbox = this.#outboxes.get(pool) ?? new Outbox(this.#connection, pool);
    this.#outboxes.set(pool, outbox);
    return outbox;
  }
}

/** The JSON of a plan that expires when its worker stops waiting. A plan that fills its message stays as it is. */
function validFor(body: string, ms: number): string {
  const seconds = Math.min(QUEUES.planRetentionSeconds, Math.max(1, Math.ceil(ms / 1000)));
  const longer = `${body.slice(0, -1)},"validForSeconds":${seconds}}`;
  return Buffer.byteLength(longer) > PLATFORM.messageBytes ? body : longer;
}
