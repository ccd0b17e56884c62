import { ulid } from 'ulid';
import { nodeNames } from '../demo/run/load.ts';
import { schedulerStores } from '../functions/scheduler/store.ts';
import type { PlanInput, PlanResult, Task, TaskReportInput } from '../lib/client/index.ts';
import type { PoolName, ServiceId } from '../lib/ids.ts';
import { driverLabel } from '../lib/model/template.ts';
import { evaluate } from '../lib/scheduler/evaluate.ts';
import type { Evaluation, SchedulerStore } from '../lib/scheduler/ports.ts';
import { SCHEDULER } from '../lib/settings/scheduler.ts';
import { reporterContext } from '../lib/store/report-store.ts';
import type { EpochMs } from '../lib/time.ts';
import { VirtualApplier } from './applier.ts';
import { type Bed, startBed } from './bed.ts';
import { count, type Measure } from './figure.ts';
import { invokeReporter, reportsOn } from './reporter.ts';
import { HAND_OVER_MS, ROUND_TRIP_MS, TRIGGER_MS, type VirtualTime } from './virtual-time.ts';

const NODES = 200;
const WEB = 'web' as ServiceId;
/** Messages of one batch of the plan queue. */
const BATCH = 10;

/** The scheduler's requests and plans, and the time that it takes with the latencies of AWS. */
export async function services(onProgress: (step: string) => void): Promise<Measure[]> {
  const bed = await startBed(onProgress, { scheduler: true });
  try {
    const figures: Measure[] = [];
    let first: Cost | undefined;
    for (const replicas of [10, 1_000, 10_000]) {
      const title = replicas.toLocaleString('en');
      onProgress(`${title} replicas`);
      const scheduler = await poolWith(bed, replicas);
      const created = await scheduler.run({});
      if (created.placements !== replicas) throw new Error(`${created.placements} of ${replicas} replicas were placed`);
      if (replicas === 1_000) {
        figures.push(
          count(`creating ${title} replicas: requests`, created.requests, { atMost: 60 }),
          count(`creating ${title} replicas on ${NODES} nodes takes`, created.seconds, { unit: 's', atMost: 3 }),
        );
      }
      await scheduler.report('running');
      await scheduler.run({ slots: ['web#1'] });
      const right = await scheduler.run({ slots: ['web#1'] });
      await scheduler.report('failed');
      const restart = await scheduler.run({ slots: ['web#1'] });
      if (restart.placements !== 1) throw new Error(`a restart placed ${restart.placements} tasks`);
      first ??= restart;
      figures.push(
        count(`a right slot of ${title}: requests`, right.requests, { atMost: 4 }),
        count(`a right slot of ${title}: writes`, right.writes, { atMost: 0 }),
        count(`one restart of ${title}: requests`, restart.requests, { atMost: Math.min(8, first.requests) }),
        count(`one restart of ${title}: writes`, restart.writes, { atMost: 2 }),
        count(`one restart of ${title}: plans`, restart.plans, { atMost: 1 }),
      );
    }
    return figures;
  } finally {
    await bed.stop();
  }
}

async function poolWith(bed: Bed, replicas: number): Promise<VirtualScheduler> {
  const pool = `services${replicas}` as PoolName;
  await bed.berth.registerPool({ pool });
  const labels = { [driverLabel('container')]: 'true' };
  await bed.berth.registerNodes(
    nodeNames(NODES).map((nodeId) => ({ pool, nodeId, labels, capacity: { cpu: 64_000 } })),
  );
  await bed.berth.apply(pool, [{ serviceId: WEB, replicas, template: { image: 'web', reservations: { cpu: 100 } } }]);
  return new VirtualScheduler(bed, pool);
}

interface Cost {
  readonly requests: number;
  readonly writes: number;
  readonly plans: number;
  readonly placements: number;
  readonly seconds: number;
}

/** The scheduler with its real store, and the plan applier, in this process and on one virtual clock. Timers never ring. */
class VirtualScheduler {
  readonly #bed: Bed;
  readonly #pool: PoolName;
  readonly #applier: VirtualApplier;
  readonly #time: VirtualTime;
  readonly #store: SchedulerStore;
  readonly #startedAt = Date.now();
  readonly #evaluations: Evaluation[] = [];
  readonly #waiting: { readonly plan: PlanInput; readonly resolve: (result: PlanResult | undefined) => void }[] = [];
  #applying: Promise<void> = Promise.resolve();
  #operations: string[] = [];
  #results: PlanResult[] = [];

  constructor(bed: Bed, pool: PoolName) {
    this.#bed = bed;
    this.#pool = pool;
    this.#applier = new VirtualApplier(bed);
    this.#time = this.#applier.time;
    const delayed = this.#time.delayed(bed.connection.dynamo);
    const send = (command: object): Promise<unknown> => {
      this.#operations.push(command.constructor.name);
      return delayed.send(command as never);
    };
    const dynamo = { send } as typeof delayed;
    this.#store = {
      ...schedulerStores({ ...bed.connection, dynamo, clock: this.#clock, systemClock: this.#clock })(),
      submit: (plan) => this.#submit(plan),
      send: async (evaluation, delaySeconds = 0) => {
        await this.#time.sleep(HAND_OVER_MS / 2);
        if (delaySeconds === 0) this.#evaluations.push(evaluation);
      },
    };
  }

  readonly #clock = (): EpochMs => Math.round(this.#startedAt + this.#time.now) as EpochMs;

  /** Runs an evaluation of the service, and all that it sends at once. */
  async run(where: Partial<Evaluation>): Promise<Cost> {
    [this.#operations, this.#results] = [[], []];
    const begin = this.#time.now;
    await this.#time.sleep(TRIGGER_MS);
    this.#evaluations.push({ pool: this.#pool, serviceId: WEB, ...where });
    for (let next = this.#evaluations.shift(); next; next = this.#evaluations.shift()) {
      await this.#time.sleep(HAND_OVER_MS);
      const deadline = (this.#clock() + SCHEDULER.timeoutSeconds * 1000 - SCHEDULER.reserveMs) as EpochMs;
      const edges = { clock: this.#clock, random: Math.random, newId: () => ulid(), log: () => undefined };
      await evaluate(next, { store: this.#store, deadline, ...edges });
    }
    return {
      requests: this.#operations.length,
      writes: this.#operations.filter((name) => /Put|Write|Update|Delete/.test(name)).length,
      plans: this.#results.length,
      placements: this.#results.reduce((sum, { committed }) => sum + committed.placements, 0),
      seconds: (this.#time.now - begin) / 1000,
    };
  }

  /** Has the agent of the first slot report a state of its task. */
  async report(state: TaskReportInput['state']): Promise<void> {
    const [task] = (await this.#store.readSlots(this.#pool, ['web#1'])).get('web#1') as readonly Task[];
    if (!task) throw new Error('the first slot has no task');
    const { connection, engine } = this.#bed;
    const context = reporterContext({ dynamo: connection.dynamo, tables: engine.tables }, this.#clock);
    await invokeReporter([reportsOn(this.#pool, [{ ...task, desiredState: undefined }], state)], context);
  }

  /** Plans that are sent together wait in the queue, a plan a message, and are applied in batches. */
  #submit(plan: PlanInput): Promise<PlanResult | undefined> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ plan, resolve });
      this.#applying = this.#applying.then(() => this.#applyWaiting()).catch(reject);
    });
  }

  async #applyWaiting(): Promise<void> {
    if (this.#waiting.length === 0) return;
    await this.#time.sleep(ROUND_TRIP_MS);
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, BATCH);
      const results = await this.#applier.invoke(batch.map(({ plan }) => plan));
      this.#results.push(...results);
      for (const [at, { resolve }] of batch.entries()) resolve(results[at]);
    }
  }
}
