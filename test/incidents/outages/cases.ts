import { minuteOf, officeCalendar } from '../calendar.ts';
import { CAUSES, type Cause, POLICY } from './causes.ts';
import { LAYOUTS, type Layout, MONDAY, TUESDAY, WEDNESDAY } from './layouts.ts';
import type { Outage, OutageScene } from './play.ts';

/** When a scene starts, and when its outage does. */
const MOMENTS = {
  wake: [minuteOf(MONDAY, '18:59'), minuteOf(TUESDAY, '07:49')],
  peak: [minuteOf(TUESDAY, '11:45'), minuteOf(TUESDAY, '11:59')],
  closing: [minuteOf(TUESDAY, '18:45'), minuteOf(TUESDAY, '18:55')],
  drain: [minuteOf(TUESDAY, '18:45'), minuteOf(TUESDAY, '19:01')],
} as const;

type Moment = keyof typeof MOMENTS;
type LayoutName = keyof typeof LAYOUTS;
type Choice = readonly [layout: LayoutName, moment: Moment, causes: readonly Cause[], minutes: readonly number[]];

const REPLACEMENTS: Cause[] = ['maintenance', 'rotation', 'not-ready'];
/** These matter only where a volume needs every zone. */
const ZONE_LOSSES: Cause[] = [...REPLACEMENTS, 'zone-shortage', 'disk-pressure', 'jobs-in-one-zone'];
const ALL = (Object.keys(CAUSES) as Cause[]).filter((cause) => !ZONE_LOSSES.includes(cause));
const JOINS: Cause[] = ['join-late', 'join-never'];
const SILENCES: Cause[] = ['silent-zone', 'silent-nodes'];
const REFUSALS: Cause[] = ['webhook', 'refused-pods'];
const SERVICES: Cause[] = ['api-server', 'auto-scaling', 'dynamodb', 'ledger-writes', 'function'];
/** From the evening until an hour after the wake. */
const OVERNIGHT = 840;

/** All combinations would take hours. One layout meets every outage, and the others meet those that they make harder. */
const CHOICES: readonly Choice[] = [
  ['data', 'wake', ALL, [30]],
  ['data', 'peak', ALL, [30]],
  ['data', 'peak', SILENCES, [4]],
  ['data', 'drain', [...SILENCES, ...SERVICES], [4, 30]],
  ['data', 'drain', [...JOINS, ...REFUSALS, 'quota', 'function'], [OVERNIGHT]],
  ['plain', 'wake', ['join-never'], [15, 180]],
  ['plain', 'wake', ['join-late'], [4, 45, 180]],
  ['plain', 'wake', [...REFUSALS, 'quota', 'api-server', 'auto-scaling'], [4]],
  ['plain', 'peak', ['join-never'], [4]],
  ['plain', 'drain', SILENCES, [4]],
  ['production', 'wake', ['join-never', 'quota'], [30]],
  ['production', 'peak', [...JOINS, ...REFUSALS, 'silent-zone'], [180]],
  ['production', 'drain', [...SILENCES, ...REFUSALS], [4, 180]],
  ['production', 'drain', ['api-server', 'ledger-writes'], [30]],
  ['services', 'closing', REFUSALS, [60, OVERNIGHT]],
  ['services', 'drain', REFUSALS, [4, 60]],
  ['services', 'drain', SILENCES, [4]],
  ['system', 'wake', ['join-never', 'webhook'], [30]],
  ['system', 'peak', ['silent-zone', 'quota'], [30]],
  ['system', 'drain', SILENCES, [4, 30]],
  ['spot', 'wake', [...JOINS, 'quota'], [30]],
  ['spot', 'peak', ['join-never', 'auto-scaling'], [30]],
  ['spot', 'drain', SILENCES, [4]],
  ['zones', 'wake', ['join-never', 'silent-zone', 'quota'], [30]],
  ['zones', 'peak', ['join-never', 'silent-zone'], [180]],
  ['zones', 'drain', SILENCES, [4]],
  ['karpenter', 'wake', [...JOINS, 'dynamodb'], [30]],
  ['karpenter', 'peak', ['join-never', 'silent-zone', 'quota'], [30]],
  ['karpenter', 'drain', SILENCES, [4, 30]],
  ['karpenter', 'drain', ['api-server', 'webhook'], [30]],
  ['databases', 'peak', REPLACEMENTS, [90]],
  ['databases', 'peak', ['disk-pressure'], [6]],
  ['databases', 'peak', ['zone-shortage'], [180]],
  ['full-databases', 'peak', REPLACEMENTS, [180]],
  ['shrinking-databases', 'closing', ['jobs-in-one-zone'], [30]],
];

export interface OutageCase {
  readonly name: string;
  readonly scene: OutageScene;
  readonly outage: Outage;
}

function sceneOf({ servesAllDay, apps, ...layout }: Layout, moment: Moment, cause: Cause): OutageScene {
  const [start, begins] = MOMENTS[moment];
  const calendar = officeCalendar(start, begins, WEDNESDAY, servesAllDay);
  return { ...layout, apps: cause === 'webhook' ? [...apps, POLICY] : apps, calendar };
}

export const OUTAGES: readonly OutageCase[] = CHOICES.flatMap(([layout, moment, causes, lengths]) =>
  causes.flatMap((cause) =>
    lengths.map((minutes) => ({
      name: `outage/${layout}/${moment}/${cause}/${minutes}`,
      scene: sceneOf(LAYOUTS[layout], moment, cause),
      outage: { cause, minutes },
    })),
  ),
);
