// Berth in an app of your own, with a role for your workers. See ../../docs/reference/deployment.md.
import { App, CfnOutput, Stack } from 'aws-cdk-lib';
import * as iam from 'aws-cdk-lib/aws-iam';
import { BerthControlPlane } from 'berth/cdk';

const stack = new Stack(new App(), 'Example');

// These limits let it deploy in a new account.
const berth = new BerthControlPlane(stack, 'Berth', {
  prefix: 'Example',
  monitoring: 'minimal',
  // alarmEmail: 'you@example.com',
  maxMemoryMiB: 512,
  maxConcurrency: 10,
});

const worker = new iam.Role(stack, 'Worker', { assumedBy: new iam.AccountRootPrincipal() });
berth.grantWorker(worker, { pools: ['prod'] });

new CfnOutput(stack, 'WorkerRoleArn', { value: worker.roleArn });
for (const [name, value] of Object.entries(berth.workerEnvironment)) {
  new CfnOutput(stack, name.replaceAll('_', ''), { description: name, value });
}
