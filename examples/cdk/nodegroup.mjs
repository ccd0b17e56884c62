// An EKS cluster whose nodes follow the pods on weekdays, and sleep otherwise. See ../../docs/install-node-scaler.md.
// Only the nodes sleep. The cluster and its two NAT gateways are billed all night: see ../../docs/reference/cost.md#at-rest.
import { KubectlV36Layer } from '@aws-cdk/lambda-layer-kubectl-v36';
import { Annotations, App, Stack } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import * as eks from 'aws-cdk-lib/aws-eks-v2';
import { BerthControlPlane } from 'berth/cdk';

// The IAM role that you work with, including its path, as `aws iam get-role` prints it. An IAM user's ARN works too.
const adminRoleArn = '';
if (adminRoleArn.includes(':sts:'))
  throw new Error("EKS refuses a session's ARN. Run aws iam get-role --role-name NAME --query Role.Arn");

const stack = new Stack(new App(), 'Office');

const cluster = new eks.Cluster(stack, 'Cluster', {
  // Upgrade before its standard support ends, which is expected on 2 August 2027.
  // In extended support, a cluster costs six times as much.
  version: eks.KubernetesVersion.V1_36,
  defaultCapacityType: eks.DefaultCapacityType.NODEGROUP,
  defaultCapacity: 0,
  kubectlProviderOptions: { kubectlLayer: new KubectlV36Layer(stack, 'Kubectl') },
});
// CloudFormation creates the cluster, so the person who deploys it has no access of their own.
if (adminRoleArn) cluster.grantClusterAdmin('Admin', adminRoleArn);
else
  Annotations.of(cluster).addWarningV2(
    'office:noAdmin',
    'Set adminRoleArn, or kubectl and berth cannot read the cluster.',
  );

const berth = new BerthControlPlane(stack, 'Berth', {
  prefix: 'Office',
  monitoring: 'minimal',
  // alarmEmail: 'you@example.com',
  jobs: ['node-scaler'],
});
// Nodes above the target drain as soon as you deploy, also by day, and can lose data.
// Read ../../docs/node-groups.md#before-you-scale-to-zero first.
berth.addNodegroup(cluster, 'Workers', {
  // An account on the free plan may start this type, and two fit into the quota of a new account, which is 5 vCPUs.
  nodegroup: { instanceTypes: [new ec2.InstanceType('t3.small')] },
  replicas: 0,
  schedules: [
    {
      name: 'weekdays',
      days: 'Mon-Fri',
      from: '08:00',
      to: '19:00',
      timezone: 'Europe/Berlin',
      replicas: 2,
      maxReplicas: 10,
    },
  ],
  // No other group can take the pods, so the disruption budget of CoreDNS would keep a node all night.
  ignoreBudgetsAtZero: true,
});
