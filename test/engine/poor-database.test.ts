import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Berth, connect, type PlanInput } from '../../lib/client/index.ts';
import { totalUsage } from '../../local/dynamodb/usage.ts';
import { type Engine, startEngine } from '../../local/engine.ts';

/** The whole system on a database that throttles most writes, and whose eventually consistent reads miss the latest ones. */

const APPLIER = 'PlanApplier';
const REAPER = 'TaskReaper';
const NODES = 3;
/** Tasks that a node holds. */
const ROOM = 4;
const PLANS = 12;

let engine: Engine;
let berth: Berth;
/** While this is set, no units come back until the applier has been throttled, whoever else sends requests. */
let isForcing = false;

beforeAll(async () => {
  // Time passes by requests, so that the number of throttled ones does not depend on the machine.
  let now = 0;
  const step = () => (isForcing && !throttled(APPLIER) ? 0 : 500);
  const partitionLimits = { readUnits: 20, writeUnits: 2, now: () => (now += step()) };
  engine = await startEngine({ readLagMs: 100, partitionLimits, paused: [APPLIER], maxConcurrency: 2 });
  berth = connect({ env: engine.env });
});
afterAll(async () => {
  berth?.close();
  await engine?.stop();
});

type TaskRef = Parameters<Berth['reportTask']>[0];

const throttled = (consumer: string) => totalUsage(engine.meter.read()[consumer]).failed.ThrottlingError;

test('with throttled writes and late reads no plan is lost or applied twice, and no node is overcommitted', async () => {
  await berth.registerPool({ pool: 'prod', shards: 1 });
  const nodes = Array.from({ length: NODES }, (_, at) => `n${at}`);
  await berth.registerNodes(nodes.map((nodeId) => ({ nodeId, pool: 'prod', capacity: { cpu: ROOM } })));
  await berth.setService({ pool: 'prod', serviceId: 'web', mode: 'replicated', historyLimit: 0 });
  // Each plan places a task on every node, and there is room for a third of them.
  const plans = Array.from(
    { length: PLANS },
    (_, at): PlanInput => ({
      planId: `p${at}`,
      pool: 'prod',
      placements: nodes.map((nodeId, slot) => ({
        taskId: `p${at}-${nodeId}`,
        serviceId: 'web',
        slot: at * NODES + slot,
        nodeId,
        resources: { cpu: 1 },
      })),
    }),
  );
  for (const plan of plans) await berth.push(plan);
  isForcing = true;
  engine.eventSources.resume(APPLIER);
  await engine.eventSources.idle(APPLIER);
  isForcing = false;

  const results = await Promise.all(plans.map(({ planId }) => berth.result(planId)));
  const statuses = results.map((result) => result?.status);
  expect(statuses).toEqual([...Array(ROOM).fill('applied'), ...Array(PLANS - ROOM).fill('rejected')]);
  expect((await berth.audit('prod')).drifts).toEqual([]);
  expect(throttled(APPLIER)).toBeGreaterThan(0);

  const tasks: TaskRef[] = [];
  for await (const { taskId, serviceId, slot, nodeId } of berth.tasks('prod')) {
    tasks.push({ pool: 'prod', taskId, serviceId, slot, nodeId });
  }
  expect(tasks).toHaveLength(ROOM * NODES);
  for (const task of tasks) await berth.reportTask(task, { state: 'complete' });
  await engine.eventSources.idle('TaskReporter');
  await engine.eventSources.idle(REAPER);
  expect(await berth.waitForSweep(await berth.sweep())).toMatchObject({ malformed: 0, failed: 0 });
  const { nodes: free } = await berth.snapshot('prod');
  expect(free.map(({ free: { cpu } }) => cpu)).toEqual(Array(NODES).fill(ROOM));
  expect((await berth.audit('prod')).drifts).toEqual([]);
});
