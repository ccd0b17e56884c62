import { AUTOSCALER_LABELS } from '../../../sim/eks/cluster-autoscaler.ts';
import { CONTROLLER, IN_POOL } from '../../beds/scaler-karpenter.ts';
import {
  type App,
  COREDNS,
  CRITICAL,
  type Group,
  group,
  HOURS,
  inGroup,
  type Night,
  RESERVED,
  TOLERATES_RESERVED,
} from '../night.ts';
import { DB, IDLE_RUNNER, JOB, MADE_UP } from './apps.ts';

const WEB: App = { name: 'web', replicas: 3, cpu: 2000, minAvailable: 1 };
const ALL_DAY = { ...HOURS, name: 'always', days: 'Mon-Sun', from: '0:00', to: '24:00' };

/** The applications run in a NodePool, and its controller in a group of two nodes. */
function karpenter(name: string, apps: readonly App[], addOns: readonly App[] = []): Night {
  const controller = { ...CONTROLLER, replicas: 2, ...inGroup('system') };
  const pooled = [WEB, DB, ...apps].map((app) => ({ ...app, nodeSelector: IN_POOL }));
  const groups = { system: group(2, 0) };
  return { name, source: MADE_UP, groups, hasNodePool: true, apps: [controller, ...pooled, ...addOns] };
}

/** Each pod needs 90 seconds to get ready. */
function slowlyStarting(night: Night): Night {
  return { ...night, apps: night.apps.map((app) => ({ ...app, startSeconds: 90 })) };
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
  slowlyStarting(karpenter('karpenter-slow-starts', [], [COREDNS])),
  {
    name: 'auto-mode-beside-empty-group',
    source: 'docs.aws.amazon.com/eks/latest/userguide/associate-workload.html',
    groups: {
      system: group(1, 0, { min: 1 }),
      batch: group(0, 0, { schedules: [{ ...ALL_DAY, replicas: 0, maxReplicas: 5 }] }),
    },
    hasNodePool: true,
    isAutoMode: true,
    apps: [WEB, DB].map((app) => ({ ...app, nodeSelector: { 'eks.amazonaws.com/compute-type': 'auto' } })),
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
