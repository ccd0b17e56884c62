import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import type { TemplateJson } from '../beds/synthesized.ts';
import { copyProject } from './installed.ts';
import { runIn } from './packed.ts';

/** A CDK app that is older than Berth: CommonJS, with TypeScript 5 and the oldest peers that package.json admits. */

/** With `commonjs`, TypeScript 5 does not read `exports`. The declarations of zod need `skipLibCheck`. */
const OPTIONS = { target: 'es2020', module: 'commonjs', lib: ['es2020'], strict: true, skipLibCheck: true };

/** Copies `project`, which has Berth, to `copy`. npm refuses to install a version that Berth's peer range excludes. */
export async function installOldest(project: string, copy: string): Promise<void> {
  copyProject(project, copy, []);
  const peers = Object.entries(manifest.peerDependencies).map(([name, range]) => `${name}@${range.replace('^', '')}`);
  const tools = ['typescript@5.0.4', `@types/node@${manifest.devDependencies['@types/node']}`];
  await runIn(copy, ['npm', 'install', '--save-exact', '--prefer-offline', '--no-audit', ...peers, ...tools]);
}

/** It uses every construct, and the props for which Berth changes the app's own resources. */
const APP = `
  import { App, aws_ec2 as ec2, aws_eks as eks, aws_kms as kms, aws_lambda as lambda, aws_rds as rds, aws_sns as sns, Stack } from 'aws-cdk-lib';
  import { BerthAgents, BerthControlPlane } from 'berth/cdk';
  const stack = new Stack(new App(), 'Mine');
  const vpc = new ec2.Vpc(stack, 'Vpc');
  const cluster = new eks.Cluster(stack, 'Cluster', {
    vpc,
    version: eks.KubernetesVersion.V1_32,
    defaultCapacity: 0,
    authenticationMode: eks.AuthenticationMode.API,
    endpointAccess: eks.EndpointAccess.PRIVATE,
    kubectlLayer: lambda.LayerVersion.fromLayerVersionArn(stack, 'Layer', 'arn:aws:lambda:eu-central-1:111122223333:layer:kubectl:1'),
  });
  const berth = new BerthControlPlane(stack, 'Berth', {
    vpc,
    scheduler: true,
    encryptionKey: new kms.Key(stack, 'BerthKey'),
    alarmTopic: new sns.Topic(stack, 'BerthTopic', { masterKey: new kms.Key(stack, 'BerthTopicKey') }),
  });
  new BerthAgents(stack, 'BerthAgents', { berth, vpc, pool: 'prod', instanceType: new ec2.InstanceType('t3.large'), minNodes: 0, maxNodes: 5 });
  const schedules = [{ name: 'weekdays', days: 'Mon-Fri', from: '08:00', to: '19:00', timezone: 'Europe/Berlin', replicas: 3 }];
  const nodegroup = cluster.addNodegroupCapacity('Workers', { minSize: 0, maxSize: 10 });
  berth.scheduleNodegroup(nodegroup, { replicas: 0, schedules, omitDesiredSize: true });
  const added = berth.addNodegroup(cluster, 'BerthAdded', { nodegroup: { diskSize: 40 }, replicas: 0, schedules });
  const writer = rds.ClusterInstance.provisioned('Writer');
  const database = new rds.DatabaseCluster(stack, 'Database', { engine: rds.DatabaseClusterEngine.AURORA_MYSQL, writer, vpc });
  berth.scheduleDatabase(database, { groups: [added] });`;

/** Compiles the app in `project`, with `others` beside it. Returns its JavaScript. */
export async function compileApp(project: string, others: readonly string[]): Promise<string> {
  writeFileSync(join(project, 'app.ts'), APP);
  const files = ['app.ts', ...others];
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: OPTIONS, files }));
  await runIn(project, ['node_modules/.bin/tsc']);
  return readFileSync(join(project, 'app.js'), 'utf8');
}

/** Runs the compiled app in `project`. Returns the resources whose logical ids contain `Berth`. */
export async function resourcesOf(project: string, compiled: string): Promise<TemplateJson['Resources']> {
  const folder = join(project, 'existing');
  mkdirSync(folder);
  writeFileSync(join(folder, 'app.cjs'), compiled);
  await runIn(folder, ['node', 'app.cjs'], { CDK_OUTDIR: 'out' });
  // Only newer releases write this default of CloudWatch.
  const withoutDefault = (key: string, value: unknown): unknown => (key === 'ReturnData' && value ? undefined : value);
  const template = readFileSync(join(folder, 'out/Mine.template.json'), 'utf8');
  const { Resources }: TemplateJson = JSON.parse(template, withoutDefault);
  return Object.fromEntries(Object.entries(Resources).filter(([id]) => id.includes('Berth')));
}
