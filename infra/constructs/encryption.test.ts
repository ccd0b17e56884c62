import { beforeAll, describe, expect, test } from 'vitest';
import { byType, type Resource, synthesized, type TemplateJson } from '../../test/beds/synthesized.ts';

// Expectations are written out, not computed from the code, so that a mistake there shows here.

const KEY = 'arn:aws:kms:eu-central-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab';
const VPC = { subnetIds: ['subnet-0a1b2c3d'], securityGroupIds: ['sg-0a1b2c3d'] };

let state: TemplateJson;
let functions: TemplateJson;
beforeAll(() => {
  const clusters = [{ name: 'live', region: 'eu-central-1' }];
  ({ state, functions } = synthesized({
    clusters,
    encryptionKeyArn: KEY,
    warmWriteUnits: 20_000,
    vpc: { ...VPC, functions: 'all' },
  }));
});

describe('a private deployment', () => {
  test.each<[type: string, count: number, property: string, value: unknown]>([
    ['AWS::DynamoDB::Table', 8, 'SSESpecification', { SSEEnabled: true, SSEType: 'KMS', KMSMasterKeyId: KEY }],
    ['AWS::SQS::Queue', 7, 'KmsMasterKeyId', KEY],
    // SQS rejects a queue with both kinds of keys.
    ['AWS::SQS::Queue', 7, 'SqsManagedSseEnabled', undefined],
    ['AWS::Events::EventBus', 1, 'KmsKeyIdentifier', KEY],
    ['AWS::Logs::LogGroup', 5, 'KmsKeyId', KEY],
    ['AWS::Lambda::Function', 5, 'KmsKeyArn', KEY],
    ['AWS::Lambda::Function', 5, 'VpcConfig', { SubnetIds: VPC.subnetIds, SecurityGroupIds: VPC.securityGroupIds }],
  ])('has for every %s (%d) the property %s', (type, count, property, value) => {
    const found = [...byType(state, type), ...byType(functions, type)].filter(([id]) => id !== 'DeadEvents');
    expect(found.map(([, { Properties }]) => Properties[property])).toEqual(Array(count).fill(value));
  });

  test('keeps the events that the bus cannot encrypt in a queue that does not need the key', () => {
    const [[, bus] = []] = byType(state, 'AWS::Events::EventBus');
    expect(bus?.Properties.DeadLetterConfig).toEqual({ Arn: { 'Fn::GetAtt': ['DeadEvents', 'Arn'] } });
    expect(state.Resources.DeadEvents?.Properties.SqsManagedSseEnabled).toBe(true);
    expect(JSON.stringify(state.Resources.DeadEventsPolicy)).toMatch(
      /aws:SourceArn.*event-bus\/Berth.*events\.amazonaws/,
    );
  });

  test('has an alarm for the first message in that queue', () => {
    const [, alarm] = byType(functions, 'AWS::CloudWatch::Alarm').find(([id]) => id.includes('EventsDead')) ?? [];
    const Dimensions = [{ Name: 'QueueName', Value: state.Resources.DeadEvents?.Properties.QueueName }];
    const ofQueue = { MetricStat: { Metric: { Dimensions } } };
    expect(alarm?.Properties).toMatchObject({
      Threshold: 1,
      Metrics: [{ Expression: 'waiting + hidden' }, ofQueue, ofQueue],
    });
  });

  test('warms up the tables that every placement writes, with their indexes', () => {
    const warm = byType(state, 'AWS::DynamoDB::Table').filter(([, { Properties }]) => Properties.WarmThroughput);
    expect(warm.map(([id]) => id).sort()).toEqual(['Nodes', 'Plans', 'Tasks']);
    expect(JSON.stringify(state.Resources.Tasks).match(/"WriteUnitsPerSecond":20000/g)).toHaveLength(3);
  });

  test('lets each role use the key only through the services whose data it reads or writes', () => {
    const through = (service: string) => {
      const host = { 'Fn::Join': ['', [`${service}.`, { Ref: 'AWS::Region' }, '.amazonaws.com']] };
      return { Effect: 'Allow', Resource: KEY, Condition: { StringEquals: { 'kms:ViaService': host } } };
    };
    const tables = { Sid: 'KeyOfTables', Action: ['kms:Decrypt', 'kms:DescribeKey'], ...through('dynamodb') };
    const receive = { Sid: 'KeyToReceive', Action: 'kms:Decrypt', ...through('sqs') };
    const send = { Sid: 'KeyToSend', Action: ['kms:Decrypt', 'kms:GenerateDataKey'], ...through('sqs') };
    const log = {
      Sid: 'KeyToLog',
      Action: ['kms:Decrypt', 'kms:DescribeKey', 'kms:GenerateDataKey'],
      ...through('logs'),
    };
    const all = [...byType(functions, 'AWS::IAM::Role'), ...byType(state, 'AWS::IAM::Role')];
    const roles = all.map(([id, role]) => [
      id.replace(/Role([0-9A-F]{8})?$/, ''),
      statementsOf(role).filter(({ Action }) => JSON.stringify(Action).includes('kms:')),
    ]);
    expect(Object.fromEntries(roles)).toEqual({
      PlanApplier: [tables, receive, send, log],
      PlanApplierSchedule: [],
      TaskReaper: [tables, send, log],
      TaskSweeper: [tables, receive, send, log],
      // Its target is the sweep queue.
      TaskSweeperSchedule: [send],
      TaskReporter: [tables, receive, send, log],
      TaskReporterSchedule: [],
      NodeScaler: [tables, log],
      NodeScalerSchedule: [],
    });
  });
});

interface Statement {
  readonly Sid: string;
  readonly Action: string | string[];
}

function statementsOf({ Properties }: Resource): Statement[] {
  const policies = Properties.Policies as { PolicyDocument: { Statement: Statement[] } }[];
  return policies.flatMap(({ PolicyDocument }) => PolicyDocument.Statement);
}
