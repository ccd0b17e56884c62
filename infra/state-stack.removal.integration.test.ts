import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { templateWithGroup } from '../test/beds/agents-stack.ts';
import { type Resource, synthesized } from '../test/beds/synthesized.ts';
import type { DeploymentInput } from './deployment.ts';
import { compare } from './diff/compare.ts';
import type { Template } from './diff/template.ts';
import { fromProjectRoot } from './project-root.ts';

const REGION = 'eu-central-1';
const clusters = [{ name: 'live', region: REGION }];
const DEPLOYMENTS: readonly DeploymentInput[] = [
  {},
  { jobs: ['node-scaler'], clusters },
  {
    scheduler: true,
    clusters,
    accessEntries: true,
    encryptionKeyArn: `arn:aws:kms:${REGION}:123456789012:key/1234abcd`,
    vpc: { subnetIds: ['subnet-0a1b2c3d'], securityGroupIds: ['sg-0a1b2c3d'], functions: 'all' },
  },
];

/** The arguments of `aws` that delete a resource. */
function removalOf({ Type, Properties }: Resource): string[] {
  switch (Type) {
    case 'AWS::DynamoDB::Table':
      return [`dynamodb delete-table --table-name ${Properties.TableName}`];
    case 'AWS::SQS::Queue':
      return [`sqs delete-queue --queue-url ${Properties.QueueName}`];
    case 'AWS::SQS::QueuePolicy':
      // It is deleted with its queue.
      return [];
    case 'AWS::Events::EventBus':
      return [`events delete-event-bus --name ${Properties.Name}`];
    case 'AWS::Logs::LogGroup':
      return [`logs delete-log-group --log-group-name ${Properties.LogGroupName}`];
    case 'AWS::IAM::Role': {
      const [, parts] = (Properties.RoleName as { 'Fn::Join': [string, unknown[]] })['Fn::Join'];
      const role = `--role-name ${parts.map((part) => (typeof part === 'string' ? part : REGION)).join('')}`;
      const policies = (Properties.Policies as { PolicyName: string }[]).map(({ PolicyName }) => PolicyName);
      return [
        ...policies.map((name) => `iam delete-role-policy ${role} --policy-name ${name}`),
        `iam delete-role ${role}`,
      ];
    }
    default:
      return [`a command that deletes ${Type}`];
  }
}

/** Stand-ins for the commands of the page. `aws` prints its arguments, and returns a queue's name as its URL. */
const STAND_INS = 'npx() { :; }; aws() { if [ "$2" = get-queue-url ]; then echo "$4"; else echo "$*"; fi; }';

test('the commands of "Remove Berth" delete everything that the stacks of any deployment leave behind, and nothing else', () => {
  const kept = DEPLOYMENTS.flatMap((deployment) => Object.values(synthesized(deployment)))
    .concat(templateWithGroup())
    .flatMap(({ Resources }) => Object.values(Resources))
    .filter(({ DeletionPolicy }) => DeletionPolicy?.startsWith('Retain'));
  const sections = readFileSync(fromProjectRoot('docs/remove.md'), 'utf8').split(/\n#+ /);
  const section = sections.find((text) => text.startsWith('With the CDK\n')) ?? '';
  const script = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, commands]) => commands).join('\n');
  const run = execFileSync('sh', ['-c', `${STAND_INS}\n${script}`], { encoding: 'utf8' });
  expect(new Set(run.trim().split('\n'))).toEqual(new Set(kept.flatMap(removalOf)));
});

test('removalPolicy destroy keeps nothing, and the comparison names it as the cause', () => {
  const full = DEPLOYMENTS.at(-1) ?? {};
  const [kept, trial] = [synthesized(full), synthesized({ ...full, removalPolicy: 'destroy' })];
  expect(JSON.stringify(trial)).not.toContain('"Retain');
  const stacks = ({ state }: typeof kept) => new Map([['BerthState', state as Template]]);
  const { text } = compare(stacks(kept), stacks(trial), 'berth.json');
  expect(text).toContain('"removalPolicy": "retain"');
  expect(text).not.toMatch(/no setting explains|replaces|"deletionProtection"/);
  expect(compare(stacks(trial), stacks(kept), 'berth.json').loses).toBe(false);
  expect(() => synthesized({ removalPolicy: 'destroy', deletionProtection: true })).toThrow('cannot be destroyed');
});
