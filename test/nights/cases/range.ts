import { ZONE_LABEL } from '../../../sim/eks/cluster-objects.ts';
import { HOST_LABEL } from '../../../sim/eks/workload.ts';
import { type App, CRITICAL, each, GPU, type Group, group, inGroup, MARKED, type Night } from '../night.ts';
import { CRON, DB, IDLE_RUNNER, JOB, MADE_UP } from './apps.ts';

const SMALL: App = { name: 'web', replicas: 4, cpu: 100 };
const SPREADS: readonly App[] = [
  { name: 'web', on: each(8), spreadBy: HOST_LABEL, minAvailable: 7 },
  { name: 'api', on: [8, 9, 10, 11, 0, 1], spreadBy: HOST_LABEL, minAvailable: 5 },
];

function ranging(day: number, floor: number): Group {
  return group(day, floor, { maxReplicas: day });
}

/** A group with `maxReplicas` beside `replicas`. */
function range(
  name: string,
  [day, floor]: readonly [number, number],
  apps: readonly App[],
  more: Partial<Group> = {},
): Night {
  return { name: `range-${name}`, source: MADE_UP, groups: { workers: { ...ranging(day, floor), ...more } }, apps };
}

export const RANGE: readonly Night[] = [
  range('steady-load', [12, 4], [{ name: 'web', replicas: 20, cpu: 900 }]),
  range('falling-load', [12, 4], [{ name: 'web', replicas: 24, cpu: 900, load: { 35: 10 } }]),
  range('rising-load', [6, 2], [{ name: 'web', replicas: 6, cpu: 900, load: { 30: 18, 60: 6 } }]),
  range('below-the-day', [12, 4], [{ name: 'web', replicas: 12, cpu: 900 }], { maxReplicas: 8 }),
  range('memory', [4, 1], [{ name: 'cache', replicas: 8, memory: 3500 }]),
  range(
    'full-disks',
    [1, 1],
    [{ name: 'build', requests: { cpu: '500m', 'ephemeral-storage': '10Gi' }, load: { 30: 9 } }],
    { maxReplicas: 10, schedules: [] },
  ),
  {
    name: 'range-lost-gpu',
    source: MADE_UP,
    groups: { workers: group(1, 1, { maxReplicas: 4, schedules: [] }) },
    gpus: { each: 4, oneFailsAt: 10 },
    apps: [
      { name: 'serve', requests: { [GPU]: '1' } },
      { name: 'train', replicas: 0, requests: { [GPU]: '4' }, load: { 30: 1 } },
    ],
  },
  range(
    'quorum',
    [2, 1],
    [
      { name: 'etcd', kind: 'StatefulSet', volume: 'none', on: [0, 0, 0] },
      { name: 'cache', on: [1], annotations: MARKED },
    ],
  ),
  range('night-window', [6, 6], [{ name: 'web', replicas: 7, cpu: 1000 }], {
    schedules: [{ name: 'night', timezone: 'Europe/Berlin', from: '19:00', to: '07:50', replicas: 2, maxReplicas: 6 }],
  }),
  range('cron', [6, 2], [SMALL, { ...CRON, everySeconds: 300 }]),
  range('long-jobs', [4, 1], [SMALL, { ...JOB, on: [0, 1], work: [10, 90] }]),
  range(
    'priorities',
    [6, 2],
    [
      { ...SMALL, replicas: 30, priority: 1000 },
      { ...DB, on: [1, 4], priority: 1000 },
      { ...JOB, on: [0], work: [10, 90] },
    ],
  ),
  range('idle-runners', [4, 1], [SMALL, { ...IDLE_RUNNER, on: [0, 1] }]),
  range('marked-pods', [4, 1], [SMALL, { name: 'cache', on: [0, 1], annotations: MARKED }]),
  range('strict-budget', [4, 1], [SMALL, { name: 'pay', on: [0, 1], minAvailable: 2 }]),
  range('slow-workers', [4, 2], [{ name: 'celery', on: each(4), graceSeconds: 1800, stopSeconds: 1800 }]),
  range('tolerant-add-on', [4, 1], [SMALL, { name: 'typha', on: [0, 1], priority: CRITICAL, tolerates: 'all' }]),
  range('placeholders', [4, 1], [SMALL, { name: 'pause', on: each(4), cpu: 3000, priority: -1 }]),
  range(
    'two-volumes',
    [6, 1],
    [
      SMALL,
      { ...DB, on: [0] },
      { ...DB, name: 'minio', on: [1] },
      { name: 'pause', on: each(6), cpu: 3000, priority: -100 },
    ],
  ),
  range('local-volumes', [6, 1], [SMALL, { ...DB, volume: 'local', on: [0, 3] }]),
  range('anti-affinity', [4, 1], [SMALL, { name: 'pay', on: [0], avoids: 'batch' }, { name: 'batch', on: [1] }], {
    loadBalancerSeconds: 0,
  }),
  range('zone-spread', [12, 4], [{ name: 'web', on: each(12), cpu: 400, spreadBy: ZONE_LABEL, minAvailable: 11 }]),
  range('host-spreads', [12, 4], SPREADS),
  range(
    'host-spreads-honour-taints',
    [12, 4],
    SPREADS.map((app) => ({ ...app, nodeTaintsPolicy: 'Honor' })),
  ),
  range('shrink-window', [4, 1], [SMALL], {
    shrinkWindows: [{ name: 'late', timezone: 'Europe/Berlin', from: '19:30', to: '23:00' }],
  }),
  {
    name: 'range-two-groups',
    source: MADE_UP,
    groups: { one: ranging(4, 1), two: ranging(4, 1) },
    apps: [{ name: 'web', on: each(8), cpu: 1100 }],
  },
  {
    name: 'range-beside-sleeping-group',
    source: MADE_UP,
    groups: { workers: ranging(6, 2), dev: group(2, 0) },
    apps: [
      { name: 'web', replicas: 6, cpu: 900, load: { 60: 18 }, ...inGroup('workers') },
      { ...JOB, ...inGroup('dev') },
    ],
  },
];
