import { ZONE_LABEL } from '../sim/eks/cluster-objects.ts';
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
const MAX_RATIO = 1.2;
/** Whether each tick has to list the volumes. In this order, a steady drift of the machine's speed cancels out. */
const TURNS = [true, false, false, true];

/** Adds volumes to a crowd, and compares quiet ticks with those of groups whose `deleteLocalVolumes` saves the list. */
export async function volumes(outside: SimulatedEks, tick: () => Promise<TickCosts>): Promise<Measure[]> {
  const { content, store, kubernetes } = outside.cluster();
  const pages = () => kubernetes.requests.filter(({ resource }) => resource === 'persistentvolumes').length;
  for (let at = 0; at < VOLUMES; at++) content.add('persistentvolumes', ebsVolume(at));
  const earlier = pages();
  const [reading, skipping]: [TickCosts[], TickCosts[]] = [[], []];
  for (const mustList of TURNS) {
    for (const { metadata } of store.list('gameservernodes'))
      content.change('gameservernodes', metadata.name, (one) => ({
        ...one,
        spec: { ...one.spec, deleteLocalVolumes: !mustList },
      }));
    const before = pages();
    (mustList ? reading : skipping).push(await tick());
    const hasRead = pages() > before;
    if (hasRead !== mustList) throw new Error(`the tick should ${mustList ? '' : 'not '}have read the volumes`);
  }
  // A clock and not a count, because two pairs of ticks do not even out a busy machine.
  const ratio = (what: string, of: (costs: TickCosts) => number) =>
    clock(
      `${what} of a quiet tick that reads 5,000 volumes, against one that does not`,
      median(reading.map(of)) / median(skipping.map(of)),
      { atMost: MAX_RATIO },
    );
  return [
    count('requests for volumes, a tick', (pages() - earlier) / reading.length),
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
