import { parse } from 'yaml';
import { blockWith } from '../../support/code-blocks.ts';

/** What runs in the cluster. Each pod has the label `app`. */

export const ZONE = 'topology.kubernetes.io/zone';
export const ZONES = ['eu-central-1a', 'eu-central-1b', 'eu-central-1c'] as const;
const VOLUME_ZONE = ZONES[2];

export function template(app: string, cpu: string, spec: object = {}): object {
  const containers = [{ name: app, image: app, resources: { requests: { cpu } } }];
  return { metadata: { labels: { app, 'app.kubernetes.io/name': app } }, spec: { containers, ...spec } };
}

export function workload(kind: string, fullName: string, spec: object): object {
  const [namespace, name] = fullName.split('/');
  const selector = { matchLabels: { app: name } };
  return { apiVersion: 'apps/v1', kind, metadata: { namespace, name }, spec: { selector, ...spec } };
}

/** A node is ready once this pod runs on it. */
export const NETWORK: object = workload('DaemonSet', 'kube-system/network', {
  template: template('network', '0', { hostNetwork: true, tolerations: [{ operator: 'Exists' }] }),
});

const STORAGE = { accessModes: ['ReadWriteOnce'], storageClassName: '' };

/** The source of a volume, and the label of the nodes that can use it. */
interface Volume {
  readonly source: object;
  readonly label: readonly [key: string, value: string];
}

export const EBS: Volume = {
  source: { csi: { driver: 'ebs.csi.aws.com', volumeHandle: 'vol-1' } },
  label: [ZONE, VOLUME_ZONE],
};

export function localVolume(node: string): Volume {
  return { source: { local: { path: '/mnt/data' } }, label: ['kubernetes.io/hostname', node] };
}

export const RACK = 'example.com/rack';

/** A volume on the storage of a rack, which only the nodes with that label can reach. */
export function rackVolume(rack: string): Volume {
  return { source: { nfs: { server: `${rack}.example.com`, path: '/data' } }, label: [RACK, rack] };
}

/** A StatefulSet of one pod, and its volume. */
export function database(fullName: string, cpu: string, { source, label: [key, value] }: Volume): object[] {
  const [namespace, name = ''] = fullName.split('/');
  const nodeAffinity = {
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }] },
  };
  const claimRef = { namespace, name: `data-${name}-0` };
  const claim = { metadata: { name: 'data' }, spec: { ...STORAGE, resources: { requests: { storage: '1Gi' } } } };
  return [
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name },
      spec: { ...STORAGE, ...source, capacity: { storage: '1Gi' }, nodeAffinity, claimRef },
    },
    workload('StatefulSet', fullName, {
      replicas: 1,
      serviceName: name,
      template: template(name, cpu),
      volumeClaimTemplates: [claim],
    }),
  ];
}

export const APPLICATIONS: readonly object[] = [
  workload('Deployment', 'default/web', { replicas: 2, template: template('web', '500m') }),
  workload('Deployment', 'default/api', { replicas: 5, template: template('api', '1') }),
  {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'api' },
    spec: { minAvailable: 4, selector: { matchLabels: { app: 'api' } } },
  },
  workload('Deployment', 'kube-system/policy', { replicas: 2, template: template('policy', '100m') }),
  ...database('default/db', '1100m', EBS),
];

/** It fails for good if its pod is evicted. */
export const JOB: object = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'report' },
  spec: { backoffLimit: 0, template: template('report', '100m', { restartPolicy: 'Never' }) },
};

const AWAY_FROM_DB = [{ topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'db' } } }];

/** A pod that runs once and is no Job's, as a CI build is. Its database is on another node. */
export const STEP: object = {
  apiVersion: 'v1',
  kind: 'Pod',
  ...template('step', '100m', {
    restartPolicy: 'Never',
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: AWAY_FROM_DB } },
  }),
  metadata: { name: 'step', labels: { app: 'step' } },
};

/** One replica without a priority class, as the chart of Vault's injector installs it. */
export const INJECTOR: object = workload('Deployment', 'kube-system/injector', {
  replicas: 1,
  template: template('injector', '100m'),
});

/** `policy` fails closed and also checks evictions. `injector` fails open, and changes new pods. */
export type WebhookApp = 'policy' | 'injector';

/**
 * The Service and the configuration of a webhook, with the namespaces exempted that the guide names. Pods have no addresses
 * here, so the Service leads to a port on loopback, although it has the selector of its pods.
 */
export function webhookOf(app: WebhookApp, port: number, caPem: string): object[] {
  const service = { namespace: 'kube-system', name: app };
  const spec = { type: 'ExternalName', externalName: '127.0.0.1', selector: { app }, ports: [{ port }] };
  const resources = app === 'policy' ? ['pods', 'pods/eviction'] : ['pods'];
  const webhook = {
    name: `${app}.example.com`,
    clientConfig: { service: { ...service, port }, caBundle: Buffer.from(caPem).toString('base64') },
    rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources }],
    failurePolicy: app === 'policy' ? 'Fail' : 'Ignore',
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
    ...parse(blockWith('docs/prepare-workloads.md', 'yaml', 'namespaceSelector')),
  };
  const kind = `${app === 'policy' ? 'Validating' : 'Mutating'}WebhookConfiguration`;
  return [
    { apiVersion: 'v1', kind: 'Service', metadata: service, spec },
    { apiVersion: 'admissionregistration.k8s.io/v1', kind, metadata: { name: app }, webhooks: [webhook] },
  ];
}

/** CoreDNS as EKS installs it. */
export const DNS: readonly object[] = [
  workload('Deployment', 'kube-system/coredns', {
    replicas: 2,
    template: template('coredns', '100m', { priorityClassName: 'system-cluster-critical' }),
  }),
  {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { namespace: 'kube-system', name: 'coredns' },
    spec: { maxUnavailable: 1, selector: { matchLabels: { app: 'coredns' } } },
  },
];

/** The spec of a game's pod. Four of them fill a node. */
export const GAME: object = { containers: [{ name: 'game', image: 'game', resources: { requests: { cpu: '1' } } }] };
