import { ZONE_LABEL } from '../../../sim/eks/cluster-objects.ts';
import { HOST_LABEL } from '../../../sim/eks/workload.ts';
import { type App, each, type Group, group, HOURS, inGroup, type Night } from '../night.ts';
import { CRON, DB, IDLE_RUNNER, JOB, MADE_UP, TRAINING } from './apps.ts';

const WEB: App = { name: 'web', on: each(12), cpu: 400, minAvailable: 9, ...inGroup('workers') };
const API: App = { name: 'api', on: each(12), cpu: 200, ...inGroup('workers') };
const OVER_ZONES: App = { name: 'web', on: each(3), spreadBy: ZONE_LABEL, minAvailable: 2 };
const OVER_HOSTS: App = { name: 'web', on: [0, 1, 2, 3, 8, 9, 10, 11], spreadBy: HOST_LABEL };
const RUNNERS: App = { ...IDLE_RUNNER, on: [2, 3, 4, 5, 6, 7] };
const FIRST_DB: App = { ...DB, on: [0] };
const IMPORTANT: App = { name: 'api', on: [1, 2], cpu: 500, priority: 1000 };
const BUILD: App = { name: 'build', namespace: 'ci', kind: 'none', work: [10, 30] };
const TOO_MUCH: readonly App[] = [
  { name: 'web', on: each(12), cpu: 1700 },
  { name: 'pay', on: [7], cpu: 500 },
];
const TWO_SPREADS: readonly App[] = [
  { name: 'web', on: each(8), spreadBy: HOST_LABEL, minAvailable: 7 },
  { name: 'api', on: [8, 9, 10, 11, 0, 1], spreadBy: HOST_LABEL, minAvailable: 5 },
];
const ALWAYS = { ...HOURS, name: 'always', days: 'Mon-Sun', from: '0:00', to: '24:00', replicas: 4, maxReplicas: 12 };

/** Twelve nodes with two services shrink to four. */
function prod(name: string, apps: readonly App[], groups: Record<string, Group> = {}): Night {
  return { name, source: MADE_UP, groups: { workers: group(12, 4), ...groups }, apps: [WEB, API, ...apps] };
}

/** A small group with one service shrinks to a third. */
function stage(name: string, nodes: 3 | 6, apps: readonly App[]): Night {
  const web = { name: 'web', on: each(nodes), cpu: 100 };
  return { name, source: MADE_UP, groups: { workers: group(nodes, nodes / 3) }, apps: [web, ...apps] };
}

/** Six nodes with one service shrink to three. */
function half(name: string, apps: readonly App[]): Night {
  return { ...stage(name, 6, apps), groups: { workers: group(6, 3) } };
}

export const FIXED_SIZE: readonly Night[] = [
  prod('prod', []),
  prod('prod-cron', [{ ...CRON, replicas: 3 }]),
  prod('prod-idle-runners', [RUNNERS]),
  prod('prod-beside-batch-job', [{ ...JOB, work: [10, 40], ...inGroup('batch') }], { batch: group(1, 0) }),
  prod('prod-databases-and-runners', [
    { ...DB, on: [0, 1, 2], minAvailable: 2 },
    { ...DB, name: 'prometheus', on: [3] },
    { ...IDLE_RUNNER, on: [4, 5, 6, 7] },
  ]),
  prod('prod-one-busy-zone', [{ ...API, on: [0, 0, 3, 3, 6, 6, 9, 9] }]),
  prod(
    'prod-zone-spread',
    [WEB, API].map((app) => ({ ...app, spreadBy: ZONE_LABEL, minAvailable: 11 })),
  ),
  prod('prod-slow-starts', [
    { ...WEB, spreadBy: ZONE_LABEL, minAvailable: 11, startSeconds: 90 },
    ...['db', 'cache', 'metrics'].map((name, node) => ({ ...DB, name, on: [node] })),
  ]),
  prod('prod-host-spread', [OVER_HOSTS]),
  prod('prod-host-spread-and-runners', [OVER_HOSTS, RUNNERS]),
  prod('prod-two-spreads', TWO_SPREADS),
  prod(
    'prod-two-spreads-honour-taints',
    TWO_SPREADS.map((app) => ({ ...app, nodeTaintsPolicy: 'Honor' })),
  ),
  prod('prod-window-all-night', [], {
    workers: group(12, 4, { schedules: [{ ...HOURS, replicas: 12, maxReplicas: 20 }, ALWAYS] }),
  }),
  prod('prod-no-room', TOO_MUCH),
  prod('prod-no-room-on-minimum', TOO_MUCH, { workers: group(12, 0, { min: 4 }) }),
  stage('stage-runner', 3, [FIRST_DB, { ...IDLE_RUNNER, on: [1] }]),
  stage('stage-runners', 6, [FIRST_DB, { ...IDLE_RUNNER, on: [1, 2] }]),
  stage('stage-runners-in-its-zone', 6, [FIRST_DB, { ...IDLE_RUNNER, on: [1, 3] }]),
  stage('stage-job', 6, [FIRST_DB, { ...JOB, on: [1], uses: 'db' }]),
  stage('stage-job-one-node-left', 3, [FIRST_DB, { ...JOB, on: [1], uses: 'db' }]),
  stage('stage-priorities-and-a-large-job', 3, [IMPORTANT, { ...JOB, on: [0], cpu: 3000 }]),
  stage('stage-priorities-and-a-large-runner', 3, [IMPORTANT, { ...IDLE_RUNNER, on: [0], cpu: 3000 }]),
  prod('prod-priorities-and-a-job', [
    { ...API, replicas: 48, cpu: 100, priority: 1000 },
    { ...JOB, on: [0] },
  ]),
  stage('stage-two-jobs', 6, [FIRST_DB, { ...JOB, on: [1, 3], uses: 'db' }]),
  stage('stage-zone-spread', 3, [OVER_ZONES]),
  stage('stage-zone-spread-and-runners', 3, [OVER_ZONES, { ...IDLE_RUNNER, on: [0, 1] }]),
  stage('stage-two-volumes', 3, [FIRST_DB, { ...DB, name: 'minio', on: [1] }]),
  stage('stage-pending-on-purpose', 3, [{ name: 'web', on: each(3), cpu: 3000 }]),
  stage('stage-placeholders', 6, [{ name: 'pause', on: each(6), cpu: 3000, priority: -1 }]),
  stage('stage-slow-workers', 6, [{ name: 'celery', on: each(6), graceSeconds: 1800, stopSeconds: 1800 }]),
  stage('stage-very-slow-workers', 6, [{ name: 'celery', on: each(6), graceSeconds: 5000, stopSeconds: 5000 }]),
  stage('stage-github-builds', 6, [
    { ...IDLE_RUNNER, name: 'listener', kind: 'AutoscalingListener', on: [5] },
    { ...IDLE_RUNNER, on: each(4), work: [10, 30] },
    { ...BUILD, on: each(4) },
  ]),
  {
    name: 'stage-gitlab-builds',
    source: MADE_UP,
    assumed: 'the manager waits for its builds when it is asked to stop',
    groups: { workers: group(4, 1) },
    apps: [
      { name: 'manager', namespace: 'ci', on: [0], graceSeconds: 3600, stopSeconds: 1800 },
      { ...BUILD, on: [1, 2], annotations: { 'job.runner.gitlab.com/id': '1' } },
    ],
  },
  stage('stage-no-memory', 3, [{ name: 'cache', on: each(3), memory: 6000 }]),
  stage('stage-service-waits-for-runner', 3, [
    { name: 'shop', on: [1], cpu: 1000 },
    { name: 'api', on: [2], cpu: 1000, priority: 1000 },
    { ...IDLE_RUNNER, on: [0], cpu: 3000 },
  ]),
  half('half-training', [
    { ...DB, on: [0, 1, 2], minAvailable: 2 },
    { ...TRAINING, on: [3] },
  ]),
  half('half-idle-workers', [
    FIRST_DB,
    { ...DB, name: 'metrics', on: [1] },
    { name: 'worker', namespace: 'ml', kind: 'RayCluster', restartPolicy: 'Never', on: [3, 4, 5] },
  ]),
  half('half-slow-quorum', [
    { ...DB, name: 'rabbit', on: [0, 1, 2], graceSeconds: 604_800, needsQuorum: true },
    { ...DB, on: [3, 4, 5] },
    { ...DB, name: 'search', on: [3, 4, 5] },
  ]),
  {
    name: 'two-groups-no-room',
    source: MADE_UP,
    groups: { one: group(3, 1), two: group(3, 1) },
    apps: ['shop', 'pay', 'search', 'mail', 'login', 'reports'].map((name, node) => ({ name, on: [node], cpu: 1500 })),
  },
];
