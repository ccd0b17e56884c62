import type { BerthNodegroupProps } from '../../infra/constructs/nodegroups/props.ts';
import type { Taint } from '../../sim/eks/cluster-objects.ts';
import type { Workload } from '../../sim/eks/workload.ts';
import type { AwsAction } from '../beds/aws-actions.ts';

/** A cluster, from the close of its schedule at 19:00 until the next morning. */
export interface Night {
  readonly name: string;
  /** Where its facts come from. */
  readonly source: string;
  /** What no source says. */
  readonly assumed?: string;
  /** Default: one group with the README's schedule. */
  readonly groups?: Readonly<Record<string, Group>>;
  /** True if Karpenter has the NodePool `apps`, with the same hours. */
  readonly hasNodePool?: boolean;
  /** True if that NodePool belongs to EKS Auto Mode. */
  readonly isAutoMode?: boolean;
  /** True if the morning's nodes get ready one after another, beginning in zone a. */
  readonly startsNodesInTurn?: boolean;
  /** What AWS does in these minutes after 19:00, and to which of the machines that it is not ending yet. */
  readonly aws?: Readonly<Record<number, readonly [action: AwsAction, machines: 'oldest' | 'all']>>;
  /** The GPUs of each node, and the minute after 19:00 from which the first node has one fewer. */
  readonly gpus?: { readonly each: number; readonly oneFailsAt: number };
  /** They run beside the add-ons of EKS, and replace one of the same name. */
  readonly apps: readonly App[];
}

/** A managed node group. Each node has 3,920 thousandths of a core, 15 GiB of memory and 18 GiB of disk. */
export interface Group extends BerthNodegroupProps {
  /** Its size by day. */
  readonly nodes: number;
  readonly min?: number;
  /** Default: all three. */
  readonly zones?: readonly [string, ...string[]];
  /** The group whose object lists this one in `config.nodegroups`, so that it has none of its own. */
  readonly listedBy?: string;
  readonly capacityType?: 'ON_DEMAND' | 'SPOT';
  readonly taints?: readonly Taint[];
}

export interface App extends Omit<Workload, 'replicas'> {
  /** Default: one for each of `on`, or one. */
  readonly replicas?: number;
  /** The numbers of its nodes by day. In the first group, node 0 is in zone a, 1 in b, 2 in c, and 3 in a. */
  readonly on?: readonly number[];
  /** Thousandths of a core. */
  readonly cpu?: number;
  /** MiB. Default: two for each thousandth of a core, and at least 64. */
  readonly memory?: number;
  /** Work that must not be cut short, with the minutes for which it runs before and after 19:00. */
  readonly work?: readonly [before: number, after: number];
  /** True if it stores data in its pod, so that it needs a volume to keep that. */
  readonly storesData?: boolean;
  /** The application that this work needs. */
  readonly uses?: string;
  /** The application whose webhook has to give it a sidecar. */
  readonly injectedBy?: string;
  /** Its replicas from these minutes after 19:00 on. */
  readonly load?: Readonly<Record<number, number>>;
}

export const GPU = 'nvidia.com/gpu';
export const CRITICAL = 2_000_000_000;
export const NODE_CRITICAL = 2_000_001_000;
export const SAFE_TO_EVICT = { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'true' };
export const MARKED = { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' };

export const HOURS = {
  name: 'day',
  days: 'Mon-Fri',
  from: '08:00',
  to: '19:00',
  timezone: 'Europe/Berlin',
  leadSeconds: 600,
};

/** A group with `day` nodes from 08:00 to 19:00, and `night` otherwise. */
export function group(day: number, night: number, more: Partial<Group> = {}): Group {
  const schedules = [{ ...HOURS, replicas: day }];
  return { nodes: day, replicas: night, schedules, ignoreBudgetsAtZero: night === 0, ...more };
}

export const README_GROUP = group(3, 0, { schedules: [{ ...HOURS, replicas: 3, maxReplicas: 10 }] });

export function inGroup(name: string): Pick<App, 'nodeSelector'> {
  return { nodeSelector: { 'eks.amazonaws.com/nodegroup': name } };
}

/** The taint of a group that is reserved for some pods, and what those pods need to run there. */
export const RESERVED: Pick<Group, 'taints'> = { taints: [{ key: 'reserved' }] };
export const TOLERATES_RESERVED: Pick<App, 'tolerations'> = { tolerations: [{ key: 'reserved', operator: 'Exists' }] };

/** The numbers of the first `count` nodes. */
export function each(count: number): number[] {
  return [...Array(count).keys()];
}

/** It is placed as in EKS's add-on (eksctl's coredns-1.34.json), without the preferences for other nodes and zones. */
export const COREDNS: App = {
  name: 'coredns',
  namespace: 'kube-system',
  replicas: 2,
  minAvailable: 1,
  cpu: 100,
  priority: CRITICAL,
  labels: { 'k8s-app': 'kube-dns' },
  nodeAffinity: { 'kubernetes.io/os': ['linux'], 'kubernetes.io/arch': ['amd64', 'arm64'] },
  tolerations: [
    { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' },
    { key: 'CriticalAddonsOnly', operator: 'Exists' },
  ],
  dnsPolicy: 'Default',
};

const DAEMON = { namespace: 'kube-system', kind: 'DaemonSet', priority: NODE_CRITICAL, tolerates: 'all' } as const;

export const EKS_ADD_ONS: readonly App[] = [
  { ...DAEMON, name: 'aws-node', labels: { 'k8s-app': 'aws-node' }, isNetwork: true },
  { ...DAEMON, name: 'kube-proxy' },
  COREDNS,
];
