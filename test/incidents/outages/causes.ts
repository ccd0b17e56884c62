import { VCPUS } from '../../../sim/eks/auto-scaling-groups.ts';
import type { FaultRule } from '../../../sim/eks/faults.ts';
import type { Karpenter } from '../../../sim/eks/karpenter.ts';
import { kubeTime } from '../../../sim/kubernetes/object-store.ts';
import { ZONES } from '../../beds/scaler-workloads.ts';
import type { NightBed } from '../../nights/bed.ts';
import { type App, MARKED } from '../../nights/night.ts';
import type { Ticker } from './ticker.ts';

/** A webhook for new pods outside kube-system that fails closed. The cause `webhook` needs it among the applications. */
export const POLICY: App = {
  name: 'policy',
  namespace: 'kube-system',
  replicas: 2,
  cpu: 100,
  webhooks: [
    {
      name: 'policy.example.com',
      failsClosed: true,
      namespaces: [['kubernetes.io/metadata.name', 'NotIn', 'kube-system']],
    },
  ],
};

/** The cause `rotation` needs a group that rotates the nodes with this annotation. */
export const ROTATE = 'example.com/rotate';

type Repair = () => void;
const NO_REPAIR: Repair = () => undefined;

/** Each begins an outage, and returns the function that ends it. */
export const CAUSES = {
  /** Machines that start meanwhile join after the repair. */
  'join-late': ({ cluster }) => cluster.machines.delayJoins(),

  /** Machines that start meanwhile never join. They pass EC2's health checks, and node repair is off, as by default. */
  'join-never'(bed) {
    const { machines } = bed.cluster;
    machines.failNextJoins(Number.POSITIVE_INFINITY);
    return together(failKarpenter(bed, 'join'), () => machines.failNextJoins(0));
  },

  /** The nodes of the first zone cannot reach the API server. Kubernetes deletes their pods after five minutes. */
  'silent-zone': ({ cluster }) => cluster.silentNodes.cutOff(ZONES[0]),

  /** No node can reach the API server, so Kubernetes deletes no pod. */
  'silent-nodes': ({ cluster }) => cluster.silentNodes.cutOff(),

  /** The pods of `POLICY` crash. After the repair, a controller may still pause for 17 minutes. */
  webhook({ workloads }) {
    const healthy = workloads.named(POLICY.name);
    workloads.apply({ ...healthy, crashes: true });
    return () => workloads.apply(healthy);
  },

  /** The application's pods are refused in the same way, but no pod or webhook shows why. */
  'refused-pods'({ workloads: { webhooks } }) {
    webhooks.refusedNamespaces.add('default');
    return () => webhooks.refusedNamespaces.delete('default');
  },

  /** The vCPU quota leaves room for one more machine of a group, and for none of Karpenter. */
  quota(bed) {
    const { groups } = bed.world.outside;
    return together(change(groups, 'vcpuQuota', groups.usedVcpus() + VCPUS), failKarpenter(bed, 'launch'));
  },

  /** Every request to Kubernetes fails, no machine joins, and the controllers and the scheduler stop. */
  'api-server': (bed, ticker) =>
    together(
      failRequests(bed, ticker, { service: 'kubernetes', fault: { kind: 'reject', code: 'ServiceUnavailable' } }),
      bed.cluster.machines.delayJoins(),
      change(bed.cluster, 'areControllersStopped', true),
    ),

  /** Every request to Auto Scaling fails. */
  'auto-scaling': (bed, ticker) =>
    failRequests(bed, ticker, {
      service: 'autoscaling',
      fault: { kind: 'reject', code: 'InternalFailure', status: 500 },
    }),

  /** Every request to DynamoDB fails. */
  dynamodb: ({ world }) => change(world.scaler.leases, 'failing', 'all'),

  /** DynamoDB fails in the middle of each tick, which gets its lease but cannot write a ledger. */
  'ledger-writes': ({ world }) => change(world.scaler.leases, 'failing', 'ledgers'),

  /** The function is not invoked. */
  function: (_, ticker) => change(ticker, 'isStopped', true),

  /** AWS schedules maintenance for the machine of the last zone. The simulator prefers the other zones in a tie. */
  maintenance: scheduleMaintenance,

  /** The same maintenance comes while that zone has no capacity, so every new machine starts in another. */
  'zone-shortage'(bed) {
    const { groups } = bed.world.outside;
    const shortages = groups.list().map((group) => change(group, 'shortZones', [ZONES[2]]));
    return together(...shortages, scheduleMaintenance(bed), () => {
      for (const group of groups.list()) groups.converge(group);
    });
  },

  /** The disk of the last zone's node fills up. Its kubelet deletes unused images, and evicts no pod. */
  'disk-pressure'(bed) {
    const { node = '' } = bed.cluster.machines.list().find(({ zone }) => zone === ZONES[2]) ?? {};
    reportDiskPressure(bed, node, true);
    return () => reportDiskPressure(bed, node, false);
  },

  /** Each node of the first zone starts a Job of half an hour. A shrink keeps those nodes, and so empties another zone. */
  'jobs-in-one-zone'({ cluster: { machines }, workloads }) {
    const firstNodes = machines.list().flatMap(({ zone, node }) => (zone === ZONES[0] ? [node] : []));
    const job = { name: 'export', kind: 'Job', runSeconds: 1800, annotations: MARKED };
    workloads.apply({ ...job, replicas: firstNodes.length, firstNodes });
    return NO_REPAIR;
  },

  /** Every node gets the annotation `ROTATE`, as for a new AMI. */
  rotation({ cluster: { store } }) {
    for (const { metadata, ...node } of store.list('nodes')) {
      const annotations = { ...metadata.annotations, [ROTATE]: 'true' };
      store.update('nodes', { ...node, metadata: { ...metadata, annotations } });
    }
    return NO_REPAIR;
  },

  /** The kubelet of the last zone's node hangs, and its machine passes EC2's health checks. New machines join as usual. */
  'not-ready'({ cluster: { machines, silentNodes } }) {
    const hung = machines.list().find(({ zone }) => zone === ZONES[2]);
    return silentNodes.silence(({ metadata }) => metadata.name === hung?.node);
  },
} satisfies Record<string, (bed: NightBed, ticker: Ticker) => Repair>;

export type Cause = keyof typeof CAUSES;

function scheduleMaintenance({ cluster: { machines } }: NightBed): Repair {
  for (const { instance, zone } of machines.list())
    if (zone === ZONES[2]) machines.announce(instance, 'scheduled-change');
  return NO_REPAIR;
}

/** Sets the condition as the kubelet does, and the taint as the node controller does. */
function reportDiskPressure({ cluster }: NightBed, name: string, isFull: boolean): void {
  const [type, key] = ['DiskPressure', 'node.kubernetes.io/disk-pressure'];
  const taints = isFull ? [{ key, effect: 'NoSchedule' }] : [];
  const node = cluster.content.change('nodes', name, (one) => ({ ...one, spec: { ...one.spec, taints } }));
  const others = node.status.conditions.filter((one: { type: string }) => one.type !== type);
  const condition = { type, status: isFull ? 'True' : 'False', lastTransitionTime: kubeTime(cluster.now()) };
  cluster.store.updateStatus('nodes', { ...node, status: { ...node.status, conditions: [...others, condition] } });
}

function failRequests({ world }: NightBed, ticker: Ticker, rule: FaultRule): Repair {
  const removeFault = world.outside.faults.add({ ...rule, times: Number.POSITIVE_INFINITY });
  return together(removeFault, change(ticker, 'meetsFaults', true));
}

function failKarpenter({ karpenter }: NightBed, failure: Karpenter['failure']): Repair {
  return karpenter === undefined ? NO_REPAIR : change(karpenter, 'failure', failure);
}

function change<Owner, Key extends keyof Owner>(owner: Owner, key: Key, value: Owner[Key]): Repair {
  const before = owner[key];
  owner[key] = value;
  return () => {
    owner[key] = before;
  };
}

function together(...repairs: readonly Repair[]): Repair {
  return () => {
    for (const repair of repairs) repair();
  };
}
