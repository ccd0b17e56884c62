import { afterAll, beforeAll, expect, test } from 'vitest';
import type { HistoryEvent } from '../../lib/model/history.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import type { Engine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { startDeployedEngine } from '../beds/deployed-engine.ts';
import { berthCommand } from '../support/command.ts';

/** A deployment with `"jobs": ["node-scaler"]`, under the policies of its template. */

const CLUSTER = { name: 'local', region: 'us-east-1' };
const clock = new MovableClock();
clock.set((Math.floor(systemClock() / 60_000) * 60_000 - 6 * 60_000) as EpochMs);
let eks: SimulatedEks;
let engine: Engine;

beforeAll(async () => {
  const access = { secretOf: (id: string) => (id === 'local' ? 'local' : undefined) };
  const nodegroups = ['games', 'more', 'spare'].map((name) => ({ name, max: 5, desired: name === 'spare' ? 0 : 1 }));
  eks = await startSimulatedEks({ clock: () => clock.now(), clusters: [{ ...CLUSTER, access, nodegroups }] });
  const options = { eks: eks.endpoints, functionClock: clock, schedules: true };
  engine = await startDeployedEngine({ jobs: ['node-scaler'], clusters: [CLUSTER] }, options);
  const kind = { apiVersion: 'stable.agones.dev/v1alpha1', kind: 'GameServerNode' };
  for (const [name, config] of Object.entries({
    game: { nodegroup: 'games' },
    tasks: { nodegroup: 'more', pool: 'prod' },
  })) {
    const spec = { replicas: 3, provider: 'eks', config };
    eks.cluster().store.create('gameservernodes', { ...kind, metadata: { name }, spec });
  }
  for (let minute = 0; minute < 6; minute++) {
    clock.set((clock.now() + 60_000) as EpochMs);
    await engine.eventSources.idle('NodeScaler');
  }
});
afterAll(async () => {
  await engine?.stop();
  await eks?.close();
});

const statusOf = (name: string) => JSON.stringify(eks.cluster().store.get('gameservernodes', name)?.status);

test('scales pools with one function, two tables and no queue', () => {
  expect([[...engine.functions.keys()], [...engine.queues.keys()]]).toEqual([['NodeScaler'], []]);
  expect(Object.keys(engine.env).filter((name) => /^BERTH_(TABLE|QUEUE)/.test(name))).toEqual([
    'BERTH_TABLE_SCALER',
    'BERTH_TABLE_HISTORY',
  ]);
  expect(eks.cluster().store.list('nodes')).toHaveLength(6);
  expect(engine.functions.get('NodeScaler')?.statistics.failures).toBe(0);
});

test('keeps an event for each change of a group, and none for a quiet tick', async () => {
  const { out } = await berthCommand(engine.env, ['events', '--group', 'game', '--prefix', 'Berth', '--json']);
  const { events } = JSON.parse(out) as { events: HistoryEvent[] };
  expect(events.at(-1)).toMatchObject({
    kind: 'group-scaled',
    cluster: 'us-east-1/local',
    size: { target: 3, active: 3 },
  });
  expect(events.length).toBeLessThan(5);
  expect(events.slice(1).map(({ sizeBefore }) => sizeBefore)).toEqual(events.slice(0, -1).map(({ size }) => size));
  for (const { size, sizeBefore } of events) expect(size).not.toEqual(sizeBefore);
});

test('tells an object that asks for a pool of Berth why its nodes are not registered', () => {
  expect(statusOf('tasks')).toContain('nodes are not registered in pool prod');
  expect(statusOf('game')).not.toContain('RegistrationFailed');
});

test.each([[['status']], [['status', '--prefix', 'Berth']], [['check']]])(
  'berth scaler %j shows the pools',
  async (words) => {
    const { out, err } = await berthCommand(engine.env, ['scaler', ...words, '--json']);
    const [{ cluster, pools }] = JSON.parse(out || JSON.stringify({ clusters: [{ cluster: err }] })).clusters;
    expect(cluster).toBe('us-east-1/local');
    expect(pools).toHaveLength(2);
  },
);

test('the other commands say that there is no plan queue', async () => {
  const { status, err } = await berthCommand(engine.env, ['pool', 'list', '--prefix', 'Berth']);
  expect([status, err]).toEqual([2, expect.stringContaining('there is no queue of that name')]);
});

test('berth doctor --exercise says that there is nothing to exercise, and checks the cluster', async () => {
  const { findings } = JSON.parse((await berthCommand(engine.env, ['doctor', '--exercise', '--json'])).out);
  expect(findings).toContainEqual(expect.objectContaining({ check: 'exercise', outcome: 'skipped' }));
  expect(findings).toContainEqual(expect.objectContaining({ check: 'ticks', subject: 'us-east-1/local' }));
});

test("berth scaler usage succeeds in a group's first hour, but not for a mistyped name", async () => {
  // After a single tick a group has no record, even if an hour has just ended.
  eks.content.putGameServerNode({
    name: 'late',
    spec: { replicas: 0, provider: 'eks', config: { nodegroup: 'spare' } },
  });
  clock.set((clock.now() + 60_000) as EpochMs);
  await engine.eventSources.idle('NodeScaler');
  const usage = (...words: string[]) => berthCommand(engine.env, ['scaler', 'usage', ...words]);
  const err = expect.stringMatching(
    /no usage is recorded for late in this period.* gets its first record within an hour/,
  );
  expect(await usage('late')).toEqual({ status: 0, out: '', err });
  const asJson = await usage('late', '--json', '--prefix', 'Berth');
  expect({ ...asJson, out: JSON.parse(asJson.out) }).toEqual({ status: 0, out: { groups: [] }, err });
  expect(await usage('late', 'ltae')).toEqual({ status: 2, out: '', err: expect.stringContaining('ltae') });
});

test('berth scaler usage shows the machines once an hour has ended', async () => {
  const scaler = engine.functions.get('NodeScaler');
  clock.set((clock.now() + 3_600_000) as EpochMs);
  await engine.eventSources.idle('NodeScaler');
  const { status, out } = await berthCommand(engine.env, ['scaler', 'usage', 'game', '--prefix', 'Berth', '--json']);
  expect([status, scaler?.statistics.failures]).toEqual([0, 0]);
  expect(JSON.parse(out).groups).toMatchObject([{ cluster: 'us-east-1/local', baseline: { most: 3 } }]);
});
