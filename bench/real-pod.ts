import { frozenCopy } from '../sim/kubernetes/frozen-copy.ts';

/**
 * The parts that make a pod as long as a real one and as slow to parse: some 6 KB in many small fields. They are frozen,
 * so the simulated cluster holds them once for all pods.
 */

const AT = '2026-01-01T00:00:00Z';

const containers = ['game', 'sidecar'].map((name) => ({
  name,
  image: `registry.example.com/studio/${name}:1.57.0`,
  env: Array.from({ length: 8 }, (_, at) => ({ name: `SETTING_NUMBER_${at}`, value: `the-value-of-setting-${at}` })),
  ports: [{ name: 'default', hostPort: 7_000, containerPort: 7_654, protocol: 'UDP' }],
  resources: { requests: { cpu: '100m', memory: '256Mi' }, limits: { cpu: '100m', memory: '256Mi' } },
  volumeMounts: [{ name: 'token', readOnly: true, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }],
  livenessProbe: {
    httpGet: { path: '/gshealthz', port: 8_080, scheme: 'HTTP' },
    periodSeconds: 5,
    failureThreshold: 3,
  },
  terminationMessagePath: '/dev/termination-log',
  imagePullPolicy: 'IfNotPresent',
}));

const status = {
  startTime: AT,
  conditions: ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => ({
    type,
    status: 'True',
    lastTransitionTime: AT,
  })),
  containerStatuses: containers.map(({ name, image }) => ({
    name,
    image,
    imageID: `${image}@sha256:${'a'.repeat(64)}`,
    containerID: `containerd://${'b'.repeat(64)}`,
    state: { running: { startedAt: AT } },
  })),
};

function fieldsOf(value: unknown): object {
  const members = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  return Object.fromEntries(members.map(([name, member]) => [`f:${name}`, fieldsOf(member)]));
}

/** An entry of `managedFields` for these fields. */
export function managed(fields: object): object {
  return { manager: 'agones', operation: 'Update', time: AT, fieldsType: 'FieldsV1', fieldsV1: fieldsOf(fields) };
}

export const REAL_POD = frozenCopy({ containers, status, managedFields: [managed({ containers }), managed(status)] });
