import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { groupBy } from '../lib/group-by.ts';
import { SCALER as SETTINGS } from '../lib/settings/settings.ts';
import { type EpochMs, isoTime, systemClock } from '../lib/time.ts';
import { type Engine, startEngine } from '../local/engine.ts';
import { synthesize } from '../local/synthesize.ts';
import { type SimulatedEks, startSimulatedEks } from '../sim/eks/simulated-eks.ts';
import { requestsOf } from './bed.ts';
import { clock, count, type Measure } from './figure.ts';
import { closing } from './scaler-closing.ts';
import { type Crowd, crowd, poolsOf } from './scaler-crowd.ts';
import { doubling } from './scaler-doubling.ts';
import { DRAINED, drain } from './scaler-drain.ts';
import { manyGroups } from './scaler-groups.ts';
import { packed } from './scaler-packed.ts';
import { type TickCosts, volumes } from './scaler-volumes.ts';

/** Name of the node scaler in the engine and in its meter. */
const SCALER = 'NodeScaler';
const MINUTE_MS = 60_000;

/** The most nodes that Kubernetes supports, ten times as many as Agones recommends. */
const LARGE: Crowd = { pools: 10, nodes: 5_000, pods: 100_000, gameServers: 50_000 };
/** Numbers of pools at their target. */
const IDLE_POOLS = [1, 25] as const;

/** Nodes, pods, game servers and volumes. */
const MOST_LISTS = 4;
/** A tick that needs longer to read the cluster starts no action. */
const MOST_SECONDS = SETTINGS.timeoutSeconds - SETTINGS.reserveMs / 1000;
const MOST_KIB = 2.2 * 1024;

/** Memory with which Lambda gives a function a whole core. */
const MIB_OF_A_CORE = 1_769;
/** The assumed speed of an API server: seconds for each page, and for each object in it (30 MB a second). */
const SERVER_SECONDS = { page: 0.05, object: 0.0002 };

/** Measures a tick of the node scaler over a large cluster, a large drain, and the requests of a tick that has nothing to do. */
export async function scaler(onProgress: (step: string) => void): Promise<Measure[]> {
  const assembly = mkdtempSync(join(tmpdir(), 'berth-bench-'));
  try {
    await synthesize(assembly);
    return await measured(assembly, onProgress);
  } finally {
    rmSync(assembly, { recursive: true, force: true });
  }
}

async function measured(assembly: string, onProgress: (step: string) => void): Promise<Measure[]> {
  const figures: Measure[] = [];
  onProgress('scaler: a cluster of 5,000 nodes, 100,000 pods and 50,000 game servers');
  figures.push(...(await withCrowd(LARGE, assembly, large)));
  onProgress('scaler: a drain of 500 of 5,000 nodes');
  figures.push(...(await withCrowd(DRAINED, assembly, drain)));
  onProgress('scaler: a closing cluster with many Jobs');
  figures.push(...(await closing()));
  onProgress('scaler: drains of 2,500 and 5,000 nodes');
  figures.push(...(await doubling()));
  onProgress('scaler: a night of many groups');
  figures.push(...(await manyGroups()));
  onProgress('scaler: a large group in which no node can go');
  figures.push(...(await packed()));
  const idle: number[] = [];
  for (const pools of IDLE_POOLS) {
    onProgress(`scaler: an idle tick over ${pools} pools`);
    const few = { pools, nodes: pools * 2, pods: pools * 4, gameServers: pools * 2 };
    idle.push(await withCrowd(few, assembly, requestsWhenIdle));
  }
  const [least = Number.NaN, most = Number.NaN] = idle;
  figures.push(
    count('requests of an idle tick, 1 pool', least),
    count(`requests of an idle tick, ${IDLE_POOLS[1]} pools`, most, { atMost: least }),
  );
  return figures;
}

interface Bed {
  readonly engine: Engine;
  readonly outside: SimulatedEks;
}

async function withCrowd<T>(of: Crowd, assembly: string, measure: (bed: Bed) => Promise<T>): Promise<T> {
  const outside = await startSimulatedEks({
    clock: systemClock,
    dynamics: false,
    clusters: [
      {
        name: 'local',
        region: 'us-east-1',
        nodegroups: poolsOf(of),
        access: { secretOf: (id) => (id === 'local' ? 'local' : undefined) },
      },
    ],
  });
  try {
    crowd(outside, of);
    const engine = await startEngine({ assembly, eks: outside.endpoints });
    try {
      return await measure({ engine, outside });
    } finally {
      await engine.stop();
    }
  } finally {
    await outside.close();
  }
}

/**
 * Imports the bundle in a new process, as Lambda does, and runs a tick for each time, of which the first is cold. The memory
 * is that of the whole process with Node. The seconds are CPU time. The simulated cluster shares the machine, so the clock
 * stands still and time-outs are ten times as long: a busy machine must not end a lease or a request.
 */
const SCRIPT = `
const [start, timer] = [Date.now(), setTimeout];
Date.now = () => start;
globalThis.setTimeout = (act, ms = 0, ...rest) => timer(act, ms * 10, ...rest);
const { handler } = await import(process.argv[1]);
const context = { awsRequestId: 'bench', getRemainingTimeInMillis: () => 600_000 };
const seconds = [];
for (const scheduledTime of process.argv.slice(2)) {
  const begin = process.cpuUsage();
  const { clusters } = await handler({ apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime }, context);
  const { user, system } = process.cpuUsage(begin);
  seconds.push((user + system) / 1e6);
  if (clusters[0].outcome !== 'done') throw new Error('the tick ended as ' + JSON.stringify(clusters));
}
process.stderr.write(JSON.stringify({ seconds, mib: process.resourceUsage().maxRSS / 1024 }));
process.exit(0);
`;

function definitionIn(engine: Engine) {
  const definition = engine.functions.get(SCALER)?.definition;
  if (!definition) throw new Error(`there is no function ${SCALER}`);
  return definition;
}

async function ticksInNewProcess(engine: Engine, times: readonly string[]): Promise<TickCosts> {
  const definition = definitionIn(engine);
  const url = pathToFileURL(definition.bundle).href;
  const { stderr } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '--eval', SCRIPT, url, ...times],
    { env: { ...definition.environment }, maxBuffer: 16 * 1024 * 1024 },
  );
  return JSON.parse(stderr.slice(stderr.lastIndexOf('{"seconds"')));
}

async function large({ engine, outside }: Bed): Promise<Measure[]> {
  const definition = definitionIn(engine);
  const now = systemClock();
  const times = [-1, 0].map((minutes) => isoTime((now + minutes * MINUTE_MS) as EpochMs));
  const { seconds, mib } = await ticksInNewProcess(engine, times);
  mustBeAtTarget(outside);
  const pages = outside
    .cluster()
    .kubernetes.requests.filter(({ verb, resource }) => verb === 'list' && resource !== 'gameservernodes');
  const lists = [...groupBy(pages, ({ resource, query }) => `${resource} ${query.labelSelector}`).values()];
  const secondsOf = ({ query }: (typeof pages)[number]) =>
    SERVER_SECONDS.page + Number(query.limit) * SERVER_SECONDS.object;
  const waited = Math.max(...lists.map((list) => list.reduce((sum, page) => sum + secondsOf(page), 0))) / times.length;
  const share = Math.min(1, definition.memoryMiB / MIB_OF_A_CORE);
  return [
    count('lists of the cluster, a tick', new Set(pages.map(({ resource }) => resource)).size, { atMost: MOST_LISTS }),
    count('pages of these lists, a tick', pages.length / times.length),
    // The first page of all pods only finds that the list is long.
    count('list requests in flight', lists.filter(({ length }) => length > times.length).length),
    count('wait for the longest list at the assumed speed of a server', waited, {
      unit: 's',
      atMost: MOST_SECONDS / 3,
    }),
    clock('CPU of a tick over the large cluster, cold', seconds[0], { unit: 's' }),
    clock('CPU of a tick over the large cluster, warm', seconds[1] ?? Number.NaN, { unit: 's' }),
    clock('a tick at the deployed CPU share, with that wait', Math.max(...seconds) / share + waited, {
      unit: 's',
      atMost: MOST_SECONDS,
    }),
    // A clock and not a count, because the memory depends on when garbage is collected.
    clock('memory of the process of both', mib, { unit: 'MiB', atMost: definition.memoryMiB * 0.75 }),
    count('bundle, minified', statSync(definition.bundle).size / 1024, { unit: 'KiB', atMost: MOST_KIB }),
    ...(await volumes(outside, () => ticksInNewProcess(engine, [isoTime(systemClock())]))),
  ];
}

/** Counts the requests of a tick to EKS, Auto Scaling, the cluster and DynamoDB. An earlier tick writes the statuses. */
async function requestsWhenIdle({ engine, outside }: Bed): Promise<number> {
  const tick = async (minutes: number) => {
    const scheduledTime = isoTime((systemClock() + minutes * MINUTE_MS) as EpochMs);
    const result = await engine.functions.get(SCALER)?.invoke({
      apiVersion: 'berth/v1',
      kind: 'ScalerTick',
      scheduledTime,
    });
    if (result?.status !== 'returned') throw new Error(`the tick failed: ${JSON.stringify(result)}`);
  };
  await tick(-1);
  const total = () => outside.requests.length + requestsOf(engine.meter.read()[SCALER] ?? {});
  const before = total();
  await tick(0);
  const asked = total() - before;
  mustBeAtTarget(outside);
  return asked;
}

/** Throws if a pool is not at its target: the tick has failed then, and its figures are worthless. */
function mustBeAtTarget(outside: SimulatedEks): void {
  for (const { metadata, status } of outside.cluster().store.list('gameservernodes')) {
    const conditions: readonly { type: string; status: string }[] = status?.conditions ?? [];
    if (conditions.some(({ type, status: is }) => type === 'AtTarget' && is === 'True')) continue;
    throw new Error(`${metadata.name} is not at its target: ${JSON.stringify(status)}`);
  }
}
