// The trial of ../../../docs/first-run.md: a new EKS cluster, and a Berth with all three jobs. `cdk destroy` removes both.
import { KubectlV36Layer } from '@aws-cdk/lambda-layer-kubectl-v36';
import { Annotations, App, CfnOutput, Size, Stack } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import * as eks from 'aws-cdk-lib/aws-eks-v2';
import { BerthControlPlane } from 'berth/cdk';

// EKS refuses a session, and a role of IAM Identity Center without its path, but only after it has built the cluster.
const ROLE_OR_USER = /^arn:aws[\w-]*:iam::\d{12}:(role|user)\/(?!AWSReservedSSO_)\S+$/;
// Some new accounts allow a function no more than this.
const MEMORY_MIB = 512;

const { ALARM_EMAIL, ADMIN_ARN = '' } = process.env;
const stack = new Stack(new App(), 'BerthTrial');

// Unlike an exception, such an error stops `cdk deploy` but not `cdk destroy`.
const refuse = (message) => Annotations.of(stack).addError(message);

const cluster = new eks.Cluster(stack, 'Cluster', {
  clusterName: 'berth-trial',
  version: eks.KubernetesVersion.V1_36,
  defaultCapacityType: eks.DefaultCapacityType.NODEGROUP,
  defaultCapacity: 0,
  // With a private endpoint, the CDK's functions join the VPC, and their network interfaces delay its deletion.
  endpointAccess: eks.EndpointAccess.PUBLIC,
  kubectlProviderOptions: { kubectlLayer: new KubectlV36Layer(stack, 'Kubectl'), memory: Size.mebibytes(MEMORY_MIB) },
});

// CloudFormation creates the cluster, so the person who deploys it has no access of their own.
if (ROLE_OR_USER.test(ADMIN_ARN)) cluster.grantClusterAdmin('Admin', ADMIN_ARN);
else {
  const fault = ADMIN_ARN ? 'must be the full ARN of an IAM role or user, and not that of a session' : 'is not set';
  const name = /role\/([\w+=,.@-]+)/.exec(ADMIN_ARN)?.[1] ?? 'NAME';
  const command = `aws iam get-role --role-name ${name} --query Role.Arn --output text`;
  refuse(`ADMIN_ARN ${fault}. For the role that you work with, run: export ADMIN_ARN="$(${command})"`);
}

if (!ALARM_EMAIL) refuse('ALARM_EMAIL is not set. With your own address, run: export ALARM_EMAIL=you@example.com');

const berth = new BerthControlPlane(stack, 'Berth', {
  prefix: 'Trial',
  monitoring: 'minimal',
  alarmEmail: ALARM_EMAIL || undefined,
  removalPolicy: 'destroy',
  maxMemoryMiB: MEMORY_MIB,
  maxConcurrency: 10,
});
const { nodegroup } = berth.addNodegroup(cluster, 'Workers', {
  // An account on the free plan may start this type, and two fit into the quota of a new account, which is 5 vCPUs.
  nodegroup: { instanceTypes: [new ec2.InstanceType('t3.small')] },
  replicas: 0,
  schedules: [
    { name: 'weekdays', days: 'Mon-Fri', from: '08:00', to: '19:00', timezone: 'Europe/Berlin', replicas: 2 },
  ],
  ignoreBudgetsAtZero: true,
  // These waits are short, because the cluster serves nobody.
  evictionSeconds: 60,
  loadBalancerSeconds: 0,
});
// The nodes reach the public endpoint through the NAT gateways, so `cdk destroy` must keep those until the nodes are drained.
nodegroup.node.addDependency(cluster.vpc.selectSubnets().internetConnectivityEstablished);

new CfnOutput(stack, 'Clusters', { description: 'BERTH_CLUSTERS', value: berth.operatorEnvironment.BERTH_CLUSTERS });
