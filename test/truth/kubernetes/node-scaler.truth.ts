import { expect, onTestFinished, test } from 'vitest';
import { NODE_ANNOTATIONS } from '../../../lib/node-scaler/state/annotations.ts';
import { MERGE, PODS, patch, pod, post, remove } from './objects.ts';
import { POOL, RealPool } from './real-pool.ts';

const KEPT = { metadata: { finalizers: ['example.com/keep'] } };

test('the node scaler grows, drains and shrinks a pool of a real API server, and ends no game', async () => {
  const pool = await RealPool.of(2);
  const { games } = pool;
  expect(await pool.nodes()).toEqual(['contract-1', 'contract-2']);
  await games.start('played', 'contract-1', 'Allocated');
  await games.start('idle', 'contract-2', 'Ready');

  await pool.set({ replicas: 1 });
  expect(await pool.ticks(15)).toContain('server-deleted');
  expect([await pool.nodes(), await games.names()]).toEqual([['contract-1'], ['played']]);

  await pool.set({ replicas: 0 });
  await pool.ticks(15);
  expect([await pool.nodes(), await games.names()]).toEqual([['contract-1'], ['played']]);
  expect(await pool.status()).toMatchObject({ effectiveTarget: 0, nodes: { draining: 1 } });

  await games.end('played');
  await pool.ticks(15);
  expect(await pool.nodes()).toEqual([]);
  expect(pool.machines.ended).toEqual(['contract-2', 'contract-1']);
  expect(await pool.events()).toContain('NodeRemoved');
  expect(pool.errors).toEqual([]);
});

test('a node that an operator holds after Berth has cordoned it is neither brought back nor ended', async () => {
  const pool = await RealPool.of(1);
  await pool.set({ replicas: 0 });
  await pool.ticks(1);
  await pool.changeNode('contract-1', { metadata: { annotations: { [NODE_ANNOTATIONS.hold]: 'bad disk' } } });
  await pool.set({ replicas: 1 });
  expect(await pool.ticks(3)).toEqual(['increased']);
  expect(await pool.nodes('spec.unschedulable=true')).toEqual(['contract-1']);
  expect(await pool.status()).toMatchObject({ holds: [{ node: 'contract-1' }] });
});

test('a pod that is no game is evicted before its machine ends, and its disruption budget holds', async () => {
  const pool = await RealPool.of(1);
  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
  const allow = (disruptionsAllowed: number) =>
    pool.must(patch(`${budgets}/chat/status`, MERGE, { status: { observedGeneration: 1, disruptionsAllowed } }));
  await pool.must(post(PODS, pod('chat', { nodeName: 'contract-1' })));
  await pool.must(
    patch(`${PODS}/chat/status`, MERGE, {
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    }),
  );
  await pool.must(post(budgets, { metadata: { name: 'chat' }, spec: { minAvailable: 1, selector: {} } }));
  onTestFinished(() => pool.must(remove(`${budgets}/chat`)));
  await allow(0);
  await pool.set({ replicas: 0, evictionSeconds: 180 });
  expect(await pool.ticks(5)).toEqual(['cordoned']);
  expect(await pool.condition('Degraded')).toMatch(/^DrainBlocked: .*default\/chat/);
  await allow(1);
  expect(await pool.ticks(1)).toEqual(['pod-evicted']);
  await pool.must(remove(`${PODS}/chat`, { gracePeriodSeconds: 0 }));
  expect(await pool.ticks(1)).toEqual(['machine-ended', 'node-deleted']);
  expect(pool.errors).toEqual([]);
});

test('a game that is bound to a node while the node is marked keeps its machine', async () => {
  const pool = await RealPool.of(1);
  await pool.set({ replicas: 0 });
  pool.meanwhile = ({ body = {} }) =>
    JSON.stringify(body).includes(`${NODE_ANNOTATIONS.pendingDelete}":"`) &&
    pool.games.start('late', 'contract-1', 'Allocated');
  expect(await pool.ticks(4)).toEqual(['cordoned']);
  expect(await pool.games.names()).toEqual(['late']);
});

test('a GameServerNode that is being deleted cordons nothing', async () => {
  const pool = await RealPool.of(1);
  await pool.must(patch(POOL, MERGE, { ...KEPT, spec: { replicas: 0 } }));
  await pool.must(remove(POOL));
  expect(await pool.ticks(2)).toEqual([]);
});

test('a node that somebody uncordons at the fifth of its forty servers keeps the others', async () => {
  const pool = await RealPool.of(1);
  for (let at = 0; at < 40; at++) await pool.games.start(`idle-${at}`, 'contract-1', 'Ready');
  await pool.set({ replicas: 0 });
  let deletes = 0;
  pool.meanwhile = ({ method }) =>
    method === 'DELETE' && ++deletes === 5 && pool.changeNode('contract-1', { spec: { unschedulable: false } });
  await pool.ticks(1);
  expect(await pool.games.names()).toHaveLength(35);
});

test('the removal of a node is told only once its finalizer lets it go', async () => {
  const pool = await RealPool.of(1);
  await pool.changeNode('contract-1', KEPT);
  await pool.set({ replicas: 0 });
  expect(await pool.ticks(3)).toEqual(['cordoned', 'machine-ended']);
  await pool.changeNode('contract-1', { metadata: { finalizers: null } });
  await pool.ticks(1);
  expect(await pool.events()).toContain('NodeRemoved');
});

test('a buffer goes on after a mistake that the server cannot see, and its status is stored as written', async () => {
  const pool = await RealPool.of(1);
  await pool.set({ buffer: { places: 2, placesPerNode: 2 } });
  await pool.ticks(1);
  await pool.set({
    shrinkWindows: [{ name: 'night', timezone: 'Europe/Atlantis', cron: '0 4 * * *', durationMinutes: 60 }],
  });
  await pool.games.start('played', 'contract-1', 'Allocated');
  expect(await pool.ticks(2)).toEqual(['increased']);
  expect(await pool.condition('Valid')).toMatch(/^InvalidSpec: .*last valid spec \(generation 2\)/);
  const methods: string[] = [];
  pool.meanwhile = ({ method }) => methods.push(method);
  await pool.ticks(1);
  // It lists the objects, nodes, pods, game servers and volumes, and writes nothing.
  expect(methods).toEqual(['GET', 'GET', 'GET', 'GET', 'GET']);
});
