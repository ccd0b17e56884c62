// An EKS cluster whose nodes follow the pods on weekdays, and sleep otherwise. See ../../docs/node-groups.md.
import { KubectlV34Layer } from '@aws-cdk/lambda-layer-kubectl-v34';
import { App, Stack } from 'aws-cdk-lib';
import * as eks from 'aws-cdk-lib/aws-eks-v2';
import { BerthControlPlane } from 'berth/cdk';

const stack = new Stack(new App(), 'Office');

const cluster = new eks.Cluster(stack, 'Cluster', {
  version: eks.KubernetesVersion.V1_34,
  defaultCapacityType: eks.DefaultCapacityType.NODEGROUP,
  defaultCapacity: 0,
  kubectlProviderOptions: { kubectlLayer: new KubectlV34Layer(stack, 'Kubectl') },
});
const nodegroup = cluster.addNodegroupCapacity('Workers', {
  amiType: eks.NodegroupAmiType.AL2023_X86_64_STANDARD,
  minSize: 0,
  desiredSize: 3,
  maxSize: 10,
});

const berth = new BerthControlPlane(stack, 'Berth', { prefix: 'Office', jobs: ['node-scaler'], maxMemoryMiB: 512 });
berth.scheduleNodegroup(nodegroup, {
  replicas: 0,
  schedules: [
    {
      name: 'weekdays',
      timezone: 'Europe/Berlin',
      cron: '0 8 * * MON-FRI',
      durationMinutes: 660,
      replicas: 3,
      maxReplicas: 10,
    },
  ],
  // No other group can take the pods, so the disruption budget of CoreDNS would keep a node all night.
  ignoreBudgetsAtZero: true,
  // Switch this on after the first deployment, so that no later one resizes the group.
  omitDesiredSize: false,
});
