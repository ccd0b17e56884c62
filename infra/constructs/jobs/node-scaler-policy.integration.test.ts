import { beforeAll, expect, test } from 'vitest';
import { CLUSTERS, ROLE, ScalerTemplate } from '../../../test/beds/scaler-template.ts';
import { tableArn } from '../../../test/beds/synthesized.ts';

// Expectations are written out, not computed from lib/, so that a mistake there shows here.

let scaler: ScalerTemplate;
beforeAll(() => {
  scaler = new ScalerTemplate();
});

/** `arn:<partition>:service:region:<account>:resource` */
const regional = (service: string, region: string, resource: string) => ({
  'Fn::Join': [
    '',
    ['arn:', { Ref: 'AWS::Partition' }, `:${service}:${region}:`, { Ref: 'AWS::AccountId' }, `:${resource}`],
  ],
});
const group = (region: string, name: string) =>
  regional('autoscaling', region, `autoScalingGroup:*:autoScalingGroupName/${name}`);

const CHANGES = [
  'autoscaling:SetDesiredCapacity',
  'autoscaling:SetInstanceProtection',
  'autoscaling:TerminateInstanceInAutoScalingGroup',
];
const sharing = (region: string, clusters: string[]) => ({
  Effect: 'Allow',
  Action: ['autoscaling:CreateOrUpdateTags', 'autoscaling:DeleteTags'],
  Resource: group(region, '*'),
  Condition: {
    StringEquals: { 'aws:ResourceTag/eks:cluster-name': clusters },
    'ForAllValues:StringEquals': { 'aws:TagKeys': ['k8s.io/cluster-autoscaler/enabled'] },
  },
});
const COMMON = ['Logs', 'Traces'];

/** The keys of items of the pools that the settings name, and of what belongs to the pools. */
const OF_POOLS = { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': ['eu', 'test'] } };
const BELOW_POOLS = { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': ['eu#*', 'test#*'] } };

test('the functions stack attaches exactly these permissions to the role of the node scaler', () => {
  const { Logs, Traces, ...own } = scaler.statements();
  expect(Object.keys({ Logs, Traces })).toEqual(COMMON);
  expect(own).toEqual({
    History: { Effect: 'Allow', Action: 'dynamodb:PutItem', Resource: tableArn('Berth-History') },
    Leases: {
      Effect: 'Allow',
      Action: ['dynamodb:BatchGetItem', 'dynamodb:UpdateItem'],
      Resource: tableArn('Berth-Scaler'),
    },
    Pools: {
      Effect: 'Allow',
      Action: ['dynamodb:BatchGetItem', 'dynamodb:GetItem'],
      Resource: tableArn('Berth-Pools'),
      Condition: OF_POOLS,
    },
    Nodes: {
      Effect: 'Allow',
      Action: [
        'dynamodb:BatchGetItem',
        'dynamodb:DeleteItem',
        'dynamodb:PutItem',
        'dynamodb:Query',
        'dynamodb:UpdateItem',
      ],
      Resource: tableArn('Berth-Nodes'),
      Condition: { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': ['eu#*', 'test#*', '#machine/*'] } },
    },
    Tasks: {
      Effect: 'Allow',
      Action: ['dynamodb:BatchGetItem', 'dynamodb:PutItem'],
      Resource: tableArn('Berth-Tasks'),
      Condition: { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': ['eu#*', 'eu@*', 'test#*', 'test@*'] } },
    },
    AllTasks: { Effect: 'Allow', Action: 'dynamodb:Scan', Resource: tableArn('Berth-Tasks') },
    TasksOfNode: {
      Effect: 'Allow',
      Action: 'dynamodb:Query',
      Resource: tableArn('Berth-Tasks/index/by-node'),
      Condition: BELOW_POOLS,
    },
    ChangePools: {
      Effect: 'Allow',
      Action: 'dynamodb:UpdateItem',
      Resource: tableArn('Berth-Pools'),
      Condition: {
        'ForAllValues:StringLike': {
          'dynamodb:LeadingKeys': ['eu', 'eu#wake', 'eu#volume/*', 'test', 'test#wake', 'test#volume/*'],
        },
      },
    },
    Rejections: {
      Effect: 'Allow',
      Action: 'dynamodb:DeleteItem',
      Resource: tableArn('Berth-Rejections'),
      Condition: OF_POOLS,
    },
    Clusters: {
      Effect: 'Allow',
      Action: ['eks:DescribeCluster', 'eks:DescribeUpdate', 'eks:ListUpdates'],
      Resource: [
        regional('eks', 'eu-central-1', 'cluster/game'),
        regional('eks', 'eu-central-1', 'cluster/test'),
        regional('eks', 'us-east-1', 'cluster/far'),
      ],
    },
    NodeGroups: {
      Effect: 'Allow',
      Action: ['eks:DescribeNodegroup', 'eks:DescribeUpdate', 'eks:ListUpdates'],
      Resource: [
        regional('eks', 'eu-central-1', 'nodegroup/game/*/*'),
        regional('eks', 'eu-central-1', 'nodegroup/test/*/*'),
        regional('eks', 'us-east-1', 'nodegroup/far/*/*'),
      ],
    },
    SeeGroups: {
      Effect: 'Allow',
      Action: [
        'autoscaling:DescribeAutoScalingGroups',
        'autoscaling:DescribeAutoScalingInstances',
        'autoscaling:DescribeScalingActivities',
      ],
      Resource: '*',
    },
    ChangeNodeGroupsEuCentral1: {
      Effect: 'Allow',
      Action: CHANGES,
      Resource: group('eu-central-1', '*'),
      Condition: { StringEquals: { 'aws:ResourceTag/eks:cluster-name': ['game', 'test'] } },
    },
    ChangeNamedGroupsEuCentral1: {
      Effect: 'Allow',
      Action: CHANGES,
      Resource: [group('eu-central-1', 'metal'), group('eu-central-1', 'more-metal')],
    },
    ChangeNodeGroupsUsEast1: {
      Effect: 'Allow',
      Action: CHANGES,
      Resource: group('us-east-1', '*'),
      Condition: { StringEquals: { 'aws:ResourceTag/eks:cluster-name': ['far'] } },
    },
    ShareNodeGroupsEuCentral1: sharing('eu-central-1', ['game', 'test']),
    ShareNodeGroupsUsEast1: sharing('us-east-1', ['far']),
    AssumeRoles: {
      Effect: 'Allow',
      Action: 'sts:AssumeRole',
      Resource: ROLE,
      Condition: { StringEquals: { 'sts:ExternalId': 'berth-1' } },
    },
  });
});

test('the node scaler has no permissions for a cluster that it reaches by another role', () => {
  const foreign = new ScalerTemplate({ clusters: CLUSTERS.slice(3) });
  expect(Object.keys(foreign.statements())).toEqual(['Leases', 'AssumeRoles', 'History', ...COMMON]);
});

test('the secrets of hooks are the only ones that the function may read', () => {
  const secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:hook-AbCdEf';
  const hooks = [{ address: 'hook.example.com:8443', secretArn }];
  const withHook = new ScalerTemplate({ clusters: [{ name: 'game', region: 'eu-central-1', hooks }] });
  const expected = { Effect: 'Allow', Action: 'secretsmanager:GetSecretValue', Resource: secretArn };
  expect(withHook.statements().HookSecrets).toEqual(expected);
  expect(JSON.stringify(withHook.fn())).toContain('hook.example.com:8443');
  expect(JSON.stringify(scaler.json)).not.toContain('secretsmanager');
});
