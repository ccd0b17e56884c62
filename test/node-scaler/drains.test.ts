import { describe, expect, it } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { ClusterBed } from '../beds/scaler-cluster.ts';
import { afterCall, did, drainingPool, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';

function ofFleet(bed: ScalerBed, node: string, state: string, fleet = 'arena'): string {
  const name = bed.addServer(node, state);
  bed.changeServer(name, { fleet });
  return name;
}

describe('a minimum of Ready servers', () => {
  it('that is only just met allows one deletion at a time, each after the previous replacement is Ready', async () => {
    const bed = drainingPool({ minReadyServers: 2 });
    ofFleet(bed, 'n2', 'Ready');
    ofFleet(bed, 'n2', 'Ready');
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['server-deleted g3']);
    const successor = ofFleet(bed, 'n1', 'Scheduled');
    pass(bed, 5);
    expect(await nextTick(bed)).toMatchObject({
      did: [],
      degraded: expect.stringMatching(/^DrainBlocked.*minReadyServers is 2, and 0 /),
    });
    bed.changeServer(successor, { state: 'Ready' });
    expect(await did(bed)).toEqual(['server-deleted g4']);
  });

  it.each(['arena', 'default/arena'])('for the fleet %s protects only the servers of that fleet', async (fleet) => {
    const bed = drainingPool({ minReadyServersPerFleet: { [fleet]: 2 } });
    ofFleet(bed, 'n2', 'Ready');
    for (const node of ['n2', 'n1', 'n1']) ofFleet(bed, node, 'Ready', 'lobby');
    expect(await did(bed)).toEqual(['server-deleted g4']);
  });

  it('is not met by servers on nodes that the same tick cordons, or that are not ready', async () => {
    const bed = settledPool(3, 1, { minReadyServers: 1 });
    for (const node of ['n1', 'n2', 'n3']) bed.addServer(node, 'Ready');
    bed.addServer('n3', 'Allocated');
    bed.setReady('n3', false);
    expect(await did(bed)).toEqual(['cordoned n1', 'cordoned n2']);
  });
});

it.each(['deleteGameServer', 'evictPod'] as const)(
  'a drain stops its calls of %s if the node is uncordoned during the tick',
  async (operation) => {
    const bed = drainingPool();
    for (let at = 0; at < 40; at++) {
      if (operation === 'evictPod') bed.addPod('n2', `p${at}`);
      else bed.addServer('n2', 'Ready');
    }
    const uncordon = () => bed.changeNode('n2', { unschedulable: false });
    expect(await did(bed, afterCall(operation, uncordon, 5))).toHaveLength(5);
  },
);

describe('an ordinary pod on a draining node', () => {
  it('is evicted, and has ended before the machine does', async () => {
    const bed = drainingPool();
    bed.addPod('n2', 'chat');
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['pod-evicted chat']);
    bed.removeServer('chat');
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('that is still terminating after evictionSeconds is killed with the machine, and is named', async () => {
    const bed = drainingPool({ evictionSeconds: 60 });
    bed.addPod('n2', 'chat');
    await did(bed);
    expect(await nextTick(bed)).toMatchObject({
      did: removalOf('n2'),
      degraded: expect.stringContaining('default/chat'),
    });
  });

  it('keeps its node while its disruption budget refuses the eviction, which is reported after evictionSeconds', async () => {
    const bed = drainingPool({ evictionSeconds: 60 });
    bed.addPod('n2', 'chat');
    bed.world.budgeted.add('chat');
    expect(await nextTick(bed)).toMatchObject({ did: [], degraded: 'AsExpected: ' });
    pass(bed, 60);
    expect(await nextTick(bed)).toMatchObject({
      did: [],
      degraded: expect.stringMatching(/^DrainBlocked.*budget.*default\/chat/),
    });
    bed.world.budgeted.clear();
    expect(await did(bed)).toEqual(['pod-evicted chat']);
  });

  it.each([
    [0, true, ['pod-evicted dns']],
    [0, false, []],
    [1, true, []],
  ])(
    'with a disruption budget, at a target of %i and with ignoreBudgetsAtZero %s, leads to the actions %j',
    async (replicas, flag, actions) => {
      const bed = drainingPool({ evictionSeconds: 120, ignoreBudgetsAtZero: flag });
      bed.addServer('n1', 'Allocated');
      bed.replicas = replicas;
      bed.addPod('n2', 'dns');
      bed.world.budgeted.add('dns');
      await did(bed);
      expect(await did(bed)).toEqual([]);
      const degraded = expect.stringMatching(actions.length > 0 ? /^AsExpected/ : /^DrainBlocked/);
      expect(await nextTick(bed)).toMatchObject({ did: actions, degraded });
    },
  );

  it('whose replacements tolerate the cordon does not keep the node forever', async () => {
    const bed = drainingPool({ evictionSeconds: 60 });
    bed.addPod('n2', 'a');
    await did(bed);
    bed.addPod('n2', 'b', { startedAt: (bed.now + 1_000) as EpochMs });
    expect(await did(bed)).toEqual(removalOf('n2'));
  });
});

it('a game that arrives after the pending-delete annotation cancels the termination', async () => {
  const bed = drainingPool();
  expect(
    await did(
      bed,
      afterCall('annotate', () => bed.addServer('n2', 'Allocated')),
    ),
  ).toEqual([]);
  bed.replicas = 2;
  expect(await did(bed)).toEqual(['uncordoned n2']);
});

it.each([
  ['annotating the node fails', () => failingOnce('annotate', '409')],
  ['the provider rejects the termination', () => failingOnce('providerDelete', 'ValidationError')],
  ['a game arrives', (bed: ScalerBed) => afterCall('annotate', () => bed.addServer('n2', 'Allocated'))],
])('a tick keeps the pending deletion that another tick recorded if %s', async (_, fault) => {
  const bed = drainingPool();
  const pendingDeletions = [{ node: 'n2', uid: 'uid-n2', instance: 'i-2', since: bed.now }];
  bed.world.ledger = { version: 1, pendingDeletions };
  expect(await did(bed, fault(bed))).toEqual([]);
  expect(bed.world.ledger.pendingDeletions).toEqual(pendingDeletions);
});

it('a node that a finalizer holds is reported as removed once, when it is gone', async () => {
  const bed = drainingPool();
  bed.changeNode('n2', { finalizers: ['example.com/backup'] });
  expect(await did(bed)).toEqual(['machine-ended n2']);
  pass(bed, 15);
  expect(await nextTick(bed)).toMatchObject({ did: [], degraded: expect.stringContaining('n2 (example.com/backup)') });
  bed.world.nodes.delete('n2');
  expect([...(await did(bed)), ...(await did(bed))]).toEqual(['node-deleted n2']);
});

describe('the hold annotation', () => {
  const hold = (bed: ScalerBed, node: string) => bed.annotate(node, NODE_ANNOTATIONS.hold, 'core dump');

  it('keeps a draining node from being emptied or uncordoned, until it is lifted', async () => {
    const bed = drainingPool();
    bed.addServer('n2', 'Ready');
    hold(bed, 'n2');
    bed.replicas = 2;
    expect(await nextTick(bed)).toMatchObject({
      did: ['increased 1'],
      status: { holds: [{ node: 'n2', reason: 'on hold: core dump' }] },
    });
    bed.annotate('n2', NODE_ANNOTATIONS.hold, undefined);
    expect(await did(bed)).toEqual(['server-deleted g3']);
  });

  it('keeps an active node from being chosen for a drain', async () => {
    const bed = settledPool(2, 1);
    hold(bed, 'n1');
    expect(await did(bed)).toEqual(['cordoned n2']);
  });

  it.each([1, 2])('that is set during a tick with target %i is respected', async (replicas) => {
    const bed = drainingPool();
    bed.replicas = replicas;
    expect(
      await did(
        bed,
        afterCall('snapshot', () => hold(bed, 'n2')),
      ),
    ).toEqual([]);
  });
});

it('a GameServerNode that is being deleted changes nothing', async () => {
  const bed = new ClusterBed();
  bed.replicas = 0;
  bed.objects = bed.objects?.map((one) => ({ ...one, deleting: true }));
  await bed.run();
  expect([bed.takeLog().changes, bed.condition('AtTarget')?.reason]).toEqual([0, 'Deleting']);
});

it('one failed call to the provider does not cause a fallback to the previous spec', async () => {
  const bed = new ClusterBed();
  bed.extra = { maxNodesDownPerTick: 1 };
  bed.replicas = 0;
  await bed.run();
  bed.takeLog();
  bed.replicas = 2;
  pass(bed);
  bed.beforeCall = (call) => {
    if (call !== 'validate') return;
    bed.recover();
    throw new CallError('throttled', 'Throttling', 'slow down');
  };
  await bed.run();
  expect(bed.takeLog().changes).toBe(0);
});
