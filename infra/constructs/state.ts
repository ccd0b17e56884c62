import { type CfnResource, Duration, RemovalPolicy, Stack } from 'aws-cdk-lib';
import * as dynamodb from 'aws-cdk-lib/aws-dynamodb';
import * as events from 'aws-cdk-lib/aws-events';
import * as iam from 'aws-cdk-lib/aws-iam';
import type * as kms from 'aws-cdk-lib/aws-kms';
import * as sqs from 'aws-cdk-lib/aws-sqs';
import type { Construct } from 'constructs';
import { PLATFORM } from '../../lib/settings/settings.ts';
import { BY_SERVICE_INDEX, TABLES, type TableName } from '../../lib/store/tables.ts';
import { acknowledge } from './acknowledge.ts';
import type { CommonSettings } from './common-settings.ts';
import { encryptWith } from './encryption.ts';
import { deployedJobs, JOB_OF_TABLE } from './job-names.ts';
import { addNodeScalerRole } from './jobs/node-scaler-role.ts';
import {
  deadEventsPhysicalName,
  EVENT_BUS_ID,
  eventBusPhysicalName,
  QUEUE_IDS,
  type QueueName,
  queuePhysicalName,
  stateArns,
  tablePhysicalName,
} from './names.ts';
import { acknowledgeServerless } from './serverless-findings.ts';
import type { Settings } from './settings.ts';

interface StateProps extends CommonSettings {
  readonly settings: Settings;
  readonly encryptionKey: kms.IKey | undefined;
  /** Begins each logical id, in a stack that holds more than this state. */
  readonly logicalIdPrefix: string;
}

/** What the deployed jobs keep. */
export interface BerthState {
  readonly tables: ReadonlyMap<TableName, dynamodb.Table>;
  readonly queues: ReadonlyMap<QueueName, sqs.Queue>;
  readonly eventBus: events.EventBus | undefined;
  readonly nodeScalerRole: iam.Role | undefined;
}

/**
 * Adds everything that must survive: the tables of `lib/store/tables.ts`, the queues, the event bus and the node scaler's
 * role. By default they stay when the stack is deleted. `scope` must hold nothing of the user's.
 */
export function addState(scope: Construct, props: StateProps): BerthState {
  const state = new State(scope, props);
  if (props.encryptionKey !== undefined) encryptWith(scope, props.encryptionKey.keyArn);
  acknowledgeServerless(scope);
  return state;
}

/** The tables that every placement writes. */
const BUSY_TABLES: readonly TableName[] = ['tasks', 'nodes', 'plans'];

const LAST_QUEUE =
  'Messages end here, as in a dead-letter queue: people read them, and nothing receives them repeatedly.';

class State implements BerthState {
  readonly tables = new Map<TableName, dynamodb.Table>();
  readonly queues = new Map<QueueName, sqs.Queue>();
  readonly eventBus: events.EventBus | undefined;
  readonly nodeScalerRole: iam.Role | undefined;
  private readonly scope: Construct;
  private readonly props: StateProps;
  private readonly removalPolicy: RemovalPolicy;

  constructor(scope: Construct, props: StateProps) {
    this.scope = scope;
    this.props = props;
    this.removalPolicy = props.removalPolicy === 'destroy' ? RemovalPolicy.DESTROY : KEPT;
    const { prefix, settings, encryptionKey } = props;
    const jobs = deployedJobs(props);
    for (const name of Object.keys(TABLES) as TableName[]) {
      if (name === 'history' || jobs.includes(JOB_OF_TABLE[name])) this.addTable(name);
    }
    if (jobs.includes('plan-applier')) {
      this.addPlanQueues(settings);
      this.eventBus = this.addEventBus();
    }
    if (jobs.includes('task-reaper')) this.addSweepQueues(settings);
    if (jobs.includes('task-reporter')) this.addReportQueues(settings);
    if (jobs.includes('scheduler')) this.addSchedulerQueues(settings);
    if (jobs.includes('node-scaler')) {
      this.nodeScalerRole = addNodeScalerRole(scope, prefix, encryptionKey?.keyArn);
      this.nodeScalerRole.applyRemovalPolicy(this.removalPolicy);
      this.pinLogicalId(this.nodeScalerRole, 'NodeScalerRole');
    }
  }

  private addTable(name: TableName): void {
    const definition = TABLES[name];
    const { warmWriteUnits: writeUnitsPerSecond } = this.props;
    const warm = writeUnitsPerSecond && BUSY_TABLES.includes(name) ? { warmThroughput: { writeUnitsPerSecond } } : {};
    // Only the scheduler reads the changes of nodes.
    const hasStream = definition.stream !== undefined || (name === 'nodes' && this.props.scheduler);
    const table = new dynamodb.Table(this.scope, definition.id, {
      ...warm,
      tableName: tablePhysicalName(this.props.prefix, name),
      partitionKey: stringKey(definition.partitionKey),
      ...(definition.sortKey === undefined ? {} : { sortKey: stringKey(definition.sortKey) }),
      ...(definition.ttl === undefined ? {} : { timeToLiveAttribute: definition.ttl }),
      ...(hasStream ? { stream: dynamodb.StreamViewType.NEW_AND_OLD_IMAGES } : {}),
      billingMode: dynamodb.BillingMode.PAY_PER_REQUEST,
      pointInTimeRecoverySpecification: { pointInTimeRecoveryEnabled: true },
      deletionProtection: this.props.deletionProtection,
      removalPolicy: this.removalPolicy,
    });
    for (const index of definition.indexes) {
      // CloudFormation cannot change the key of an index, and one update may only create or delete one.
      if (this.props.upgrading && index.name === BY_SERVICE_INDEX) continue;
      table.addGlobalSecondaryIndex({
        indexName: index.name,
        partitionKey: stringKey(index.partitionKey),
        sortKey: stringKey(index.sortKey),
        projectionType: dynamodb.ProjectionType.KEYS_ONLY,
        ...warm,
      });
    }
    this.pinLogicalId(table, definition.id);
    this.tables.set(name, table);
  }

  private addPlanQueues({ queues }: Settings): void {
    const dead = this.addQueue('plansDead', {
      ...HIGH_THROUGHPUT_FIFO,
      retentionPeriod: Duration.seconds(queues.deadLetterRetentionSeconds),
      redriveAllowPolicy: this.onlyFrom('plans'),
    });
    this.addQueue('plans', {
      ...HIGH_THROUGHPUT_FIFO,
      visibilityTimeout: Duration.seconds(queues.planVisibilitySeconds),
      retentionPeriod: Duration.seconds(queues.planRetentionSeconds),
      deadLetterQueue: { queue: dead, maxReceiveCount: queues.planMaxReceives },
    });
    const quarantine = this.addQueue('quarantine', {
      retentionPeriod: Duration.seconds(queues.quarantineRetentionSeconds),
    });
    acknowledge(quarantine, { id: 'AwsSolutions-SQS3', reason: LAST_QUEUE });
    for (const last of [dead, quarantine]) {
      acknowledge(last, { id: 'Serverless-SQSRedrivePolicy', reason: LAST_QUEUE });
    }
  }

  private addSweepQueues({ reaper, sweeper }: Settings): void {
    // For records of the tasks' stream and for pages of the sweep queue that have failed too often.
    const failures = this.addQueue('reaperFailures', {
      retentionPeriod: Duration.seconds(reaper.failureRetentionSeconds),
      redriveAllowPolicy: this.onlyFrom('sweep'),
    });
    acknowledge(failures, { id: 'Serverless-SQSRedrivePolicy', reason: LAST_QUEUE });
    this.addQueue('sweep', {
      visibilityTimeout: Duration.seconds(sweeper.visibilitySeconds),
      retentionPeriod: Duration.seconds(sweeper.retentionSeconds),
      deadLetterQueue: { queue: failures, maxReceiveCount: sweeper.maxReceives },
    });
  }

  /** Standard queues: a slow node must not hold up others, and every report has a timestamp that orders it. */
  private addReportQueues({ reporter }: Settings): void {
    const retentionPeriod = Duration.seconds(reporter.retentionSeconds);
    const dead = this.addQueue('reportsDead', { retentionPeriod, redriveAllowPolicy: this.onlyFrom('reports') });
    acknowledge(dead, {
      id: 'Serverless-SQSRedrivePolicy',
      reason: 'This is a dead-letter queue: people read it, and nothing receives from it repeatedly.',
    });
    this.addQueue('reports', {
      retentionPeriod,
      visibilityTimeout: Duration.seconds(reporter.visibilitySeconds),
      deadLetterQueue: { queue: dead, maxReceiveCount: reporter.maxReceives },
    });
  }

  private addSchedulerQueues({ scheduler, forwarder }: Settings): void {
    const retentionPeriod = Duration.seconds(scheduler.retentionSeconds);
    const kept = { retentionPeriod: Duration.days(14) };
    const dead = this.addQueue('evaluationsDead', {
      ...HIGH_THROUGHPUT_FIFO,
      ...kept,
      redriveAllowPolicy: this.onlyFrom('evaluations'),
    });
    this.addQueue('evaluations', {
      ...HIGH_THROUGHPUT_FIFO,
      retentionPeriod,
      visibilityTimeout: Duration.seconds(scheduler.visibilitySeconds),
      deadLetterQueue: { queue: dead, maxReceiveCount: scheduler.maxReceives },
    });
    // For records of the streams and for timers that the forwarder has failed on too often.
    const failures = this.addQueue('schedulerFailures', {
      ...kept,
      redriveAllowPolicy: this.onlyFrom('schedulerTimers'),
    });
    this.addQueue('schedulerTimers', {
      retentionPeriod,
      visibilityTimeout: Duration.seconds(forwarder.visibilitySeconds),
      deadLetterQueue: { queue: failures, maxReceiveCount: forwarder.maxRetries },
    });
    for (const last of [dead, failures]) acknowledge(last, { id: 'Serverless-SQSRedrivePolicy', reason: LAST_QUEUE });
  }

  /** Kept like the tables and queues, since users attach rules to it. */
  private addEventBus(): events.EventBus {
    const bus = new events.EventBus(this.scope, EVENT_BUS_ID, {
      eventBusName: eventBusPhysicalName(this.props.prefix),
    });
    bus.applyRemovalPolicy(this.removalPolicy);
    this.pinLogicalId(bus, EVENT_BUS_ID);
    if (this.props.encryptionKey !== undefined) this.addDeadEvents(bus);
    return bus;
  }

  /** Keeps the events that the bus cannot encrypt or decrypt. The queue has SQS's own key, since the user's has just failed. */
  private addDeadEvents(bus: events.EventBus): void {
    const name = eventBusPhysicalName(this.props.prefix);
    const queue = new sqs.Queue(this.scope, 'DeadEvents', {
      queueName: deadEventsPhysicalName(this.props.prefix),
      encryption: sqs.QueueEncryption.SQS_MANAGED,
      enforceSSL: true,
      retentionPeriod: Duration.days(14),
      redriveAllowPolicy: { redrivePermission: sqs.RedrivePermission.DENY_ALL },
    });
    // The ARN is composed, because bus and queue refer to each other.
    const busArn = Stack.of(bus).formatArn({ service: 'events', resource: 'event-bus', resourceName: name });
    queue.addToResourcePolicy(
      new iam.PolicyStatement({
        principals: [new iam.ServicePrincipal('events.amazonaws.com')],
        actions: ['sqs:SendMessage'],
        resources: [queue.queueArn],
        conditions: { ArnEquals: { 'aws:SourceArn': busArn } },
      }),
    );
    for (const id of ['AwsSolutions-SQS3', 'Serverless-SQSRedrivePolicy'])
      acknowledge(queue, { id, reason: LAST_QUEUE });
    this.keepQueue(queue, 'DeadEvents');
    (bus.node.defaultChild as events.CfnEventBus).deadLetterConfig = { arn: queue.queueArn };
  }

  /** Allows one queue to have another as its dead-letter queue. Its ARN is composed, because the two refer to each other. */
  private onlyFrom(source: QueueName): sqs.RedriveAllowPolicy {
    const arn = stateArns(this.scope, this.props.prefix).queueArn(source);
    return { sourceQueues: [sqs.Queue.fromQueueArn(this.scope, `${source}Source`, arn)] };
  }

  private addQueue(name: QueueName, props: sqs.QueueProps): sqs.Queue {
    const { logicalId } = QUEUE_IDS[name];
    const { prefix, encryptionKey } = this.props;
    const queue = new sqs.Queue(this.scope, logicalId, {
      queueName: queuePhysicalName(prefix, name),
      // The queue knows its key, so that its own grants include the key.
      ...(encryptionKey === undefined
        ? { encryption: sqs.QueueEncryption.SQS_MANAGED }
        : { encryption: sqs.QueueEncryption.KMS, encryptionMasterKey: encryptionKey }),
      enforceSSL: true,
      // A queue that took this one as its dead-letter queue could move messages here without a permission to send them.
      redriveAllowPolicy: { redrivePermission: sqs.RedrivePermission.DENY_ALL },
      ...props,
    });
    // SQS's default has changed before. Plans are checked against this size before they are sent.
    // Older releases of the CDK reject it as a prop.
    (queue.node.defaultChild as sqs.CfnQueue).maximumMessageSize = PLATFORM.messageBytes;
    this.keepQueue(queue, logicalId);
    this.queues.set(name, queue);
    return queue;
  }

  private keepQueue(queue: sqs.Queue, logicalId: string): void {
    queue.applyRemovalPolicy(this.removalPolicy);
    this.pinLogicalId(queue, logicalId);
    // A queue that is kept must also keep the policy that rejects plain HTTP.
    const policy = queue.node.findChild('Policy') as sqs.QueuePolicy;
    policy.applyRemovalPolicy(this.removalPolicy);
    this.pinLogicalId(policy, `${logicalId}Policy`);
  }

  /** Fixes the logical id, so that moving or renaming a construct cannot replace a resource that holds state. */
  private pinLogicalId(construct: Construct, logicalId: string): void {
    (construct.node.defaultChild as CfnResource).overrideLogicalId(`${this.props.logicalIdPrefix}${logicalId}`);
  }
}

/**
 * Kept when the stack is deleted, and when an update would replace it. Deleted when its creation is rolled back, because
 * the next try would find its name taken.
 */
const KEPT = RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE;

/**
 * Any other combination of the last two silently gives the throughput of one partition. There is no deduplication by
 * content, which would drop a plan that an operator sends again: senders use the plan id instead.
 */
const HIGH_THROUGHPUT_FIFO = {
  fifo: true,
  contentBasedDeduplication: false,
  deduplicationScope: sqs.DeduplicationScope.MESSAGE_GROUP,
  fifoThroughputLimit: sqs.FifoThroughputLimit.PER_MESSAGE_GROUP_ID,
} as const satisfies sqs.QueueProps;

/** Every key of Berth is a text; `lib/store/keys.ts` has the formats. */
function stringKey(name: string): dynamodb.Attribute {
  return { name, type: dynamodb.AttributeType.STRING };
}
