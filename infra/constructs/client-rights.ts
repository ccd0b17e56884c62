import type * as iam from 'aws-cdk-lib/aws-iam';
import { type ClusterSettings, isOwnEks } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import { EVENTS } from '../../lib/settings/stored-events.ts';
import {
  BY_NODE_INDEX,
  BY_SERVICE_INDEX,
  DATABASE_TOPIC_ID,
  type QueueName,
  type TableName,
} from '../../lib/store/tables.ts';
import { allow } from './berth-function.ts';
import { type AccountPlace, reading, seeingGroups } from './cluster-rights.ts';
import { type DeployedJob, JOB_OF_QUEUE } from './job-names.ts';
import type { StateArns } from './names.ts';

/** The permissions of Berth's clients. The grants give them, and `docs/policies` is written from them. */

const dynamodb = (...names: string[]): string[] => names.map((name) => `dynamodb:${name}`);
const sqs = (...names: string[]): string[] => names.map((name) => `sqs:${name}`);

/** Limits a statement to the partition keys that are the name of a pool with one of `endings`. */
function within(pools: readonly string[], ...endings: string[]): iam.Conditions {
  const keys = pools.flatMap((pool) => endings.map((ending) => `${pool}${ending}`));
  return { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': keys } };
}

function indexesOf({ tableArn }: StateArns, ...indexes: string[]): string[] {
  return indexes.map((index) => `${tableArn('tasks')}/index/${index}`);
}

/** A worker reads its pools and all results. It can send plans for every pool: SQS has no condition on message groups. */
export function workerStatements(arns: StateArns, pools: readonly string[]): iam.PolicyStatement[] {
  const { tableArn, queueArn } = arns;
  return [
    allow('ReadPools', tableArn('pools'), dynamodb('BatchGetItem', 'GetItem'), within(pools, '', '#wake')),
    allow('ReadNodes', tableArn('nodes'), dynamodb('BatchGetItem', 'GetItem', 'Query'), within(pools, '#*')),
    allow('ListTasks', indexesOf(arns, BY_NODE_INDEX, BY_SERVICE_INDEX), dynamodb('Query'), within(pools, '#*')),
    allow('ReadTasks', tableArn('tasks'), dynamodb('BatchGetItem'), within(pools, '#*', '@*')),
    allow('ReadResults', tableArn('plans'), dynamodb('BatchGetItem', 'GetItem')),
    allow('SendPlans', queueArn('plans'), sqs('SendMessage')),
  ];
}

/** An agent reads the nodes and tasks of its pools, and sends reports. */
export function agentStatements(arns: StateArns, pools: readonly string[]): iam.PolicyStatement[] {
  const { tableArn, queueArn } = arns;
  return [
    allow('SendReports', queueArn('reports'), sqs('GetQueueUrl', 'SendMessage')),
    allow('ReadShards', tableArn('pools'), dynamodb('GetItem'), within(pools, '')),
    allow('ReadAccount', tableArn('nodes'), dynamodb('GetItem'), within(pools, '#*')),
    allow('ListTasks', indexesOf(arns, BY_NODE_INDEX), dynamodb('Query'), within(pools, '#*')),
    allow('ReadTasks', tableArn('tasks'), dynamodb('BatchGetItem'), within(pools, '#*', '@*')),
  ];
}

/** What `berth agent` needs besides: the templates, names and targets of its pools, and no other item of that table. */
export function templateStatements({ tableArn }: StateArns, pools: readonly string[]): iam.PolicyStatement[] {
  return [
    allow('ReadTemplates', tableArn('scheduler'), dynamodb('BatchGetItem'), within(pools, '#templates', '#targets')),
    allow('ReadNames', tableArn('scheduler'), dynamodb('BatchGetItem', 'Query'), within(pools, '#names')),
  ];
}

/** All that the `berth` command does outside of clusters, in a deployment with `jobs`. */
export function operatorStatements(arns: StateArns, jobs: readonly DeployedJob[]): iam.PolicyStatement[] {
  const { tableArn, queueArn } = arns;
  const history = [
    allow('History', tableArn('history'), dynamodb('Query')),
    allow('TellChanges', tableArn('history'), dynamodb('PutItem'), within([EVENTS.partition], '')),
  ];
  if (!jobs.includes('plan-applier')) return history;
  const table = (sid: string, name: TableName, ...actions: string[]) =>
    allow(sid, tableArn(name), dynamodb('BatchGetItem', 'DescribeTable', ...actions).toSorted());
  const queues = (sid: string, names: QueueName[], ...actions: string[]) => {
    const deployed = names.filter((name) => jobs.includes(JOB_OF_QUEUE[name]));
    return deployed.length === 0 ? [] : [allow(sid, deployed.map(queueArn), sqs('GetQueueUrl', ...actions).toSorted())];
  };
  const listing = ['ChangeMessageVisibility', 'GetQueueAttributes', 'ReceiveMessage'];
  return [
    table('Pools', 'pools', 'GetItem', 'PutItem', 'Scan', 'UpdateItem'),
    table('Nodes', 'nodes', 'DeleteItem', 'GetItem', 'PutItem', 'Query', 'UpdateItem'),
    table('Tasks', 'tasks', 'PutItem', 'Query', 'Scan'),
    allow('TasksOfNode', indexesOf(arns, BY_NODE_INDEX, BY_SERVICE_INDEX), dynamodb('Query')),
    table('Results', 'plans', 'GetItem', 'PutItem'),
    table('Rejections', 'rejections', 'DeleteItem', 'PutItem'),
    table('Services', 'services', 'GetItem', 'PutItem', 'Scan'),
    ...(jobs.includes('scheduler')
      ? [
          allow('Definitions', tableArn('scheduler'), dynamodb('BatchGetItem', 'PutItem', 'Query')),
          allow(
            'VolumesOfRemovedPools',
            tableArn('scheduler'),
            dynamodb('DeleteItem'),
            within(['*'], '#volumes', '#names', '#stacks'),
          ),
          allow('TellScheduler', queueArn('evaluations'), sqs('SendMessage')),
        ]
      : []),
    ...history,
    ...queues('SendMessages', ['plans', 'sweep', 'reports'], 'SendMessage'),
    ...queues('SetAside', ['plansDead', 'quarantine', 'reportsDead'], ...listing, 'DeleteMessage'),
    ...queues('GivenUpPages', ['reaperFailures'], ...listing),
  ];
}

/** What `berth migrate` needs besides the permissions of an operator. */
export function migrationStatements({ tableArn }: StateArns): iam.PolicyStatement[] {
  return [
    allow('FindOldItems', (['nodes', 'plans', 'rejections'] as const).map(tableArn), dynamodb('Scan')),
    allow('DeleteOldKeys', (['tasks', 'services'] as const).map(tableArn), dynamodb('DeleteItem')),
  ];
}

/**
 * What `berth scaler` reads. Clusters with a role of their own are left out: that role can end machines, so its trust
 * policy decides who may assume it.
 */
export function scalerOperatorStatements(
  { tableArn }: StateArns,
  place: AccountPlace,
  clusters: readonly ClusterSettings[],
): iam.PolicyStatement[] {
  const own = clusters.filter(isOwnEks);
  const registry = [
    allow('Pools', tableArn('pools'), dynamodb('BatchGetItem')),
    allow('Nodes', tableArn('nodes'), dynamodb('BatchGetItem', 'Query')),
  ];
  return [
    allow('Memory', tableArn('scaler'), dynamodb('GetItem', 'Scan')),
    ...(clusters.some(({ pools }) => pools.length > 0) ? registry : []),
    ...(own.length > 0 ? reading(place, own) : []),
    ...(own.length === 0 && clusters.some(({ agents }) => agents) ? [seeingGroups()] : []),
  ];
}

/** What `berth doctor` reads besides. `bus` is undefined for a deployment without one. */
export function doctorStatements(
  { partition, account, region }: AccountPlace & { readonly region: string },
  bus: string | undefined,
  clusters: readonly ClusterSettings[],
): iam.PolicyStatement[] {
  const entries = clusters
    .filter(isOwnEks)
    .map((cluster) => `arn:${partition}:eks:${cluster.region}:${account}:access-entry/${cluster.name}/*`);
  const busArn = `arn:${partition}:events:${region}:${account}:event-bus/${bus}`;
  const ofPlans = [
    allow('Bus', busArn, ['events:DescribeEventBus']),
    // This action supports no resources. It shows sources and the names of functions, but no code or environment.
    allow('Mappings', '*', ['lambda:ListEventSourceMappings']),
  ];
  const ofGroups = [
    allow('AccessEntries', entries, ['eks:DescribeAccessEntry']),
    allow('OtherWriters', '*', ['autoscaling:DescribePolicies', 'autoscaling:DescribeScheduledActions']),
  ];
  return [
    // These requests name no stack. They show names and states, but no outputs, parameters or templates.
    allow('Stacks', '*', ['cloudformation:DescribeStackResources', 'cloudformation:ListStacks']),
    ...(bus === undefined ? [] : ofPlans),
    ...(entries.length === 0 ? [] : ofGroups),
  ];
}

/** Lets `berth doctor` see whether the CDK's bucket still has the agent. It can read no file. */
export function agentFileStatement({
  partition,
  account,
  region,
}: AccountPlace & { readonly region: string }): iam.PolicyStatement {
  const bucket = `arn:${partition}:s3:::cdk-*-assets-${account}-${region}`;
  return allow('AgentFile', bucket, ['s3:ListBucket'], { StringLike: { 's3:prefix': '*.mjs' } });
}

/** Lets `berth doctor` count the subscriptions of the topic that a database's own stack has. It shows no address. */
export function databaseTopicStatement({
  partition,
  account,
  region,
}: AccountPlace & { readonly region: string }): iam.PolicyStatement {
  const topics = `arn:${partition}:sns:${region}:${account}:*${DATABASE_TOPIC_ID}*`;
  return allow('DatabaseTopics', topics, ['sns:GetTopicAttributes']);
}

/**
 * The same for Berth's own topic, whose name begins like one of `names`. A reference to the topic would make the grantee's
 * stack depend on Berth's.
 */
export function alarmTopicStatement(
  { partition, account, region }: AccountPlace & { readonly region: string },
  ...names: string[]
): iam.PolicyStatement {
  const topics = names.map((name) => `arn:${partition}:sns:${region}:${account}:${name}*`);
  return allow('AlarmTopic', topics, ['sns:GetTopicAttributes']);
}
