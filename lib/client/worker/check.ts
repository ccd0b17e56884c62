import { BerthError, PermanentError } from '../../errors.ts';
import type { PlanInput } from '../../model/plan.ts';
import type { PlanResult } from '../../model/result.ts';
import { evaluatePlan, poolNotFound } from '../../plan-applier/evaluate-plan.ts';
import type { FoundItem } from '../../plan-applier/items.ts';
import { type Delivery, readMessage } from '../../plan-applier/plan-message.ts';
import { cacheKeyOf, WorkingState } from '../../plan-applier/working-state.ts';
import { planStore } from '../../store/plan-store.ts';
import type { Connection } from '../connection.ts';
import { retrying } from '../stored/retrying.ts';
import { systemTime } from '../system-time.ts';
import { sendablePlan } from './submit.ts';

/** The decision that the applier would make about a plan now. */
export interface PlanCheck {
  /**
   * The result that the plan has, or would get. If it would get it, `index` and `refreshIndex` belong to a commit that
   * did not happen.
   */
  readonly result: PlanResult;
  /** True if this is the plan's stored result: it has been decided before. */
  readonly stored: boolean;
  /** True if the stored result is that of other content under the same id. This plan would have no effect. */
  readonly differs: boolean;
}

/** Thrown for a plan that cannot be checked: the applier would quarantine it, or a plan with its id is open. */
export class PlanUnusableError extends BerthError {
  static override readonly brand = 'PlanUnusableError';
  override readonly name = 'PlanUnusableError';
}

/**
 * Decides about a plan as the applier would now, by the applier's own code and consistent reads. Nothing is written or
 * counted. This is no promise: plans that wait in the queue, and any other changes, come first. Throws
 * InvalidInputError, PlanUnusableError.
 */
export async function checkAgainstState(connection: Connection, input: PlanInput): Promise<PlanCheck> {
  const { body, plan } = sendablePlan(input);
  const now = systemTime(connection);
  const { deliveries, unusable } = readMessage({ body, group: plan.pool, sentAt: now });
  const [delivery] = deliveries;
  if (!delivery) throw new PlanUnusableError(unusable);
  const store = planStore(connection.dynamo, { ...connection.tables, rejections: connection.rejectionsTable() });
  const pool = await retrying(() => store.readPool(plan.pool));
  if (pool === 'missing') return { result: poolNotFound(delivery, now), stored: false, differs: false };
  const known = new Map<string, FoundItem>();
  for (;;) {
    const state = new WorkingState({ pool, known, now, reads: 'everything' });
    const check = checkOn(state, delivery);
    if (state.missed.length === 0) return check;
    for (const found of await retrying(() => store.read(pool, state.missed)))
      known.set(cacheKeyOf(found.kind, found.key), found);
  }
}

function checkOn(state: WorkingState, delivery: Delivery): PlanCheck {
  try {
    const stored = state.get('result', delivery.planId);
    if (!stored) return { result: evaluatePlan(state, delivery).result, stored: false, differs: false };
    // Checked again, an open plan would meet its own tasks.
    if ('openIn' in stored)
      throw new PlanUnusableError(
        `a plan with the id ${delivery.planId} is open in pool ${stored.openIn}; wait for its result, or use another id`,
      );
    return { result: stored.result, stored: true, differs: stored.fingerprint !== delivery.fingerprint };
  } catch (error) {
    throw error instanceof PermanentError ? new PlanUnusableError(error.message, { cause: error }) : error;
  }
}
