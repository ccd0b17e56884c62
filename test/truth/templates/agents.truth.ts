import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import { expect, it, onTestFinished } from 'vitest';
import { AgentsStack } from '../../beds/agents-stack.ts';

/** The CDK writes a `DependsOn` also where a reference implies it. */
const NEEDLESS_DEPENDENCY = 'W3005';

it('cfn-lint finds nothing in a control plane with groups of both architectures', { timeout: 120_000 }, () => {
  const bed = new AgentsStack();
  onTestFinished(() => bed.close());
  bed.add('Workers');
  const machineImage = ec2.MachineImage.latestAmazonLinux2023({ cpuType: ec2.AmazonLinuxCpuType.ARM_64 });
  bed.add('Spot', { spot: true, instanceType: new ec2.InstanceType('c7g.large'), machineImage });
  bed.app.synth();
  const options = ['--format', 'json', '--ignore-checks', NEEDLESS_DEPENDENCY];
  const file = join(bed.outdir, bed.stack.templateFile);
  const { stdout } = spawnSync(process.env.TRUTH_CFN_LINT ?? '', [...options, '--template', file], {
    encoding: 'utf8',
  });
  expect(JSON.parse(stdout)).toEqual([]);
});
