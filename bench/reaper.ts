import type { SQSClient } from '@aws-sdk/client-sqs';
import { changedSlots } from '../functions/task-reaper/records.ts';
import { sha256 } from '../lib/hash.ts';
import type { NodeId, ServiceId, TaskId } from '../lib/ids.ts';
import { type ServiceKey, slotKeyOf, type Task } from '../lib/model/task.ts';
import { REAPER, SWEEPER } from '../lib/settings/settings.ts';
import { marshall } from '../lib/store/dynamo.ts';
import { CLUSTER_KEY } from '../lib/store/keys.ts';
import { taskItem } from '../lib/store/records.ts';
import { serviceItem } from '../lib/store/services.ts';
import { slotStore } from '../lib/store/slot-store.ts';
import { sweepStore } from '../lib/store/sweep-store.ts';
import { type ReapContext, reapSlots } from '../lib/task-reaper/reap-slots.ts';
import { runPage } from '../lib/task-reaper/sweep-page.ts';
import type { EpochMs } from '../lib/time.ts';
import { CountedDatabase } from './counted-database.ts';
import { count, type Measure } from './figure.ts';
import { knownTask } from './known-task.ts';

/** The experiment of moby/swarmkit#2672: services with replicas that are all replaced several times, in two passes. */
const SERVICES = 400;
const REPLICAS = 4;
const REPLACEMENTS = 10;
const PASSES = 2;
/** Old tasks that a slot keeps. They are few, so that nearly every end leads to a delete. */
const LIMIT = 1;

/** Numbers of slots in the table. Only a few of them change. */
const SIZES = [100, 10_000, 100_000] as const;
const CHANGING = 100;
const CHANGES = 4;

export const REQUESTS_PER_END = 2;
/** Bound of the last quarter's requests, divided by those of the first quarter. */
const FLAT = 1.05;

/** One step of the experiment, in which a task of each slot ends. */
export interface ReaperPoint {
  /** Number of tasks so far. */
  readonly tasks: number;
  /** The reaper's requests, divided by the tasks that ended in this step. */
  readonly requestsPerEnd: number;
}

/** Measures the requests of reaper and sweeper per ended task, while tasks come and go and the table grows. */
export async function reaper(onPoints: (points: readonly ReaperPoint[]) => void): Promise<Measure[]> {
  const cluster = new Cluster();
  const points: ReaperPoint[] = [];
  let ended = 0;
  for (let pass = 0; pass < PASSES; pass++) {
    const services = Array.from({ length: SERVICES }, (_, at) => `svc-${pass}-${at}`);
    const places = services.flatMap((service) =>
      Array.from({ length: REPLICAS }, (_, at) => ({ service, slot: at + 1 })),
    );
    cluster.setServices(services);
    for (let run = 0; run < REPLACEMENTS; run++) {
      const requests = await cluster.replace(places, run);
      ended += places.length;
      points.push({ tasks: ended + places.length, requestsPerEnd: requests / places.length });
    }
    await cluster.remove(services, places, REPLACEMENTS);
    ended += places.length;
  }
  onPoints(points);
  const { requests } = cluster.database;
  const quarter = points.length / 4;
  const mean = (of: readonly ReaperPoint[]) => of.reduce((sum, point) => sum + point.requestsPerEnd, 0) / of.length;
  const [first, last] = [mean(points.slice(0, quarter)), mean(points.slice(-quarter))];
  const whole = `${(PASSES * SERVICES).toLocaleString('en')} services removed included`;
  return [
    bounded('requests per task that ends, first quarter', first, REQUESTS_PER_END),
    bounded('requests per task that ends, last quarter', last, REQUESTS_PER_END),
    bounded('last quarter by first', last / first, FLAT),
    bounded(`requests per task that ends, ${whole}`, cluster.database.total / ended, REQUESTS_PER_END),
    bounded('reads of more than a slot that changed', requests.get('Scan') ?? 0, 0),
    bounded('tasks left in the end', cluster.database.tasks, 0),
    ...(await bySize()),
    ...(await alone()),
  ];
}

function bounded(what: string, value: number, atMost: number): Measure {
  return count(what, value, { atMost });
}

/** Ends one task for each batch. Only the first batch finds no settings that were read a moment ago. */
async function alone(): Promise<Measure[]> {
  const cluster = new Cluster();
  const place = { service: 'lone', slot: 1 };
  cluster.setServices([place.service]);
  cluster.write(place, 0, 'failed');
  return [
    bounded(
      `requests for a lone end, the first of its service in ${REAPER.recentSeconds} s`,
      await cluster.replace([place], 1),
      REQUESTS_PER_END + 1,
    ),
    bounded('requests for a lone end after it', await cluster.replace([place], 2), REQUESTS_PER_END),
  ];
}

/** Changes the same number of slots while the table grows. */
async function bySize(): Promise<Measure[]> {
  const cluster = new Cluster();
  cluster.setServices(['sized']);
  const figures: Measure[] = [];
  let [there, run] = [0, 1];
  for (const size of SIZES) {
    for (; there < size; there++) cluster.write({ service: 'sized', slot: there }, 0, 'running');
    // The changing slots are spread over the whole table.
    const changing = Array.from({ length: CHANGING }, (_, at) => ({ service: 'sized', slot: at * (size / CHANGING) }));
    let requests = 0;
    for (let change = 0; change < CHANGES; change++) requests += await cluster.replace(changing, run++);
    const what = `requests per task that ends, ${size.toLocaleString('en')} slots`;
    figures.push(bounded(what, requests / (CHANGING * CHANGES), REQUESTS_PER_END));
  }
  return figures;
}

interface Place {
  readonly service: string;
  readonly slot: number;
}

const { pool } = knownTask(0, 1);
const NOW = Date.parse('2027-01-01T00:00:00Z') as EpochMs;

/** Slots with their tasks. Runs reaper and sweeper over them as Lambda would. */
class Cluster {
  readonly database = new CountedDatabase();
  readonly #context: ReapContext;

  constructor() {
    const { client, tables } = this.database;
    this.#context = {
      store: slotStore(client, tables, new Map()),
      clock: () => NOW,
      deadline: (NOW + 60_000) as EpochMs,
      sleep: async () => undefined,
      random: () => 0,
      settingsCache: new Map(),
    };
    this.database.putService({ serviceId: CLUSTER_KEY, historyLimit: LIMIT });
  }

  setServices(services: readonly string[], removedAt?: EpochMs): void {
    for (const service of services) {
      const serviceId = service as ServiceId;
      const spec = { pool, serviceId, mode: 'replicated', restartMaxAttempts: 0, jobIteration: 0 } as const;
      this.database.putService(serviceItem(removedAt === undefined ? spec : { ...spec, removedAt }));
    }
  }

  /** Ends a task of each slot, and answers the number of the reaper's requests. */
  async replace(places: readonly Place[], run: number): Promise<number> {
    for (const place of places) this.write(place, run, 'failed');
    return this.#reap(places, run, 'failed');
  }

  /** Removes services that have a running task in each slot. The agents end the tasks when their desired state is remove. */
  async remove(services: readonly string[], places: readonly Place[], run: number): Promise<void> {
    for (const place of places) this.write(place, run, 'running');
    this.setServices(services, NOW);
    for (const serviceId of services) await this.#sweep(serviceId as ServiceId);
    for (const place of places) this.write(place, run, 'removed');
    await this.#reap(places, run, 'removed');
  }

  write(place: Place, run: number, how: How): void {
    this.database.putTask(taskItem(taskOf(place, run, how)) as Record<string, unknown>);
  }

  /** Delivers the changes to the reaper like the event source: by lanes, in full batches. */
  async #reap(places: readonly Place[], run: number, how: How): Promise<number> {
    const before = this.database.total;
    const lanes = new Map<number, Place[]>();
    for (const place of places) {
      const lane = sha256(`${place.service}#${place.slot}`).readUInt32BE() % REAPER.parallelizationFactor;
      lanes.set(lane, [...(lanes.get(lane) ?? []), place]);
    }
    for (const lane of lanes.values()) {
      for (let at = 0; at < lane.length; at += REAPER.batchSize) {
        const records = lane.slice(at, at + REAPER.batchSize).map((place, nth) => {
          const image = marshall(taskItem(taskOf(place, run, how)));
          const { slotKey, taskId } = image;
          return { dynamodb: { Keys: { slotKey, taskId }, NewImage: image, SequenceNumber: String(at + nth) } };
        });
        const { slots } = changedSlots(records as Parameters<typeof changedSlots>[0]);
        const outcomes = await reapSlots(slots, this.#context);
        const failed = outcomes.find(({ error }) => error !== undefined);
        if (failed) throw failed.error;
      }
    }
    return this.database.total - before;
  }

  async #sweep(serviceId: ServiceId): Promise<void> {
    const { client, tables } = this.database;
    const sqs = {} as SQSClient;
    const store = this.#context.store;
    const sweeps = {
      ...sweepStore({ dynamo: client, tables, sqs, queueUrl: '' }),
      readServices: (ids: ReadonlySet<ServiceKey>) => store.readServices(ids),
      send: () => Promise.reject(new Error('a service of the experiment has only one page')),
    };
    const first = { apiVersion: 'berth/v1', kind: 'SweepPage', page: 0 } as const;
    await runPage(
      { ...first, sweepId: `sweep-${serviceId}`, reason: 'service-removed', pool, serviceId },
      { ...this.#context, slots: store, sweeps, pageTasks: SWEEPER.pageTasks, tolerant: false },
    );
  }
}

type How = 'running' | 'failed' | 'removed';
const STATES = { running: 'running', failed: 'failed', removed: 'shutdown' } as const;
const DESIRED = { running: 'running', failed: 'shutdown', removed: 'remove' } as const;

/** The task of number `run` in a slot. */
function taskOf({ service, slot }: Place, run: number, how: How): Task {
  const place = { serviceId: service as ServiceId, slot, nodeId: `node-${slot % 100}` as NodeId };
  const at = (Date.parse('2026-01-01T00:00:00Z') + run * 1_000) as EpochMs;
  return {
    ...knownTask(0, 1),
    ...place,
    taskId: `task-${run}` as TaskId,
    slotKey: slotKeyOf(pool, place),
    version: how === 'running' ? 1 : 3,
    state: STATES[how],
    desiredState: DESIRED[how],
    released: how !== 'running',
    appliedAt: at,
    stateTimes: { [STATES[how]]: at },
    desiredAt: at,
    createdAt: at,
  };
}
