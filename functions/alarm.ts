import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import {
  ALARM_DIMENSIONS,
  ALARM_METRICS,
  type AlarmCause,
  CAUSE_METRIC,
  type SharedAlarm,
} from '../lib/settings/alarm-metrics.ts';
import { MONITORING_ENV } from '../lib/store/tables.ts';

/**
 * True if monitoring is `minimal`, which avoids writing metrics while all is healthy. A metric that has values all
 * month costs as much as three alarms.
 */
export function isMinimalMonitoring(): boolean {
  return process.env[MONITORING_ENV] === 'minimal';
}

/** Publishes `minutes` to the metric of one of minimal monitoring's shared alarms. Does nothing at other levels. */
export function publishAlarmMetric(alarm: SharedAlarm, minutes: number, causes: readonly AlarmCause[] = []): void {
  if (!isMinimalMonitoring()) return;
  publish(ALARM_METRICS[alarm], minutes, {});
  for (const { logGroup, ...cause } of causes) publish(CAUSE_METRIC, 1, { ...cause, ...(logGroup && { logGroup }) });
}

/** Builds an alarm cause that points to this Lambda function's log group. */
export function causeInThisFunction(code: AlarmCause['code'], label: string): AlarmCause {
  return { code, subject: label, logGroup: process.env.AWS_LAMBDA_LOG_GROUP_NAME };
}

/** Publishes a failure for minimal monitoring if a DynamoDB stream record is older than `lateSeconds`. */
export function publishIfLate(
  label: string,
  records: readonly { readonly dynamodb?: { readonly ApproximateCreationDateTime?: number | undefined } | undefined }[],
  lateSeconds: number,
): void {
  const limit = Date.now() / 1000 - lateSeconds;
  if (!records.some(({ dynamodb }) => (dynamodb?.ApproximateCreationDateTime ?? limit) < limit)) return;
  publishAlarmMetric('Failing', 1, [causeInThisFunction('stream-late', label)]);
}

function publish(name: string, value: number, dimensions: Readonly<Record<string, string>>): void {
  const metrics = new Metrics({ serviceName: ALARM_DIMENSIONS.service });
  for (const [dimension, text] of Object.entries(dimensions)) metrics.addDimension(dimension, text);
  metrics.addMetric(name, MetricUnit.Count, value);
  metrics.publishStoredMetrics();
}
