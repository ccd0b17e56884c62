import { uniformInt } from 'pure-rand/distribution/uniformInt';
import { mersenne } from 'pure-rand/generator/mersenne';
import type { ObjectOutcome } from '../lib/node-scaler/report/accept.ts';
import type { NightBed } from '../test/nights/bed.ts';
import { type App, each, group } from '../test/nights/night.ts';
import { play, WAKES } from '../test/nights/play.ts';
import { count, type Measure } from './figure.ts';

const NIGHTS = 10;
const [DAY_NODES, FLOOR, NODE_CPU] = [12, 4, 3920];
const LOAD_STEP_MINUTES = 10;

/** Plays random nights with a falling load, with `maxReplicas` and at a fixed size. */
export async function shrinking(onProgress: (step: string) => void): Promise<Measure[]> {
  const figures: Measure[] = [];
  for (const maxReplicas of [DAY_NODES, undefined]) {
    const setting = maxReplicas ? 'with maxReplicas' : 'at a fixed size';
    const all = { outage: 0, moves: 0, machineMinutes: 0, lowerBound: 0, alarmed: 0 };
    for (let seed = 1; seed <= NIGHTS; seed++) {
      onProgress(`shrinking: night ${seed} of ${NIGHTS} ${setting}`);
      const [apps, seen] = [randomApps(seed), new Disruptions()];
      const groups = { workers: group(DAY_NODES, FLOOR, { maxReplicas }) };
      const played = await play({ name: 'random', source: `seed ${seed}`, groups, apps }, seen.afterTick);
      all.outage = Math.max(all.outage, seen.longestOutage);
      all.moves = Math.max(all.moves, seen.mostMoves);
      all.machineMinutes += played.machineMinutes;
      all.lowerBound += lowerBoundOf(apps);
      all.alarmed += Number(played.alarms.length > 0);
    }
    const bound = (atMost: number): { atMost?: number } => (maxReplicas ? { atMost } : {});
    figures.push(
      count(`longest outage ${setting}`, all.outage, { unit: 'min', ...bound(3) }),
      count(`most moves of a pod ${setting}`, all.moves, bound(3)),
      count(`machine minutes ${setting}, against the lower bound`, all.machineMinutes / all.lowerBound, {
        unit: 'times',
        ...bound(1.2),
      }),
      count(`nights with an alarm ${setting}`, all.alarmed, bound(0)),
    );
  }
  return figures;
}

/** Three databases, five single replicas, and five services whose load falls to a fifth within three to six hours. */
function randomApps(seed: number): App[] {
  const random = mersenne(seed);
  const pick = <T>(...all: T[]): T => all[uniformInt(random, 0, all.length - 1)] as T;
  const singles: App[] = [
    ...each(3).map((at) => ({
      name: `db${at}`,
      kind: 'StatefulSet',
      cpu: pick(500, 1000, 1500),
      on: [3 * at + pick(0, 1, 2)],
      minAvailable: at === 0 ? pick(undefined, 1) : undefined,
    })),
    ...each(5).map((at) => ({ name: `single${at}`, cpu: pick(100, 250, 500, 1000) })),
  ];
  const cpuOfEach = ((DAY_NODES * NODE_CPU * uniformInt(random, 55, 74)) / 100 - cpuAt(singles, 0)) / 5;
  const steps = (60 * uniformInt(random, 3, 6)) / LOAD_STEP_MINUTES;
  const services = each(5).map((at): App => {
    const cpu = pick(250, 500, 700, 1000);
    const replicasAt = (step: number): number =>
      Math.max(2, Math.round((cpuOfEach / cpu) * (1 - (0.8 * step) / steps)));
    const load = Object.fromEntries(each(steps + 1).map((step) => [step * LOAD_STEP_MINUTES, replicasAt(step)]));
    return {
      name: `web${at}`,
      cpu,
      replicas: replicasAt(0),
      load,
      minAvailable: pick(undefined, replicasAt(steps) - 1),
    };
  });
  return [...singles, ...services].sort((a, b) => (b.cpu ?? 0) - (a.cpu ?? 0));
}

function cpuAt(apps: readonly App[], minute: number): number {
  const replicasOf = ({ load = {} }: App): number =>
    Object.entries(load).findLast(([at]) => Number(at) <= minute)?.[1] ?? 1;
  return apps.reduce((sum, app) => sum + (app.cpu ?? 0) * replicasOf(app), 0);
}

/** The machine minutes if every node were full, and pods moved in no time. */
function lowerBoundOf(apps: readonly App[]): number {
  return each(WAKES).reduce((sum, minute) => sum + Math.max(FLOOR, Math.ceil(cpuAt(apps, minute) / NODE_CPU)), 0);
}

/** Follows each evicted pod to its successor, and times outages from tick to tick. */
class Disruptions {
  longestOutage = 0;
  mostMoves = 0;
  readonly #downSince = new Map<string, number>();
  /** By the uid of a pod, how often its predecessors were evicted. */
  readonly #moves = new Map<string, number>();
  /** By application, those numbers for the successors that are still to come. */
  readonly #inherited = new Map<string, number[]>();

  readonly afterTick = ({ apps, workloads, minute }: NightBed, outcomes: readonly ObjectOutcome[]): void => {
    const actions = outcomes.flatMap(({ report }) => report.actions);
    const evicted = actions.flatMap((one) => (one.kind === 'pod-evicted' ? one.name : []));
    for (const { name } of apps) {
      const since = this.#downSince.get(name) ?? minute;
      this.longestOutage = Math.max(this.longestOutage, minute - since);
      if (workloads.available(workloads.named(name)) === 0) this.#downSince.set(name, since);
      else this.#downSince.delete(name);
      const pods = workloads.podsOf(workloads.named(name)).map(({ metadata }) => metadata);
      const inherited = this.#inherited.get(name) ?? [];
      for (const { uid } of pods) if (!this.#moves.has(uid)) this.#moves.set(uid, inherited.pop() ?? 0);
      const moves = pods.filter((pod) => evicted.includes(pod.name)).map(({ uid }) => (this.#moves.get(uid) ?? 0) + 1);
      this.#inherited.set(name, [...inherited, ...moves]);
      this.mostMoves = Math.max(this.mostMoves, ...moves);
    }
  };
}
