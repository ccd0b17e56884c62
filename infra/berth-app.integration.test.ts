import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { builtinModules, createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as eventBridge from '@aws-sdk/client-eventbridge';
import * as sqs from '@aws-sdk/client-sqs';
import type { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { CfnManagedPolicy } from 'aws-cdk-lib/aws-iam';
import { Queue } from 'aws-cdk-lib/aws-sqs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import cdkJson from '../cdk.json' with { type: 'json' };
import { byType, type TemplateJson } from '../test/beds/synthesized.ts';
import { type BerthAppProps, berthApp } from './berth-app.ts';
import { checkSwallowedOption } from './context.ts';
import { EXAMPLES } from './examples.ts';

// Expectations are written out, not computed from lib/, so that a mistake there shows here.

const scratch = mkdtempSync(join(tmpdir(), 'berth-synth-'));
const outdir = join(scratch, 'whole');
const CLUSTERS = [{ name: 'game', region: 'eu-central-1', groups: ['metal'] }];
let state: TemplateJson;
let functions: TemplateJson;

/** One synth for all tests, with everything that can be deployed, bundling, cdk-nag and CloudFormation's own rules. */
beforeAll(() => {
  const assembly = berthApp({ outdir, deployment: { clusters: CLUSTERS } }).synth();
  state = assembly.getStackByName('BerthState').template;
  functions = assembly.getStackByName('BerthFunctions').template;
});

afterAll(() => {
  rmSync(scratch, { recursive: true, force: true });
});

/** The artifacts of the assembly, by name. */
const artifacts = () => JSON.parse(readFileSync(join(outdir, 'manifest.json'), 'utf8')).artifacts;

describe('the functions stack', () => {
  test('holds only functions with what belongs to them, alarms and the dashboard', () => {
    const counts: Record<string, number> = {};
    for (const { Type } of Object.values(functions.Resources)) counts[Type] = (counts[Type] ?? 0) + 1;
    expect(counts).toEqual({
      'AWS::Lambda::Function': 5,
      'AWS::Lambda::EventSourceMapping': 4,
      'AWS::Lambda::EventInvokeConfig': 3,
      // One for each schedule and each function, except for the node scaler: the state stack has its role.
      'AWS::IAM::Role': 8,
      'AWS::IAM::ManagedPolicy': 1,
      'AWS::Logs::LogGroup': 5,
      'AWS::Scheduler::Schedule': 4,
      'AWS::Scheduler::ScheduleGroup': 1,
      'AWS::CloudWatch::Alarm': 32,
      'AWS::CloudWatch::Dashboard': 1,
      'AWS::Events::Rule': 2,
      'AWS::Lambda::Permission': 2,
    });
  });

  /** Most KiB of each bundle. That of the scaler holds clients of EKS, Auto Scaling, Kubernetes and hooks. */
  const BUNDLES: readonly [string, number][] = [
    ['PlanApplier', 510],
    ['TaskReaper', 500],
    ['TaskSweeper', 500],
    ['TaskReporter', 500],
    ['NodeScaler', 2.2 * 1024],
  ];
  const FUNCTIONS = BUNDLES.map(([name]) => name);

  test('has one bundle for each function', () => {
    const assets = readdirSync(outdir).filter((name) => name.startsWith('asset.'));
    expect(assets.toSorted()).toEqual(FUNCTIONS.map(assetOf).toSorted());
  });

  test.each(BUNDLES)('bundles %s as one ES module of at most %d KiB that needs nothing but Node', (name, most) => {
    const asset = join(outdir, assetOf(name));
    expect(readdirSync(asset).toSorted()).toEqual(['index.mjs', 'index.mjs.map']);
    const bundle = readFileSync(join(asset, 'index.mjs'), 'utf8');
    const imported = [...bundle.matchAll(/\bimport\b[^"'`;]*?\bfrom\s*["']([^"']+)["']/g)].map(([, name]) =>
      (name as string).replace(/^node:/, ''),
    );
    expect(imported).toContain('module');
    expect(imported.filter((name) => !builtinModules.includes(name))).toEqual([]);
    expect(bundle).toMatch(/export\s*\{[^}]*\bas handler\b[^}]*\}/);
    // One wrong import, such as `z.core` of zod, adds 400 KB, which every cold start pays for.
    expect(bundle.length).toBeLessThanOrEqual(most * 1024);
    expect(JSON.parse(readFileSync(join(asset, 'index.mjs.map'), 'utf8')).sourcesContent).toBeUndefined();
  });

  test.each(FUNCTIONS)(
    'bundles %s without the code that searches for credentials, which come from the environment',
    (name) => {
      const bundle = readFileSync(join(outdir, assetOf(name), 'index.mjs'), 'utf8');
      // The search of the SDK needs these words: for sign-ons, profiles, containers, web identities and machines.
      const SEARCH = [
        'sso_session',
        'credential_process',
        'AWS_CONTAINER_CREDENTIALS_',
        'AWS_WEB_IDENTITY_TOKEN_FILE',
        'latest/meta-data/iam/security-credentials',
      ];
      expect(SEARCH.filter((word) => bundle.includes(word))).toEqual([]);
      expect(bundle).toContain('AWS_ACCESS_KEY_ID');
    },
  );

  test.each(['PlanApplier', 'TaskSweeper'])(
    'allows %s every request to queues and buses that its bundle can send',
    (name) => {
      const bundle = readFileSync(join(outdir, assetOf(name), 'index.mjs'), 'utf8');
      // A bundle names only the operations that its code uses.
      const usedOf = (client: object) =>
        Object.keys(client)
          .flatMap((key) => /^(\w+)Command$/.exec(key)?.[1] ?? [])
          .filter((operation) => bundle.includes(`"${operation}"`));
      const needed = [
        ...usedOf(sqs).map((operation) => `sqs:${operation.replace(/Batch$/, '')}`),
        ...usedOf(eventBridge).map((operation) => `events:${operation}`),
      ];
      const role = JSON.stringify(byType(functions, 'AWS::IAM::Role').filter(([id]) => id.startsWith(`${name}Role`)));
      expect(needed).toContain('sqs:SendMessage');
      expect(needed.filter((action) => !role.includes(`"${action}"`))).toEqual([]);
    },
  );
});

describe('the two stacks', () => {
  test("refer to each other by names, except for the stream's ARN, and the state stack comes first", () => {
    const text = JSON.stringify([state, functions]);
    expect(text).not.toContain('Fn::GetStackOutput');
    // Every import locks its export in the state stack, so think twice before you add one.
    expect(new Set(text.match(/"Fn::ImportValue":"[^"]*"/g))).toEqual(
      new Set(['"Fn::ImportValue":"Berth-TasksStreamArn"']),
    );
    expect(text.match(/"Export":\{[^}]*\}/g)).toEqual(['"Export":{"Name":"Berth-TasksStreamArn"}']);
    expect(artifacts().BerthFunctions.dependencies).toContain('BerthState');
  });

  test('agree: every table and queue that the functions name exists in the state stack', () => {
    const existing = Object.values(state.Resources).map(({ Properties: p }) => p.TableName ?? p.QueueName);
    existing.push('Berth-node-scaler-');
    const named = new Set(JSON.stringify(functions).match(/Berth-[\w.-]+/g));
    named.delete('Berth-TasksStreamArn');
    // The name of the rule in deploy/events/forward.yaml.
    named.delete('Berth-forward-to-');
    expect([...named].toSorted()).toEqual([
      'Berth-History',
      'Berth-Nodes',
      'Berth-Plans',
      'Berth-Pools',
      'Berth-Rejections',
      'Berth-Scaler',
      'Berth-Services',
      'Berth-Tasks',
      'Berth-node-scaler-',
      'Berth-plans-dead.fifo',
      'Berth-plans.fifo',
      'Berth-quarantine',
      'Berth-reaper-failures',
      'Berth-reports',
      'Berth-reports-dead',
      'Berth-sweep',
    ]);
    expect([...named].filter((name) => !existing.includes(name))).toEqual([]);
  });

  test('can be deleted at first, so that a creation that failed can be tried again', () => {
    expect(artifacts().BerthState.properties.terminationProtection).toBe(false);
    expect(artifacts().BerthFunctions.properties.terminationProtection ?? false).toBe(false);
  });

  test('differ in protection once there is "deletionProtection": only the state stack cannot be deleted', () => {
    const app = quickApp({ deployment: { deletionProtection: true }, checks: false });
    expect(stackOf(app, 'BerthState').terminationProtection).toBe(true);
    expect(stackOf(app, 'BerthFunctions').terminationProtection ?? false).toBe(false);
  });

  test('have no findings of cdk-nag or of the rules of CloudFormation', () => {
    const report = JSON.parse(readFileSync(join(outdir, 'validation-report.json'), 'utf8'));
    expect(report.pluginReports).toEqual([]);
  });
});

/** The directory in the assembly that holds a function's bundle. */
function assetOf(construct: string): string {
  const [[, found] = []] = byType(functions, 'AWS::Lambda::Function').filter(([id]) => id.startsWith(construct));
  const { S3Key } = (found?.Properties.Code ?? {}) as { S3Key?: string };
  if (S3Key === undefined) throw new Error(`there is no function of ${construct} with a bundle`);
  return `asset.${S3Key.replace(/\.zip$/, '')}`;
}

/** Makes an app without bundling. It gets a directory, since CDK would leave a temporary one behind. */
function quickApp(props: BerthAppProps): App {
  const context = { 'aws:cdk:bundling-stacks': [], ...props.context };
  return berthApp({ deployment: {}, ...props, context, outdir: mkdtempSync(join(scratch, 'quick-')) });
}

function stackOf(app: App, name: string): Stack {
  return app.node.findChild(name) as Stack;
}

describe('berthApp', () => {
  test.each<[NonNullable<BerthAppProps['deployment']>, unknown[]]>([
    [{}, [expect.stringMatching(/node scaler is not deployed.*"clusters".*berth\.json$/)]],
    [{ clusters: CLUSTERS }, []],
    [{ jobs: ['plan-applier'] }, []],
  ])('says so only if the node scaler is left out for lack of a cluster: %j', (deployment, expected) => {
    const notes: string[] = [];
    quickApp({ deployment, onNote: (note) => notes.push(note) });
    expect(notes).toEqual(expected);
  });

  test.each(EXAMPLES)(
    'makes the deployment of $name without an account, and finds nothing wrong in it',
    ({ deployment }) => {
      const { stacks } = quickApp({ deployment }).synth();
      expect(stacks.map(({ stackName }) => stackName)).toEqual(['BerthState', 'BerthFunctions']);
    },
  );

  test('rejects settings under which a plan could take effect twice', () => {
    expect(() => quickApp({ settings: { queues: { planRetentionSeconds: 3 * 86_400 } } })).toThrow(
      /RESULTS\.retentionSeconds is 1382400, but a message can live 1728000 s[\s\S]*raise RESULTS\.retentionSeconds/,
    );
  });

  test('throws in synth() if cdk-nag has a finding, or if IAM would reject a policy for its size', () => {
    const app = quickApp({});
    const stack = stackOf(app, 'BerthFunctions');
    new Queue(stack, 'Plain');
    const Statement = [{ Effect: 'Allow', Action: 'sqs:SendMessage', Resource: 'x'.repeat(7_000) }];
    new CfnManagedPolicy(stack, 'Long', { policyDocument: { Version: '2012-10-17', Statement } });
    expect(() => app.synth()).toThrow(
      expect.objectContaining({
        message: expect.stringMatching(/(?=[\s\S]*AwsSolutions-SQS4)[\s\S]*but IAM allows 6144/),
      }),
    );
  });

  test('keeps all logical ids under another prefix', () => {
    const app = quickApp({ deployment: { prefix: 'Staging', clusters: CLUSTERS }, checks: false });
    const staging = Template.fromStack(stackOf(app, 'StagingState')).toJSON();
    const stagingFunctions = Template.fromStack(stackOf(app, 'StagingFunctions')).toJSON();
    expect(JSON.parse(JSON.stringify(staging).replaceAll(/([":])Staging/g, '$1Berth'))).toEqual(
      JSON.parse(JSON.stringify(state)),
    );
    expect(JSON.stringify(stagingFunctions)).not.toMatch(/"Berth"|Berth-/);
    expect(Object.keys(stagingFunctions.Resources)).toEqual(Object.keys(functions.Resources));
  });

  test('rejects settings of the deployment that cannot be used, each with its path', () => {
    const deployment = { prefix: '1st', clusters: [{ name: 'game', region: 'here' }] };
    expect(() => quickApp({ deployment })).toThrow(
      /^these settings cannot be deployed:\n {2}- prefix: expected a letter and then[^\n]*\n {2}- clusters\[0\]\.region: expected a region[^\n]*$/,
    );
  });
});

describe('a context value', () => {
  test.each([
    ['Clusters', [{ name: 'game', region: 'eu-central-1' }], '"clusters": [{"name":"game","region":"eu-central-1"}]'],
    ['Prefix', 'Staging', '"prefix": "Staging"'],
    ['prefix', 'Staging', '"prefix": "Staging"'],
    ['alarmTopic', 'arn', '"alarmTopicArn"'],
    ['deletionProtection', 'true', '"deletionProtection": true'],
  ])(
    'with a setting of the deployment is rejected, since the next deployment would remove what it made: %s',
    (key, value, line) => {
      expect(() => quickApp({ context: { [key]: value } })).toThrow(
        `context value ${key} is no longer read: write ${line} into berth.json, and then remove the value.`,
      );
    },
  );

  test('with clusters that cannot be copied as they are names the field for their Auto Scaling groups', () => {
    const clusters = [{ name: 'game', region: 'eu-central-1', autoScalingGroups: ['games'] }];
    expect(() => quickApp({ context: { clusters } })).toThrow('Auto Scaling groups are its "groups"');
  });

  test('that npm took for itself is told, since the command would use berth.json instead', () => {
    expect(() => checkSwallowedOption({ npm_config_call: 'settings=staging.json' })).toThrow(
      /write -- before it, as in npm run diff -- -c settings=staging\.json/,
    );
    expect(checkSwallowedOption({ npm_config_call: 'cdk deploy' })).toBeUndefined();
  });

  test('that Berth does not know may have created something, so its setting must move before it is removed', () => {
    expect(() => quickApp({ context: { scalerVpc: { subnetIds: ['subnet-0a1b2c3d'] } } })).toThrow(
      /scalerVpc is unknown.* would remove what it created: find its setting .* into berth\.json first\. Then /,
    );
  });

  test('that Berth does not know is rejected, and all such values are listed', () => {
    const context = { stage: 'prod', 'a b': 1 };
    expect(() => quickApp({ context })).toThrow(
      /^these settings cannot be deployed:\n {2}- context value stage is unknown[^\n]*\n {2}- context value a b is unknown[^\n]*$/,
    );
  });

  test("of CDK itself is accepted: flags, lookups, and options of CDK's command line", () => {
    const context = {
      '@aws-cdk/core:bootstrapQualifier': 'hnb659fds',
      'aws:cdk:enable-path-metadata': true,
      'aws:cdk:version-reporting': true,
      'aws-cdk:enableDiffNoFail': 'true',
      'availability-zones:account=123456789012:region=eu-central-1': ['eu-central-1a'],
      'ssm:account=123456789012:parameterName=/x:region=eu-central-1': 'ami-1',
      'acknowledged-issue-numbers': [19836],
      'cli-telemetry': false,
    };
    expect(stackOf(quickApp({ context, checks: false }), 'BerthState').stackName).toBe('BerthState');
  });
});

test('cdk.json sets every recommended flag, so that a later default cannot rename or replace a resource', () => {
  const recommended = createRequire(import.meta.url)('aws-cdk-lib/recommended-feature-flags.json');
  expect(cdkJson.context).toEqual(recommended);
});
