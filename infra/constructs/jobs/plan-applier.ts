import { Duration } from 'aws-cdk-lib';
import * as lambda from 'aws-cdk-lib/aws-lambda';
import { Construct } from 'constructs';
import { EVENT_BUS_ENV } from '../../../lib/store/tables.ts';
import { allow, BerthFunction, type VpcSettings } from '../berth-function.ts';
import { eventBusArnOf, eventBusPhysicalName } from '../names.ts';
import type { Schedules } from '../schedules.ts';
import type { Settings } from '../settings.ts';
import { planApplierStatements } from './plan-applier-policy.ts';

interface PlanApplierProps {
  readonly prefix: string;
  readonly settings: Settings;
  readonly eventDays?: number | undefined;
  readonly schedules: Schedules;
  readonly vpc: VpcSettings | undefined;
}

/** The plan applier: its function, the plan queue as its source, and the schedule that resumes open plans. */
export class PlanApplier extends Construct {
  readonly fn: lambda.Function;
  readonly source: lambda.EventSourceMapping;

  constructor(
    scope: Construct,
    id: string,
    { prefix, settings: { applier }, schedules, vpc, eventDays }: PlanApplierProps,
  ) {
    super(scope, id);
    const eventBusArn = eventBusArnOf(this, prefix);
    const made = new BerthFunction(this, 'Applier', {
      prefix,
      name: 'plan-applier',
      description: 'Berth: applies the plans of the plan queue',
      memoryMiB: applier.memoryMiB,
      timeoutSeconds: applier.timeoutSeconds,
      tables: ['nodes', 'tasks', 'plans', 'rejections', 'pools'],
      queues: ['plans', 'quarantine'],
      environment: { [EVENT_BUS_ENV]: eventBusPhysicalName(prefix) },
      events: { days: eventDays },
      vpc,
      statements: (resources) => planApplierStatements(resources, eventBusArn),
    });
    this.fn = made.fn;
    // The scheduler's plans carry the trace header of its endless chain of timers. Lambda must not drop them for that.
    (this.fn.node.defaultChild as lambda.CfnFunction).recursiveLoop = lambda.RecursiveLoop.ALLOW;
    // No batching window: FIFO queues have none.
    this.source = this.fn.addEventSourceMapping('Plans', {
      eventSourceArn: made.queueArn('plans'),
      batchSize: applier.batchSize,
      maxConcurrency: applier.maxConcurrency,
      // Without this, failures that the handler reports count as success, and their messages are deleted.
      reportBatchItemFailures: true,
      metricsConfig: { metrics: [lambda.MetricType.EVENT_COUNT] },
    });
    // The next run is the retry.
    const period = Duration.minutes(applier.upkeepMinutes);
    this.fn.configureAsyncInvoke({ retryAttempts: 0, maxEventAge: period });
    schedules.add(this, 'Upkeep', {
      description: 'Berth: resumes open plans, and sends events that were stored',
      expression: `rate(${applier.upkeepMinutes} minutes)`,
      targetArn: this.fn.functionArn,
      permission: allow('Upkeep', this.fn.functionArn, ['lambda:InvokeFunction']),
      input: { apiVersion: 'berth/v1', kind: 'PlanUpkeep' },
      retryPolicy: { maximumRetryAttempts: 2, maximumEventAgeInSeconds: period.toSeconds() },
    });
  }
}
