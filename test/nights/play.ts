import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { isCordoned } from '../../sim/eks/cluster-objects.ts';
import { NightBed } from './bed.ts';
import { Harm } from './harm.ts';
import type { Night } from './night.ts';
import { kindsOfWarning } from './warnings.ts';

/** The minutes of 07:50, when the morning's machines are ordered, and of 08:00. */
export const WAKES = 770;
const OPENS = 780;
/** Minimal monitoring fires its alarm after so many minutes. */
const ALARM_MINUTES = 5;

export interface Played {
  /** The machines by day, the fewest of the night, and the fewest that the groups allow. */
  readonly machines: Readonly<Record<'day' | 'night' | 'floor', number>>;
  /** When it first had the fewest. */
  readonly minutes: number;
  readonly machineMinutes: number;
  readonly evictions: number;
  readonly harm: readonly string[];
  readonly alarms: readonly string[];
  readonly warnings: readonly string[];
}

export type Watcher = (bed: NightBed, outcomes: readonly ObjectOutcome[]) => void;

/** @param watch is called after each tick */
export async function play(night: Night, watch?: Watcher): Promise<Played> {
  const bed = await NightBed.start(night);
  try {
    return await playOn(bed, watch);
  } finally {
    await bed.world.close();
  }
}

export async function playOn(bed: NightBed, watch?: Watcher): Promise<Played> {
  const harm = new Harm(bed);
  if (harm.unready().length > 0) throw new Error(`these do not run by day: ${harm.unready().join(', ')}`);
  await bed.tick();
  const warnings = kindsOfWarning(await bed.check('--json'));
  const floor = Object.values(bed.groups).reduce((sum, { replicas, min = 0 }) => sum + Math.max(replicas, min), 0);
  const machines = { day: bed.machines(), night: bed.machines(), floor };
  const totals = { minutes: 0, machineMinutes: 0, evictions: 0 };
  const degraded = new Map<string, number>();
  const pace = new Pace(bed);
  bed.advanceTo(0);
  while (bed.minute <= WAKES || (bed.minute < OPENS && harm.unready().length > 0)) {
    if (bed.minute === WAKES) harm.checkZones();
    const outcomes = await bed.tick();
    watch?.(bed, outcomes);
    const minutes = pace.minutesToNextTick(outcomes);
    if (bed.machines() < machines.night) [machines.night, totals.minutes] = [bed.machines(), bed.minute];
    if (bed.minute < WAKES) totals.machineMinutes += bed.machines() * minutes;
    const actions = outcomes.flatMap(({ report }) => report.actions);
    totals.evictions += actions.filter(({ kind }) => kind === 'pod-evicted').length;
    // MachinesEnding fires no alarm.
    for (const reason of new Set(outcomes.flatMap(({ status }) => status.degraded ?? [])))
      if (reason !== 'MachinesEnding') degraded.set(reason, (degraded.get(reason) ?? 0) + minutes);
    for (const part of [0.5, minutes - 0.5]) {
      harm.count(part);
      bed.advanceTo(bed.minute + part);
    }
  }
  const alarms = [...degraded].map(([reason, minutes]) => (minutes < ALARM_MINUTES ? `${reason} (briefly)` : reason));
  return { machines, ...totals, harm: harm.list(), alarms: alarms.sort(), warnings };
}

/** Ticks take most of the time, so they get rarer while the cluster does not change. */
class Pace {
  readonly #bed: NightBed;
  #seen = '';
  #changedAt = 0;

  constructor(bed: NightBed) {
    this.#bed = bed;
  }

  minutesToNextTick(outcomes: readonly ObjectOutcome[]): number {
    const { minute, cluster, apps, world, aws = {} } = this.#bed;
    const nodes = cluster.store.list('nodes');
    const periodic = apps.filter(({ everySeconds }) => everySeconds).map(({ name }) => name);
    const pods = cluster.store.list('pods').filter(({ metadata }) => !periodic.includes(metadata.labels?.app ?? ''));
    const seen = [this.#bed.machines(), ...[...nodes, ...pods].map(({ metadata }) => metadata.resourceVersion)].join();
    if (seen !== this.#seen || minute >= WAKES || minute in aws) [this.#seen, this.#changedAt] = [seen, minute];
    const quiet = minute - this.#changedAt;
    // The waits of a drain end within a quarter of an hour, or after half an hour or an hour.
    const mayEndSoon = nodes.some(isCordoned) && (quiet < 12 || (minute < 95 && minute % 30 < 4));
    if (quiet < 3 || mayEndSoon) return 1;
    const stride = nodes.length === 0 ? WAKES : quiet < 65 ? 5 : 120;
    const events = [
      stride - (minute % stride),
      WAKES - minute,
      ...Object.keys(aws).map((at) => Number(at) - minute),
      ...outcomes.map(({ status }) => ((status.nextTransition?.at ?? 0) - world.now) / 60_000),
      ...apps.flatMap(({ work, load = {} }) => [work?.[1], ...Object.keys(load)]).map((at) => Number(at) - minute),
    ];
    return Math.min(...events.filter((minutes) => minutes > 0));
  }
}
