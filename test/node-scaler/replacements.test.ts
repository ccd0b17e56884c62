import { describe, expect, it } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { changeGroup, did, drainingPool, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

/** Closed at the time of these tests. */
const NIGHT = { shrinkWindows: [{ name: 'night', timezone: 'UTC', cron: '0 4 * * *', durationMinutes: 60 }] };
const NO_CHANGES = { ...NIGHT, maxNodesDownPerTick: 0, maxNodesUpPerTick: 0, maxGameServerDeletesPerTick: 0 };

function lose(bed: ScalerBed, ...names: readonly string[]): void {
  for (const name of names) bed.setReady(name, false);
  pass(bed, 15);
}

describe('replaceNotReady', () => {
  it('replaces a lost node outside shrink windows, though no kubelet ends the pod of its Ready server', async () => {
    const bed = settledPool(2, 2, { replaceNotReady: true, ...NIGHT });
    bed.addServer('n2', 'Ready');
    lose(bed, 'n2');
    expect(await did(bed)).toEqual(['increased 1']);
    bed.addNode({ grow: false });
    expect(await did(bed)).toEqual(['cordoned n2', 'server-deleted g3']);
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('waits while a session may be on the node', async () => {
    const bed = settledPool(2, 2, { replaceNotReady: true });
    const server = bed.addServer('n2', 'Allocated');
    lose(bed, 'n2');
    expect(await nextTick(bed)).toMatchObject({
      did: [],
      degraded: expect.stringMatching(/^NodesNotReady.*n2 \(1 sessions/),
    });
    bed.changeServer(server, { state: 'Unhealthy', deleting: true });
    bed.addNode();
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['cordoned n2']);
  });

  it.each([
    [10, ['increased 2'], 'Each is replaced'],
    [9, [], 'nothing is replaced'],
  ])('with two of %i nodes NotReady takes the actions %j', async (nodes, actions, text) => {
    const bed = settledPool(nodes, nodes, { replaceNotReady: true });
    lose(bed, 'n1', 'n2');
    expect(await nextTick(bed)).toMatchObject({ did: actions, degraded: expect.stringContaining(text) });
  });
});

describe('rotation', () => {
  it('launches a replacement for one old node at a time, then drains and terminates it, and waits for sessions', async () => {
    const bed = settledPool(2, 2, { rotate: { olderThanSeconds: 3_600 } });
    const game = bed.addServer('n1', 'Allocated');
    bed.addServer('n2', 'Allocated');
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['increased 1']);
    bed.addNode({ grow: false });
    expect((await nextTick(bed)).report.actions).toMatchObject([
      { kind: 'cordoned', node: 'n1', why: 'rotation: it is older than 3600 s' },
    ]);
    expect(await did(bed)).toEqual([]);
    bed.removeServer(game);
    expect([...(await did(bed)), ...(await did(bed))]).toEqual([...removalOf('n1'), 'increased 1']);
  });

  it('replaces only the nodes with its annotation, at most maxAtOnce at a time', async () => {
    const bed = settledPool(5, 5, { rotate: { annotation: 'old', maxAtOnce: 2 } });
    for (const name of ['n2', 'n3', 'n4', 'n5']) bed.annotate(name, 'old', String(name !== 'n2'));
    expect(await did(bed)).toEqual(['increased 2']);
    bed.addNode({ grow: false });
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['cordoned n3', ...removalOf('n3')]);
  });

  it('requests no machine outside shrink windows', async () => {
    expect(await did(settledPool(2, 2, { rotate: { olderThanSeconds: 60 }, ...NIGHT }))).toEqual([]);
  });

  it.each([
    [3, 'increased 1'],
    [2, 'uncordoned n2'],
  ])('brings an old node back only if no machine can be ordered: maximum %i, %s', async (max, action) => {
    const bed = drainingPool({ rotate: { olderThanSeconds: 60 } });
    bed.addServer('n2', 'Allocated');
    bed.replicas = 2;
    changeGroup(bed, { max });
    expect(await did(bed)).toEqual([action]);
  });
});

describe('an interruption notice, regardless of limits and shrink windows,', () => {
  it('for a Spot interruption drains the node, and leaves its termination and replacement to Auto Scaling', async () => {
    const bed = settledPool(2, 2, { ...NO_CHANGES, maxNodesUpPerTick: 5, minReadyServers: 5 });
    const server = bed.addServer('n2', 'Ready');
    bed.changeNode('n2', { announced: { kind: 'ending', what: 'a Spot interruption' } });
    expect(await did(bed)).toEqual(['cordoned n2', 'server-deleted g3']);
    bed.removeServer(server);
    expect(await did(bed)).toEqual([]);
  });

  it('for maintenance launches a replacement, drains the node and terminates it', async () => {
    const bed = settledPool(2, 2, NO_CHANGES);
    const server = bed.addServer('n2', 'Ready');
    bed.changeNode('n2', { announced: { kind: 'at-risk', what: 'a maintenance' } });
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['increased 1']);
    bed.addNode({ grow: false });
    expect(await did(bed)).toEqual(['cordoned n2', 'server-deleted g3']);
    bed.removeServer(server);
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('for a machine that Auto Scaling has already replaced only cordons the node', async () => {
    const bed = settledPool(2, 2);
    bed.changeNode('n2', { announced: { kind: 'at-risk', what: 'a recommendation' } });
    bed.addNode({ grow: false });
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['cordoned n2']);
  });
});

it.each([
  [{ maxNodesUpPerTick: 2 }, 15, ['increased 2'], 'maxNodesUpPerTick is 2'],
  [{ maxNodesDownPerTick: 1 }, 0, ['cordoned n1'], 'maxNodesDownPerTick is 1'],
  [NIGHT, 0, [], 'no shrink window is open'],
])('the limit %j holds for a target of %i, and is named', async (limit, replicas, actions, text) => {
  expect(await nextTick(settledPool(3, replicas, limit))).toMatchObject({
    did: actions,
    atTarget: expect.stringContaining(text),
  });
});

describe('a policy that rejects every patch of one node', () => {
  const rejecting: Intercept = async ({ operation, subject }, act) => {
    if (subject === 'n1' && /cordon/.test(operation)) throw new CallError('rejected', '422', 'a policy says no');
    return act();
  };

  it('does not keep the pool from shrinking', async () => {
    const bed = settledPool(2, 1);
    expect([...(await did(bed, rejecting)), ...(await did(bed, rejecting))]).toEqual(['cordoned n2']);
  });

  it('does not keep the pool from growing', async () => {
    const bed = settledPool(2, 2);
    bed.drain('n1');
    bed.addServer('n1', 'Allocated');
    expect([...(await did(bed, rejecting)), ...(await did(bed, rejecting))]).toEqual(['increased 1']);
  });
});
