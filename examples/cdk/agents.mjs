// Berth with its scheduler, and an Auto Scaling group of machines that run `berth agent`. See ../../docs/services.md.
import { fileURLToPath } from 'node:url';
import { App, Duration, Stack } from 'aws-cdk-lib';
import * as autoscaling from 'aws-cdk-lib/aws-autoscaling';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import * as events from 'aws-cdk-lib/aws-events';
import { LambdaFunction } from 'aws-cdk-lib/aws-events-targets';
import * as iam from 'aws-cdk-lib/aws-iam';
import { Runtime } from 'aws-cdk-lib/aws-lambda';
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs';
import { Asset } from 'aws-cdk-lib/aws-s3-assets';
import { BerthControlPlane } from 'berth/cdk';

const POOL = 'prod';
const beside = (name) => fileURLToPath(new URL(name, import.meta.url));

const stack = new Stack(new App(), 'Services');
const berth = new BerthControlPlane(stack, 'Berth', { prefix: 'Services', scheduler: true, maxMemoryMiB: 512 });

// The machines have public addresses, which costs less than a NAT. Their security group lets nothing in.
const vpc = new ec2.Vpc(stack, 'Vpc', { subnetConfiguration: [{ name: 'Public', subnetType: ec2.SubnetType.PUBLIC }] });
const role = new iam.Role(stack, 'Agent', { assumedBy: new iam.ServicePrincipal('ec2.amazonaws.com') });
berth.grantAgent(role, { pools: [POOL] });

const tarball = new Asset(stack, 'Package', { path: beside('berth-0.1.0.tgz') });
tarball.grantRead(role);
const variables = { ...berth.agentEnvironment, AWS_REGION: stack.region };
const userData = ec2.UserData.forLinux();
userData.addS3DownloadCommand({ bucket: tarball.bucket, bucketKey: tarball.s3ObjectKey, localFile: '/tmp/berth.tgz' });
userData.addCommands(
  'set -eu',
  'dnf install -y docker nodejs22 nodejs22-npm',
  'systemctl enable --now docker',
  'npm install --global --prefix /usr/local --ignore-scripts /tmp/berth.tgz',
  'mkdir -p /etc/berth',
  ...Object.entries(variables).map(([name, value]) => `echo '${name}=${value}' >> /etc/berth/agent.env`),
  // A node has the id of its machine, by which the function below finds it.
  `echo "BERTH_AGENT_OPTIONS=--pool ${POOL} --node $(cloud-init query instance_id)" >> /etc/berth/agent.env`,
  'cp /usr/local/lib/node_modules/berth/deploy/systemd/berth-agent.service /etc/systemd/system/',
  'systemctl enable --now berth-agent',
);

const group = new autoscaling.AutoScalingGroup(stack, 'Agents', {
  vpc,
  minCapacity: 2,
  maxCapacity: 10,
  launchTemplate: new ec2.LaunchTemplate(stack, 'Machine', {
    instanceType: new ec2.InstanceType('t3.small'),
    machineImage: ec2.MachineImage.latestAmazonLinux2023(),
    // The default of 8 GiB is too small for the system, two releases of each image, and the logs.
    blockDevices: [
      {
        deviceName: '/dev/xvda',
        volume: ec2.BlockDeviceVolume.ebs(30, { volumeType: ec2.EbsDeviceVolumeType.GP3, encrypted: true }),
      },
    ],
    securityGroup: new ec2.SecurityGroup(stack, 'Machines', { vpc }),
    role,
    userData,
    // With one hop, containers cannot get the credentials of the agent.
    httpTokens: ec2.LaunchTemplateHttpTokens.REQUIRED,
    httpPutResponseHopLimit: 1,
  }),
});
group.addLifecycleHook('Drain', {
  lifecycleTransition: autoscaling.LifecycleTransition.INSTANCE_TERMINATING,
  heartbeatTimeout: Duration.minutes(20),
  defaultResult: autoscaling.DefaultResult.CONTINUE,
});

const leave = new NodejsFunction(stack, 'Leave', {
  entry: beside('leave.mjs'),
  runtime: Runtime.NODEJS_24_X,
  timeout: Duration.minutes(15),
  bundling: { bundleAwsSDK: true },
  environment: { ...berth.operatorEnvironment, POOL },
});
berth.grantOperator(leave);
leave.addToRolePolicy(
  new iam.PolicyStatement({ actions: ['autoscaling:CompleteLifecycleAction'], resources: [group.autoScalingGroupArn] }),
);
new events.Rule(stack, 'Leaving', {
  eventPattern: {
    source: ['aws.autoscaling'],
    detailType: ['EC2 Instance-terminate Lifecycle Action', 'EC2 Instance Terminate Successful'],
    detail: { AutoScalingGroupName: [group.autoScalingGroupName] },
  },
  targets: [new LambdaFunction(leave)],
});
