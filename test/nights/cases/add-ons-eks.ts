import { CRITICAL, NODE_CRITICAL } from '../night.ts';
import type { AddOn } from './apps.ts';

/** Networks, drivers and agents for EKS. */
export const EKS: readonly AddOn[] = [
  {
    name: 'calico',
    namespace: 'calico-system',
    source: 'github.com/tigera/operator pkg/render (v1.42.0)',
    assumed: 'the operator and calico-node are from memory; Typha is not scaled down',
    apps: [
      { name: 'tigera-operator', namespace: 'tigera-operator', tolerates: 'all' },
      { name: 'calico-node', kind: 'DaemonSet', priority: NODE_CRITICAL, tolerates: 'all' },
      {
        name: 'calico-typha',
        replicas: 2,
        graceSeconds: 300,
        priority: CRITICAL,
        tolerates: 'all',
        avoids: 'calico-typha',
        minAvailable: 1,
      },
      { name: 'calico-kube-controllers', priority: CRITICAL },
      { name: 'calico-apiserver', replicas: 2, minAvailable: 1 },
    ],
  },
  {
    name: 'cloudwatch',
    namespace: 'amazon-cloudwatch',
    source:
      'github.com/aws-observability/helm-charts charts/amazon-cloudwatch-observability (6.4.0 at 71a298f 2026-08-07)',
    apps: [
      {
        name: 'fluent-bit',
        kind: 'DaemonSet',
        graceSeconds: 10,
        labels: { 'k8s-app': 'fluent-bit' },
        priority: NODE_CRITICAL,
        tolerates: 'all',
      },
      {
        name: 'amazon-cloudwatch-observability-controller-manager',
        graceSeconds: 10,
        webhooks: [{ name: 'mpod.kb.io', isMutating: true }],
      },
      { name: 'cloudwatch-agent', kind: 'DaemonSet', priority: NODE_CRITICAL },
    ],
  },
  {
    name: 'ebs-csi',
    namespace: 'kube-system',
    source: 'github.com/kubernetes-sigs/aws-ebs-csi-driver charts/aws-ebs-csi-driver (2.64.0 at 429e202e 2026-08-19)',
    apps: [
      { name: 'ebs-csi-node', kind: 'DaemonSet', priority: NODE_CRITICAL, tolerates: 'all' },
      { name: 'ebs-csi-controller', replicas: 2, priority: CRITICAL, tolerates: 'NoExecute', minAvailable: 1 },
    ],
  },
  {
    name: 'external-dns',
    namespace: 'external-dns',
    source: 'github.com/kubernetes-sigs/external-dns charts/external-dns (1.21.1 at 2bf1bf8af 2026-08-22)',
    apps: [{ name: 'external-dns' }],
  },
  {
    name: 'fluent-bit',
    namespace: 'kube-system',
    source: 'github.com/aws/eks-charts stable/aws-for-fluent-bit (0.2.0 at 5239609 2026-08-03)',
    apps: [{ name: 'aws-for-fluent-bit', kind: 'DaemonSet' }],
  },
  {
    name: 'gpu-operator',
    namespace: 'gpu-operator',
    source: 'github.com/NVIDIA/gpu-operator deployments/gpu-operator; assets (a22dbf671 2026-08-21)',
    assumed: 'every node has a GPU; finished validators are left out',
    apps: [
      { name: 'node-feature-discovery-worker', kind: 'DaemonSet', priority: NODE_CRITICAL },
      { name: 'node-feature-discovery-master', priority: NODE_CRITICAL },
      { name: 'node-feature-discovery-gc', priority: NODE_CRITICAL },
      { name: 'gpu-operator', priority: NODE_CRITICAL },
      { name: 'nvidia-device-plugin', kind: 'DaemonSet', priority: NODE_CRITICAL },
      { name: 'nvidia-dcgm-exporter', kind: 'DaemonSet', priority: NODE_CRITICAL },
    ],
  },
  {
    name: 'load-balancer-controller',
    namespace: 'kube-system',
    source: 'github.com/aws/eks-charts stable/aws-load-balancer-controller (3.5.0 at 5239609 2026-08-03)',
    apps: [
      {
        name: 'aws-load-balancer-controller',
        replicas: 2,
        graceSeconds: 10,
        labels: { 'app.kubernetes.io/name': 'aws-load-balancer-controller' },
        priority: CRITICAL,
        webhooks: [
          {
            name: 'mpod.elbv2.k8s.aws',
            isMutating: true,
            namespaces: [['elbv2.k8s.aws/pod-readiness-gate-inject', 'In', 'enabled']],
            objects: [['app.kubernetes.io/name', 'NotIn', 'aws-load-balancer-controller']],
          },
          {
            name: 'quicid.elbv2.k8s.aws',
            isMutating: true,
            failsClosed: true,
            namespaces: [['elbv2.k8s.aws/quic-server-id-inject', 'In', 'enabled']],
            objects: [['app.kubernetes.io/name', 'NotIn', 'aws-load-balancer-controller']],
          },
          {
            name: 'alb-target-control.namespace.elbv2.k8s.aws',
            isMutating: true,
            failsClosed: true,
            namespaces: [['elbv2.k8s.aws/alb-target-control-agent-injection', 'In', 'enabled']],
            objects: [
              ['app.kubernetes.io/name', 'NotIn', 'aws-load-balancer-controller'],
              ['elbv2.k8s.aws/alb-target-control-agent-inject', 'NotIn', 'false'],
            ],
          },
          {
            name: 'alb-target-control.object.elbv2.k8s.aws',
            isMutating: true,
            failsClosed: true,
            namespaces: [['elbv2.k8s.aws/alb-target-control-agent-injection', 'DoesNotExist']],
            objects: [
              ['app.kubernetes.io/name', 'NotIn', 'aws-load-balancer-controller'],
              ['elbv2.k8s.aws/alb-target-control-agent-inject', 'In', 'true'],
            ],
          },
        ],
      },
    ],
  },
  {
    name: 'metrics-server',
    namespace: 'kube-system',
    source: 'github.com/kubernetes-sigs/metrics-server charts/metrics-server (3.13.1 at 5ed5d3a2 2026-08-04)',
    apps: [{ name: 'metrics-server', priority: CRITICAL }],
  },
  {
    name: 'pod-identity-agent',
    namespace: 'kube-system',
    source: 'github.com/aws/eks-pod-identity-agent charts/eks-pod-identity-agent (1.2.0 at d4dc0f3 2026-03-17)',
    apps: [{ name: 'eks-pod-identity-agent', kind: 'DaemonSet', priority: NODE_CRITICAL, tolerates: 'all' }],
  },
  {
    name: 's3-csi',
    namespace: 'kube-system',
    source:
      'github.com/awslabs/mountpoint-s3-csi-driver charts/aws-mountpoint-s3-csi-driver; pkg/podmounter/mppod/creator.go (2.7.0 at 57c6bed 2026-08-08)',
    assumed: 'one application mounts a bucket',
    apps: [
      { name: 's3-csi-node', kind: 'DaemonSet', priority: NODE_CRITICAL, tolerates: 'all' },
      { name: 's3-csi-controller', priority: CRITICAL },
      { name: 'reader', namespace: 'buckets', replicas: 3, avoids: 'reader' },
      {
        name: 'mp',
        namespace: 'mount-s3',
        kind: 'none',
        restartPolicy: 'OnFailure',
        graceSeconds: 600,
        madeBy: 's3-csi-controller',
        beside: 'reader',
        stopSeconds: 600,
        priority: 1e9,
        tolerates: 'all',
        annotations: { 'cluster-autoscaler.kubernetes.io/daemonset-pod': 'true' },
      },
    ],
  },
];
