import { evaluatePool } from './evaluate-pool.ts';
import { evaluateService } from './evaluate-service.ts';
import type { Evaluation, SchedulerContext } from './ports.ts';

/** Carries out one evaluation. If it throws or is killed at any point, it is enough to deliver it again. */
export function evaluate(evaluation: Evaluation, context: SchedulerContext): Promise<void> {
  const { serviceId } = evaluation;
  return serviceId === undefined ? evaluatePool(evaluation, context) : evaluateService(evaluation, serviceId, context);
}
