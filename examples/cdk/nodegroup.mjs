// An EKS cluster whose nodes follow the pods on weekdays, and sleep otherwise. See ../../docs/node-groups.md.
import { KubectlV34Layer } from '@aws-cdk/lambda-layer-kubectl-v34';
import { App, Stack } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import * as eks from 'aws-cdk-lib/aws-eks-v2';
import { BerthControlPlane } from 'berth/cdk';

const stack = new Stack(new App(), 'Office');

const cluster = new eks.Cluster(stack, 'Cluster', {
  version: eks.KubernetesVersion.V1_34,
  defaultCapacityType: eks.DefaultCapacityType.NODEGROUP,
  defaultCapacity: 0,
  kubectlProviderOptions: { kubectlLayer: new KubectlV34Layer(stack, 'Kubectl') },
});

const berth = new BerthControlPlane(stack, 'Berth', {
  prefix: 'Office',
  monitoring: 'minimal',
  // alarmEmail: 'you@example.com',
  jobs: ['node-scaler'],
});
berth.addNodegroup(cluster, 'Workers', {
  // Two of these fit into the quota of a new account, which is 5 vCPUs.
  nodegroup: { instanceTypes: [new ec2.InstanceType('t3.medium')] },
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
