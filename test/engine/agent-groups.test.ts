import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type Berth, connect } from '../../lib/client/index.ts';
import { type EpochMs, isoTime } from '../../lib/time.ts';
import type { DevPool } from '../../local/dev.ts';
import { type DevMachines, startDevMachines } from '../../local/dev-machines.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { berthCommand } from '../support/command.ts';

/** The deployed functions with their own rights, and real agents on simulated machines. No schedule runs. The tests build on each other. */

const clock = new MovableClock();
const SLOW = { timeout: 120_000 };
let machines: DevMachines;
let engine: Engine;
let dev: DevPool;
let berth: Berth;

beforeAll(async () => {
  vi.stubEnv('BERTH_RUNTIME', 'none');
  machines = await startDevMachines();
  engine = await startEngine({ machines: true, eks: machines.endpoints, functionClock: clock, maxConcurrency: 1 });
  dev = await machines.start({ env: engine.env, dataDir: undefined, log: () => undefined });
  berth = connect({ env: engine.env });
}, 120_000);
afterAll(async () => {
  berth?.close();
  await dev?.stop();
  await engine?.stop();
  await machines?.close();
  vi.unstubAllEnvs();
}, 60_000);

const nodes = async () => (await berth.snapshot('dev')).nodes;
const tasks = async () => {
  const ofNodes = await Promise.all((await nodes()).map(({ nodeId }) => berth.tasksByNode('dev', nodeId)));
  return ofNodes.flatMap((one) => one.tasks);
};
const running = async () => (await tasks()).filter(({ state }) => state === 'running');

async function tickAfter(seconds: number): Promise<void> {
  clock.set((clock.now() + seconds * 1000) as EpochMs);
  const event = { apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(clock.now()) };
  expect(await engine.functions.get('NodeScaler')?.invoke(event)).toMatchObject({ status: 'returned' });
}

it('orders machines for blocked slots without waiting for the schedule', SLOW, async () => {
  await berthCommand(
    engine.env,
    ['apply', '--detach', '--pool=dev', '-f', '-'],
    readFileSync('examples/machines.yaml', 'utf8'),
  );
  await expect.poll(running).toHaveLength(4);
  expect(await nodes()).toHaveLength(2);
});

it('replaces a crashed task without waiting for the stream', SLOW, async () => {
  await engine.eventSources.pause('SchedulerForwarder');
  await engine.eventSources.idle('Scheduler');
  const before = await running();
  const { nodeId, serviceId, slot, taskId } = before[0] as (typeof before)[number];
  await berth.report('dev', nodeId, [{ kind: 'task', serviceId, slot, taskId, state: 'failed' }]);
  const successors = async () => (await tasks()).filter((task) => task.slot === slot && task.taskId !== taskId);
  await expect.poll(successors).toHaveLength(1);
  engine.eventSources.resume('SchedulerForwarder');
});

it('drains idle nodes, ends their machines, and then removes the nodes', SLOW, async () => {
  await berth.removeService('dev', 'grow_worker');
  await expect.poll(tasks).toEqual([]);
  await tickAfter(1);
  expect((await nodes()).map(({ drain }) => drain)).toEqual([false, false]);
  await tickAfter(60);
  expect((await nodes()).map(({ drain }) => drain)).toEqual([true, true]);
  await tickAfter(60);
  expect((await nodes()).map(({ status }) => status)).toEqual(['down', 'down']);
  await expect.poll(() => tickAfter(60).then(nodes)).toEqual([]);
});
