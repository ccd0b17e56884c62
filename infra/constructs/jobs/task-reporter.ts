import { Duration } from 'aws-cdk-lib';
import type * as iam from 'aws-cdk-lib/aws-iam';
import type * as lambda from 'aws-cdk-lib/aws-lambda';
import { Construct } from 'constructs';
import { BY_NODE_INDEX, EVENT_BUS_ENV } from '../../../lib/store/tables.ts';
import { allow, allowReceiving, BerthFunction, type FunctionResources, type VpcSettings } from '../berth-function.ts';
import { eventBusArnOf, eventBusPhysicalName } from '../names.ts';
import type { Schedules } from '../schedules.ts';
import type { Settings } from '../settings.ts';

interface TaskReporterProps {
  readonly prefix: string;
  readonly settings: Settings;
  readonly eventDays?: number | undefined;
  readonly vpc: VpcSettings | undefined;
  readonly schedules: Schedules;
  /** True if the deployment has the scheduler, for which the reporter stores digests and sends evaluations. */
  readonly hasScheduler: boolean;
}

/** A check of heartbeats is dropped when the next one is due. */
const CHECK_AGE = Duration.minutes(1);

/** The task reporter: its function, the reports queue as its source, and the schedule that has it check heartbeats. */
export class TaskReporter extends Construct {
  readonly fn: lambda.Function;
  readonly source: lambda.EventSourceMapping;

  constructor(
    scope: Construct,
    id: string,
    { prefix, settings: { reporter }, schedules, vpc, eventDays, hasScheduler }: TaskReporterProps,
  ) {
    super(scope, id);
    const eventBus = eventBusPhysicalName(prefix);
    const eventBusArn = eventBusArnOf(this, prefix);
    const made = new BerthFunction(this, 'Reporter', {
      prefix,
      name: 'task-reporter',
      description: 'Berth: applies the reports of agents, and notices agents that fall silent',
      memoryMiB: reporter.memoryMiB,
      timeoutSeconds: reporter.timeoutSeconds,
      tables: ['nodes', 'tasks', 'pools', 'rejections', ...(hasScheduler ? (['scheduler'] as const) : [])],
      queues: ['reports', 'reportsDead', ...(hasScheduler ? (['evaluations'] as const) : [])],
      environment: { [EVENT_BUS_ENV]: eventBus },
      events: { days: eventDays },
      vpc,
      statements: (resources) => [
        ...statementsOf(resources, eventBusArn),
        ...(hasScheduler
          ? [digestStatement(resources), allow('EndedTasks', resources.queueArn('evaluations'), ['sqs:SendMessage'])]
          : []),
      ],
    });
    this.fn = made.fn;
    this.source = this.fn.addEventSourceMapping('Reports', {
      eventSourceArn: made.queueArn('reports'),
      batchSize: reporter.batchSize,
      maxConcurrency: reporter.maxConcurrency,
      reportBatchItemFailures: true,
      // No alarm reads them. CloudFormation may keep them on if the property is only left out.
      metricsConfig: { metrics: [] },
    });
    this.fn.configureAsyncInvoke({ retryAttempts: 0, maxEventAge: CHECK_AGE });
    // The schedule invokes the function directly: every agent could send a message that starts a check.
    schedules.add(this, 'HeartbeatChecks', {
      description: 'Berth: looks for agents that have fallen silent',
      expression: 'rate(1 minute)',
      targetArn: this.fn.functionArn,
      permission: allow('Check', this.fn.functionArn, ['lambda:InvokeFunction']),
      input: { apiVersion: 'berth/v1', kind: 'HeartbeatCheck' },
      retryPolicy: { maximumRetryAttempts: 2, maximumEventAgeInSeconds: CHECK_AGE.toSeconds() },
    });
  }
}

/** The reporter may set the digest and the image's volumes of a release. It can neither read nor change a template or a definition. */
function digestStatement({ tableArn }: FunctionResources): iam.PolicyStatement {
  return allow('Digests', tableArn('scheduler'), ['dynamodb:UpdateItem'], {
    'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': ['*#templates'] },
    'ForAllValues:StringEquals': { 'dynamodb:Attributes': ['poolKind', 'name', 'digest', 'imageVolumes'] },
    StringEqualsIfExists: { 'dynamodb:ReturnValues': 'NONE' },
  });
}

/** The permissions of the task reporter in every deployment, besides logs and traces. */
function statementsOf({ tableArn, queueArn }: FunctionResources, eventBusArn: string): iam.PolicyStatement[] {
  return [
    allow('Pools', tableArn('pools'), ['dynamodb:GetItem', 'dynamodb:UpdateItem']),
    allow('Nodes', tableArn('nodes'), [
      'dynamodb:BatchGetItem',
      'dynamodb:GetItem',
      'dynamodb:PutItem',
      'dynamodb:UpdateItem',
    ]),
    allow('Tasks', tableArn('tasks'), ['dynamodb:BatchGetItem', 'dynamodb:PutItem']),
    allow('Rejections', tableArn('rejections'), ['dynamodb:BatchGetItem', 'dynamodb:PutItem']),
    allow('PoolsWithHeartbeats', tableArn('pools'), ['dynamodb:Scan']),
    allow('Heartbeats', tableArn('nodes'), ['dynamodb:ConditionCheckItem', 'dynamodb:Query']),
    allow('TasksToOrphan', `${tableArn('tasks')}/index/${BY_NODE_INDEX}`, ['dynamodb:Query']),
    allowReceiving('ReceiveReports', queueArn('reports')),
    allow('ReturnReports', queueArn('reports'), ['sqs:ChangeMessageVisibility']),
    allow('Probes', queueArn('reports'), ['sqs:SendMessage']),
    allow('UnusableMessages', queueArn('reportsDead'), ['sqs:SendMessage']),
    allow('Events', eventBusArn, ['events:PutEvents']),
  ];
}
