import type * as iam from 'aws-cdk-lib/aws-iam';
import { logGroupNameOf } from '../../lib/model/agent-group.ts';
import type { ClusterSettings } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import { BY_NODE_INDEX, BY_SERVICE_INDEX, type QueueName, type TableName } from '../../lib/store/tables.ts';
import { allow } from './berth-function.ts';
import { scalerOperatorStatements } from './client-rights.ts';
import type { AccountPlace } from './cluster-rights.ts';
import { type DeployedJob, JOB_OF_QUEUE, JOB_OF_TABLE } from './job-names.ts';
import type { StateArns } from './names.ts';

/** The permissions for seeing what runs. None of them changes anything, or receives a message. */

type Place = AccountPlace & { readonly region: string };

const COUNTED: readonly QueueName[] = [
  'plans',
  'plansDead',
  'quarantine',
  'reaperFailures',
  'reports',
  'reportsDead',
  'evaluations',
  'evaluationsDead',
  'schedulerFailures',
];

/** The queues whose messages `berth status` counts. */
export function countedQueues(hasScheduler: boolean): QueueName[] {
  return COUNTED.filter((queue) => JOB_OF_QUEUE[queue] !== 'scheduler' || hasScheduler);
}

/** What `berth status` and the map of nodes need besides the other permissions of an operator. */
export function statusStatements(
  { tableArn, queueArn }: StateArns,
  { partition, region, account }: Place,
  jobs: readonly DeployedJob[],
): iam.PolicyStatement[] {
  // IAM denies a request before the service says that there is no such thing, so a job that is left out would look denied.
  const absent = (['pools', 'scheduler', 'scaler'] as const).filter((table) => {
    const job = JOB_OF_TABLE[table];
    return job !== undefined && !jobs.includes(job);
  });
  const queues = countedQueues(jobs.includes('scheduler'));
  const ofPools = [
    allow('Backlog', queues.map(queueArn), ['sqs:GetQueueAttributes']),
    allow('FewNodes', tableArn('nodes'), ['dynamodb:Scan']),
    allow('RejectionsOfPool', tableArn('rejections'), ['dynamodb:Query']),
  ];
  return [
    ...(jobs.includes('plan-applier') ? ofPools : []),
    ...(absent.length > 0 ? [allow('WhichJobs', absent.map(tableArn), ['dynamodb:DescribeTable'])] : []),
    // The request names no alarm, since CloudFormation makes up their names.
    allow('Alarms', `arn:${partition}:cloudwatch:${region}:${account}:alarm:*`, ['cloudwatch:DescribeAlarms']),
  ];
}

/** What `berth status` reads while an alarm of minimal monitoring is firing. These actions support no resources. */
export function alarmCauseStatement(): iam.PolicyStatement {
  return allow('AlarmCauses', '*', ['cloudwatch:GetMetricData', 'cloudwatch:ListMetrics']);
}

/** What `berth logs` reads: the log groups of the deployment's agent groups, which need the scheduler. */
export function logStatements(
  prefix: string,
  { partition, region, account }: Place,
  jobs: readonly DeployedJob[],
): iam.PolicyStatement[] {
  const groups = `arn:${partition}:logs:${region}:${account}:log-group:${logGroupNameOf(prefix, '*')}`;
  return jobs.includes('scheduler') ? [allow('TaskLogs', groups, ['logs:FilterLogEvents'])] : [];
}

/** What `status`, the listings, `why`, `events` and the console read. */
export function viewerStatements(
  arns: StateArns,
  place: Place,
  jobs: readonly DeployedJob[],
  clusters: readonly ClusterSettings[],
): iam.PolicyStatement[] {
  const { tableArn, queueArn } = arns;
  const table = (sid: string, name: TableName, ...actions: string[]) =>
    allow(
      sid,
      tableArn(name),
      actions.map((action) => `dynamodb:${action}`),
    );
  const indexes = [BY_NODE_INDEX, BY_SERVICE_INDEX].map((index) => `${tableArn('tasks')}/index/${index}`);
  const ofPools = [
    table('Pools', 'pools', 'BatchGetItem', 'GetItem', 'Scan'),
    table('Nodes', 'nodes', 'BatchGetItem', 'GetItem', 'Query'),
    table('Tasks', 'tasks', 'BatchGetItem', 'Query', 'Scan'),
    allow('ListTasks', indexes, ['dynamodb:Query']),
    table('Results', 'plans', 'BatchGetItem'),
    table('Rejections', 'rejections', 'BatchGetItem'),
    table('Services', 'services', 'BatchGetItem', 'GetItem', 'Scan'),
    allow('FindQueues', queueArn('plans'), ['sqs:GetQueueUrl']),
  ];
  const ofScaler = scalerOperatorStatements(arns, place, clusters).flatMap((statement) => {
    if (statement.sid === 'Clusters') return [statement.copy({ actions: ['eks:DescribeCluster'] })];
    return statement.sid === 'Memory' ? [statement] : [];
  });
  return [
    ...(jobs.includes('plan-applier') ? ofPools : []),
    ...(jobs.includes('scheduler') ? [table('Definitions', 'scheduler', 'BatchGetItem', 'Query')] : []),
    table('History', 'history', 'Query'),
    ...(jobs.includes('node-scaler') ? ofScaler : []),
    ...statusStatements(arns, place, jobs),
  ];
}
