import { Duration } from 'aws-cdk-lib';
import * as cloudwatch from 'aws-cdk-lib/aws-cloudwatch';
import type * as lambda from 'aws-cdk-lib/aws-lambda';
import type { TableName } from '../../../lib/store/tables.ts';
import { deadEventsPhysicalName, type QueueName, queuePhysicalName, tablePhysicalName } from '../names.ts';

/** The period of all metrics of alarms and graphs. */
export const MINUTE = Duration.minutes(1);

/** The properties in which alarms differ. Of the last `evaluationPeriods` minutes, `datapointsToAlarm` must be wrong. */
export interface BerthAlarm {
  readonly id: string;
  readonly alarmDescription: string;
  readonly metric: cloudwatch.IMetric;
  readonly threshold: number;
  /** Default: all. */
  readonly datapointsToAlarm?: number;
  readonly evaluationPeriods: number;
  /** Default: not breaching, since an idle queue or function reports nothing, which is no fault. */
  readonly treatMissingData?: cloudwatch.TreatMissingData;
}

/** A function, and the event source mapping that invokes it. */
export interface Consumer {
  readonly fn: lambda.IFunction;
  readonly source: lambda.IEventSourceMapping;
}

/** An event source mapping that reads the stream of a table. */
export interface StreamReader {
  readonly table: TableName;
  readonly source: lambda.IEventSourceMapping;
}

/** A graph with a third of the dashboard's width. */
export function graph(title: string, left: cloudwatch.IMetric[]): cloudwatch.GraphWidget {
  return new cloudwatch.GraphWidget({ title, left, width: 8, height: 6, leftYAxis: { min: 0 } });
}

/**
 * Metric math. Arithmetic and comparisons of two metrics take a missing value as 0 (CloudWatch User Guide, "Using metric
 * math"), so the sum of metrics that are written only now and then needs no `FILL`.
 */
export function math(
  label: string,
  expression: string,
  usingMetrics: Record<string, cloudwatch.Metric>,
): cloudwatch.MathExpression {
  // CDK gives the period of an expression to its metrics.
  const period = Object.values(usingMetrics)[0]?.period ?? MINUTE;
  return new cloudwatch.MathExpression({ label, expression, usingMetrics, period });
}

/** The sum of some metrics. An alarm can have at most ten (CloudWatch User Guide, "Alarms on math expressions"). */
export function sumOf(label: string, metrics: Record<string, cloudwatch.Metric>): cloudwatch.MathExpression {
  return math(label, Object.keys(metrics).join(' + '), metrics);
}

/** A metric that Berth's functions write. */
export function ownMetric(
  prefix: string,
  metricName: string,
  dimensionsMap: Record<string, string>,
): cloudwatch.Metric {
  return new cloudwatch.Metric({ namespace: prefix, metricName, dimensionsMap, statistic: 'Sum', period: MINUTE });
}

export function queueMetric(prefix: string, queue: QueueName | 'eventsDead', metricName: string): cloudwatch.Metric {
  const dimensionsMap = {
    QueueName: queue === 'eventsDead' ? deadEventsPhysicalName(prefix) : queuePhysicalName(prefix, queue),
  };
  return new cloudwatch.Metric({
    namespace: 'AWS/SQS',
    metricName,
    dimensionsMap,
    statistic: 'Maximum',
    period: MINUTE,
  });
}

export function tableMetric(prefix: string, table: TableName, metricName: string): cloudwatch.Metric {
  const name = tablePhysicalName(prefix, table);
  return new cloudwatch.Metric({
    namespace: 'AWS/DynamoDB',
    metricName,
    dimensionsMap: { TableName: name },
    statistic: 'Sum',
    period: MINUTE,
    label: name,
  });
}

/** A metric of an event source mapping. Its only dimension is the id of the mapping, not the function. */
export function sourceMetric({ source }: Pick<Consumer, 'source'>, metricName: string): cloudwatch.Metric {
  return new cloudwatch.Metric({
    namespace: 'AWS/Lambda',
    metricName,
    dimensionsMap: { EventSourceMappingUUID: source.eventSourceMappingId },
    statistic: 'Sum',
    period: MINUTE,
  });
}

/** What the scheduler counts for all schedules of a group. */
export function schedulerMetric(group: string, metricName: string): cloudwatch.Metric {
  return new cloudwatch.Metric({
    namespace: 'AWS/Scheduler',
    metricName,
    dimensionsMap: { ScheduleGroup: group },
    statistic: 'Sum',
    period: MINUTE,
  });
}
