import { AUTOSCALER_LABELS } from '../../../sim/eks/cluster-autoscaler.ts';
import { CONTROLLER, IN_POOL } from '../../beds/scaler-karpenter.ts';
import { type App, CRITICAL, type Group, group, inGroup, type Night, RESERVED, TOLERATES_RESERVED } from '../night.ts';
import { DB, IDLE_RUNNER, JOB, MADE_UP } from './apps.ts';

const WEB: App = { name: 'web', replicas: 3, cpu: 2000, minAvailable: 1 };

/** The applications run in a NodePool, and its controller in a group of two nodes. */
function karpenter(name: string, apps: readonly App[], addOns: readonly App[] = []): Night {
  const controller = { ...CONTROLLER, replicas: 2, ...inGroup('system') };
  const pooled = [WEB, DB, ...apps].map((app) => ({ ...app, nodeSelector: IN_POOL }));
  const groups = { system: group(2, 0) };
  return { name, source: MADE_UP, groups, hasNodePool: true, apps: [controller, ...pooled, ...addOns] };
}

/** The group is shared with Cluster Autoscaler, which runs in it. */
function shared(name: string, workers: Group, apps: readonly App[] = []): Night {
  const autoscaler = { name: 'autoscaler', priority: CRITICAL, labels: AUTOSCALER_LABELS };
  const groups = { workers: { ...workers, clusterAutoscaler: true } };
  return { name, source: MADE_UP, groups, apps: [autoscaler, WEB, DB, ...apps] };
}

export const WITH_AUTOSCALERS: readonly Night[] = [
  karpenter('karpenter', []),
  karpenter('karpenter-job', [{ ...JOB, uses: 'db' }]),
  karpenter('karpenter-idle-runner', [IDLE_RUNNER]),
  karpenter('karpenter-ebs-driver', [], [{ name: 'ebs', replicas: 2, priority: CRITICAL, isVolumeDriver: true }]),
  {
    ...karpenter('karpenter-waits-for-dns', [], [{ ...CONTROLLER, ...inGroup('system'), ...TOLERATES_RESERVED }]),
    groups: { system: group(2, 0, RESERVED) },
  },
  shared('autoscaler', group(3, 0)),
  shared('autoscaler-job', group(3, 0), [{ ...JOB, uses: 'db' }]),
  shared('autoscaler-minimum', group(3, 0, { min: 1 })),
  {
    name: 'autoscaler-keeps-taken-pods',
    source: MADE_UP,
    groups: { dev: group(2, 0, { clusterAutoscaler: true }), prod: group(4, 1, { clusterAutoscaler: true }) },
    apps: [
      { name: 'autoscaler', priority: CRITICAL, labels: AUTOSCALER_LABELS, on: [2], ...inGroup('prod') },
      { name: 'shop', on: [2], cpu: 2000, ...inGroup('prod') },
      { name: 'preview', on: [0, 1], cpu: 3000 },
    ],
  },
];
