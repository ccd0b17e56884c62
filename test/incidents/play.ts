import { isCordoned } from '../../sim/eks/cluster-objects.ts';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { speedUpTicks } from '../beds/scaler-direct.ts';
import { ZONES } from '../beds/scaler-workloads.ts';
import { NightBed } from '../nights/bed.ts';
import { MADE_UP } from '../nights/cases/apps.ts';
import type { Watcher } from '../nights/play.ts';
import { kindsOfWarning } from '../nights/warnings.ts';
import { type Calendar, calendarOf } from './calendar.ts';
import type { Scene, Shortage } from './cases.ts';
import { Course, countPending } from './course.ts';

/** What happens from outside, by its minute. */
type Script = Map<number, () => void>;

/** Without a shortage, this plays the twin, which has the growth but no Spot interruption. Only the twin runs the check. */
export async function playScene(scene: Scene, shortage?: Shortage, watch?: Watcher): Promise<Course> {
  const bed = await NightBed.start({ name: 'incident', source: MADE_UP, ...scene });
  try {
    speedUpTicks(bed.world);
    const course = new Course(calendarOf(scene));
    bed.advanceTo(course.calendar.start);
    if (shortage === undefined) course.warnings = kindsOfWarning(await bed.check('--json'));
    await playScript(bed, scriptOf(bed, scene, course.calendar, shortage), course, watch);
    const { violations } = bed.world.outside;
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return course;
  } finally {
    await bed.world.close();
  }
}

function scriptOf(
  { world, cluster, workloads }: NightBed,
  scene: Scene,
  { moment }: Calendar,
  shortage?: Shortage,
): Script {
  const { groups } = world.outside;
  const home = cluster.nodegroups.get('home')?.group as ScalingGroup;
  const script: Script = new Map();
  if (scene.moment === 'growth')
    script.set(moment, () => workloads.apply({ ...workloads.named('search'), replicas: 5 }));
  if (shortage === undefined) return script;
  if (scene.moment === 'spot')
    script.set(moment, () => cluster.machines.interrupt([...home.instances.keys()][0] ?? ''));
  const setShortZones = (zones: readonly string[]): void => {
    for (const group of shortage.of === 'group' ? [home] : groups.list()) {
      group.shortZones = zones;
      groups.converge(group);
    }
  };
  script.set(moment - 1, () => setShortZones(shortage.of === 'group' ? ZONES : [ZONES[0]]));
  return script.set(moment + shortage.minutes, () => setShortZones([]));
}

async function playScript(bed: NightBed, script: Script, course: Course, watch?: Watcher): Promise<void> {
  const { calendar } = course;
  const stops = [...script.keys(), ...calendar.edges, ...calendar.noons];
  const events: object[] = [];
  bed.cluster.machines.onEvent((event) => events.push(event));
  let [seen, changedAt] = ['', bed.minute];
  while (bed.minute < Math.max(...calendar.noons)) {
    const { minute } = bed;
    if (Number.isInteger(minute)) {
      const outcomes = await bed.tick();
      watch?.(bed, outcomes);
      course.countEvictions(minute, outcomes);
      course.noteAlarms(minute, outcomes);
    }
    script.get(minute)?.();
    for (const event of events.splice(0)) course.countEvictions(minute, await bed.tick(event));
    const state = fingerprintOf(bed);
    if (state !== seen || script.has(minute)) [seen, changedAt] = [state, minute];
    const stride = strideAfter(minute - changedAt, bed, calendar);
    const next = Math.min(minute + stride - (minute % stride), ...stops.filter((stop) => stop > minute));
    course.count(bed, next - minute);
    bed.advanceTo(next);
  }
}

function fingerprintOf({ cluster: { store }, world }: NightBed): string {
  const sizes = world.outside.groups.list().flatMap(({ desired, instances }) => [desired, instances.size]);
  return [
    ...sizes,
    ...[...store.list('nodes'), ...store.list('pods')].map(({ metadata }) => metadata.resourceVersion),
  ].join();
}

/** Ticks take most of the time, so they get rarer once the cluster has not changed for `quiet` minutes. */
function strideAfter(quiet: number, bed: NightBed, { isOpen }: Calendar): number {
  const podsWait = (isOpen(bed.minute) || isOpen(bed.minute + 10)) && countPending(bed) > 0;
  if (quiet < (podsWait ? 26 : 2)) return 0.5;
  if (quiet < 20 || bed.cluster.store.list('nodes').some(isCordoned)) return 5;
  return quiet < 60 ? 20 : 240;
}
