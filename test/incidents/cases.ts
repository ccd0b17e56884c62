import { ZONES } from '../beds/scaler-workloads.ts';
import { type App, COREDNS, type Group, group, HOURS, inGroup } from '../nights/night.ts';

/** Crosses layouts of node groups with the moments and the lengths of a shortage. */

const SCHEDULES = {
  office: HOURS,
  always: undefined,
  early: { ...HOURS, to: '17:00' },
  late: { ...HOURS, to: '22:00' },
  weekends: { ...HOURS, days: 'Mon-Sun' },
};
type Hours = keyof typeof SCHEDULES;

/** The application starts on `home`, and should keep its hours, but may run anywhere. The first name counts as the oldest. */
type Layout = Readonly<Record<string, Group>> & { readonly home: Group };

function ranged(nodes: number, hours: Hours, more: Partial<Group> = {}): Group {
  const [schedule, range] = [SCHEDULES[hours], { replicas: nodes, maxReplicas: 10 }];
  return schedule ? group(nodes, 0, { schedules: [{ ...schedule, ...range }], ...more }) : { nodes, ...range, ...more };
}

const SPOT = { capacityType: 'SPOT' } as const;
const LISTED = { listedBy: 'home' };
const home = (hours: Hours): Group => ranged(3, hours, SPOT);
const other = (hours: Hours): Group => ranged(hours === 'always' ? 1 : 0, hours);
const otherZones = (hours: Hours, more = {}): Record<string, Group> => ({
  'zone-b': ranged(1, hours, { zones: [ZONES[1]], ...more }),
  'zone-c': ranged(1, hours, { zones: [ZONES[2]], ...more }),
});

const LAYOUTS: Record<string, Layout> = {
  'older-system': { base: other('always'), home: home('office') },
  'listed-zones': { home: { ...home('office'), nodes: 1, zones: [ZONES[0]] }, ...otherZones('office', LISTED) },
};
for (const hours of ['office', 'always'] as const) {
  LAYOUTS[`one-${hours}`] = { home: home(hours) };
  LAYOUTS[`${hours}+${hours}`] = { home: home(hours), other: other(hours) };
  LAYOUTS[`zones-${hours}`] = { home: ranged(1, hours, { ...SPOT, zones: [ZONES[0]] }), ...otherZones(hours) };
  LAYOUTS[`list-${hours}`] = { home: home(hours), other: ranged(0, hours, LISTED) };
}
for (const hours of ['always', 'early', 'late', 'weekends'] as const) {
  LAYOUTS[`office+${hours}`] = { home: home('office'), other: other(hours) };
  LAYOUTS[`${hours}+office`] = { home: home(hours), other: other('office') };
}

/** Either `home` has no capacity, or no group has any in the first zone. */
export interface Shortage {
  readonly of: 'group' | 'zone';
  readonly minutes: number;
}

const SHORTAGES: readonly Shortage[] = [
  { of: 'group', minutes: 3 },
  { of: 'group', minutes: 6 },
  { of: 'group', minutes: 30 },
  { of: 'zone', minutes: 60 },
];

/** What an incident shares with its undisturbed twin. */
export interface Scene {
  readonly groups: Layout;
  readonly apps: readonly App[];
  /** Machines are needed because the groups wake, a new service starts at 14:00, or Spot then takes one back. */
  readonly moment: 'wake' | 'growth' | 'spot';
  /** True if it plays from Friday to Monday, and not from Wednesday to Thursday. */
  readonly hasWeekend: boolean;
}

export interface Incident {
  readonly name: string;
  readonly scene: Scene;
  readonly shortage: Shortage;
}

function appsOf(groups: Layout, hasVolumes: boolean): App[] {
  const on = (...nodes: number[]): number[] => nodes.map((node) => node + (groups.base?.nodes ?? 0));
  const kind = hasVolumes ? 'StatefulSet' : 'ReplicaSet';
  const system = ['base', 'other'].filter((name) => groups[name]?.nodes);
  const apps = [
    ...system.map((name) => ({ name: 'ingress', replicas: 2, cpu: 1500, ...inGroup(name) })),
    { name: 'db', kind, on: on(0) },
    { name: 'queue', kind, on: on(1) },
    { name: 'web', on: on(0, 0, 1, 1, 2, 2, 2) },
    { name: 'search', replicas: 0 },
  ];
  return [COREDNS, ...apps].map((app) => ({ cpu: 1100, memory: 256, ...app }));
}

function incidentsOf(layout: string, groups: Layout, pods: string): Incident[] {
  const moments = (['wake', 'growth', 'spot'] as const).filter((one) => one !== 'wake' || groups.home.schedules);
  return moments.flatMap((moment) => {
    const scene = { groups, apps: appsOf(groups, pods === 'volumes'), moment, hasWeekend: layout.includes('weekends') };
    return SHORTAGES.map((shortage) => ({
      name: `${layout}/${pods}/${moment}/${shortage.of}${shortage.minutes}`,
      scene,
      shortage,
    }));
  });
}

export const INCIDENTS: readonly Incident[] = Object.entries(LAYOUTS).flatMap(([layout, groups]) =>
  ['plain', 'volumes'].flatMap((pods) => incidentsOf(layout, groups, pods)),
);
