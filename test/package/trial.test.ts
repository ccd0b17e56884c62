import { cpSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { type LoopbackServer, serveOnLoopback } from '../../sim/loopback-server.ts';
import { linkedProject, MANIFEST } from '../beds/nodegroup-app.ts';
import { byType, synthesized, type TemplateJson } from '../beds/synthesized.ts';
import { blockWith } from '../support/code-blocks.ts';
import { runIn } from './packed.ts';

/** The app of docs/first-run.md, under the CDK's own command. test/engine/aws-variables.test.ts runs steps 2 and 3. */

const PAGE = 'docs/first-run.md';
const ROLE = 'arn:aws:iam::111122223333:role/aws-reserved/sso.amazonaws.com/AWSReservedSSO_Admin_0123';
const page = readFileSync(fromPackageRoot(PAGE), 'utf8');
const askedStacks: (string | null)[] = [];
let project: string;
let account: LoopbackServer;
let template: TemplateJson;

/** An account without stacks. */
function startAccount(): Promise<LoopbackServer> {
  const server = createServer(async (request, response) => {
    const query = new URLSearchParams(await text(request));
    if (query.get('Action') === 'GetCallerIdentity') {
      const result = `<GetCallerIdentityResult><Account>111122223333</Account><Arn>${ROLE}</Arn></GetCallerIdentityResult>`;
      response.end(`<GetCallerIdentityResponse>${result}</GetCallerIdentityResponse>`);
      return;
    }
    askedStacks.push(query.get('StackName'));
    const error = `<Code>ValidationError</Code><Message>Stack with id ${query.get('StackName')} does not exist</Message>`;
    response.writeHead(400).end(`<ErrorResponse><Error>${error}</Error></ErrorResponse>`);
  });
  return serveOnLoopback(server);
}

function inShell(script: string): Promise<string> {
  const env = { AWS_ENDPOINT_URL: account.url, AWS_REGION: 'eu-central-1', CDK_HOME: join(project, 'home') };
  const tools = `PATH="${fromPackageRoot('node_modules/.bin')}:$PATH"; aws() { echo ${ROLE}; }`;
  return runIn(project, ['sh', '-ec', `${tools}\n${script}`], env);
}

beforeAll(async () => {
  project = linkedProject();
  account = await startAccount();
  cpSync(fromPackageRoot('examples/cdk'), project, {
    recursive: true,
    filter: (path) => !path.endsWith('node_modules'),
  });
  await inShell(blockWith(PAGE, 'sh', 'cdk deploy').replace('cdk bootstrap\ncdk deploy', 'cdk synth --quiet'));
  template = JSON.parse(readFileSync(join(project, 'trial/cdk.out/BerthTrial.template.json'), 'utf8'));
});
afterAll(async () => {
  await account?.close();
  rmSync(project, { recursive: true, force: true });
});

const valuesOf = (type: string, property: string) => byType(template, type).map(([, one]) => one.Properties[property]);

/** The names that resources have in their account. That of a schedule counts only within its group. */
function namesIn({ Resources }: TemplateJson): string[] {
  return Object.values(Resources).flatMap(({ Type, Properties = {} }) => {
    const name = Properties[`${Type.split('::').at(-1)?.replace('Global', '')}Name`] ?? Properties.Name;
    const isLocal = ['AWS::IAM::Policy', 'AWS::Scheduler::Schedule'].includes(Type);
    return name === undefined || isLocal ? [] : JSON.stringify(name);
  });
}

test('the trial has all three jobs, and the prefix, cluster, role and address of its page', () => {
  const prefix = /BERTH_PREFIX=(\w+)/.exec(page)?.[1];
  for (const name of ['plans.fifo', 'sweep', 'Scaler']) expect(namesIn(template)).toContain(`"${prefix}-${name}"`);
  expect(valuesOf('AWS::EKS::Cluster', 'Name')).toEqual([/update-kubeconfig --name ([\w-]+)/.exec(page)?.[1]]);
  expect(valuesOf('AWS::EKS::AccessEntry', 'PrincipalArn')).toContain(ROLE);
  expect(valuesOf('AWS::SNS::Subscription', 'Endpoint')).toEqual(['you@example.com']);
});

test("the trial shares no name with the README's deployment", () => {
  const taken = Object.values(synthesized(JSON.parse(blockWith('README.md', 'json', 'clusters')))).flatMap(namesIn);
  expect(taken.length).toBeGreaterThanOrEqual(17);
  expect(namesIn(template).filter((name) => taken.includes(name))).toEqual([]);
});

test("the trial fits a new account's limit of memory, and retains nothing outside of its cluster", () => {
  expect(valuesOf('AWS::Lambda::Function', 'MemorySize').filter((size) => Number(size) > 512)).toEqual([]);
  const retained = Object.values(template.Resources).filter(({ DeletionPolicy }) =>
    DeletionPolicy?.startsWith('Retain'),
  );
  expect(new Set(retained.map(({ Type }) => Type))).toEqual(new Set([MANIFEST]));
});

test.each([
  ['', 'NAME'],
  ['arn:aws:sts::111122223333:assumed-role/Admin/me', 'Admin'],
  ['arn:aws:iam::111122223333:role/AWSReservedSSO_Admin_0123', 'AWSReservedSSO_Admin_0123'],
])('cdk deploy refuses the ARN "%s" and a missing address before it asks for a stack', async (arn, name) => {
  askedStacks.length = 0;
  const deployed = inShell(`cd trial; ADMIN_ARN=${arn} cdk deploy`);
  await expect(deployed).rejects.toThrow(`aws iam get-role --role-name ${name} --query Role.Arn`);
  await expect(deployed).rejects.toThrow('export ALARM_EMAIL=');
  expect(askedStacks).toEqual([]);
});

test("cdk destroy needs neither value, and addresses the trial's stack", async () => {
  await inShell(`cd trial\n${blockWith(PAGE, 'sh', 'cdk destroy').replace('cdk destroy', '$& --force')}`);
  expect(askedStacks).toContain(/--stack-name (\w+)/.exec(page)?.[1]);
});

test('the removal does not report success in a region without the stack', async () => {
  const tools = 'aws() { return 254; }; cdk() { echo destroyed; }';
  const output = await inShell(`${tools}\n${blockWith(PAGE, 'sh', 'cdk destroy')}\necho "status $?"`);
  expect(output.trim()).toBe('status 254');
});

test('no function of the trial is in its VPC, whose deletion would wait for their network interfaces', () => {
  expect(new Set(valuesOf('AWS::Lambda::Function', 'VpcConfig'))).toEqual(new Set([undefined]));
});
