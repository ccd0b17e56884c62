import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { AGENT } from '../../lib/agent/options.ts';
import { Cleanup } from '../../local/cleanup.ts';
import { type Bed, startBed } from '../bed.ts';
import { docker, startDockerd } from '../dockerd.ts';
import { clock, count, type Measure, median } from '../figure.ts';
import { localSide, modelledSide, PARALLELISM, POOL, type Service, type Side, swarmSide } from './sides.ts';
import { Stopwatch } from './stopwatch.ts';

/**
 * Berth beside Docker's Swarm mode, in turns on one dockerd. Each time runs from the start of the command until the daemon
 * tells that the last container has started.
 */

const RUNS = 5;
const REPLICAS = 20;
const KILLS = 3;
/**
 * The most that Berth may take, as a multiple of Swarm's time. A start includes about 0.9 s for the command's Node process, the
 * queues of AWS and the agent, which weighs more the faster Docker is. The rollouts are level, and their ratio varies by a tenth.
 */
const BOUNDS: Seconds = { start: 1.5, replace: 1.2, roll: 1.2 };
/** An agent has slowed to its longest pause by then. */
const AT_REST_MS = 20 * AGENT.pollMs;

const STEPS = {
  start: `start ${REPLICAS} replicas`,
  replace: 'replace a killed one',
  roll: `roll out a change, ${PARALLELISM} at a time`,
};
type Seconds = Record<keyof typeof STEPS, number>;

export async function swarm(onProgress: (step: string) => void): Promise<Measure[]> {
  const cleanup = new Cleanup();
  const stoppedLater = <T extends { stop(): Promise<unknown> }>(running: T): T => {
    cleanup.add(async () => void (await running.stop()));
    return running;
  };
  const newBed = async (): Promise<Bed> => {
    const bed = stoppedLater(await startBed(onProgress, { scheduler: true }));
    await bed.berth.registerPool({ pool: POOL, shards: 1 });
    return bed;
  };
  try {
    const loadBefore = loadavg()[0] ?? Number.NaN;
    const { command } = stoppedLater(await startDockerd());
    const course = new Course(command);
    cleanup.add(() => course.close());
    const paused = await newBed();
    const theirs = stoppedLater(await swarmSide(command));
    const ours = stoppedLater(await modelledSide(command, paused, 'awake'));
    const resting = stoppedLater(await modelledSide(command, paused, 'resting'));
    const restedAt = performance.now() + AT_REST_MS;
    const runs = { Swarm: [] as Seconds[], Berth: [] as Seconds[] };
    for (let run = 1; run <= RUNS; run++) {
      for (const name of run % 2 === 1 ? (['Swarm', 'Berth'] as const) : (['Berth', 'Swarm'] as const)) {
        const seconds = await course.run(name === 'Swarm' ? theirs : ours);
        runs[name].push(seconds);
        onProgress(
          `run ${run} of ${RUNS}: ${name} took ${Object.values(seconds)
            .map((one) => one.toFixed(2))
            .join(', ')} s`,
        );
      }
    }
    onProgress('an agent at rest');
    await sleep(Math.max(0, restedAt - performance.now()));
    const fromRest = await course.startOnly(resting);
    const running = await newBed();
    running.engine.eventSources.resume();
    onProgress('the local engine');
    const local = await course.run(stoppedLater(await localSide(command, running)));
    return [clock('load average before the first run', loadBefore), ...figuresOf({ ...runs, local, fromRest })];
  } finally {
    await cleanup.run();
  }
}

function figuresOf(runs: { Swarm: Seconds[]; Berth: Seconds[]; local: Seconds; fromRest: number }): Measure[] {
  return (Object.keys(STEPS) as (keyof Seconds)[]).flatMap((step) => {
    const medianOf = (all: readonly Seconds[]): number => median(all.map((run) => run[step]));
    const [theirs, ours] = [medianOf(runs.Swarm), medianOf(runs.Berth)];
    return [
      clock(`${STEPS[step]}: Swarm`, theirs, { unit: 's' }),
      clock(`${STEPS[step]}: Berth`, ours, { unit: 's' }),
      // Both sides have met the same machine, so a miss fails the bench.
      count(`${STEPS[step]}: Berth / Swarm`, ours / theirs, { atMost: BOUNDS[step] }),
      ...(step === 'start' ? [clock(`${STEPS[step]}: the same from an agent at rest`, runs.fromRest / theirs)] : []),
      clock(`${STEPS[step]}: the same with the local engine`, runs.local[step] / theirs),
    ];
  });
}

/** The steps that each side takes. Every run has services of its own, and leaves the daemon empty. */
class Course {
  readonly #runtime: string;
  readonly #watch: Stopwatch;
  #services = 0;

  constructor(runtime: string) {
    this.#runtime = runtime;
    this.#watch = new Stopwatch(runtime);
  }

  async run(side: Side): Promise<Seconds> {
    // This wakes an agent that has slowed down during the other side's turn.
    const [first] = await this.#start(side, 1);
    const [service, start] = await this.#start(side, REPLICAS);
    const replacements: number[] = [];
    for (const { id } of this.#watch.startsOf(service.mark).slice(0, KILLS)) {
      replacements.push(await this.#watch.time(service.mark, 1, () => docker(this.#runtime, 'kill', id)));
    }
    const changed = { ...service, mark: `${service.mark}-changed` };
    const roll = await this.#watch.time(changed.mark, REPLICAS, () => side.update(changed));
    await this.#remove(side, first, changed);
    return { start, replace: median(replacements), roll };
  }

  async startOnly(side: Side): Promise<number> {
    const [service, seconds] = await this.#start(side, REPLICAS);
    await this.#remove(side, service);
    return seconds;
  }

  close(): void {
    this.#watch.close();
  }

  async #start(side: Side, replicas: number): Promise<[Service, number]> {
    const name = `s${++this.#services}`;
    const service = { name, replicas, mark: name };
    return [service, await this.#watch.time(service.mark, replicas, () => side.create(service))];
  }

  async #remove(side: Side, ...services: readonly Service[]): Promise<void> {
    for (const service of services) await side.remove(service);
    await this.#watch.untilEmpty();
  }
}
