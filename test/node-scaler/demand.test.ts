import { beforeEach, describe, expect, test } from 'vitest';
import { groupNoteText } from '../../lib/client/answers/groups/group-notes.ts';
import { poolView } from '../../lib/client/answers/groups/group-view.ts';
import { ClusterBed, MINUTE_MS } from '../beds/scaler-cluster.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
});

const play = (count: number) => Array.from({ length: count }, () => bed.addServer('n1', 'Allocated'));

describe('a buffer of spare game servers', () => {
  const buffer = { places: 2, placesPerNode: 4 };
  beforeEach(() => {
    bed.replicas = 0;
    bed.extra = { buffer };
  });

  test('raises the target at once, requests machines once, and lowers the target ten minutes after demand falls', async () => {
    await bed.run();
    const games = play(10);
    await bed.pass(2);
    expect(bed.world.group?.desired).toBe(3);
    expect(bed.takeEvents()).toEqual(['Normal BufferChanged', 'Normal NodesOrdered']);
    for (const game of games.slice(4)) bed.removeServer(game);
    await bed.pass(9);
    expect(bed.status()).toMatchObject({ effectiveTarget: 3, targetSource: 'buffer' });
    expect(poolView('game', bed.status(), undefined, bed.now).notes.map(groupNoteText)).toContain(
      'buffer: 4 sessions + 2 = 6 places, 4 per node: 2; held at 3 until 2026-01-15T12:12:00.000Z',
    );
    await bed.pass();
    expect(bed.status().effectiveTarget).toBe(2);
    expect(bed.events.map(({ message }) => message)).toContainEqual(expect.stringContaining('from 3 to 2 nodes'));
  });

  test('keeps the initial size for ten minutes, even across ticks that cannot read the cluster', async () => {
    await bed.run();
    bed.reject('snapshot');
    await bed.pass(8);
    bed.recover();
    await bed.pass();
    expect(bed.status().effectiveTarget).toBe(2);
    await bed.pass();
    expect(bed.status().effectiveTarget).toBe(1);
  });

  test('adds no request to an idle tick', async () => {
    const plain = new ClusterBed();
    await Promise.all([bed.pass(2), plain.pass(2)]);
    expect(bed.calls).toEqual(plain.calls);
  });

  test('reports that it does not know how many servers fit on a node, then learns that from a pod and remembers it', async () => {
    bed.extra = { buffer: { places: 9 } };
    for (const node of ['n1', 'n2']) bed.changeNode(node, { allocatable: { pods: '5' } });
    await bed.run();
    expect(bed.status().buffer).toMatchObject({ nodes: 1 });
    expect(bed.condition('Degraded')?.reason).toBe('BufferUnknown');
    const server = bed.addServer('n1', 'Ready');
    await bed.pass();
    expect(bed.status().buffer).toMatchObject({ placesPerNode: 5, placesFrom: 'requests', free: 9 });
    bed.removeServer(server);
    await bed.pass(2);
    expect(bed.status().buffer).toMatchObject({ placesPerNode: 5, placesFrom: 'remembered', nodes: 2 });
  });

  test('reports BufferShort with the limiting setting after joinSeconds', async () => {
    bed.extra = { buffer: { ...buffer, maxReplicas: 2 }, joinSeconds: 120 };
    play(7);
    await bed.pass(2);
    expect(bed.condition('Degraded')?.status).toBe('False');
    await bed.pass();
    expect(bed.condition('Degraded')).toMatchObject({
      reason: 'BufferShort',
      message: expect.stringContaining('1 of 2 places, because buffer.maxReplicas'),
    });
  });

  test('says after ten minutes that the fleets do not fill it', async () => {
    bed.addServer('n1', 'Ready');
    await bed.pass(10);
    expect(bed.condition('Valid')?.message).toBe('');
    await bed.pass();
    expect(bed.condition('Valid')?.message).toBe(
      'the fleets keep 1, but the buffer has room for 2: raise bufferSize of their FleetAutoscaler',
    );
  });
});

test('reaching maxMachineHoursPerDay stops launches until the next day, and terminates no machine', async () => {
  bed.extra = { maxMachineHoursPerDay: 4 };
  await bed.run();
  bed.later(119 * MINUTE_MS);
  await bed.run();
  expect(bed.condition('Degraded')?.status).toBe('False');
  bed.replicas = 3;
  await bed.pass(1);
  expect([bed.world.group?.desired, ...bed.takeEvents()]).toEqual([2, 'Warning BudgetSpent']);
  bed.later(599 * MINUTE_MS);
  await bed.run();
  expect(bed.world.group?.desired).toBe(2);
  await bed.pass();
  expect(bed.world.group?.desired).toBe(3);
});

test('a change of replicas that an override hides causes one ReplicasOverruled event', async () => {
  bed.extra = { overrides: [{ name: 'o', start: '2026-01-01T00:00:00Z', end: '2027-01-01T00:00:00Z', replicas: 2 }] };
  await bed.run();
  bed.replicas = 5;
  await bed.pass(2);
  expect(bed.events).toMatchObject([
    { reason: 'ReplicasOverruled', message: expect.stringContaining('from 2 to 5, but the override') },
  ]);
});
