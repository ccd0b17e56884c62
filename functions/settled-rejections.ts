import type { Logger } from '@aws-lambda-powertools/logger';
import type { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import { EVENTS } from '../lib/settings/stored-events.ts';
import { settleRejections } from '../lib/store/settled-rejections.ts';
import { TABLES } from '../lib/store/tables.ts';
import type { ReapContext } from '../lib/task-reaper/reap-slots.ts';

/**
 * Returns a function that marks rejected placements as resolved, or undefined without a History table. It only logs
 * errors, so that they do not block the deletion of tasks.
 */
export function rejectionSettler(dynamo: DynamoDBDocumentClient, logger: Logger): ReapContext['settleRejections'] {
  const table = process.env[TABLES.history.env];
  if (!table) return undefined;
  return (pool, isSettled) =>
    settleRejections({ dynamo, table, signal: AbortSignal.timeout(EVENTS.writeMs) }, pool, isSettled).catch(
      (error: Error) => logger.warn('berth status may show an old rejected placement for up to a day', { pool, error }),
    );
}
