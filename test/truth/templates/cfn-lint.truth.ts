import { spawnSync } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import { expect, it, onTestFinished } from 'vitest';
import { built } from '../../../lib/installation/built.ts';
import { fromPackageRoot } from '../../../lib/installation/root.ts';
import { AgentsStack } from '../../beds/agents-stack.ts';
import { completeTemplates, LAYOUTS } from '../../beds/complete-app.ts';
import { linkedProject, NodegroupApp, synthesizeDatabaseExample, synthesizeExample } from '../../beds/nodegroup-app.ts';
import { synthesized } from '../../beds/synthesized.ts';
import { runIn } from '../../package/packed.ts';
import { temporaryFolder } from '../command.ts';

/** The CDK writes a `DependsOn` also where a reference implies it. */
const NEEDLESS_DEPENDENCY = 'W3005';

function findingsIn(...files: readonly string[]): unknown {
  const options = ['--format', 'json', '--ignore-checks', NEEDLESS_DEPENDENCY, '--template', ...files];
  return JSON.parse(spawnSync(process.env.TRUTH_CFN_LINT ?? '', options, { encoding: 'utf8' }).stdout);
}

it('cfn-lint finds nothing in a control plane with groups of both architectures', () => {
  const bed = new AgentsStack();
  onTestFinished(() => bed.close());
  bed.add('Workers');
  const machineImage = ec2.MachineImage.latestAmazonLinux2023({ cpuType: ec2.AmazonLinuxCpuType.ARM_64 });
  bed.add('Spot', { spot: true, instanceType: new ec2.InstanceType('c7g.large'), machineImage });
  bed.app.synth();
  expect(findingsIn(join(bed.outdir, bed.stack.templateFile))).toEqual([]);
});

it('cfn-lint finds nothing in the template of the Terraform module', () => {
  expect(findingsIn(join(built('terraform'), 'template.json'))).toEqual([]);
});

it('cfn-lint finds nothing in the examples with a node group and a database, or in the trial', async () => {
  const project = linkedProject();
  onTestFinished(() => rmSync(project, { recursive: true }));
  cpSync(fromPackageRoot('examples/cdk/trial/app.mjs'), join(project, 'trial.mjs'));
  const values = { ALARM_EMAIL: 'you@example.com', ADMIN_ARN: 'arn:aws:iam::111122223333:user/me' };
  await runIn(project, ['node', 'trial.mjs'], { ...values, CDK_OUTDIR: 'trial' });
  const examples = [await synthesizeExample(project), await synthesizeDatabaseExample(project)];
  expect(findingsIn(...examples, join(project, 'trial/BerthTrial.template.json'))).toEqual([]);
});

it('cfn-lint finds nothing in both calls for node groups, with both modules, in one stack and in two', () => {
  const files = (['aws-eks', 'aws-eks-v2'] as const).flatMap((module) =>
    ([1, 2] as const).flatMap((stacks) => {
      const app = new NodegroupApp(module, { stacks });
      onTestFinished(() => app.close());
      const old = app.cluster.addNodegroupCapacity('Old', { minSize: 0, desiredSize: 2, maxSize: 10 });
      app.berth.scheduleNodegroup(old, { replicas: 0, omitDesiredSize: true });
      app.berth.addNodegroup(app.cluster, 'New', { replicas: 2 });
      app.templates();
      return app.stacks.map(({ templateFile }) => join(app.outdir, templateFile));
    }),
  );
  expect(files).toHaveLength(6);
  expect(findingsIn(...files)).toEqual([]);
});

it('cfn-lint finds nothing with essential and with minimal monitoring', () => {
  const folder = temporaryFolder();
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const settings = {
    scheduler: true,
    clusters: [{ name: 'game', region: 'eu-central-1' }],
    alarmEmail: 'ops@example.com',
  };
  const files = (['essential', 'minimal'] as const).map((monitoring) => {
    const file = join(folder, `${monitoring}.json`);
    writeFileSync(file, JSON.stringify(synthesized({ ...settings, monitoring }).functions));
    return file;
  });
  expect(findingsIn(...files)).toEqual([]);
});

it('cfn-lint finds nothing when every prop and grant is used, in one stack and in two', () => {
  const folder = temporaryFolder();
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = LAYOUTS.filter(({ hasFlags }) => hasFlags)
    .flatMap(completeTemplates)
    .map((template, at) => {
      const file = join(folder, `${at}.json`);
      writeFileSync(file, JSON.stringify(template));
      return file;
    });
  expect(files).toHaveLength(3);
  expect(findingsIn(...files)).toEqual([]);
});
