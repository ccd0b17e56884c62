import { readFileSync } from 'node:fs';
import { Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import * as elb from 'aws-cdk-lib/aws-elasticloadbalancingv2';
import * as iam from 'aws-cdk-lib/aws-iam';
import * as kms from 'aws-cdk-lib/aws-kms';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { AgentsStack, resourceOf } from '../test/beds/agents-stack.ts';
import { completeTemplates, LAYOUTS } from '../test/beds/complete-app.ts';
import { byType, type TemplateJson } from '../test/beds/synthesized.ts';
import { templateText } from './constructs/policy-size.ts';
import { quotaProblems } from './policy-quotas.ts';

interface Statement {
  readonly Action: string | string[];
  readonly Resource: string | string[];
  readonly Condition?: object;
}

/** A line for each action on each resource, in the policies whose logical ids begin with `owner`. */
function rightsOf({ Resources }: TemplateJson, owner: string): string[] {
  const policies = Object.entries(Resources)
    .filter(([id]) => id.startsWith(owner))
    .flatMap(
      ([, { Properties = {} }]) => (Properties.Policies ?? Properties) as { PolicyDocument?: { Statement: unknown } },
    );
  const statements = policies.flatMap(
    ({ PolicyDocument }) => templateText(PolicyDocument?.Statement ?? [], () => 'X') as Statement[],
  );
  const lines = statements.flatMap(({ Action, Resource, Condition = {} }) =>
    [Action]
      .flat()
      .flatMap((action) => [Resource].flat().map((arn) => `${action} ${arn} ${JSON.stringify(Condition)}`)),
  );
  return [...new Set(lines)].sort();
}

const via = (service: string): string => `X {"StringEquals":{"kms:ViaService":"${service}.X.amazonaws.com"}}`;

describe.each(LAYOUTS)('every prop and grant together, with %j', (layout) => {
  let templates: TemplateJson[];
  let all: TemplateJson;
  beforeAll(() => {
    templates = completeTemplates(layout);
    all = { Resources: Object.assign({}, ...templates.map(({ Resources }) => Resources)) } as TemplateJson;
  }, 120_000);

  test("has no cycle, and keeps to IAM's limits", () => {
    expect(templates).toHaveLength(layout.stacks);
    for (const template of templates) expect(() => Template.fromJSON(template)).not.toThrow();
    expect(quotaProblems({ all: all.Resources })).toEqual([]);
    expect(JSON.stringify(all)).not.toContain('Token[');
  });

  test.each([
    ['plan applier', 'BerthFunctionsPlanApplier'],
    ['task reporter', 'BerthFunctionsTaskReporter'],
    ['task reaper', 'BerthFunctionsTaskReaper'],
    ['task sweeper', 'BerthFunctionsTaskSweeper'],
    ['scheduler', 'BerthFunctionsScheduler'],
    ['node scaler', 'BerthFunctionsNodeScaler'],
  ])('lets the %s call only services whose VPC endpoints the manual lists', (name, owner) => {
    const rows = readFileSync('docs/reference/deployment.md', 'utf8').split('## VPC endpoints')[1]?.split('\n');
    const row = rows?.find((line) => line.split('|')[1]?.includes(name));
    const services = new Set(rightsOf(all, owner).map((right) => right.split(':')[0]));
    // AWS itself uses these permissions, from outside the VPC.
    for (const service of ['logs', 'xray', 'kms', 'ec2', 'lambda']) services.delete(service);
    expect(services).toContain('dynamodb');
    for (const service of services) expect(row).toContain(`\`${service}\``);
  });

  test('gives users and groups what a role gets', () => {
    expect(rightsOf(all, 'NewRole')).toContain(`kms:Decrypt ${via('logs')}`);
    for (const id of ['OldRole', 'NewUser', 'OldUser', 'NewGroup', 'OldGroup']) {
      expect(rightsOf(all, id), id).toEqual(rightsOf(all, 'NewRole'));
      expect(resourceOf(all, 'AWS::IAM::ManagedPolicy', id).Properties[`${id.slice(3)}s`], id).toHaveLength(1);
    }
  });

  test('lets machines read secrets, fill the cache and write logs, and alarms use the encrypted topic', () => {
    expect(rightsOf(all, 'WorkersRole')).toEqual(
      expect.arrayContaining([
        'secretsmanager:GetSecretValue arn:X:secretsmanager:X:X:secret:rds!db-1-AbCdEf {}',
        'secretsmanager:GetSecretValue arn:X:secretsmanager:X:X:secret:hub-?????? {}',
        'ecr:BatchImportUpstreamImage arn:X:ecr:X:X:repository/quay/* {}',
        `kms:Decrypt ${via('secretsmanager')}`,
        `kms:GenerateDataKey ${via('logs')}`,
      ]),
    );
    expect(JSON.stringify(byType(all, 'AWS::KMS::Key'))).toContain('cloudwatch.amazonaws.com');
  });

  test('allows each target group by its ARN or by the tag that the scheduler knows', () => {
    const { Environment } = resourceOf(all, 'AWS::Lambda::Function', 'BerthFunctionsSchedulerFunction').Properties;
    const { BERTH_TARGET_GROUP_TAG: Key, BERTH_TARGET_GROUPS: listed } = (
      Environment as { Variables: Record<string, unknown> }
    ).Variables;
    const groups = byType(all, 'AWS::ElasticLoadBalancingV2::TargetGroup');
    const tags = [{ Key, Value: 'true' }];
    expect([listed, ...groups.map(([, { Properties }]) => Properties.Tags)]).toEqual(
      layout.stacks === 1 ? [{ Ref: groups[0]?.[0] }, undefined, tags] : [undefined, tags, tags],
    );
    expect(rightsOf(all, 'BerthFunctionsScheduler')).toContain(
      `elasticloadbalancing:RegisterTargets arn:X:elasticloadbalancing:X:X:targetgroup/* {"StringEquals":{"aws:ResourceTag/${Key}":"true"}}`,
    );
  });
});

function bedWithKey(): AgentsStack {
  const bed = new AgentsStack((stack) => ({ encryptionKey: new kms.Key(stack, 'Key') }));
  onTestFinished(() => bed.close());
  return bed;
}

test("allowTargetGroup changes only the scheduler's function, adds a policy, and refuses an imported group", () => {
  const [plain, bed] = [bedWithKey(), bedWithKey()];
  const shop = new Stack(bed.app, 'Shop');
  bed.berth.allowTargetGroup(new elb.NetworkTargetGroup(shop, 'Web', { vpc: bed.vpc, port: 80 }));
  const targetGroupArn = 'arn:aws:elasticloadbalancing:eu-central-1:111122223333:targetgroup/web/0a';
  const imported = elb.NetworkTargetGroup.fromTargetGroupAttributes(shop, 'Old', { targetGroupArn });
  expect(() => bed.berth.allowTargetGroup(imported)).toThrow('list an imported one in targetGroups');
  const [before, after] = [plain.template().Resources, bed.template().Resources];
  const changed = Object.entries({ ...before, ...after }).filter(
    ([id]) => JSON.stringify([before[id]?.Properties]) !== JSON.stringify([after[id]?.Properties]),
  );
  expect(changed.map(([, { Type }]) => Type)).toEqual(['AWS::Lambda::Function', 'AWS::IAM::ManagedPolicy']);
});

test("grantRead of a secret whose key is in the control plane's stack names allowSecret", () => {
  const bed = bedWithKey();
  const shop = new Stack(bed.app, 'Shop');
  const secret = new Secret(shop, 'Password', { encryptionKey: bed.stack.node.findChild('Key') as kms.Key });
  secret.grantRead(bed.add('Workers', {}, shop));
  expect(() => bed.template()).toThrow('agents.allowSecret(secret)');
});

test('an immutable role gets no policy, however much it is granted', () => {
  const bed = bedWithKey();
  const role = iam.Role.fromRoleName(bed.stack, 'Fixed', 'fixed-role', { mutable: false });
  for (let at = 0; at < 20; at++) bed.berth.grantWorker(role, { pools: [`pool${at}`] });
  expect(JSON.stringify(bed.template())).not.toContain('fixed-role');
});
