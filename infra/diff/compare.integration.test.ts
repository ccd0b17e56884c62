import { stripVTControlCharacters } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { synthesized } from '../../test/beds/synthesized.ts';
import type { DeploymentInput } from '../deployment.ts';
import { compare } from './compare.ts';
import type { Template, Templates } from './template.ts';

function templatesOf(deployment: DeploymentInput): Templates {
  const { prefix = 'Berth' } = deployment;
  const { state, functions } = synthesized(deployment) as unknown as Record<'state' | 'functions', Template>;
  return new Map([
    [`${prefix}State`, state],
    [`${prefix}Functions`, functions],
  ]);
}

/** The comparison with all white space made one space, and without colours. */
function compared(before: Templates, after: Templates): { text: string; loses: boolean } {
  const { text, loses } = compare(before, after, 'berth.json');
  return { text: stripVTControlCharacters(text).replace(/\s+/g, ' '), loses };
}

/** The templates after a change of the code that `change` makes to one resource. */
function changed(stack: string, begins: string, change: (properties: Record<string, unknown>) => void): Templates {
  const copy = structuredClone(deployed) as Map<string, Template>;
  const [, resource] = Object.entries(copy.get(stack)?.Resources ?? {}).find(([id]) => id.startsWith(begins)) ?? [];
  change(resource?.Properties as Record<string, unknown>);
  return copy;
}

let deployed: Templates;
let bare: Templates;
beforeAll(() => {
  deployed = templatesOf({
    deletionProtection: true,
    alarmTopicArn: 'arn:aws:sns:eu-central-1:123456789012:alarms',
    encryptionKeyArn: 'arn:aws:kms:eu-central-1:123456789012:key/1234abcd',
    vpc: { subnetIds: ['subnet-0a1b2c3d'], securityGroupIds: ['sg-0a1b2c3d'], functions: 'all' },
    clusters: [{ name: 'live', region: 'eu-central-1' }],
  });
  bare = templatesOf({});
});

describe('the diff of a deployment', () => {
  test('finds nothing if nothing has changed', () => {
    expect(compared(deployed, structuredClone(deployed))).toEqual({
      loses: false,
      text: 'BerthState does not change. BerthFunctions does not change. Nothing that exists is removed or replaced.',
    });
  });

  test('shows a first deployment in two lines', () => {
    expect(compared(new Map(), bare)).toEqual({
      loses: false,
      text: expect.stringMatching(/^BerthState is new: \d+ resources\. BerthFunctions is new: \d+ resources\. Nothing/),
    });
  });

  test('takes the pause of an upgrade for no loss of a mapping', () => {
    const paused = changed('BerthFunctions', 'PlanApplierFunctionPlans', (mapping) => {
      mapping.Enabled = false;
    });
    expect(compared(deployed, paused)).toEqual({ loses: false, text: expect.stringContaining('Enabled') });
  });

  test('warns of nothing if settings are only added', () => {
    expect(compared(bare, deployed).text).toMatch(/Nothing that exists is removed or replaced\.$/);
  });

  test('names each missing line of berth.json, with all that it has made', () => {
    const { text, loses } = compared(deployed, bare);
    expect(loses).toBe(true);
    const [, ...lines] = text.split('no longer has. To keep the resources that it created, add this line: ');
    // Those of the state stack, then those of the functions stack.
    expect(lines.map((line) => line.match(/^"(\w+)": /)?.[1])).toEqual([
      'deletionProtection',
      'encryptionKeyArn',
      'alarmTopicArn',
      'encryptionKeyArn',
      'vpc',
      'clusters',
    ]);
    const [protection, key, topic, , vpc, clusters] = lines;
    expect(protection).toMatch(
      /^"deletionProtection": true - AWS::DynamoDB::Table Berth-Nodes loses DeletionProtection/,
    );
    expect(key).toMatch(/- AWS::SQS::Queue Berth-plans\.fifo loses KmsMasterKeyId/);
    expect(clusters).toMatch(
      /^"clusters": \[\{"name":"live","region":"eu-central-1","groups":\[\],"pools":\[\]\}\] - /,
    );
    expect(clusters).toMatch(/AWS::Lambda::Function NodeScaler\w+ is removed; nothing else does its work/);
    expect(clusters).toMatch(/AWS::CloudWatch::Alarm MonitoringClusterUnobserved\w+ is removed/);
    expect(topic).toMatch(/AWS::CloudWatch::Alarm MonitoringPlansDeadLettered\w+ loses AlarmActions, OKActions/);
    expect(vpc).toMatch(/AWS::Lambda::Function PlanApplier\w+ loses VpcConfig/);
    expect(text).not.toContain('no setting explains');
  });

  test('warns of another prefix, under which an empty Berth would be made', () => {
    const { text, loses } = compared(deployed, templatesOf({ prefix: 'Staging' }));
    expect(loses).toBe(true);
    expect(text).toMatch(/creates a second, empty Berth.*write this line into berth\.json: "prefix": "Berth"/);
  });

  test('warns of another key of a table, because AWS would replace the table', () => {
    const after = changed('BerthState', 'Nodes', ({ KeySchema }) => {
      (KeySchema as { AttributeName: string }[]).splice(1);
    });
    const { text, loses } = compared(deployed, after);
    expect(loses).toBe(true);
    expect(text).toMatch(/Table Berth-Nodes is replaced, because of KeySchema; it holds items/);
  });

  test.each<[what: string, resource: string, change: (properties: Record<string, unknown>) => void, loses: string]>([
    ['an index', 'Tasks', (table) => (table.GlobalSecondaryIndexes as unknown[]).pop(), 'GlobalSecondaryIndexes'],
    [
      'the key of an index',
      'Tasks',
      ({ GlobalSecondaryIndexes }) => (GlobalSecondaryIndexes as { KeySchema: unknown[] }[])[0]?.KeySchema.pop(),
      'GlobalSecondaryIndexes',
    ],
    [
      'its recovery',
      'Nodes',
      (table) => Object.assign(table, { PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: false } }),
      'PointInTimeRecoverySpecification',
    ],
    [
      'the stream that the task reaper reads',
      'Tasks',
      (table) => Object.assign(table, { StreamSpecification: { StreamViewType: 'KEYS_ONLY' } }),
      'StreamSpecification',
    ],
    [
      'old messages',
      'QuarantineQueue',
      (queue) => Object.assign(queue, { MessageRetentionPeriod: 3600 }),
      'MessageRetentionPeriod',
    ],
  ])('warns if a table or queue loses %s, though it keeps the property', (_, resource, change, property) => {
    const { text, loses } = compared(deployed, changed('BerthState', resource, change));
    expect(loses).toBe(true);
    expect(text).toMatch(new RegExp(`no setting explains.*loses ${property}`));
  });

  test('warns if a table would be deleted with its stack', () => {
    const after = structuredClone(deployed);
    Object.assign(after.get('BerthState')?.Resources.Nodes as object, { DeletionPolicy: 'Delete' });
    expect(compared(deployed, after)).toEqual({
      loses: true,
      text: expect.stringMatching(/Table Berth-Nodes loses DeletionPolicy/),
    });
  });

  test('warns of an alarm that loses its action though the setting is there', () => {
    const after = changed('BerthFunctions', 'MonitoringPlansWaiting', (alarm) => {
      delete alarm.AlarmActions;
    });
    const { text, loses } = compared(deployed, after);
    expect(loses).toBe(true);
    expect(text).toMatch(/no setting explains.*Alarm MonitoringPlansWaiting\w+ loses AlarmActions/);
  });

  test('shows an action that is added to a policy, and says that more is allowed', () => {
    const after = changed('BerthFunctions', 'PlanApplierRole', ({ Policies }) => {
      const [{ PolicyDocument }] = Policies as [{ PolicyDocument: { Statement: [{ Action: string[] }] } }];
      PolicyDocument.Statement[0].Action.push('dynamodb:DeleteTable');
    });
    const { text, loses } = compared(deployed, after);
    expect(loses).toBe(false);
    expect(text).toMatch(/IAM Statement Changes.*dynamodb:DeleteTable/);
    expect(text).toContain('BerthFunctions has new permissions');
  });

  test('asks for the deletion protection once the tables are deployed, and not before', () => {
    expect(compared(bare, bare).text).toContain('Write this line into berth.json: "deletionProtection": true');
    expect(compared(new Map(), bare).text).not.toContain('deletionProtection');
    expect(compared(new Map(), deployed).text).toContain('Leave "deletionProtection" out of berth.json');
  });
});

describe('the diff of a deployment that chooses jobs', () => {
  test('warns of the queues, functions and alarms of a job that is left out, with the line that keeps it', () => {
    const { text, loses } = compared(bare, templatesOf({ jobs: ['plan-applier', 'task-reaper', 'node-scaler'] }));
    expect(loses).toBe(true);
    expect(text).toContain('"jobs": ["plan-applier","task-reaper","task-reporter","node-scaler"]');
    expect(text).toContain(
      'AWS::SQS::Queue Berth-reports leaves the stack, but stays in the account; it holds messages',
    );
    expect(text).toMatch(/AWS::Lambda::Function TaskReporterFunction\w+ is removed/);
    expect(text).toContain('The state of task-reporter stays in the account');
    expect(text).not.toMatch(/no setting explains|--exclusively/);
  });

  test('tells to deploy the functions first if the stream of the tasks goes', () => {
    const alone = templatesOf({ jobs: ['node-scaler'], clusters: [{ name: 'live', region: 'eu-central-1' }] });
    const { text } = compared(bare, alone);
    expect(text).toContain('AWS::DynamoDB::Table Berth-Tasks leaves the stack');
    expect(text).toContain('npx cdk deploy --exclusively BerthFunctions');
  });

  test('tells to deploy the functions first if the scheduler goes', () => {
    expect(compared(templatesOf({ scheduler: true }), bare).text).toContain(
      'cannot remove the node stream while the scheduler reads it. Deploy the functions first: npx cdk deploy --exclusively BerthFunctions',
    );
  });

  test('warns of nothing if jobs are added and limits are lifted', () => {
    const small = templatesOf({ jobs: ['plan-applier', 'task-reaper'], maxMemoryMiB: 512, maxConcurrency: 10 });
    expect(compared(small, bare).loses).toBe(false);
  });
});
