import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import {
  ALARM_DIMENSIONS,
  ALARM_METRICS,
  type AlarmCause,
  CAUSE_METRIC,
  type SharedAlarm,
} from '../lib/settings/alarm-metrics.ts';
import { MONITORING_ENV } from '../lib/store/tables.ts';

/** True if no metric may be written while all is well: each costs as much as three alarms if it has values all month. */
export function isMinimalMonitoring(): boolean {
  return process.env[MONITORING_ENV] === 'minimal';
}

/** Counts minutes of trouble for an alarm of minimal monitoring. With other settings, it writes nothing. */
export function publishAlarmMetric(alarm: SharedAlarm, minutes: number, causes: readonly AlarmCause[] = []): void {
  if (!isMinimalMonitoring()) return;
  publish(ALARM_METRICS[alarm], minutes, {});
  for (const { logGroup, ...cause } of causes) publish(CAUSE_METRIC, 1, { ...cause, ...(logGroup && { logGroup }) });
}

/** A trouble of the function that is running. */
export function causeInThisFunction(code: AlarmCause['code'], label: string): AlarmCause {
  return { code, subject: label, logGroup: process.env.AWS_LAMBDA_LOG_GROUP_NAME };
}

/** Reports a stream's reader that has been given a record older than `lateSeconds`. */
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
