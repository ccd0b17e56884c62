import { CONTROLLER, IN_POOL } from '../../beds/scaler-karpenter.ts';
import { ZONES } from '../../beds/scaler-workloads.ts';
import { type App, each, type Group, group, HOURS, inGroup } from '../../nights/night.ts';
import { minuteOf } from '../calendar.ts';
import { ROTATE } from './causes.ts';
import type { Job } from './jobs.ts';
import type { OutageScene } from './play.ts';

/** The clusters that outages hit, with their load and their Jobs. */

export const [MONDAY, TUESDAY, WEDNESDAY] = [0, 1, 2];

export interface Layout extends Omit<OutageScene, 'calendar'> {
  readonly servesAllDay?: boolean;
}

function office(nodes: number, more: Partial<Group> = {}): Group {
  return group(nodes, 0, { schedules: [{ ...HOURS, replicas: nodes, maxReplicas: 10 }], ...more });
}

function production(nodes: number): Group {
  return { nodes, replicas: 2, maxReplicas: 12, schedules: [{ ...HOURS, replicas: nodes, maxReplicas: 12 }] };
}

const PEAK = { [minuteOf(TUESDAY, '12:00')]: 14, [minuteOf(TUESDAY, '17:00')]: 7 };
/** A group that never sleeps does not start afresh, so a second peak shows whether it can still grow. */
const DAY_AND_NIGHT = {
  [minuteOf(MONDAY, '19:00')]: 3,
  [minuteOf(TUESDAY, '08:00')]: 7,
  ...PEAK,
  [minuteOf(TUESDAY, '19:00')]: 3,
  [minuteOf(WEDNESDAY, '08:00')]: 7,
  [minuteOf(WEDNESDAY, '11:00')]: 14,
};

/** Three such pods fit on a node. */
const SIZE = { cpu: 1100, memory: 256 };
const WEB: App = { ...SIZE, name: 'web', replicas: 7, on: [0, 0, 1, 1, 2, 2, 2], minAvailable: 2, load: PEAK };
const DB: App = { ...SIZE, name: 'db', kind: 'StatefulSet', on: [0] };
const QUEUE: App = { ...SIZE, name: 'queue', kind: 'StatefulSet', on: [1] };
const APPS = [DB, QUEUE, WEB];

const JOBS: readonly Job[] = [
  { name: 'import', from: minuteOf(TUESDAY, '11:50'), minutes: 50 },
  { name: 'report', from: minuteOf(TUESDAY, '18:50'), minutes: 35 },
];

/** An exact size in three zones, with a database on each node. All pods need 90 seconds to start. */
function databases(nodes: number, cpu: number): Layout {
  const apps = [
    ...each(nodes).map((at) => ({ ...DB, name: `db-${at}`, on: [at], cpu })),
    { name: 'web', on: each(nodes) },
  ];
  return {
    groups: { workers: { nodes, replicas: nodes, rotate: { annotation: ROTATE }, replaceNotReady: true } },
    apps: apps.map((app) => ({ ...app, startSeconds: 90 })),
    servesAllDay: true,
  };
}

export const LAYOUTS = {
  plain: { groups: { workers: office(3) }, apps: [WEB] },
  data: { groups: { workers: office(3) }, apps: APPS, jobs: JOBS },
  production: {
    groups: { workers: production(4) },
    apps: [DB, QUEUE, { ...WEB, load: DAY_AND_NIGHT }],
    jobs: JOBS,
    servesAllDay: true,
  },
  /** Six services of three replicas have no disruption budget that would stop the evening's steps. */
  services: {
    groups: { workers: production(6) },
    apps: each(6).map((first) => ({
      name: `service-${first}`,
      cpu: 500,
      on: each(3).map((next) => (first + next) % 6),
    })),
    servesAllDay: true,
  },
  system: {
    groups: { apps: office(3), system: { nodes: 2, replicas: 2 } },
    apps: [
      ...APPS.map((app) => ({ ...app, ...inGroup('apps') })),
      { ...SIZE, name: 'ingress', replicas: 2, ...inGroup('system') },
    ],
    jobs: JOBS.map((job) => ({ ...job, ...inGroup('apps') })),
  },
  spot: { groups: { first: office(3, { capacityType: 'SPOT' }), second: office(0) }, apps: APPS, jobs: JOBS },
  zones: {
    groups: {
      a: office(1, { zones: [ZONES[0]] }),
      b: office(1, { zones: [ZONES[1]] }),
      c: office(1, { zones: [ZONES[2]] }),
    },
    apps: APPS,
    jobs: JOBS,
  },
  databases: databases(3, 1100),
  /** No node has room for a second database. */
  'full-databases': databases(6, 2200),
  /** It shrinks from six nodes to exactly three each evening. */
  'shrinking-databases': { ...databases(3, 1100), groups: { workers: group(6, 3) } },
  /** The only controller runs in the first zone. The NodePool's nodes have no zone, so `silent-zone` spares them. */
  karpenter: {
    groups: { system: group(2, 0) },
    hasNodePool: true,
    apps: [
      { ...CONTROLLER, namespace: 'kube-system', on: [0], ...inGroup('system') },
      ...[WEB, DB].map((app) => ({ ...app, on: [], nodeSelector: IN_POOL })),
    ],
    jobs: JOBS.map((job) => ({ ...job, nodeSelector: IN_POOL })),
  },
} satisfies Record<string, Layout>;
