import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { isReady, stateOf } from '../sim/eks/cluster-objects.ts';
import type { SimulatedEks } from '../sim/eks/simulated-eks.ts';
import { startStandingCluster } from './standing-cluster.ts';

let cluster: SimulatedEks;
beforeEach(async () => {
  // Fakes only the date and intervals, because servers and clients need real timers.
  vi.useFakeTimers({ toFake: ['Date', 'setInterval', 'clearInterval'], now: Date.parse('2026-01-15T12:00:00Z') });
  cluster = await startStandingCluster();
});
afterEach(async () => {
  await cluster.close();
  vi.useRealTimers();
});

const MINUTE = 60_000;
const games = () => cluster.fleets.servers('game').filter((server) => stateOf(server) === 'Allocated');

test('the standing cluster starts with machines that have joined and with running games', () => {
  const nodes = cluster.cluster('local').store.list('nodes');
  expect(nodes.map(isReady)).toEqual([true, true]);
  expect(nodes.map(({ metadata }) => metadata.creationTimestamp < '2026-01-15T11:55:00Z')).toEqual([true, true]);
  expect(games().length).toBeGreaterThanOrEqual(3);
  const group = cluster.groups.get('eks-gameserver');
  expect(group).toMatchObject({ min: 0, max: 40, desired: 2 });
});

test('games of the standing cluster begin and end without any request', () => {
  const before = new Set(games().map(({ metadata }) => metadata.uid));
  const played = new Set<string>();
  for (let minute = 0; minute < 10; minute++) {
    vi.advanceTimersByTime(MINUTE);
    expect(games().length).toBeGreaterThanOrEqual(3);
    for (const { metadata } of games()) played.add(metadata.uid);
  }
  expect(played.size).toBeGreaterThan(8);
  expect(games().filter(({ metadata }) => before.has(metadata.uid))).toEqual([]);
  expect(cluster.killedSessions).toEqual([]);
});

test('a game server that was allocated by hand stays in use', () => {
  const ready = cluster.fleets.servers('game').find((server) => stateOf(server) === 'Ready');
  const { name, uid } = ready?.metadata ?? { name: 'none', uid: 'none' };
  const allocated = { state: 'Allocated' };
  cluster.content.change(
    'gameservers',
    name,
    (one) => ({ ...one, status: { ...one.status, ...allocated } }),
    'default',
  );
  for (let minute = 0; minute < 10; minute++) vi.advanceTimersByTime(MINUTE);
  expect(games().map(({ metadata }) => metadata.uid)).toContain(uid);
});

test('closing the standing cluster ends its timer', async () => {
  await cluster.close();
  expect(vi.getTimerCount()).toBe(0);
  cluster = await startStandingCluster();
});

test('without Agones the standing cluster has running pods with owners, on a group that allows the sizes of the examples', async () => {
  await cluster.close();
  cluster = await startStandingCluster(false);
  const pods = cluster.cluster().store.list('pods');
  expect(pods.map((pod) => [isReady(pod), pod.metadata.ownerReferences?.[0]?.kind])).toEqual(
    Array(4).fill([true, 'ReplicaSet']),
  );
  expect(cluster.groups.get('eks-workers')).toMatchObject({ min: 0, max: 40, desired: 2 });
});
