import { APPLIER } from '../demo/run/uncontended.ts';
import { inLanes } from '../demo/worker/cluster.ts';
import { berthOver } from '../lib/client/berth.ts';
import { openConnection } from '../lib/client/connection.ts';
import type { Berth, PlanInput, PlanResult } from '../lib/client/index.ts';
import { batchGet } from '../lib/client/stored/table-reads.ts';
import { windowFromItem } from '../lib/store/records.ts';
import { totalUsage, type Usage, usageBetween } from '../local/dynamodb/usage.ts';
import { startEngine } from '../local/engine.ts';

/** Most results that are read at once. */
const LANES = 16;

export type Bed = Awaited<ReturnType<typeof startBed>>;

/** Starts a local engine whose functions are paused until a measurement needs them. */
export async function startBed(onProgress: (step: string) => void, { scheduler = false } = {}) {
  // The limits go by real time, so a faster machine would count more requests.
  const partitionLimits = { readUnits: 1e9, writeUnits: 1e9 };
  const engine = await startEngine({ warm: true, paused: 'all', partitionLimits, onProgress, scheduler });
  const { eventSources, meter } = engine;
  const connection = openConnection({ env: engine.env });
  const berth = berthOver(connection);
  const invocationsSoFar = () => engine.functions.get(APPLIER)?.statistics.invocations ?? 0;
  return {
    engine,
    berth,
    connection,

    /** The answer of `work`, and the requests that it has sent over `connection`. */
    async metered<T>(work: () => Promise<T>) {
      const before = meter.read();
      const answer = await work();
      return { answer, usage: usageBetween(before, meter.read()).client ?? {} };
    },

    async stop(): Promise<void> {
      berth.close();
      await engine.stop();
    },

    /**
     * Pushes the plans, and then lets them be applied. Answers the applier's requests to DynamoDB, and the seconds from the
     * first delivery until the queue was empty.
     */
    async apply(plans: readonly PlanInput[]) {
      await eventSources.pause(APPLIER);
      for (const plan of plans) await berth.push(plan);
      const [before, invoked] = [meter.read(), invocationsSoFar()];
      const begin = performance.now();
      eventSources.resume(APPLIER);
      await eventSources.idle(APPLIER);
      const seconds = (performance.now() - begin) / 1000;
      const usage = usageBetween(before, meter.read())[APPLIER] ?? {};
      return { usage, invocations: invocationsSoFar() - invoked, seconds, results: await resultsOf(berth, plans) };
    },

    /** Number of writes to the rejection windows of these nodes. Each write adds one to the window's version. */
    async windowWrites(pool: string, nodes: readonly string[]): Promise<number> {
      const keys = nodes.map((nodeId) => ({ pool, nodeId }));
      const items = await batchGet(connection, connection.rejectionsTable(), keys);
      const missing = nodes.length - items.length;
      if (missing > 0) throw new Error(`${missing} nodes of ${pool} were never rejected`);
      return items.reduce((sum, item) => sum + windowFromItem(item).version, 0);
    },
  };
}

/** Reads the results in the order of the plans. Throws if one is missing, since the measurement is worthless then. */
async function resultsOf(berth: Berth, plans: readonly PlanInput[]): Promise<PlanResult[]> {
  const results: PlanResult[] = [];
  await inLanes(plans.entries(), LANES, async ([at, { planId }]) => {
    const result = await berth.result(planId);
    if (result === undefined) throw new Error(`plan ${planId} has no result`);
    results[at] = result;
  });
  return results;
}

export function requestsOf(usage: Usage): number {
  return totalUsage(usage).requests;
}

/** Throws if the results have other statuses than those that the bench is about. */
export function expectStatuses(results: readonly PlanResult[], expected: Readonly<Record<string, number>>): void {
  const counts: Record<string, number> = {};
  for (const { status } of results) counts[status] = (counts[status] ?? 0) + 1;
  const text = (record: Readonly<Record<string, number>>) => JSON.stringify(Object.entries(record).sort());
  if (text(counts) !== text(expected)) {
    throw new Error(
      `the plans ended as ${text(counts)}, but ${text(expected)} was expected: the bench measured something else`,
    );
  }
}
