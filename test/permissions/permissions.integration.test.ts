import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { JOB_OF_QUEUE } from '../../infra/constructs/job-names.ts';
import { nodeScalerStatements } from '../../infra/constructs/jobs/node-scaler-policy.ts';
import { nodeScalerRoleName } from '../../infra/constructs/names.ts';
import { historyEvent } from '../../lib/model/history-event.ts';
import { rejectedPut } from '../../lib/store/history-items.ts';
import { HistoryWriter } from '../../lib/store/history-writer.ts';
import { settleRejections } from '../../lib/store/settled-rejections.ts';
import { DEFAULT_PREFIX, QUEUE_IDS, queuePhysicalName, TABLES } from '../../lib/store/tables.ts';
import { decide, type Permission, type PolicyDocument } from '../../sim/iam/policy.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { synthesized, type TemplateJson } from '../beds/synthesized.ts';
import { ClientCalls } from './clients.ts';
import { planApplier, taskReaper, taskSweeper } from './functions.ts';
import { nodeScaler, scalerOperator } from './node-scaler.ts';
import {
  attachedPolicies,
  GENERATED,
  lacking,
  needless,
  onBehalf,
  permissionsOf,
  policyFile,
  policyFiles,
  queueArn,
  rolePolicies,
} from './policies.ts';
import { RequestLog } from './request-log.ts';
import { scheduler } from './scheduler.ts';
import { TARGET_GROUP, targetGroups } from './target-groups.ts';
import { taskReporter } from './task-reporter.ts';

const OTHER_ROLE = 'arn:aws:iam::444455556666:role/Berth';
const CLUSTERS = [
  { name: 'game', region: 'eu-central-1', groups: ['own'], pools: ['prod'] },
  { name: 'foreign', region: 'eu-west-1', roleArn: OTHER_ROLE, externalId: 'berth-1' },
];

let bed: BerthBed;
let templates: { state: TemplateJson; functions: TemplateJson };

beforeAll(async () => {
  templates = synthesized({ clusters: CLUSTERS, scheduler: true, targetGroups: [TARGET_GROUP] });
  bed = await startBerthBed();
  await bed.berth.registerPool({ pool: 'prod', shards: 1 });
  const nodes = Array.from({ length: 20 }, (_, n) => ({ pool: 'prod', nodeId: `n${n}`, capacity: { cpu: 1000 } }));
  await bed.berth.registerNodes(nodes);
});
afterAll(() => bed.stop());

/** The permissions for all requests that `send` sends. */
async function neededBy(send: (log: RequestLog) => Promise<void>): Promise<Permission[]> {
  const log = new RequestLog();
  await send(log);
  return permissionsOf(log.requests);
}

let scalerNeeds: Promise<Permission[]> | undefined;

/** The permissions for all requests of the node scaler, which are sent once. */
function neededByScaler(): Promise<Permission[]> {
  scalerNeeds ??= neededBy((log) => nodeScaler(bed, log));
  return scalerNeeds;
}

/** Permissions that Lambda needs for every function. */
const LAMBDA = [
  ...onBehalf(['logs:CreateLogStream', 'logs:PutLogEvents'], GENERATED),
  ...onBehalf(['xray:PutTraceSegments', 'xray:PutTelemetryRecords'], '*'),
];

/** Permissions that Lambda needs to poll a queue. Source: Lambda developer guide, "Using Lambda with Amazon SQS". */
const polling = (queue: string) =>
  onBehalf(['sqs:ReceiveMessage', 'sqs:DeleteMessage', 'sqs:GetQueueAttributes'], queueArn(queue));

const STREAM = [
  ...onBehalf(['dynamodb:DescribeStream', 'dynamodb:GetRecords', 'dynamodb:GetShardIterator'], GENERATED),
  ...onBehalf(['dynamodb:ListStreams'], 'arn:aws:dynamodb:eu-central-1:111122223333:table/Berth-Tasks/stream/2027'),
  ...onBehalf(['sqs:SendMessage'], queueArn('Berth-reaper-failures')),
];

/** Permissions that Lambda needs for a function in a VPC. */
const INTERFACES = onBehalf(
  [
    'ec2:CreateNetworkInterface',
    'ec2:DescribeNetworkInterfaces',
    'ec2:DescribeSubnets',
    'ec2:DeleteNetworkInterface',
    'ec2:AssignPrivateIpAddresses',
    'ec2:UnassignPrivateIpAddresses',
  ],
  '*',
);

const ASSUME = {
  service: 'sts',
  operation: 'AssumeRole',
  input: { RoleArn: OTHER_ROLE, ExternalId: 'berth-1' },
} as const;

/** The permissions for the events that a function stores. */
const ofHistory = () =>
  neededBy((log) =>
    new HistoryWriter({
      dynamo: log.answering('dynamodb'),
      table: 'History',
      days: 1,
      clock: bed.connection.clock,
      onFailure: (error) => expect.fail(error.message),
    }).write({ events: [historyEvent({ at: bed.now, kind: 'node-down', level: 'warning', message: 'down' })] }),
  );

/** The permissions to take a rejected placement out of the status. */
const ofSettling = () =>
  neededBy((log) => {
    const names = { pool: 'prod', serviceId: 'web', slot: 'web#1', taskId: 't', nodeId: 'n1', planId: 'p' };
    const Items = [rejectedPut({ ...names, at: bed.now, code: 'port-collision', message: 'No.' }).Item];
    return settleRejections(
      { dynamo: log.answering('dynamodb', () => ({ Items })), table: 'History' },
      'prod',
      () => true,
    );
  });

interface Holder {
  readonly name: string;
  readonly policies: () => PolicyDocument[];
  readonly needed: () => Promise<Permission[]>;
}

const FUNCTIONS: readonly Holder[] = [
  {
    name: 'the plan applier',
    policies: () => rolePolicies(templates.functions, 'PlanApplierRole'),
    needed: async () => [
      ...(await neededBy(planApplier)),
      ...(await ofHistory()),
      ...LAMBDA,
      ...polling('Berth-plans.fifo'),
    ],
  },
  {
    name: 'the task reaper',
    policies: () => rolePolicies(templates.functions, 'TaskReaperRole'),
    needed: async () => [...(await neededBy(taskReaper)), ...(await ofSettling()), ...LAMBDA, ...STREAM],
  },
  {
    name: 'the task sweeper',
    policies: () => rolePolicies(templates.functions, 'TaskSweeperRole'),
    needed: async () => [
      ...(await neededBy(taskSweeper)),
      ...(await ofSettling()),
      ...LAMBDA,
      ...polling('Berth-sweep'),
    ],
  },
  {
    name: 'the task reporter',
    policies: () => rolePolicies(templates.functions, 'TaskReporterRole'),
    needed: async () => [
      ...(await neededBy((log) => taskReporter(bed, log))),
      ...(await ofHistory()),
      ...LAMBDA,
      ...polling('Berth-reports'),
    ],
  },
  {
    name: 'the scheduler',
    policies: () => rolePolicies(templates.functions, 'SchedulerRole'),
    needed: async () => [
      ...(await neededBy((log) => scheduler(bed, log))),
      ...(await neededBy(targetGroups)),
      ...(await ofHistory()),
      // It has the policy of a worker.
      ...(await neededBy((log) => new ClientCalls(bed, log).worker())),
      ...LAMBDA,
      ...polling('Berth-evaluations.fifo'),
      ...onBehalf(['sqs:ChangeMessageVisibility'], queueArn('Berth-evaluations.fifo')),
    ],
  },
  {
    name: 'the node scaler',
    policies: () => [...rolePolicies(templates.state, 'NodeScalerRole'), ...attachedPolicies(templates.functions)],
    needed: async () => [
      ...(await neededByScaler()),
      ...(await ofHistory()),
      ...permissionsOf([ASSUME]),
      ...LAMBDA,
      ...INTERFACES,
    ],
  },
];

/** The command finds queues by their names. It derives the URL of the evaluations from that of the plans. */
const QUEUE_URLS = (Object.keys(QUEUE_IDS) as (keyof typeof QUEUE_IDS)[])
  .filter((queue) => JOB_OF_QUEUE[queue] !== 'scheduler')
  .flatMap((queue) => onBehalf(['sqs:GetQueueUrl'], queueArn(queuePhysicalName(DEFAULT_PREFIX, queue))));

const ALARMS = [
  ...onBehalf(['cloudwatch:DescribeAlarms'], 'arn:aws:cloudwatch:eu-central-1:111122223333:alarm:*'),
  ...onBehalf(['cloudwatch:GetMetricData', 'cloudwatch:ListMetrics'], '*'),
];
const TASK_LOGS = onBehalf(
  ['logs:FilterLogEvents'],
  'arn:aws:logs:eu-central-1:111122223333:log-group:/berth/Berth/tasks/workers',
);

/** The files of docs/policies by name, each with those who get its permissions. */
const FILES: Readonly<Record<string, Holder['needed']>> = {
  worker: () => neededBy((log) => new ClientCalls(bed, log).worker()),
  agent: () => neededBy((log) => new ClientCalls(bed, log).agent()),
  viewer: async () => [
    ...(await neededBy((log) => new ClientCalls(bed, log).viewer())),
    ...(await neededBy((log) => scalerOperator(bed, log))).filter(
      ({ action, resource }) => action === 'eks:DescribeCluster' || resource.endsWith('Berth-Scaler'),
    ),
    // A snapshot reads an account again that is behind a commit.
    ...onBehalf(['dynamodb:GetItem'], 'arn:aws:dynamodb:eu-central-1:111122223333:table/Berth-Nodes'),
    ...onBehalf(['sqs:GetQueueUrl'], queueArn('Berth-plans.fifo')),
    ...ALARMS,
    ...TASK_LOGS,
  ],
  operator: async () => {
    const all = async (log: RequestLog) => {
      const calls = new ClientCalls(bed, log);
      await calls.worker();
      await calls.agent();
      await calls.viewer();
      await calls.operator();
    };
    const needed = (await neededBy(all)).filter(({ resource }) => !resource.endsWith('Berth-Scaler'));
    return [...needed, ...QUEUE_URLS, ...ALARMS, ...TASK_LOGS];
  },
  'scaler-operator': () => neededBy((log) => scalerOperator(bed, log)),
  // The tests of the doctor compare this with the requests that it sends.
  doctor: async () => [
    ...onBehalf(['cloudformation:DescribeStackResources', 'cloudformation:ListStacks'], '*'),
    ...onBehalf(['autoscaling:DescribePolicies', 'autoscaling:DescribeScheduledActions'], '*'),
    {
      action: 's3:ListBucket',
      resource: 'arn:aws:s3:::cdk-hnb659fds-assets-111122223333-eu-central-1',
      keys: { 's3:prefix': '0a1b.mjs' },
    },
    ...onBehalf(['sns:GetTopicAttributes'], 'arn:aws:sns:eu-central-1:111122223333:Data-BerthDatabaseAlarmsAlarms1A-x'),
    ...['Mine-BerthFunctionsAlarms1A-x', 'BerthFunctions-Alarms1A-x'].flatMap((topic) =>
      onBehalf(['sns:GetTopicAttributes'], `arn:aws:sns:eu-central-1:111122223333:${topic}`),
    ),
    ...onBehalf(['lambda:ListEventSourceMappings'], '*'),
    ...onBehalf(['events:DescribeEventBus'], 'arn:aws:events:eu-central-1:111122223333:event-bus/Berth'),
    ...onBehalf(['eks:DescribeAccessEntry'], 'arn:aws:eks:eu-central-1:111122223333:access-entry/game/role/1/r/0'),
  ],
  'scaler-cluster-role': async () => {
    const needed = await neededByScaler();
    return needed.filter(({ action }) => /^(eks|autoscaling):/.test(action));
  },
};

const TRUST = 'scaler-cluster-role-trust';
/** Policies that belong to a role or a key, and say who may use it. */
const OF_RESOURCES = [TRUST, 'encryption-key'];
/** It adds to the operator's. The tests of the migration compare both with the requests that it sends. */
const MIGRATE = 'migrate';

test('docs/policies has a file for each kind of user, and this test knows all', () => {
  expect(policyFiles().toSorted()).toEqual([...Object.keys(FILES), ...OF_RESOURCES, MIGRATE].toSorted());
});

const HOLDERS: readonly Holder[] = [
  ...FUNCTIONS,
  ...Object.entries(FILES).map(([name, needed]) => ({
    name: `docs/policies/${name}.json`,
    policies: () => [policyFile(name)],
    needed,
  })),
];

test.each(HOLDERS.map((holder) => [holder.name, holder] as const))(
  '%s has every permission that is needed, and no other',
  async (_, { policies, needed }) => {
    const [granted, all] = [policies(), await needed()];
    expect(lacking(granted, all)).toEqual([]);
    expect(needless(granted, all)).toEqual([]);
  },
);

describe.each(['agent', 'worker'])('docs/policies/%s.json', (name) => {
  const allowed = (actions: string[], tables: string[], key: string) =>
    tables
      .flatMap((table) =>
        onBehalf(
          actions.map((action) => `dynamodb:${action}`),
          `arn:aws:dynamodb:eu-central-1:111122223333:table/Berth-${table}`,
        ),
      )
      .filter((one) => decide([policyFile(name)], { ...one, keys: { 'dynamodb:LeadingKeys': [key] } }) === 'allowed');

  test.each(['prod', 'prod#0'])('allows no write to any table, not even under the key %s', (key) => {
    const writes = [
      'PutItem',
      'UpdateItem',
      'DeleteItem',
      'BatchWriteItem',
      'PartiQLInsert',
      'PartiQLUpdate',
      'PartiQLDelete',
    ];
    expect(
      allowed(
        writes,
        Object.values(TABLES).map(({ id }) => id),
        key,
      ),
    ).toEqual([]);
  });

  test('allows reads of its own pool only', () => {
    const tables = ['Pools', 'Nodes', 'Tasks', 'Tasks/index/by-node', 'Tasks/index/by-service'];
    const reads = (key: string) => allowed(['GetItem', 'BatchGetItem', 'Query', 'Scan'], tables, key);
    expect(reads('prod#0')).not.toEqual([]);
    expect(['prod2', 'prod2#0', 'other@n1'].flatMap(reads)).toEqual([]);
  });
});

test.each([
  ['prod#templates', 'SET digest = :d', 'NONE', true],
  ['prod#templates', 'SET digest = :d', 'ALL_OLD', false],
  ['prod#templates', 'SET digest = :d, #json = :d', 'NONE', false],
  ['prod#templates', 'REMOVE usesImageDefaults', 'NONE', false],
  ['prod#definitions', 'SET digest = :d', 'NONE', false],
])('the task reporter may update %s with "%s", and get %s: %s', (poolKind, UpdateExpression, ReturnValues, may) => {
  const ExpressionAttributeNames = { '#json': 'json' };
  const Key = { poolKind, name: 'x' };
  const input = { TableName: 'Scheduler', Key, UpdateExpression, ExpressionAttributeNames, ReturnValues };
  const needed = permissionsOf([{ service: 'dynamodb', operation: 'UpdateItem', input }]);
  expect(lacking(rolePolicies(templates.functions, 'TaskReporterRole'), needed)).toHaveLength(may ? 0 : 1);
});

test('the scheduler may change the targets of no other group', async () => {
  const needed = (await neededBy(targetGroups)).map((one) => ({
    ...one,
    resource: one.resource.replace('/web/', '/x/'),
  }));
  expect(lacking(rolePolicies(templates.functions, 'SchedulerRole'), needed)).toHaveLength(2);
});

test('docs/policies/viewer.json allows only reads, and receives no message', () => {
  const actions = [policyFile('viewer').Statement].flat().flatMap(({ Action }) => Action);
  expect(actions.filter((action) => !/:(BatchGet|Get|Describe|Filter|List|Query$|Scan$)/.test(action))).toEqual([]);
});

describe('the node scaler', () => {
  test('may not read or change nodes of pools that the settings do not name', async () => {
    const needed = await neededByScaler();
    // The item of a machine is above the pools, and a scan has no key.
    const ofPool = needed
      .filter((one) => !/#machine|dynamodb:Scan/.test(JSON.stringify(one)))
      .filter(({ resource }) => /Berth-(Pools|Nodes|Rejections|Tasks)/.test(resource));
    expect(ofPool.length).toBeGreaterThan(5);
    const policiesFor = (pools: string[]): PolicyDocument[] => {
      const cluster = { name: 'game', region: 'eu-central-1', groups: [], pools };
      const tableArn = (table: string) =>
        `arn:aws:dynamodb:*:*:table/Berth-${table[0]?.toUpperCase()}${table.slice(1)}`;
      const statements = nodeScalerStatements({ tableArn }, { partition: 'aws', account: '111122223333' }, [cluster]);
      return [{ Statement: statements.map((statement) => statement.toStatementJson()) }];
    };
    const allowed = (pools: string[]) => ofPool.filter((one) => decide(policiesFor(pools), one) === 'allowed').length;
    expect([['pro'], ['prod2'], []].map(allowed)).toEqual([0, 0, 0]);
    expect([['prod'], ['*']].map(allowed)).toEqual([ofPool.length, ofPool.length]);
  });

  test('may not use the permissions for network interfaces in its own code', () => {
    const policies = rolePolicies(templates.state, 'NodeScalerRole');
    const keys = { 'lambda:SourceFunctionArn': 'arn:aws:lambda:eu-central-1:111122223333:function:x' };
    const decisions = INTERFACES.map((one) => decide(policies, { ...one, keys }));
    expect(new Set(decisions)).toEqual(new Set(['explicitly denied']));
  });

  test('is the only role that docs/policies lets assume a role of another account, and only with the external id', () => {
    const { Statement } = policyFile(TRUST) as unknown as { Statement: [{ Principal: unknown }] };
    const [{ Principal, ...statement }] = Statement;
    const role = nodeScalerRoleName(DEFAULT_PREFIX, 'eu-central-1');
    expect(Principal).toEqual({ AWS: `arn:aws:iam::111122223333:role/${role}` });
    const trust = [{ Statement: { ...statement, Resource: '*' } }] as unknown as PolicyDocument[];
    expect(lacking(trust, permissionsOf([ASSUME]))).toEqual([]);
    expect(lacking(trust, permissionsOf([{ ...ASSUME, input: { RoleArn: OTHER_ROLE } }]))).toHaveLength(1);
  });
});
