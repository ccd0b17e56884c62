import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeNames } from '../demo/run/load.ts';
import type { Berth, PlanResult } from '../lib/client/index.ts';
import { fromPackageRoot } from '../lib/installation/root.ts';
import { totalUsage } from '../local/dynamodb/usage.ts';
import { type Bed, startBed } from './bed.ts';
import { count, type Measure } from './figure.ts';

/** The exports of examples/job-queue.mjs. */
interface JobQueueExample {
  storeIn(directory: string): object;
  round(
    berth: Berth,
    queue: { readonly pool: string; readonly store: object; readonly planSeconds: number },
  ): Promise<{ readonly sent: PlanResult | false; readonly problems: readonly string[] }>;
}

/** Loads the example with the client of this checkout, so that the library need not be built. */
export function loadJobQueue(): Promise<JobQueueExample> {
  const client = new URL('../lib/client/index.ts', import.meta.url).href;
  const source = readFileSync(fromPackageRoot('examples/job-queue.mjs'), 'utf8').replace("'berth'", `"${client}"`);
  return import(`data:text/javascript,${encodeURIComponent(source)}`);
}

/** The service that the example has chosen for the jobs of a directory. */
export function serviceOfQueue(directory: string): string {
  return JSON.parse(readFileSync(join(directory, 'results/queue'), 'utf8')).serviceId;
}

const POOL = 'jobs';
/** Jobs that run at once. They fill one plan of the example. */
const WAVE = 250;
const IN_FLIGHT = 20;

/** Counts the items that a round of the example reads with 20 jobs in flight, after 500 finished jobs and after 5,000. */
export async function jobQueue(onProgress: (step: string) => void): Promise<Measure[]> {
  const directory = mkdtempSync(join(tmpdir(), 'berth-jobs-'));
  const bed = await startBed(onProgress);
  try {
    const readsAfter = await queueOn(bed, directory, onProgress);
    const [few, many] = [await readsAfter(500), await readsAfter(5_000)];
    return [
      count('items that a round reads after 500 finished jobs', few),
      count('items that a round reads after 5,000 finished jobs', many, { atMost: few }),
    ];
  } finally {
    await bed.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns a function that runs jobs until this many have finished, and then measures a round. */
async function queueOn({ berth, engine, metered }: Bed, directory: string, onProgress: (step: string) => void) {
  const { round, storeIn } = await loadJobQueue();
  const store = storeIn(directory);
  const nodes = nodeNames(5);
  for (const job of ['PlanApplier', 'TaskReporter', 'TaskReaper']) engine.eventSources.resume(job);
  await berth.registerPool({ pool: POOL });
  await berth.registerNodes(nodes.map((nodeId) => ({ pool: POOL, nodeId, capacity: { cpu: 25_000, memory: 12_800 } })));
  const roundWith = (planSeconds: number) => round(berth, { pool: POOL, store, planSeconds });
  const idle = async (): Promise<void> => {
    for (const job of ['PlanApplier', 'TaskReporter', 'TaskReaper']) await engine.eventSources.idle(job);
  };
  let jobs = 0;
  const start = async (wave: number): Promise<void> => {
    for (let at = 0; at < wave; at++) writeFileSync(join(directory, 'waiting', `${jobs++}`), 'true');
    await roundWith(600);
    await idle();
  };
  const finish = async (): Promise<void> => {
    const { tasks } = await berth.tasksByService(POOL, serviceOfQueue(directory));
    for (const node of nodes) {
      const own = tasks.filter(({ nodeId }) => nodeId === node);
      const ends = own.map(({ taskId, serviceId, slot }) => ({ kind: 'task' as const, taskId, serviceId, slot }));
      await berth.report(
        POOL,
        node,
        ends.map((end) => ({ ...end, state: 'complete' })),
      );
    }
    await idle();
    await roundWith(600);
    // No plan is under way, so the bench need not wait until plans have expired.
    await roundWith(0);
    await idle();
    if (readdirSync(join(directory, 'done')).length !== jobs) throw new Error('some jobs have not finished');
  };
  return async (finished: number): Promise<number> => {
    onProgress(`${finished} jobs`);
    while (jobs < finished) {
      await start(Math.min(WAVE, finished - jobs));
      await finish();
    }
    await start(IN_FLIGHT);
    const { usage } = await metered(() => roundWith(600));
    await finish();
    return totalUsage(usage).items;
  };
}
