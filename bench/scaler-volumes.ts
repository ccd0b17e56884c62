import { podInput, ZONE_LABEL } from '../sim/eks/cluster-objects.ts';
import type { SimulatedEks } from '../sim/eks/simulated-eks.ts';
import type { ObjectInput } from '../sim/kubernetes/kube-object.ts';
import { clock, count, type Measure, median } from './figure.ts';
import { managed, REAL_POD } from './real-pod.ts';

/** The CPU seconds of each tick of a process, and its peak memory. */
export interface TickCosts {
  readonly seconds: readonly [number, ...number[]];
  readonly mib: number;
}

const VOLUMES = 5_000;
const MAX_RATIO = 1.15;
/** Whether each tick may list the volumes. In this order, a steady drift of the machine's speed cancels out. */
const TURNS = [true, false, false, true];
const ROLE = 'berth-node-scaler';

/** Adds volumes and a Pending pod to a crowd, and compares ticks that read the volumes with ticks whose role forbids it. */
export async function volumes(outside: SimulatedEks, tick: () => Promise<TickCosts>): Promise<Measure[]> {
  const { content, store, kubernetes } = outside.cluster();
  const requests = () => kubernetes.requests.filter(({ resource }) => resource === 'persistentvolumes');
  const pages = () => requests().filter(({ status }) => status === 200).length;
  for (let at = 0; at < VOLUMES; at++) content.add('persistentvolumes', ebsVolume(at));
  content.change('gameservernodes', 'pool-0', (one) => ({
    ...one,
    spec: { ...one.spec, maxReplicas: one.spec.replicas + 10 },
  }));
  await tick();
  const needless = requests().length;

  content.add('pods', pendingDatabase());
  const all = store.get('clusterroles', ROLE)?.rules as { resources: string[] }[];
  const [reading, refused]: [TickCosts[], TickCosts[]] = [[], []];
  for (const mayList of TURNS) {
    const rules = all.filter(({ resources }) => mayList || !resources.includes('persistentvolumes'));
    content.change('clusterroles', ROLE, (role) => ({ ...role, rules }));
    const before = pages();
    (mayList ? reading : refused).push(await tick());
    const hasRead = pages() > before;
    if (hasRead !== mayList) throw new Error(`the tick should ${mayList ? '' : 'not '}have read the volumes`);
  }
  // A clock and not a count, because two pairs of ticks do not even out a busy machine.
  const ratio = (what: string, of: (costs: TickCosts) => number) =>
    clock(
      `${what} of a tick that reads 5,000 volumes, against one that does not`,
      median(reading.map(of)) / median(refused.map(of)),
      { atMost: MAX_RATIO },
    );
  return [
    count('requests for volumes without a Pending pod', needless, { atMost: 0 }),
    count('requests for volumes with a Pending pod that has one', pages() / reading.length),
    ratio('CPU', ({ seconds }) => seconds[0]),
    ratio('memory', ({ mib }) => mib),
  ];
}

/** A bound volume with the fields that the EBS CSI driver and the controllers write. */
function ebsVolume(at: number): ObjectInput {
  const driver = 'ebs.csi.aws.com';
  const uid = `00000000-0000-4000-8000-${String(at).padStart(12, '0')}`;
  const metadata = {
    name: `pvc-${uid}`,
    annotations: {
      'pv.kubernetes.io/provisioned-by': driver,
      'volume.kubernetes.io/provisioner-deletion-secret-name': '',
      'volume.kubernetes.io/provisioner-deletion-secret-namespace': '',
    },
    finalizers: [
      'external-provisioner.volume.kubernetes.io/finalizer',
      'kubernetes.io/pv-protection',
      'external-attacher/ebs-csi-aws-com',
    ],
  };
  const matchExpressions = [{ key: ZONE_LABEL, operator: 'In', values: ['us-east-1a'] }];
  const spec = {
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '100Gi' },
    claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace: 'default', name: `data-db-${at}`, uid },
    csi: {
      driver,
      fsType: 'ext4',
      volumeHandle: `vol-${String(at).padStart(17, '0')}`,
      volumeAttributes: { 'storage.kubernetes.io/csiProvisionerIdentity': `1767225600000-8081-${driver}` },
    },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    persistentVolumeReclaimPolicy: 'Delete',
    storageClassName: 'gp3',
    volumeMode: 'Filesystem',
  };
  const status = { phase: 'Bound', lastPhaseTransitionTime: REAL_POD.status.startTime };
  const managedFields = [{ metadata }, { spec }, { status }].map(managed);
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { ...metadata, managedFields }, spec, status };
}

/** It has the last volume of the list. */
function pendingDatabase(): ObjectInput {
  const name = `db-${VOLUMES - 1}`;
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: 'uid-db' };
  const refusal = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable' };
  return {
    ...podInput({ name, labels: { app: 'db' }, owner }),
    spec: {
      containers: REAL_POD.containers,
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: `data-${name}` } }],
    },
    status: { phase: 'Pending', conditions: [{ ...refusal, lastTransitionTime: new Date().toISOString() }] },
  };
}
