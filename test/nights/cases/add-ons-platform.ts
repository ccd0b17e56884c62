import { SAFE_TO_EVICT } from '../night.ts';
import type { AddOn } from './apps.ts';

/** Tools for delivery, policies, traffic and monitoring. */
export const PLATFORM: readonly AddOn[] = [
  {
    name: 'argo-cd',
    namespace: 'argocd',
    source: 'github.com/argoproj/argo-helm charts/argo-cd (10.1.1 at af0a9310 2026-07-02)',
    apps: [
      { name: 'argocd-applicationset-controller' },
      { name: 'argocd-notifications-controller' },
      { name: 'argocd-repo-server' },
      { name: 'argocd-server' },
      { name: 'argocd-dex-server' },
      { name: 'argocd-redis' },
      { name: 'argocd-application-controller', kind: 'StatefulSet', volume: 'none' },
    ],
  },
  {
    name: 'cert-manager',
    namespace: 'cert-manager',
    source: 'github.com/cert-manager/cert-manager deploy/charts/cert-manager (2d0d7f7f7 2026-08-22)',
    apps: [{ name: 'cert-manager-cainjector' }, { name: 'cert-manager' }, { name: 'cert-manager-webhook' }],
  },
  {
    name: 'ingress-nginx',
    namespace: 'ingress-nginx',
    source:
      'github.com/kubernetes/ingress-nginx charts/ingress-nginx; internal/ingress/controller/config (4.15.1 at dbb11b92d 2026-03-20)',
    assumed: 'a connection stays open until its workers time out',
    apps: [{ name: 'ingress-nginx-controller', graceSeconds: 300, stopSeconds: 250 }],
  },
  {
    name: 'keda',
    namespace: 'keda',
    source: 'github.com/kedacore/charts keda (2.20.2 at 1444d00 2026-08-13)',
    apps: [{ name: 'keda-operator' }, { name: 'keda-operator-metrics-apiserver' }, { name: 'keda-admission-webhooks' }],
  },
  {
    name: 'knative',
    namespace: 'knative-serving',
    source: 'github.com/knative/serving config/core (98e5ef90aa 2026-08-21)',
    apps: [
      { name: 'activator', graceSeconds: 600, minAvailable: 1 },
      { name: 'autoscaler' },
      { name: 'controller' },
      { name: 'webhook', graceSeconds: 300, minAvailable: 1 },
    ],
  },
  {
    name: 'kube-prometheus-stack',
    namespace: 'monitoring',
    source:
      'github.com/prometheus-community/helm-charts charts/kube-prometheus-stack; github.com/prometheus-operator/prometheus-operator pkg/prometheus, pkg/alertmanager at 6adcebc50 (88.5.3 at cf408a290 2026-08-22)',
    apps: [
      { name: 'node-exporter', kind: 'DaemonSet', tolerates: 'NoSchedule', annotations: SAFE_TO_EVICT },
      { name: 'grafana' },
      { name: 'kube-state-metrics' },
      { name: 'prometheus-operator' },
      { name: 'prometheus', kind: 'StatefulSet', graceSeconds: 600, volume: 'none' },
      { name: 'alertmanager', kind: 'StatefulSet', graceSeconds: 120, volume: 'none' },
    ],
  },
  {
    name: 'kyverno',
    namespace: 'kyverno',
    source:
      'github.com/kyverno/kyverno charts/kyverno; charts/kyverno-policies, pkg/config/config.go (111e07bbec 2026-08-21)',
    assumed: 'its own chart of policies is installed',
    apps: [
      {
        name: 'kyverno-admission-controller',
        webhooks: [
          {
            name: 'vpol.validate.kyverno.svc',
            failsClosed: true,
            namespaces: [
              ['kubernetes.io/metadata.name', 'NotIn', 'kube-system'],
              ['kubernetes.io/metadata.name', 'NotIn', 'kyverno'],
            ],
          },
        ],
      },
      { name: 'kyverno-background-controller' },
      { name: 'kyverno-cleanup-controller' },
      { name: 'kyverno-reports-controller' },
    ],
  },
  {
    name: 'linkerd',
    namespace: 'linkerd',
    source: 'github.com/linkerd/linkerd2 charts/linkerd-control-plane (b24cd4059 2026-08-21)',
    assumed: 'one meshed application',
    apps: [
      {
        name: 'linkerd-destination',
        labels: { 'linkerd.io/control-plane-component': 'destination' },
        annotations: SAFE_TO_EVICT,
      },
      {
        name: 'linkerd-identity',
        labels: { 'linkerd.io/control-plane-component': 'identity' },
        annotations: SAFE_TO_EVICT,
      },
      {
        name: 'linkerd-proxy-injector',
        labels: { 'linkerd.io/control-plane-component': 'proxy-injector' },
        annotations: SAFE_TO_EVICT,
        webhooks: [
          {
            name: 'linkerd-proxy-injector.linkerd.io',
            isMutating: true,
            namespaces: [
              ['config.linkerd.io/admission-webhooks', 'NotIn', 'disabled'],
              ['kubernetes.io/metadata.name', 'NotIn', 'kube-system', 'cert-manager'],
            ],
            objects: [
              ['linkerd.io/control-plane-component', 'DoesNotExist'],
              ['linkerd.io/cni-resource', 'DoesNotExist'],
            ],
          },
        ],
      },
      { name: 'meshed-app', namespace: 'linked', replicas: 2, injectedBy: 'linkerd-proxy-injector' },
      { name: 'meshed-db', namespace: 'linked', kind: 'StatefulSet', injectedBy: 'linkerd-proxy-injector' },
    ],
  },
  {
    name: 'vault',
    namespace: 'vault',
    source: 'github.com/hashicorp/vault-helm (0.34.1 at aa1c92e 2026-08-13)',
    assumed: 'one application with an agent',
    apps: [
      {
        name: 'vault-agent-injector',
        labels: { 'app.kubernetes.io/name': 'vault-agent-injector' },
        avoids: 'vault-agent-injector',
        webhooks: [
          {
            name: 'vault.hashicorp.com',
            isMutating: true,
            objects: [['app.kubernetes.io/name', 'NotIn', 'vault-agent-injector']],
          },
        ],
      },
      {
        name: 'vault',
        kind: 'StatefulSet',
        graceSeconds: 10,
        labels: { 'app.kubernetes.io/name': 'vault' },
        avoids: 'vault',
        needsPerson: true,
      },
      { name: 'vault-client', namespace: 'secretive', injectedBy: 'vault-agent-injector' },
    ],
  },
  {
    name: 'velero',
    namespace: 'velero',
    source: 'github.com/vmware-tanzu/helm-charts charts/velero (12.1.0 at 73466ca 2026-06-25)',
    apps: [{ name: 'velero', graceSeconds: 3600 }],
  },
  {
    name: 'vpa',
    namespace: 'vpa',
    source:
      'github.com/kubernetes/autoscaler vertical-pod-autoscaler/charts/vertical-pod-autoscaler (0.11.0 at 55c37cd5eb 2026-08-22)',
    apps: [
      {
        name: 'vpa-admission-controller',
        replicas: 2,
        minAvailable: 1,
        webhooks: [{ name: 'vpa.k8s.io', isMutating: true }],
      },
      { name: 'vpa-recommender', replicas: 2, minAvailable: 1 },
      { name: 'vpa-updater', replicas: 2, minAvailable: 1 },
    ],
  },
];
