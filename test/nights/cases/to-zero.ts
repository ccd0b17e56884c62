import {
  type App,
  COREDNS,
  CRITICAL,
  each,
  type Group,
  group,
  HOURS,
  inGroup,
  type Night,
  README_GROUP,
  RESERVED,
  TOLERATES_RESERVED,
} from '../night.ts';
import { CRON, DB, IDLE_RUNNER, JOB, MADE_UP } from './apps.ts';

const WEB: App = { name: 'web', on: each(6), cpu: 1000 };
const DEBUG: App = { name: 'debug', kind: 'none', restartPolicy: 'Never', startsOnce: true, on: [3] };
const TASK: App = { name: 'task', namespace: 'airflow', kind: 'none', on: [3], uses: 'db' };
const DRIVER: App = { name: 'driver', namespace: 'spark', kind: 'SparkApplication', restartPolicy: 'Never', on: [3] };
const LATE = { ...HOURS, days: 'Mon-Sun', from: '20:00', to: '23:00', replicas: 1 };

/** A development cluster of six nodes with an application and a database. */
function dev(name: string, apps: readonly App[], groups: Record<string, Group> = {}): Night {
  const all = [WEB, { ...DB, on: [2] }, ...apps];
  return { name, source: MADE_UP, groups: { workers: group(6, 0), ...groups }, apps: all };
}

/** Two nodes, of which the group's minimum keeps one. */
function withMinimum(name: string, apps: readonly App[]): Night {
  return { name, source: MADE_UP, groups: { workers: group(2, 0, { min: 1 }) }, apps };
}

/** The morning's first node is in the zone of a database, and the pods of a service can fill it. */
function morning(name: string, workers: Group, db: Partial<App> = {}): Night {
  const apps = [
    { name: 'web', replicas: 20, cpu: 200 },
    { ...DB, on: [0], cpu: 500, ...db },
  ];
  return { name, source: MADE_UP, groups: { workers }, startsNodesInTurn: true, apps };
}

export const TO_ZERO: readonly Night[] = [
  dev('dev', []),
  dev('dev-respects-budgets', [], { workers: group(6, 0, { ignoreBudgetsAtZero: false }) }),
  dev('dev-cron', [{ ...CRON, runSeconds: 30 }]),
  dev('dev-cron-on-minimum', [{ ...WEB, cpu: 100 }, CRON], { workers: group(6, 0, { min: 1 }) }),
  dev('dev-idle-runners', [{ ...IDLE_RUNNER, on: [3, 4] }]),
  dev('dev-kubectl-run', [{ ...DEBUG, restartPolicy: 'Always' }]),
  dev('dev-debug-pod', [DEBUG]),
  dev(
    'dev-debug-pod-on-minimum',
    [
      { ...WEB, ...inGroup('workers') },
      { ...DB, on: [2], ...inGroup('workers') },
      { ...DEBUG, on: [6] },
    ],
    { system: group(1, 0, { min: 1 }) },
  ),
  dev('dev-task', [{ ...TASK, work: [10, 30] }]),
  dev('dev-task-of-three-hours', [{ ...TASK, work: [10, 170] }]),
  dev('dev-spark-stream', [DRIVER]),
  {
    ...dev('dev-apache-spark', [{ ...DRIVER, isControlled: false, work: [10, 30], uses: 'db' }]),
    source: 'github.com/apache/spark-kubernetes-operator at d5acafd, ModelUtils.java',
  },
  dev('dev-idle-spark-server', [{ ...DRIVER, kind: 'none', startsOnce: true, labels: { 'spark-role': 'driver' } }]),
  dev('dev-job', [{ ...JOB, on: [3], uses: 'db' }]),
  dev('dev-hanging-job', [{ name: 'job', kind: 'Job', on: [3] }]),
  dev('dev-sidecars-after-an-hour', [
    { name: 'injector', namespace: 'mesh', isInjector: true },
    { ...WEB, injectedBy: 'injector' },
    { ...IDLE_RUNNER, on: [3], injectedBy: 'injector' },
  ]),
  // The injector is restarted as the evening begins.
  dev('dev-slow-injector', [
    { name: 'injector', namespace: 'mesh', isInjector: true, startSeconds: 90, load: { [-1]: 0, 0: 1 } },
    { ...WEB, injectedBy: 'injector' },
  ]),
  dev('dev-late-group', [{ ...WEB, cpu: 3000 }], { late: group(0, 0, { schedules: [LATE] }) }),
  dev('dev-late-group-grows', [{ ...WEB, cpu: 3000 }], {
    late: group(0, 0, { schedules: [{ ...LATE, maxReplicas: 10 }] }),
  }),
  dev(
    'dev-job-uses-kube-system',
    [
      { name: 'proxy', namespace: 'kube-system', on: [0] },
      { ...JOB, on: [3], uses: 'proxy' },
    ],
    { system: group(1, 0, { min: 1 }) },
  ),
  dev(
    'dev-tainted-group-loses-dns',
    [{ name: 'ingress', uses: 'coredns', ...inGroup('system'), ...TOLERATES_RESERVED }],
    {
      system: { nodes: 1, replicas: 1, ...RESERVED },
    },
  ),
  morning('morning-full-zone', group(3, 0)),
  morning('morning-full-zone-grows', README_GROUP),
  morning('morning-full-zone-priority', group(3, 0), { priority: 1000 }),
  withMinimum('minimum-is-full', [
    { ...COREDNS, on: [1, 1] },
    { ...DB, on: [0], cpu: 2000 },
    { ...JOB, on: [0], cpu: 1850, uses: 'db' },
    { name: 'web', on: [1, 1], cpu: 1000 },
  ]),
  withMinimum('minimum-is-full-of-builds', [
    { ...COREDNS, on: [1, 1] },
    { ...IDLE_RUNNER, on: [0, 0], cpu: 1950, work: [10, 30] },
    { name: 'web', on: [1, 1], cpu: 1000 },
  ]),
  withMinimum('minimum-has-room-for-one', [
    { ...COREDNS, on: [0, 1] },
    { name: 'metrics-server', on: [1], cpu: 100, priority: CRITICAL },
    { ...DB, on: [0], cpu: 2000 },
    { ...JOB, on: [0], cpu: 1700, uses: 'db' },
  ]),
  withMinimum('minimum-tolerant-add-on', [
    { ...JOB, on: [0], cpu: 2000 },
    { name: 'operator', on: [1], priority: CRITICAL, tolerates: 'all' },
  ]),
];
