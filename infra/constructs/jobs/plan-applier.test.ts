import { beforeAll, expect, test } from 'vitest';
import { arn, functionParts, queueUrl, sqsArn, synthesized, tableArn } from '../../../test/beds/synthesized.ts';

// Expectations are written out, not computed from lib/, so that a mistake there shows here.

let applier: ReturnType<typeof functionParts>;
beforeAll(() => {
  applier = functionParts(synthesized().functions, 'PlanApplier');
});

test('the function of the plan applier has this runtime, these limits, tracing and environment', () => {
  expect(applier.properties).toEqual({
    Description: 'Berth: applies the plans of the plan queue',
    Handler: 'index.handler',
    RecursiveLoop: 'Allow',
    Runtime: 'nodejs24.x',
    Architectures: ['arm64'],
    MemorySize: 1769,
    Timeout: 30,
    TracingConfig: { Mode: 'Active' },
    Environment: {
      Variables: {
        BERTH_TABLE_HISTORY: 'Berth-History',
        BERTH_TABLE_NODES: 'Berth-Nodes',
        BERTH_TABLE_TASKS: 'Berth-Tasks',
        BERTH_TABLE_PLANS: 'Berth-Plans',
        BERTH_TABLE_REJECTIONS: 'Berth-Rejections',
        BERTH_TABLE_POOLS: 'Berth-Pools',
        BERTH_QUEUE_PLANS: queueUrl('Berth-plans.fifo'),
        BERTH_QUEUE_QUARANTINE: queueUrl('Berth-quarantine'),
        BERTH_EVENT_BUS: 'Berth',
        POWERTOOLS_SERVICE_NAME: 'plan-applier',
        POWERTOOLS_METRICS_NAMESPACE: 'Berth',
      },
    },
  });
  expect(applier.Role).toEqual({ 'Fn::GetAtt': [applier.roleId, 'Arn'] });
  expect(applier.LoggingConfig).toEqual({ LogGroup: { Ref: applier.logGroupId } });
  expect(applier.logGroup.Properties).toEqual({ RetentionInDays: 30 });
  expect(applier.logGroup.DeletionPolicy).toBe('Delete');
});

test('the plan applier receives the plan queue in batches of nine, at most a hundred at once, and reports partial failures', () => {
  expect(applier.source.Properties).toEqual({
    Enabled: true,
    EventSourceArn: sqsArn('Berth-plans.fifo'),
    FunctionName: { Ref: applier.functionId },
    BatchSize: 9,
    ScalingConfig: { MaximumConcurrency: 100 },
    FunctionResponseTypes: ['ReportBatchItemFailures'],
    MetricsConfig: { Metrics: ['EventCount'] },
  });
});

test('the role of the plan applier has exactly these permissions', () => {
  expect(applier.role.Properties).toEqual({
    Description: 'Berth: permissions of the plan applier',
    AssumeRolePolicyDocument: {
      Version: '2012-10-17',
      Statement: [{ Effect: 'Allow', Action: 'sts:AssumeRole', Principal: { Service: 'lambda.amazonaws.com' } }],
    },
    Policies: [
      {
        PolicyName: 'plan-applier',
        PolicyDocument: {
          Version: '2012-10-17',
          Statement: [
            {
              Sid: 'Pools',
              Effect: 'Allow',
              Action: [
                'dynamodb:BatchGetItem',
                'dynamodb:GetItem',
                'dynamodb:PutItem',
                'dynamodb:Scan',
                'dynamodb:UpdateItem',
              ],
              Resource: tableArn('Berth-Pools'),
            },
            {
              Sid: 'Nodes',
              Effect: 'Allow',
              Action: ['dynamodb:BatchGetItem', 'dynamodb:PutItem', 'dynamodb:Query', 'dynamodb:UpdateItem'],
              Resource: tableArn('Berth-Nodes'),
            },
            {
              Sid: 'Tasks',
              Effect: 'Allow',
              Action: ['dynamodb:BatchGetItem', 'dynamodb:PutItem', 'dynamodb:Query'],
              Resource: tableArn('Berth-Tasks'),
            },
            {
              Sid: 'Plans',
              Effect: 'Allow',
              Action: ['dynamodb:BatchGetItem', 'dynamodb:GetItem', 'dynamodb:PutItem'],
              Resource: tableArn('Berth-Plans'),
            },
            {
              Sid: 'Rejections',
              Effect: 'Allow',
              Action: [
                'dynamodb:BatchGetItem',
                'dynamodb:DeleteItem',
                'dynamodb:PutItem',
                'dynamodb:Query',
                'dynamodb:UpdateItem',
              ],
              Resource: tableArn('Berth-Rejections'),
            },
            { Sid: 'ResumePlans', Effect: 'Allow', Action: 'sqs:SendMessage', Resource: sqsArn('Berth-plans.fifo') },
            {
              Sid: 'ReceivePlans',
              Effect: 'Allow',
              Action: ['sqs:DeleteMessage', 'sqs:GetQueueAttributes', 'sqs:ReceiveMessage'],
              Resource: sqsArn('Berth-plans.fifo'),
            },
            {
              Sid: 'ReturnPlans',
              Effect: 'Allow',
              Action: 'sqs:ChangeMessageVisibility',
              Resource: sqsArn('Berth-plans.fifo'),
            },
            { Sid: 'Quarantine', Effect: 'Allow', Action: 'sqs:SendMessage', Resource: sqsArn('Berth-quarantine') },
            {
              Sid: 'Events',
              Effect: 'Allow',
              Action: 'events:PutEvents',
              Resource: arn('events', 'event-bus/Berth'),
            },
            {
              Sid: 'History',
              Effect: 'Allow',
              Action: 'dynamodb:PutItem',
              Resource: arn('dynamodb', 'table/Berth-History'),
            },
            {
              Sid: 'Logs',
              Effect: 'Allow',
              Action: ['logs:CreateLogStream', 'logs:PutLogEvents'],
              Resource: { 'Fn::GetAtt': [applier.logGroupId, 'Arn'] },
            },
            {
              Sid: 'Traces',
              Effect: 'Allow',
              Action: ['xray:PutTelemetryRecords', 'xray:PutTraceSegments'],
              Resource: '*',
            },
          ],
        },
      },
    ],
  });
});
