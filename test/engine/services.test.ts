import { afterAll, beforeAll, expect, it } from 'vitest';
import { askAll, underRequests } from '../../demo/services/requests.ts';
import { SERVICE, startWebPool, type WebPool } from '../../demo/services/web-pool.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import type { BusEvent } from '../../local/event-bus/server.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { byType, synthesized } from '../beds/synthesized.ts';
import { berthCommand } from '../support/command.ts';

/** The scheduler as it is deployed, and four agents with real processes. `test/services` has the rules. */

const [clock, events, lines] = [new MovableClock(), [] as BusEvent[], [] as string[]];
let engine: Engine;
let web: WebPool;
beforeAll(async () => {
  engine = await startEngine({
    scheduler: true,
    maxConcurrency: 1,
    functionClock: clock,
    onEvent: (event) => events.push(event),
    onLog: ({ line }) => lines.push(line),
  });
  web = await startWebPool(engine, { pool: 'web', shards: 1 }, 4);
}, 120_000);
afterAll(async () => {
  await web?.stop();
  await engine?.stop();
}, 60_000);

async function released(version: string) {
  await web.berth.apply('web', [web.release(version)]);
  return (await web.berth.waitForServices('web', [SERVICE], { timeoutMs: 150_000 }))[0]?.condition;
}
const versions = async () => (await askAll(web)).map(({ version }) => version);

it('updates three servers start-first, and three answer at every moment', async () => {
  await expect.poll(async () => (await web.berth.snapshot('web')).nodes.length).toBe(4);
  expect(await released('v1')).toBe('running');
  const { outcome, rounds } = await underRequests(web, released('v2'));
  expect(outcome).toBe('running');
  expect(new Set(rounds.map(({ length }) => length))).toEqual(new Set([3, 4]));
  expect(await versions()).toEqual(['v2', 'v2', 'v2']);
});

// It moves the clock of the functions, so it comes last.
it('tells the bus and the history of a blocked service, and writes the metric once that has lasted', async () => {
  const berth = (line: string) => berthCommand(engine.env, line.split(' '), 'services: { web: { image: a } }');
  const { status, err } = await berth('apply -f - --stack s --pool prod --create --detach');
  expect(status, err).toBe(0);
  const detail = { pool: 'prod', serviceId: 's_web', health: 'blocked' };
  const told = () => events.filter((event) => (event.detail as { pool: string }).pool === 'prod');
  await expect.poll(told).toMatchObject([{ detailType: 'Service Health Changed', detail }]);
  await expect
    .poll(async () => (await berth('events --kind service-blocked --pool prod')).out)
    .toContain('s_web has a task');

  const schedules = byType(synthesized({ scheduler: true }).functions, 'AWS::Scheduler::Schedule');
  const [target] = schedules.flatMap(([id, { Properties }]) =>
    id.includes('ServiceCheck') ? [Properties.Target] : [],
  );
  const { Input } = target as { Input: string };
  for (const minutes of [1, 16]) {
    clock.set((Date.now() + minutes * 60_000) as EpochMs);
    await engine.functions.get('Scheduler')?.invoke(JSON.parse(Input));
  }
  await expect.poll(() => lines.filter((line) => line.includes('"scheduler.services_unhealthy":1'))).toHaveLength(1);
  expect(lines.join()).toMatch(/service is unhealthy.*s_web/);
  expect(lines.join()).not.toContain('could not be read');
});
