import type { Logger } from '@aws-lambda-powertools/logger';
import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import type { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import { EVENT_DAYS_ENV, EVENTS } from '../lib/settings/stored-events.ts';
import { HistoryWriter } from '../lib/store/history-writer.ts';
import { TABLES } from '../lib/store/tables.ts';
import { systemClock } from '../lib/time.ts';

/** Creates the writer for the History table, or returns undefined if the deployment has none. */
export function historyWriter(
  serviceName: 'plan-applier' | 'task-reporter' | 'scheduler' | 'node-scaler',
  dynamo: DynamoDBDocumentClient,
  logger: Logger,
): HistoryWriter | undefined {
  const table = process.env[TABLES.history.env];
  if (!table) return undefined;
  return new HistoryWriter({
    dynamo,
    table,
    days: Number(process.env[EVENT_DAYS_ENV]) || EVENTS.days,
    clock: systemClock,
    onFailure(error, unwritten) {
      logger.warn('history was not written; berth events or berth scaler usage may lack these entries', {
        unwritten,
        error,
      });
      const metrics = new Metrics({ serviceName });
      metrics.addMetric('history.unwritten', MetricUnit.Count, unwritten);
      metrics.publishStoredMetrics();
    },
  });
}
