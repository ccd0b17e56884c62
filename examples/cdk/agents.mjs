// Berth with its scheduler, and machines that start and end with the work. See ../../docs/reference/deployment.md.
import { App, Stack } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import { BerthAgents, BerthControlPlane } from 'berth/cdk';

const stack = new Stack(new App(), 'Services');
const berth = new BerthControlPlane(stack, 'Berth', {
  prefix: 'Services',
  monitoring: 'minimal',
  // alarmEmail: 'you@example.com',
  scheduler: true,
  maxMemoryMiB: 512,
});

// The machines have public addresses, which costs less than a NAT. They admit only each other.
const vpc = new ec2.Vpc(stack, 'Vpc', { subnetConfiguration: [{ name: 'Public', subnetType: ec2.SubnetType.PUBLIC }] });

new BerthAgents(stack, 'Workers', {
  berth,
  vpc,
  pool: 'prod',
  instanceType: new ec2.InstanceType('t3.small'),
  reservedMemoryMiB: 384,
  minNodes: 2,
  maxNodes: 10,
});
