import { instanceOfNode, isCordoned } from '../../sim/eks/cluster-objects.ts';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { speedUpTicks } from '../beds/scaler-direct.ts';
import { ZONES } from '../beds/scaler-workloads.ts';
import { NightBed } from '../nights/bed.ts';
import { MADE_UP } from '../nights/cases/apps.ts';
import type { Watcher } from '../nights/play.ts';
import { kindsOfWarning } from '../nights/warnings.ts';
import { type Calendar, calendarOf } from './calendar.ts';
import type { Scene, Shortage } from './cases.ts';
import { Course, countPending, type Tick } from './course.ts';

/** What happens from outside, by its minute. */
export type Script = Map<number, () => void>;

interface Playing {
  readonly watch?: Watcher | undefined;
  /** Further minutes that get a tick. */
  readonly stops?: readonly number[];
  tick(event?: object): Promise<Tick>;
}

/** Without a shortage, this plays the twin, which has the growth but no Spot interruption. Only the twin runs the check. */
export async function playScene(scene: Scene, shortage?: Shortage, watch?: Watcher): Promise<Course> {
  const bed = await NightBed.start({ name: 'incident', source: MADE_UP, ...scene });
  try {
    speedUpTicks(bed.world);
    const course = new Course(calendarOf(scene));
    bed.advanceTo(course.calendar.start);
    if (shortage === undefined) course.warnings = kindsOfWarning(await bed.check('--json'));
    const tick = async (event?: object): Promise<Tick> => ({ outcomes: await bed.tick(event) });
    await playScript(bed, scriptOf(bed, scene, course.calendar, shortage), course, { tick, watch });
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

/** Plays until the last noon. The script acts after the tick of its minute. @throws Error if an invariant was broken */
export async function playScript(bed: NightBed, script: Script, course: Course, playing: Playing): Promise<void> {
  const { calendar } = course;
  const stops = [...script.keys(), ...calendar.edges, ...calendar.noons, ...(playing.stops ?? [])];
  const events: object[] = [];
  bed.cluster.machines.onEvent((event) => events.push(event));
  let [seen, changedAt] = ['', bed.minute];
  while (bed.minute < Math.max(...calendar.noons)) {
    const { minute } = bed;
    if (Number.isInteger(minute)) {
      const tick = await playing.tick();
      playing.watch?.(bed, tick.outcomes);
      course.countEvictions(minute, tick.outcomes);
      course.noteAlarms(minute, tick);
    }
    script.get(minute)?.();
    for (const event of events.splice(0)) course.countEvictions(minute, (await playing.tick(event)).outcomes);
    const state = fingerprintOf(bed);
    if (state !== seen || script.has(minute)) [seen, changedAt] = [state, minute];
    const stride = strideAfter(minute - changedAt, bed, calendar);
    const next = Math.min(minute + stride - (minute % stride), ...stops.filter((stop) => stop > minute));
    course.count(bed, next - minute);
    bed.advanceTo(next);
  }
  const { violations } = bed.world.outside;
  if (violations.length > 0) throw new Error(violations.join('\n'));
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
  if (quiet < 20 || bed.cluster.store.list('nodes').some(isCordoned) || hasMachineWithoutNode(bed)) return 5;
  return quiet < 60 ? 20 : 240;
}

function hasMachineWithoutNode({ cluster: { store, machines } }: NightBed): boolean {
  const withNodes = store.list('nodes').map(instanceOfNode);
  return machines.list().some(({ instance, running }) => running && !withNodes.includes(instance));
}
