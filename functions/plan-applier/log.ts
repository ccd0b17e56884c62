import type { Logger } from '@aws-lambda-powertools/logger';
import { type ApplyResult, OutOfTimeError } from '../../lib/plan-applier/apply-plans.ts';
import type { PlanOutcome } from '../../lib/plan-applier/decision.ts';
import { newOutcomes, redeliveredIneligibleNodes } from './measure.ts';
import type { QueueRecord } from './records.ts';

const NODE_INELIGIBLE_MESSAGE = 'node made ineligible: its plans were rejected repeatedly';

/** Logs why plans have their results. Plans that were simply applied are logged at level debug. */
export function logApplied(logger: Logger, applied: ApplyResult): void {
  for (const outcome of newOutcomes(applied)) logOutcome(logger, outcome);
  for (const logFields of redeliveredIneligibleNodes(applied))
    logger.warn(NODE_INELIGIBLE_MESSAGE, { ...logFields, redelivered: true });
  for (const { result, stored, differs } of applied.decided) {
    const logFields = { planId: result.planId, pool: result.pool, evalId: result.evalId, status: result.status };
    if (differs) logger.warn('plan id reused with different content; the first result still applies', logFields);
    else if (stored) logger.debug('plan delivered again; its result still applies', logFields);
  }
}

function logOutcome(logger: Logger, { result, marked, withheld }: PlanOutcome): void {
  const { planId, pool, status, index } = result;
  const logFields = { planId, pool, evalId: result.evalId };
  for (const { nodeId, code, message } of result.rejectedNodes) {
    logger.info('plan for node rejected', { ...logFields, nodeId, code, reason: message });
  }
  if (status === 'invalid') logger.warn('plan invalid', { ...logFields, problems: result.problems });
  else if (status === 'expired') logger.info('plan expired', { ...logFields, receivedAt: result.receivedAt });
  else logger.debug('plan decided', { ...logFields, status, index, committed: result.committed });
  for (const { nodeId, score } of marked)
    logger.warn(NODE_INELIGIBLE_MESSAGE, { pool, nodeId, planId, rejections: score });
  for (const { nodeId, score } of withheld) {
    logger.warn('node would be made ineligible: withheld by rate limit', { pool, nodeId, rejections: score });
  }
}

/** Logs why records are returned to the queue. */
export function logFailure(logger: Logger, error: Error, records: readonly QueueRecord[]): void {
  const logFields = { pool: records[0]?.group, messages: records.length };
  if (error instanceof OutOfTimeError && error.progressed) {
    logger.info('plans left for the next invocation', logFields);
    return;
  }
  logger.error('plans returned to the queue', { ...logFields, error });
}
