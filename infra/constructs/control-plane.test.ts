import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { App, CfnParameter, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import * as iam from 'aws-cdk-lib/aws-iam';
import * as kms from 'aws-cdk-lib/aws-kms';
import * as sns from 'aws-cdk-lib/aws-sns';
import * as sqs from 'aws-cdk-lib/aws-sqs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { byType, synthesized, type TemplateJson } from '../../test/beds/synthesized.ts';
import { policyFile } from '../../test/permissions/policies.ts';
import { BerthControlPlane, type BerthControlPlaneProps, SettingsError } from './index.ts';
import { templateText } from './policy-size.ts';

const ENV = { account: '111122223333', region: 'eu-central-1' };
const GAME = { name: 'game', region: 'eu-central-1' };
const scratch = mkdtempSync(join(tmpdir(), 'berth-construct-'));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** An app without any feature flag. */
const strangersApp = () =>
  new App({ outdir: mkdtempSync(join(scratch, 'app-')), builtinCloudFormationValidation: false });
/** Throws if resources depend on each other in a circle. */
const templateOf = (stack: Stack) => Template.fromStack(stack).toJSON() as TemplateJson;
const roleIn = (stack: Stack, id: string) => new iam.Role(stack, id, { assumedBy: new iam.AccountRootPrincipal() });
const idsOf = (template: TemplateJson, type: string) => byType(template, type).map(([id]) => id);
const dependenciesOf = (resource: object) => (resource as { DependsOn?: string[] }).DependsOn ?? [];

const ofMinimal = /^cloudwatch:(GetMetricData|ListMetrics) /;
const ofOwnTopic = /^sns:GetTopicAttributes \S*Functions-?Alarms/;

type Statement = { Sid?: string; Action: string | string[]; Resource: string | string[]; Condition?: object };

/** What the policies of a role allow, a line for each action on each resource. */
function rightsOf(template: TemplateJson, role: string): string[] {
  const known: Record<string, string> = {
    'AWS::Partition': 'aws',
    'AWS::Region': ENV.region,
    'AWS::AccountId': ENV.account,
  };
  const own = byType(template, 'AWS::IAM::Policy').filter(([id]) => id.startsWith(role));
  return lines(
    own.map(([, { Properties }]) => templateText(Properties.PolicyDocument, (name) => known[name] ?? 'made')),
  );
}

function lines(documents: unknown[]): string[] {
  const all = (documents as { Statement: Statement[] }[]).flatMap(({ Statement }) => Statement);
  const each = all.flatMap(({ Action, Resource, Condition }) =>
    [Action]
      .flat()
      .flatMap((action) => [Resource].flat().map((arn) => `${action} ${arn} ${JSON.stringify(Condition)}`)),
  );
  return [...new Set(each)].toSorted();
}

describe('a control plane in a stack without env', () => {
  const clusters = [{ ...GAME, pools: ['prod'] }];
  let stack: Stack;
  let berth: BerthControlPlane;
  let template: TemplateJson;
  beforeAll(() => {
    stack = new Stack(strangersApp(), 'Mine');
    berth = new BerthControlPlane(stack, 'Berth', { clusters, scheduler: true });
    berth.grantWorker(roleIn(stack, 'Worker'), { pools: ['prod'] });
    berth.grantAgent(roleIn(stack, 'Agent'), { pools: ['prod'] });
    berth.grantOperator(roleIn(stack, 'Operator'));
    berth.grantViewer(roleIn(stack, 'Viewer'));
    template = templateOf(stack);
  });

  test("has the resources of Berth's own two stacks", () => {
    const typesOf = (resources: TemplateJson['Resources'][]) =>
      resources.flatMap(Object.values).map(({ Type }) => Type);
    const own = Object.fromEntries(Object.entries(template.Resources).filter(([id]) => id.startsWith('Berth')));
    const { state, functions } = synthesized({ clusters, scheduler: true });
    expect(typesOf([own]).toSorted()).toEqual(typesOf([state.Resources, functions.Resources]).toSorted());
    expect(JSON.stringify(template)).not.toMatch(/Fn::ImportValue|"Export"/);
  });

  test('keeps its state, except when the first deployment fails, and creates it before what uses it', () => {
    const types = ['AWS::DynamoDB::Table', 'AWS::SQS::Queue', 'AWS::Events::EventBus'];
    const state = [...types.flatMap((type) => idsOf(template, type)), 'BerthNodeScalerRole'];
    expect(state).toEqual(expect.arrayContaining(['BerthTasks', 'BerthPlanQueue', 'BerthEventBus']));
    for (const id of state) expect(template.Resources[id]?.DeletionPolicy).toBe('RetainExceptOnCreate');
    const users = ['AWS::Lambda::Function', 'AWS::Scheduler::Schedule', 'AWS::IAM::ManagedPolicy'];
    const found = users.flatMap((type) => byType(template, type));
    expect(found).toHaveLength(14);
    for (const [, one] of found) expect(dependenciesOf(one)).toEqual(expect.arrayContaining(state));
  });

  test.each([
    ['Worker', ['worker']],
    ['Agent', ['agent']],
    ['Viewer', ['viewer']],
    ['Operator', ['operator', 'scaler-operator', 'doctor']],
  ])('grants the %s what the documented policy allows', (role, files) => {
    const documented = lines(files.map(policyFile)).filter((line) => !ofMinimal.test(line) && !ofOwnTopic.test(line));
    expect(rightsOf(template, role)).toEqual(documented);
  });

  test('lets viewers and operators read the causes of alarms with minimal monitoring', () => {
    const own = new Stack(strangersApp(), 'Mine');
    const minimal = new BerthControlPlane(own, 'Berth', { jobs: ['plan-applier'], monitoring: 'minimal' });
    minimal.grantViewer(roleIn(own, 'Viewer'));
    minimal.grantOperator(roleIn(own, 'Operator'));
    const granted = ['Viewer', 'Operator'].flatMap((role) => rightsOf(templateOf(own), role));
    expect(granted.filter((line) => ofMinimal.test(line))).toHaveLength(4);
  });

  test.each([
    [false, [expect.stringContaining(':*FunctionsAlarms* ')]],
    [true, []],
  ])('lets operators count the subscriptions of alarmEmail, unless a topic is given (%s)', (isGiven, expected) => {
    const own = new Stack(strangersApp(), 'Mine');
    const given = isGiven ? { alarmTopic: new sns.Topic(own, 'Pager') } : {};
    const mailing = new BerthControlPlane(own, 'Berth', {
      jobs: ['plan-applier'],
      alarmEmail: 'a@example.com',
      ...given,
    });
    mailing.grantOperator(roleIn(own, 'Operator'));
    expect(rightsOf(templateOf(own), 'Operator').filter((line) => line.startsWith('sns:'))).toEqual(expected);
  });

  test('has the variables that a worker needs', () => {
    expect(stack.resolve(berth.workerEnvironment)).toEqual({
      BERTH_TABLE_NODES: { Ref: 'BerthNodes' },
      BERTH_TABLE_TASKS: { Ref: 'BerthTasks' },
      BERTH_TABLE_PLANS: { Ref: 'BerthPlans' },
      BERTH_TABLE_POOLS: { Ref: 'BerthPools' },
      BERTH_QUEUE_PLANS: { Ref: 'BerthPlanQueue' },
    });
    expect(stack.resolve(berth.agentEnvironment.BERTH_QUEUE_REPORTS)).toEqual({ Ref: 'BerthReportQueue' });
  });

  test.each([[[]], [['pro*']], [['a#b']]])('rejects a grant for the pools %j', (pools) => {
    expect(() => berth.grantWorker(new iam.AnyPrincipal(), { pools })).toThrow(
      'Mine/Berth: grantWorker: pools: expected',
    );
  });
});

describe('two control planes with a key, a topic, a VPC and a cluster of the same stack', () => {
  let template: TemplateJson;
  beforeAll(() => {
    const stack = new Stack(strangersApp(), 'Mine');
    new sqs.Queue(stack, 'Unrelated');
    const objects = {
      encryptionKey: new kms.Key(stack, 'Key'),
      alarmTopic: new sns.Topic(stack, 'Topic'),
      vpc: new ec2.Vpc(stack, 'Vpc', { maxAzs: 1 }) as ec2.IVpc,
    };
    const clusters = [{ name: new CfnParameter(stack, 'Cluster').valueAsString, region: stack.region }];
    const one = new BerthControlPlane(stack, 'One', { ...objects, vpcFunctions: 'all' });
    new BerthControlPlane(stack, 'Two', { ...objects, prefix: 'Two-b', clusters });
    const both = roleIn(stack, 'Both');
    one.grantWorker(both);
    one.grantAgent(both);
    one.planQueue.grantSendMessages(roleIn(stack, 'Sender'));
    template = templateOf(stack);
  });

  test('share no name and leave no token unresolved', () => {
    const names = Object.values(template.Resources).flatMap(({ Type, Properties: p = {} }) => {
      const name = p.TableName ?? p.QueueName ?? p.Name ?? p.RoleName ?? p.DashboardName;
      return name === undefined ? [] : [JSON.stringify([Type, name])];
    });
    expect(new Set(names).size).toBe(2 * 20);
    expect(names).toHaveLength(2 * 20);
    expect(JSON.stringify(template)).not.toMatch(/Token\[|token-\d/);
    expect(JSON.stringify(template).match(/"Sid":"[^"]*[^"A-Za-z0-9][^"]*"/g)).toBeNull();
  });

  test('encrypt their own queues only, and let the services use key and topic', () => {
    const plain = byType(template, 'AWS::SQS::Queue').filter(([, queue]) => !queue.Properties?.KmsMasterKeyId);
    expect(plain.map(([id]) => id)).toEqual([expect.stringMatching(/^Unrelated/), 'BerthDeadEvents', 'TwobDeadEvents']);
    const key = JSON.stringify(byType(template, 'AWS::KMS::Key'));
    for (const part of ['"logs."', ':event-bus/Berth"', ':event-bus/Two-b"']) expect(key).toContain(part);
    expect(JSON.stringify(byType(template, 'AWS::SNS::TopicPolicy'))).toContain('cloudwatch.amazonaws.com');
  });

  test('give the rights for the key with each grant, and no Sid that could be there twice', () => {
    const via = (service: string) => `made {"StringEquals":{"kms:ViaService":"${service}.eu-central-1.amazonaws.com"}}`;
    expect(rightsOf(template, 'Both').filter((line) => line.startsWith('kms:'))).toEqual([
      `kms:Decrypt ${via('dynamodb')}`,
      `kms:Decrypt ${via('sqs')}`,
      `kms:DescribeKey ${via('dynamodb')}`,
      `kms:GenerateDataKey ${via('sqs')}`,
    ]);
    expect(rightsOf(template, 'Sender').join()).toContain('kms:GenerateDataKey');
    expect(JSON.stringify(byType(template, 'AWS::IAM::Policy'))).not.toContain('"Sid"');
  });

  test('run the chosen functions in the VPC, once its routes exist', () => {
    const inVpc = byType(template, 'AWS::Lambda::Function').filter(([, { Properties }]) => Properties.VpcConfig);
    expect(inVpc.map(([id]) => id.replace(/Function[0-9A-F]{8}$/, ''))).toEqual([
      ...['PlanApplier', 'TaskReaper', 'TaskSweeper', 'TaskReporter'].map((name) => `OneFunctions${name}`),
      'TwoFunctionsNodeScaler',
    ]);
    for (const [, fn] of inVpc) expect(dependenciesOf(fn).join()).toContain('VpcPrivateSubnet1DefaultRoute');
  });
});

test('the key and the role of a worker may be in another stack, which then needs nothing of the control plane', () => {
  const app = strangersApp();
  const [base, stack] = ['Base', 'Mine'].map((id) => new Stack(app, id, { env: ENV })) as [Stack, Stack];
  const objects = { encryptionKey: new kms.Key(base, 'Key'), alarmTopic: new sns.Topic(base, 'Topic') };
  new BerthControlPlane(stack, 'Berth', { ...objects, jobs: ['plan-applier'] }).grantWorker(roleIn(base, 'Worker'));
  const template = templateOf(stack);
  expect([base.dependencies, stack.dependencies.map(({ stackName }) => stackName)]).toEqual([[], ['Base']]);
  expect(idsOf(template, 'AWS::SQS::Queue')).toEqual([
    'BerthPlanDeadLetterQueue',
    'BerthPlanQueue',
    'BerthQuarantineQueue',
    'BerthDeadEvents',
  ]);
  expect(JSON.stringify(template)).not.toMatch(/reaper|sweep|report(er|s)\b|scaler/i);
});

test('the node scaler alone has two tables, one function, and only alarms about itself', () => {
  const stack = new Stack(strangersApp(), 'Mine', { env: ENV });
  const berth = new BerthControlPlane(stack, 'Berth', { jobs: ['node-scaler'], clusters: [GAME] });
  berth.grantOperator(roleIn(stack, 'Operator'));
  const template = templateOf(stack);
  expect(idsOf(template, 'AWS::DynamoDB::Table')).toEqual(['BerthScaler', 'BerthHistory']);
  expect(idsOf(template, 'AWS::Lambda::Function')).toHaveLength(1);
  expect(JSON.stringify(template)).not.toMatch(/SQS|EventBus"|Berth-(Nodes|Tasks|Plans|Rejections|Services)/);
  expect(rightsOf(template, 'Operator').filter((line) => line.includes('Berth-Pools'))).toEqual([
    expect.stringMatching(/^dynamodb:DescribeTable /),
  ]);
  const alarms = idsOf(template, 'AWS::CloudWatch::Alarm').filter((id) => !id.includes('game'));
  expect(alarms.map((id) => id.slice('BerthFunctionsMonitoring'.length, -8))).toEqual([
    'TriggersDropped',
    'NodeScalerErrors',
  ]);
  expect(Object.keys(berth.operatorEnvironment)).toEqual([
    'BERTH_TABLE_SCALER',
    'BERTH_TABLE_HISTORY',
    'BERTH_CLUSTERS',
  ]);
  expect(() => berth.planQueue).toThrow('planQueue: it needs a job that is not deployed: add "plan-applier"');
  expect(() => berth.grantAgent(new iam.AnyPrincipal())).toThrow('add "task-reporter"');
});

const VPC_IDS = { subnetIds: ['subnet-0a1b2c3d'], securityGroupIds: ['sg-0a1b2c3d'] };

test('takes a VPC by ids and tokens, in a stack without an environment', () => {
  const stack = new Stack(strangersApp(), 'Mine');
  const subnetIds = [...VPC_IDS.subnetIds, new CfnParameter(stack, 'Subnet').valueAsString];
  const vpc = { ...VPC_IDS, subnetIds };
  const berth = new BerthControlPlane(stack, 'Berth', { jobs: ['node-scaler'], clusters: [GAME], vpc });
  const template = templateOf(stack);
  expect(byType(template, 'AWS::Lambda::Function').map(([, { Properties }]) => Properties.VpcConfig)).toEqual([
    { SubnetIds: ['subnet-0a1b2c3d', { Ref: 'Subnet' }], SecurityGroupIds: ['sg-0a1b2c3d'] },
  ]);
  expect(idsOf(template, 'AWS::EC2::SecurityGroup')).toEqual([]);
  expect(berth.connections.securityGroups.map(({ securityGroupId }) => securityGroupId)).toEqual(['sg-0a1b2c3d']);
});

const vpcIn = (stack: Stack) => new ec2.Vpc(stack, 'Vpc', { maxAzs: 1 });

test.each<[says: string, props: (stack: Stack) => object]>([
  ['perfix: unknown field', () => ({ perfix: 'Other' })],
  ['alarmTopicArn: give the object as alarmTopic', () => ({ alarmTopicArn: 'arn' })],
  ['encryptionKey: expected a CDK construct', () => ({ encryptionKey: 'arn' })],
  ['prefix: the value is needed at synthesis', (stack) => ({ prefix: new CfnParameter(stack, 'P').valueAsString })],
  ['clusters[0].region: expected a region', () => ({ clusters: [{ name: 'game', region: 'here' }] })],
  [
    'encryptionKey: a policy cannot name',
    (stack) => ({ encryptionKey: kms.Alias.fromAliasName(stack, 'A', 'alias/a') }),
  ],
  [
    'alarmTopic: it is in us-east-1',
    (stack) => ({ alarmTopic: sns.Topic.fromTopicArn(stack, 'T', 'arn:aws:sns:us-east-1:111122223333:alarms') }),
  ],
  ['targetGroups[0]: expected the ARN of a target group', () => ({ scheduler: true, targetGroups: ['web'] })],
  ['vpc.subnetIds[0]: expected the id of a subnet', () => ({ vpc: { ...VPC_IDS, subnetIds: ['private-a'] } })],
  ['vpc.securityGroupIds: expected', () => ({ vpc: { subnetIds: VPC_IDS.subnetIds } })],
  ['vpcSubnets: vpc already says this', () => ({ vpc: VPC_IDS, vpcSubnets: {} })],
  ['vpc: expected a CDK VPC or { subnetIds, securityGroupIds }', () => ({ vpc: 'vpc-0a1b2c3d' })],
  ['vpcFunctions: it is only used with vpc', () => ({ vpcFunctions: 'all' })],
  [
    'vpcSubnets: a function has no public address',
    (stack) => ({ vpc: vpcIn(stack), vpcFunctions: 'all', vpcSubnets: { subnetType: ec2.SubnetType.PUBLIC } }),
  ],
  [
    'prefix: Mine/First would have the same names',
    (stack) => new BerthControlPlane(stack, 'First', { prefix: 'berth', jobs: ['plan-applier'] }) && {},
  ],
])('props are rejected with "%s"', (says, props) => {
  const stack = new Stack(strangersApp(), 'Mine', { env: ENV });
  const given = props(stack) as BerthControlPlaneProps;
  expect(() => new BerthControlPlane(stack, 'Berth', given)).toThrow(
    expect.objectContaining({ constructor: SettingsError, message: expect.stringContaining(`Mine/Berth: ${says}`) }),
  );
});
