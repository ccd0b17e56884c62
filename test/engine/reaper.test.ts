import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openConnection } from '../../lib/client/connection.ts';
import { type Berth, connect, type TaskReportInput } from '../../lib/client/index.ts';
import { taskItem } from '../../lib/store/records.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { putItems } from '../cases/engine-access.ts';
import { taskOf } from '../support/builders.ts';

/** The task reaper as it is deployed: its bundle, with the stream, the filters and the settings of the template. */

const REAPER = 'TaskReaper';
const SWEEPER = 'TaskSweeper';

let engine: Engine;
let berth: Berth;
let connection: ReturnType<typeof openConnection>;
/** Milliseconds by which the clock of the queues is ahead. */
let ahead = 0;

beforeAll(async () => {
  engine = await startEngine({ clock: () => (systemClock() + ahead) as EpochMs, maxConcurrency: 1 });
  berth = connect({ env: engine.env });
  connection = openConnection({ env: engine.env });
  await berth.registerPool({ pool: 'prod', shards: 1 });
  await berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: { cpu: 1_000_000 } });
});
afterAll(async () => {
  berth.close();
  connection.dynamo.destroy();
  connection.sqs.destroy();
  await engine.stop();
});

const idle = () => engine.eventSources.idle(REAPER);

describe('the stream of the tasks', () => {
  const place = { serviceId: 'web', slot: 1, nodeId: 'n1' };
  const submit = (taskId: string, stops: string[] = []) =>
    berth.submit({
      planId: `plan-${taskId}`,
      pool: 'prod',
      placements: [{ taskId, ...place, resources: { cpu: 10 } }],
      stops: stops.map((stopped) => ({ taskId: stopped, ...place })),
    });
  const report = (taskId: string, state: TaskReportInput['state']) =>
    berth
      .reportTask({ pool: 'prod', taskId, ...place }, { state })
      .then(() => engine.eventSources.idle('TaskReporter'));

  it('does not invoke the reaper for placements and for reports of running tasks', async () => {
    await berth.setService({ pool: 'prod', serviceId: 'web', mode: 'replicated', historyLimit: 1 });
    await idle();
    const before = engine.eventSources.counts(REAPER);
    await submit('t1');
    for (const state of ['accepted', 'preparing', 'ready', 'starting', 'running'] as const) await report('t1', state);
    await idle();
    const after = engine.eventSources.counts(REAPER);
    expect(after.FilteredOutEventCount - before.FilteredOutEventCount).toBe(6);
    expect(after.InvokedEventCount).toBe(before.InvokedEventCount);
    expect(after.invocations).toBe(before.invocations);
  });

  it('invokes the reaper once for the end of a task and once for the stop of an ended one, and never for its own deletes', async () => {
    const invoked = () => engine.eventSources.counts(REAPER).InvokedEventCount;
    const before = invoked();
    await report('t1', 'failed');
    await idle();
    expect(invoked()).toBe(before + 1);
    // The plan stops the ended task and places its successor.
    await submit('t2', ['t1']);
    await idle();
    expect(invoked()).toBe(before + 2);
    await submit('t3', ['t2']);
    await report('t2', 'shutdown');
    await idle();
    expect(invoked()).toBe(before + 3);
    // In the order in which their states were applied: t3 was placed before t2 had ended.
    const { tasks } = await berth.taskHistory('prod', 'web#1');
    expect(tasks.map(({ task }) => task.taskId)).toEqual(['t3', 't2']);
    const counts = engine.eventSources.counts(REAPER);
    await idle();
    expect(engine.eventSources.counts(REAPER)).toEqual(counts);
  });
});

describe('a sweep', () => {
  it('goes on for more pages than Lambda allows a recursive loop, and comes to its end', async () => {
    // A page of the table has at most 1 MiB, so three of these tasks fill one.
    const padding = 'x'.repeat(390 * 1024);
    for (let slot = 0; slot < 60; slot += 1) {
      const task = taskOf(
        't',
        { serviceId: 'wide', slot, nodeId: 'n1' },
        { state: 'running', desiredState: 'running' },
      );
      await putItems(connection, engine.tables.tasks, [{ ...taskItem(task), padding }]);
    }
    const sweepId = await berth.sweep();
    const record = () => berth.sweepRecord(sweepId);
    for (let page = 1; (await record())?.finishedAt === undefined; page += 1) {
      await expect.poll(async () => (await record())?.page ?? 0).toBeGreaterThanOrEqual(page);
      // Each page is delayed by the number of slots of the one before.
      await engine.eventSources.pause(SWEEPER);
      ahead += 60_000;
      engine.eventSources.resume(SWEEPER);
    }
    const { page, ...rest } = (await record()) ?? {};
    expect(page).toBeGreaterThanOrEqual(20);
    expect(rest).not.toHaveProperty('incomplete');
  });
});
