import { fork } from 'node:child_process';
import { cpus } from 'node:os';
import { built } from '../../lib/installation/built.ts';
import { DEFAULT_PREFIX, tablePhysicalName } from '../../lib/store/tables.ts';
import { clock, count, type Measure, median } from '../figure.ts';
import { fitTestsAfterRoom } from './fit-tests.ts';
import type { Load, Outcome, Work } from './loads.ts';
import type { ReadTimes } from './reads.ts';

type OnProgress = (step: string) => void;
type Row = (onProgress: OnProgress) => Promise<Measure[]>;

const POOL = { nodes: 1_000, shards: 16 };
/** Gives a batch to every environment of the scheduler. */
const SMALL_SERVICES: Work = { services: 80, replicas: 2 };

interface Rate {
  readonly what: string;
  /** Runs on `POOL`, unless it names its own number of nodes. */
  readonly load: Pick<Load, 'warmUp' | 'work' | 'ends'> & Partial<Pick<Load, 'nodes'>>;
  /** The figure is the median of this many runs. Default: 1. */
  readonly runs?: number;
  readonly atLeast: number;
  readonly aim?: number;
  readonly aimWithCpu?: number;
}

const RATES: Readonly<Record<string, Rate>> = {
  backlog: {
    what: 'a backlog of ordinary plans',
    load: { warmUp: { plans: 200 }, work: { plans: 2_000 } },
    atLeast: 1_500,
  },
  'large-plans': {
    what: 'a backlog of plans with 25 placements',
    load: { warmUp: { plans: 40, size: 25 }, work: { plans: 400, size: 25 } },
    atLeast: 1_500,
  },
  steady: {
    what: 'a backlog while 1,000 tasks end each second',
    load: { warmUp: { plans: 200 }, work: { plans: 1_000 }, ends: 1_000 },
    runs: 3,
    atLeast: 1_200,
    aim: 1_500,
  },
  replicas: {
    what: '10,000 replicas of one service',
    load: { warmUp: { services: 1, replicas: 500 }, work: { services: 1, replicas: 10_000 } },
    atLeast: 2_500,
    aimWithCpu: 1_500,
  },
  services: {
    what: '500 services of 10 replicas',
    load: { warmUp: SMALL_SERVICES, work: { services: 500, replicas: 10 } },
    atLeast: 1_500,
  },
  // The nodes and the size of a job are those of https://www.hashicorp.com/c1m, which had 1,000 such jobs.
  'large-services': {
    what: '20 services of 1,000 replicas on 5,000 nodes',
    load: { nodes: 5_000, warmUp: SMALL_SERVICES, work: { services: 20, replicas: 1_000 } },
    atLeast: 3_750,
  },
};

const ROWS: Readonly<Record<string, Row>> = {
  ...Object.fromEntries(
    Object.entries(RATES).flatMap(([name, rate]): [string, Row][] => [
      [name, (onProgress) => rateOf(rate, false, onProgress)],
      [`${name}-cpu`, (onProgress) => rateOf(rate, true, onProgress)],
    ]),
  ),

  reads: (onProgress) => readTimes(500, onProgress),
  'large-reads': (onProgress) => readTimes(5_000, onProgress),

  async timeouts(onProgress) {
    const load = { ...POOL, warmUp: SMALL_SERVICES, work: { services: 80, replicas: 100 }, countsCpu: false };
    const { timedOut } = await outcomeOf(load, onProgress);
    return [count('plans that time out, 80 services of 100', timedOut, { atMost: 0 })];
  },

  async nodes(onProgress) {
    const work = { services: 1, replicas: 1_000 };
    const cpuOn = async (nodes: number): Promise<number> =>
      (await outcomeOf({ ...POOL, nodes, warmUp: work, work, countsCpu: false }, onProgress)).schedulerCpuMs;
    const ratio = (await cpuOn(5_000)) / (await cpuOn(200));
    const what = "the scheduler's CPU for 1,000 replicas on 5,000 nodes, as a multiple of 200 nodes";
    return [{ ...count(what, ratio, { atMost: 3 }), aim: 1.5 }];
  },

  /** An account names each service on its node, and a write is charged for the size of the whole item. */
  async 'full-nodes'(onProgress) {
    const nodes = 20;
    const unitsWith = async (services: number): Promise<Measure> => {
      // Placements on one node can share a write, so the measured service has one replica for each node.
      const [warmUp, work] = [
        { services, replicas: nodes },
        { services: 1, replicas: nodes },
      ];
      const { writeUnits } = await outcomeOf({ ...POOL, nodes, warmUp, work, countsCpu: false }, onProgress);
      const units = writeUnits[tablePhysicalName(DEFAULT_PREFIX, 'nodes')] ?? Number.NaN;
      return count(`write units for the account of a node, with services on it: ${services}`, units / nodes);
    };
    return [await unitsWith(1), await unitsWith(100)];
  },

  async fits() {
    const { ofPool, inAll } = await fitTestsAfterRoom();
    return [
      count('fit tests when one node of 500 gains room, for each of 50 blocked services', ofPool, { atMost: 2 }),
      count('the same, with those of the service that takes the room', inAll),
    ];
  },
};

export const SCALE_ROWS: readonly string[] = Object.keys(ROWS);

/** The speed of one pool under load, by the latency model. */
export async function scale(rows: readonly string[], onProgress: OnProgress): Promise<Measure[]> {
  onProgress(`measuring CPU time on ${cpus()[0]?.model ?? 'an unknown processor'}`);
  const figures: Measure[] = [];
  for (const [name, row] of Object.entries(ROWS)) {
    if (!rows.includes(name)) continue;
    onProgress(name);
    figures.push(...(await row(onProgress)));
  }
  return figures;
}

async function rateOf(rate: Rate, countsCpu: boolean, onProgress: OnProgress): Promise<Measure[]> {
  const { what, load, runs = 1, atLeast, aim = 3_750, aimWithCpu } = rate;
  const rates: number[] = [];
  while (rates.length < runs) {
    const { placements, seconds } = await outcomeOf({ ...POOL, ...load, countsCpu }, onProgress);
    rates.push(placements / seconds);
  }
  return [
    countsCpu
      ? { ...clock(`${what}, with CPU time`, median(rates), { unit: '/s' }), aim: aimWithCpu }
      : { ...count(`${what}, without CPU time`, median(rates), { unit: '/s', atLeast }), aim },
  ];
}

async function readTimes(nodes: number, onProgress: OnProgress): Promise<Measure[]> {
  const times = await inOwnProcess<ReadTimes[]>({ nodes }, onProgress);
  return times.flatMap(({ name, ms, readsMs }) => [
    clock(`${name} with ${nodes} nodes: CPU time`, ms, { unit: 'ms' }),
    clock('the same, for its reads alone', readsMs, { unit: 'ms' }),
  ]);
}

/** The logs of the load's functions are dropped, except for warnings and errors. */
function inOwnProcess<T>(load: object, onProgress: OnProgress): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    let answer: T | undefined;
    fork(new URL('load-process.ts', import.meta.url), [JSON.stringify({ ...load, bundles: built('functions') })], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
      .on('message', (message) => {
        if (typeof message === 'string') onProgress(`  ${message}`);
        else answer = message as T;
      })
      .on('error', reject)
      .on('close', (status) => (answer ? resolve(answer) : reject(new Error(`the load ended with status ${status}`))));
  });
}

async function outcomeOf(load: Load, onProgress: OnProgress): Promise<Outcome> {
  const outcome = await inOwnProcess<Outcome>(load, onProgress);
  const { placements, plans, seconds, schedulerCpuMs, applierCpuMs, writeUnits, throttled } = outcome;
  const units = Object.entries(writeUnits).map(([table, sum]) => `${table} ${(sum / placements).toFixed(1)}`);
  const busy = Object.entries(throttled).map(([name, requests]) => `${requests} on ${name}`);
  onProgress(
    `  ${placements} placements in ${plans} plans and ${seconds.toFixed(2)} s; ` +
      `CPU: scheduler ${Math.round(schedulerCpuMs)} ms, plan applier ${Math.round(applierCpuMs)} ms; ` +
      `write units a placement: ${units.join(', ')}; ` +
      `throttled requests: ${busy.join(', ') || 'none'}`,
  );
  return outcome;
}
