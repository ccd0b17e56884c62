import { Duration } from 'aws-cdk-lib';
import type * as iam from 'aws-cdk-lib/aws-iam';
import * as lambda from 'aws-cdk-lib/aws-lambda';
import { SqsDlq } from 'aws-cdk-lib/aws-lambda-event-sources';
import { Construct } from 'constructs';
import { SERVICE_CHECK_MINUTES, TARGET_GROUPS_ENV } from '../../../lib/settings/scheduler.ts';
import { EVENT_BUS_ENV } from '../../../lib/store/tables.ts';
import { allow, allowReceiving, BerthFunction, type FunctionResources, type VpcSettings } from '../berth-function.ts';
import { workerStatements } from '../client-rights.ts';
import { eventBusArnOf, eventBusPhysicalName } from '../names.ts';
import type { Schedules } from '../schedules.ts';
import type { Settings } from '../settings.ts';
import { FORWARDER_FILTERS } from './forwarder-filters.ts';

/** The tables whose changes start evaluations. */
const SCHEDULER_STREAMS = ['tasks', 'nodes', 'scheduler'] as const;
type Streamed = (typeof SCHEDULER_STREAMS)[number];

interface StreamSource {
  readonly table: Streamed;
  readonly source: lambda.EventSourceMapping;
}

interface SchedulerProps {
  readonly prefix: string;
  readonly settings: Settings;
  readonly eventDays?: number | undefined;
  readonly targetGroups?: readonly string[] | undefined;
  readonly vpc: VpcSettings | undefined;
  readonly schedules: Schedules;
  readonly streamArnOf: (table: Streamed) => string;
}

/** The scheduler, which runs evaluations, and the forwarder, which makes them of changes and timers. */
export class Scheduler extends Construct {
  readonly fn: lambda.Function;
  readonly forwarder: lambda.Function;
  readonly streams: readonly StreamSource[];

  constructor(scope: Construct, id: string, props: SchedulerProps) {
    super(scope, id);
    this.fn = this.addScheduler(props);
    const { forwarder, streams } = addForwarder(new Construct(scope, `${id}Forwarder`), props);
    this.forwarder = forwarder;
    this.streams = streams;
    // Each writes to a queue that starts it again. Lambda would end that chain after 16 invocations.
    for (const fn of [this.fn, this.forwarder]) {
      (fn.node.defaultChild as lambda.CfnFunction).recursiveLoop = lambda.RecursiveLoop.ALLOW;
    }
  }

  private addScheduler(props: SchedulerProps): lambda.Function {
    const { prefix, vpc, eventDays, targetGroups = [] } = props;
    const { scheduler } = props.settings;
    const bus = eventBusPhysicalName(prefix);
    const busArn = eventBusArnOf(this, prefix);
    const made = new BerthFunction(this, 'Scheduler', {
      prefix,
      name: 'scheduler',
      description: 'Berth: keeps the services of berth apply running, by sending plans like any other worker',
      memoryMiB: scheduler.memoryMiB,
      timeoutSeconds: scheduler.timeoutSeconds,
      tables: ['nodes', 'tasks', 'plans', 'pools', 'scheduler'],
      queues: ['plans', 'evaluations', 'schedulerTimers'],
      events: { days: eventDays },
      environment: {
        [EVENT_BUS_ENV]: bus,
        ...(targetGroups.length > 0 && { [TARGET_GROUPS_ENV]: targetGroups.join(',') }),
      },
      vpc,
      statements: (resources) => [
        ...workerStatements(resources, ['*']),
        allow('ReadSlots', resources.tableArn('tasks'), ['dynamodb:Query']),
        allow(
          'Own',
          resources.tableArn('scheduler'),
          ['BatchGetItem', 'DeleteItem', 'PutItem', 'Query'].map((name) => `dynamodb:${name}`),
        ),
        allow('AllPools', resources.tableArn('pools'), ['dynamodb:Scan']),
        allow('Events', busArn, ['events:PutEvents']),
        allowReceiving('ReceiveEvaluations', resources.queueArn('evaluations')),
        allow('ReturnEvaluations', resources.queueArn('evaluations'), ['sqs:ChangeMessageVisibility']),
        allow('GoOn', [resources.queueArn('evaluations'), resources.queueArn('schedulerTimers')], ['sqs:SendMessage']),
        ...targetGroupStatements(targetGroups),
      ],
    });
    made.fn.addEventSourceMapping('Evaluations', {
      eventSourceArn: made.queueArn('evaluations'),
      batchSize: 10,
      maxConcurrency: scheduler.maxConcurrency,
      reportBatchItemFailures: true,
    });
    props.schedules.add(this, 'ServiceCheck', {
      description: 'Berth: checks whether a service has stayed unhealthy',
      expression: `rate(${SERVICE_CHECK_MINUTES} minutes)`,
      targetArn: made.fn.functionArn,
      permission: allow('Check', made.fn.functionArn, ['lambda:InvokeFunction']),
      input: { apiVersion: 'berth/v1', kind: 'ServiceCheck' },
      retryPolicy: { maximumRetryAttempts: 3, maximumEventAgeInSeconds: SERVICE_CHECK_MINUTES * 60 },
    });
    return made.fn;
  }
}

function targetGroupStatements(arns: readonly string[]): iam.PolicyStatement[] {
  if (arns.length === 0) return [];
  const actions = (...names: string[]): string[] => names.map((name) => `elasticloadbalancing:${name}`);
  return [
    allow('ChangeTargets', arns, actions('DeregisterTargets', 'RegisterTargets')),
    // These actions support no resources.
    allow('ReadTargets', '*', actions('DescribeTargetGroups', 'DescribeTargetHealth')),
  ];
}

function addForwarder(scope: Construct, props: SchedulerProps): Pick<Scheduler, 'forwarder' | 'streams'> {
  const { prefix, settings, vpc, schedules, streamArnOf } = props;
  const { forwarder } = settings;
  const made = new BerthFunction(scope, 'Forwarder', {
    prefix,
    name: 'scheduler-forwarder',
    description: 'Berth: tells the scheduler which tasks, nodes and services have changed',
    memoryMiB: forwarder.memoryMiB,
    timeoutSeconds: forwarder.timeoutSeconds,
    tables: ['pools'],
    queues: ['evaluations'],
    vpc,
    statements: (resources) => forwarderStatements(resources, streamArnOf),
  });
  const sources = SCHEDULER_STREAMS.map((table): StreamSource => {
    const source = made.fn.addEventSourceMapping(table, {
      eventSourceArn: streamArnOf(table),
      startingPosition: lambda.StartingPosition.TRIM_HORIZON,
      batchSize: forwarder.batchSize,
      retryAttempts: forwarder.maxRetries,
      maxRecordAge: Duration.seconds(forwarder.maxRecordAgeSeconds),
      bisectBatchOnError: true,
      reportBatchItemFailures: true,
      onFailure: new SqsDlq(made.queue('schedulerFailures')),
      filters: FORWARDER_FILTERS[table].map((pattern) => ({ pattern: JSON.stringify(pattern) })),
      metricsConfig: { metrics: [lambda.MetricType.EVENT_COUNT] },
    });
    return { table, source };
  });
  made.fn.addEventSourceMapping('Timers', {
    eventSourceArn: made.queueArn('schedulerTimers'),
    batchSize: 10,
    maxConcurrency: forwarder.maxConcurrency,
    reportBatchItemFailures: true,
  });
  schedules.add(scope, 'HourlyPass', {
    description: 'Berth: makes the scheduler check every slot, in case a change was lost',
    expression: 'rate(1 hour)',
    targetArn: made.fn.functionArn,
    permission: allow('Pass', made.fn.functionArn, ['lambda:InvokeFunction']),
    input: { apiVersion: 'berth/v1', kind: 'SchedulerPass' },
    retryPolicy: { maximumRetryAttempts: 10, maximumEventAgeInSeconds: 1_800 },
  });
  return { forwarder: made.fn, streams: sources };
}

function forwarderStatements(
  { tableArn, queueArn }: FunctionResources,
  streamArnOf: SchedulerProps['streamArnOf'],
): iam.PolicyStatement[] {
  const streams = SCHEDULER_STREAMS.map((table) => streamArnOf(table));
  return [
    allow('ReadStreams', streams, ['dynamodb:DescribeStream', 'dynamodb:GetRecords', 'dynamodb:GetShardIterator']),
    allow(
      'ListStreams',
      SCHEDULER_STREAMS.map((table) => `${tableArn(table)}/stream/*`),
      ['dynamodb:ListStreams'],
    ),
    allow('AllPools', tableArn('pools'), ['dynamodb:Scan']),
    allowReceiving('ReceiveTimers', queueArn('schedulerTimers')),
    allow('Forward', [queueArn('evaluations'), queueArn('schedulerFailures')], ['sqs:SendMessage']),
  ];
}
