import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import {
  afterCall,
  changeGroup,
  did,
  drainingPool,
  nextTick,
  removalOf,
  settledPool,
} from '../../../test/beds/scaler-pool.ts';
import {
  changeLedger,
  drainingNodePool,
  gkePool,
  recordRemoval,
  stoppedPool,
} from '../../../test/beds/scaler-providers.ts';
import { another, pass, registered } from '../../../test/beds/scaler-registered.ts';
import { failing, watching } from '../../../test/doubles/failing-calls.ts';
import type { Intercept } from '../../../test/doubles/scaler/world.ts';
import { CallError } from '../../errors.ts';
import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import { ZONE_LABEL } from '../fit/pod-fit.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';

const pendingDeleteOf = ({ world }: ScalerBed, node: string): string | undefined =>
  world.nodes.get(node)?.annotations[NODE_ANNOTATIONS.pendingDelete];

const inLedger = ({ world }: ScalerBed): string[] => world.ledger.pendingDeletions.map(({ node }) => node);

function terminateByAws(bed: ScalerBed, instance: string): void {
  bed.world.setInstance(instance, 'Terminating:Wait');
  changeGroup(bed, { desired: 1 });
}

describe('a drained node whose machine AWS is terminating', () => {
  function withPod(): ScalerBed {
    const bed = drainingPool();
    bed.addPod('n2', 'web');
    terminateByAws(bed, 'i-2');
    return bed;
  }

  it('keeps its Node while a lifecycle hook may be draining its pods, and the status says so', async () => {
    const tick = await nextTick(withPod());
    expect(tick.did).toEqual([]);
    expect(tick.status.drains).toMatchObject([
      { node: 'n2', waitsFor: 'AWS is terminating its machine, which still runs default/web' },
    ]);
  });

  it('keeps its Node and its pods if the termination begins during the tick', async () => {
    const bed = drainingPool();
    bed.addPod('n2', 'web');
    const terminates = afterCall('podsOn', () => terminateByAws(bed, 'i-2'));
    expect(await did(bed, terminates)).toEqual([]);
  });

  it('loses its Node once that is not ready, so that its pods are replaced', async () => {
    const bed = withPod();
    bed.setReady('n2', false);
    expect(await did(bed)).toEqual(['node-deleted n2']);
  });

  it('loses its Node at once if Berth has asked for the termination after a drain', async () => {
    const bed = withPod();
    bed.annotate('n2', NODE_ANNOTATIONS.pendingDelete, 'i-2');
    expect(await did(bed)).toEqual(['node-deleted n2']);
  });

  it.each([
    ['loses its Node a minute after a Spot warning', { isSpotInterruption: true }, 60, ['node-deleted n2']],
    ['keeps its Node in the first minute after a Spot warning', { isSpotInterruption: true }, 59, []],
    ['keeps its Node after any other notice, because a hook can delay that termination', {}, 60, []],
  ] as const)('%s', async (_, notice, seconds, expected) => {
    const bed = withPod();
    const at = (bed.now + (60 - seconds) * 1000) as EpochMs;
    bed.changeNode('n2', { announced: { kind: 'ending', what: 'a notice', at, ...notice } });
    expect(await did(bed)).toEqual(expected);
  });

  it('is reported as removed by a later tick if its Node cannot be deleted now', async () => {
    const bed = drainingPool();
    terminateByAws(bed, 'i-2');
    const tick = await nextTick(bed, failing('deleteNode', 'unknown').intercept);
    expect([tick.did, tick.status.drains]).toMatchObject([[], [{ node: 'n2' }]]);
    expect(bed.world.ledger.pendingDeletions).toEqual([
      { node: 'n2', uid: 'uid-n2', instance: 'i-2', since: bed.now, endedAt: bed.now },
    ]);
    bed.world.nodes.delete('n2');
    expect(await did(bed)).toEqual(['node-deleted n2']);
  });
});

describe('a drained node that gets a task of Berth after the plan was made', () => {
  async function cordoned(): Promise<{ bed: ScalerBed; placesTask: Intercept }> {
    const { bed, registry } = await registered(2, 1);
    expect(await did(bed)).toContain('cordoned n1');
    return { bed, placesTask: afterCall('readNode', () => registry.change('eu', 'n1', { tasks: 1 })) };
  }

  it.each([
    ['ready', true],
    ['not ready', false],
  ])('keeps its pods and its machine while it is %s, without an alarm', async (_, isReady) => {
    const { bed, placesTask } = await cordoned();
    bed.addPod('n1', 'web');
    bed.setReady('n1', isReady);
    const tick = await nextTick(bed, placesTask);
    expect(tick.did).toEqual([]);
    expect(tick.status.drains).toMatchObject([{ node: 'n1', waitsFor: '1 task has not ended in Berth' }]);
    expect(tick.degraded).not.toContain('DrainBlocked');
  });

  it('keeps its Node while AWS terminates its machine, until it is not ready', async () => {
    const { bed, placesTask } = await cordoned();
    terminateByAws(bed, 'i-1');
    expect(await did(bed, placesTask)).not.toContain('node-deleted n1');
    bed.setReady('n1', false);
    expect(await did(bed)).toContain('node-deleted n1');
  });

  it('is removed all the same after drainTasksSeconds', async () => {
    const { bed, placesTask } = await cordoned();
    bed.extra.drainTasksSeconds = 60;
    expect(await did(bed, placesTask)).toContain('machine-ended n1');
  });
});

describe('a drained node', () => {
  it('stays if its group cannot be read again', async () => {
    const bed = drainingPool();
    const { report } = await nextTick(bed, failing('inspect', 'unknown', 2).intercept);
    expect(report).toMatchObject({ actions: [], errors: [{ operation: 'read', subject: 'n2' }] });
  });

  it('is not annotated if the ledger cannot be written, so that it can return to service', async () => {
    const bed = drainingPool();
    await nextTick(bed, failing('writeLedger', 'conflict').intercept);
    bed.replicas = 2;
    expect(await did(bed)).toEqual(['uncordoned n2']);
  });

  it('can return to service if a game begins on it right after its annotation', async () => {
    const bed = drainingPool();
    const beginsGame = afterCall('annotate', () => bed.addServer('n2', 'Allocated'));
    expect(await did(bed, beginsGame)).toEqual([]);
    bed.replicas = 2;
    expect(await did(bed)).toEqual(['uncordoned n2']);
  });

  it('stays marked in spite of such a game if another tick has recorded the removal, and may still act', async () => {
    const bed = drainingPool();
    recordRemoval(bed, 'n2');
    const beginsGame = afterCall('annotate', () => bed.addServer('n2', 'Allocated'));
    expect(await did(bed, beginsGame)).toEqual([]);
    expect([inLedger(bed), pendingDeleteOf(bed, 'n2')]).toEqual([['n2'], 'i-2']);
  });

  it('keeps its annotation if a cancelled removal cannot be deleted from the ledger', async () => {
    const bed = drainingPool();
    const beginsGame = afterCall('annotate', () => bed.addServer('n2', 'Allocated'));
    const { intercept } = failing('writeLedger', 'unknown', 2);
    await nextTick(bed, async (call, act) => intercept(call, () => undefined).then(() => beginsGame(call, act)));
    expect([inLedger(bed), pendingDeleteOf(bed, 'n2')]).toEqual([['n2'], 'i-2']);
  });

  it('can return to service if its termination is refused, and the status says why', async () => {
    const bed = drainingPool();
    const { degraded, report } = await nextTick(bed, failing('providerDelete', 'rejected').intercept);
    expect(degraded).toBe('TerminateRefused: the machine of node n2 was not terminated: providerDelete failed');
    expect(report).toMatchObject({ actions: [], errors: [{ operation: 'endMachine', subject: 'n2' }] });
    bed.replicas = 2;
    expect(await did(bed)).toEqual(['uncordoned n2']);
  });

  it('takes no games again if its termination got no answer, and the status says so', async () => {
    const bed = drainingPool();
    const { degraded } = await nextTick(bed, failing('providerDelete', 'unknown').intercept);
    expect(degraded).toBe('Unknown: it is not known if the machine of node n2 was terminated: providerDelete failed');
    expect([inLedger(bed), pendingDeleteOf(bed, 'n2')]).toEqual([['n2'], 'i-2']);
  });

  it('is reported only as AccessDenied if the permission to terminate is missing', async () => {
    const { report } = await nextTick(drainingPool(), failing('providerDelete', 'denied').intercept);
    expect(report.findings.map(({ reason }) => reason)).toEqual(['AccessDenied']);
  });

  it('is not confused with another one in the ledger, whose machine would then count as terminated', async () => {
    const bed = settledPool(3, 1);
    for (const name of ['n2', 'n3']) bed.drain(name);
    recordRemoval(bed, 'n3');
    bed.addServer('n3', 'Allocated');
    await nextTick(bed, failing('deleteNode', 'unknown').intercept);
    expect(bed.world.ledger.pendingDeletions.map(({ node, endedAt }) => [node, endedAt])).toEqual([
      ['n3', undefined],
      ['n2', bed.now],
    ]);
  });

  it('still shows the minimum that keeps one of its servers, if its removal does not get through', async () => {
    const bed = drainingPool({ minReadyServers: 1 });
    bed.world.pods.delete(`default/${bed.addServer('n2', 'Ready')}`);
    const { status, report } = await nextTick(bed, failing('annotate', 'conflict').intercept);
    expect(report.errors).toMatchObject([{ operation: 'annotate' }]);
    expect(status.drains?.[0]?.waitsFor).toContain('minReadyServers');
  });

  it('is reported with its machine, and without a reason that only broken machines have', async () => {
    const { report } = await nextTick(drainingPool());
    expect(report.actions).toStrictEqual([
      { kind: 'machine-ended', node: 'n2', instance: 'i-2' },
      { kind: 'node-deleted', node: 'n2' },
    ]);
  });
});

describe('a drained node of a gRPC hook', () => {
  const registration = { pool: 'eu', digest: 'd' };

  function hookPool(): ScalerBed {
    const bed = settledPool(2, 1, { drainTasksSeconds: 0 }, 'custom');
    bed.drain('n2');
    return bed;
  }

  it('is known by its name in the ledger, in its annotation and in the report', async () => {
    const bed = hookPool();
    await nextTick(bed, failing('providerDelete', 'unknown').intercept);
    expect(bed.world.ledger.pendingDeletions).toStrictEqual([{ node: 'n2', uid: 'uid-n2', since: bed.now }]);
    expect(pendingDeleteOf(bed, 'n2')).toBe('n2');
    const { report } = await nextTick(bed);
    expect(report.actions).toStrictEqual([
      { kind: 'machine-ended', node: 'n2' },
      { kind: 'node-deleted', node: 'n2' },
    ]);
  });

  it.each([
    ['beside earlier ones', ['uid-n9'], ['uid-n9', 'uid-n2']],
    ['only once', ['uid-n2'], ['uid-n2']],
  ])('is recorded as terminated %s, so that it leaves the pool of Berth', async (_, before, after) => {
    const bed = hookPool();
    changeLedger(bed, { registration: { ...registration, ended: before } });
    expect(await did(bed)).toEqual(removalOf('n2'));
    expect(bed.world.ledger.registration?.ended).toEqual(after);
  });

  it('keeps its Node if that record cannot be written', async () => {
    const bed = hookPool();
    changeLedger(bed, { registration });
    expect(await did(bed, failing('writeLedger', 'unknown', 2).intercept)).toEqual(['machine-ended n2']);
  });
});

describe('a drained node of a NodePool', () => {
  it('is deleted, and reported as removed once Karpenter has terminated its machine', async () => {
    const bed = drainingNodePool();
    const { intercept, times } = watching();
    const tick = await nextTick(bed, intercept);
    expect([tick.did, times('providerDelete')]).toEqual([[], 0]);
    expect(bed.world.nodes.get('n1')?.deleting).toBe(true);
    expect(tick.status.drains ?? []).toEqual([]);
    bed.world.nodes.delete('n1');
    expect(await did(bed)).toEqual(removalOf('n1'));
  });

  it("stays if it has just lost Karpenter's finalizer, because its machine would run on", async () => {
    const bed = drainingNodePool();
    const losesFinalizer = afterCall('snapshot', () => bed.changeNode('n1', { finalizers: [] }));
    await nextTick(bed, losesFinalizer);
    expect(bed.world.nodes.get('n1')?.deleting).toBe(false);
  });
});

describe('the drained nodes of a pool on GKE', () => {
  function draining(count: number) {
    const pool = gkePool(count + 1, 1);
    for (let at = 2; at <= count + 1; at++) pool.bed.drain(`n${at}`);
    return pool;
  }

  it('are deleted by one stored operation, without a read of the group for each', async () => {
    const { bed, batches } = draining(2);
    const { intercept, times } = watching();
    const { report } = await nextTick(bed, intercept);
    expect(batches).toEqual([['i-2', 'i-3']]);
    expect(report.actions).toStrictEqual([
      { kind: 'machine-ended', node: 'n2', instance: 'i-2' },
      { kind: 'machine-ended', node: 'n3', instance: 'i-3' },
    ]);
    expect(bed.world.ledger.operations).toMatchObject([{ kind: 'end', instances: ['i-2', 'i-3'] }]);
    expect(times('inspect')).toBe(1);
  });

  it('keep their Nodes until the cloud deletes them, and are then reported as removed', async () => {
    const { bed } = draining(2);
    await nextTick(bed);
    const since = bed.now;
    await nextTick(bed);
    const endedAt = bed.now;
    await nextTick(bed);
    expect([...bed.world.nodes.keys()]).toEqual(['n1', 'n2', 'n3']);
    expect(bed.world.ledger.pendingDeletions).toMatchObject([
      { node: 'n2', since, endedAt },
      { node: 'n3', since, endedAt },
    ]);
    bed.world.nodes.delete('n3');
    expect(await did(bed)).toEqual(['node-deleted n3']);
  });

  it('are deleted in batches of a limited size, and the others can still return to service', async () => {
    const { bed, batches } = draining(SCALER.machinesEndedTogether + 1);
    await nextTick(bed);
    expect(batches.map(({ length }) => length)).toEqual([SCALER.machinesEndedTogether]);
    expect(inLedger(bed)).toHaveLength(SCALER.machinesEndedTogether);
  });

  it('are deleted except for one that the cloud refuses, which can return to service', async () => {
    const { bed, failures } = draining(2);
    failures.set('i-2', new CallError('rejected', 'Protected', 'it is protected'));
    const tick = await nextTick(bed);
    expect(tick.did).toEqual(['machine-ended n3']);
    expect(tick.degraded).toBe('TerminateRefused: the machine of node n2 was not terminated: it is protected');
    expect([inLedger(bed), pendingDeleteOf(bed, 'n2')]).toEqual([['n3'], undefined]);
  });

  it('all stay marked if the request gets no answer', async () => {
    const { bed } = draining(2);
    const { report } = await nextTick(bed, failing('providerDelete', 'unknown').intercept);
    expect(report).toMatchObject({ actions: [], errors: [{ subject: 'n2' }, { subject: 'n3' }] });
    expect(inLedger(bed)).toEqual(['n2', 'n3']);
  });

  it('cause no request if a game has just begun on the only one', async () => {
    const { bed, batches } = draining(1);
    const beginsGame = afterCall('annotate', () => bed.addServer('n2', 'Allocated'));
    await nextTick(bed, beginsGame);
    expect(batches).toEqual([]);
  });

  it('are not deleted, and no operation is stored, if the tick stalls after its last check', async () => {
    const { bed, batches } = draining(1);
    const stalls = afterCall('podsOn', () => pass(bed), 2);
    await nextTick(bed, stalls);
    expect([batches, bed.world.ledger.operations]).toEqual([[], undefined]);
  });

  it('are deleted as far as they have been checked, if time is running out', async () => {
    const { bed, batches } = draining(2);
    const isSlow = afterCall('podsOn', () => pass(bed, 0.8), 3);
    await nextTick(bed, isSlow);
    expect(batches).toEqual([['i-2']]);
  });

  it('wait, and can still return to service, if the tick has begun another operation', async () => {
    const { bed, batches } = stoppedPool(3, 2);
    bed.replicas = 1;
    bed.drain('n2');
    await nextTick(bed);
    expect([batches, inLedger(bed)]).toEqual([[['i-3']], []]);
  });
});

describe('a node whose machine has gone to a warm pool instead of being terminated', () => {
  function warmed(): ScalerBed {
    const bed = drainingPool();
    bed.annotate('n2', NODE_ANNOTATIONS.pendingDelete, 'i-2');
    recordRemoval(bed, 'n2');
    bed.world.setInstance('i-2', 'Warmed:Stopped');
    changeGroup(bed, { desired: 1 });
    return bed;
  }

  it('is no longer marked for removal, so that it is not terminated when it starts again', async () => {
    const bed = warmed();
    await nextTick(bed);
    expect([inLedger(bed), pendingDeleteOf(bed, 'n2')]).toEqual([[], undefined]);
  });

  it('leaves the ledger without a patch if it has no annotation', async () => {
    const bed = warmed();
    bed.annotate('n2', NODE_ANNOTATIONS.pendingDelete, undefined);
    const { intercept, times } = watching();
    await nextTick(bed, intercept);
    expect([inLedger(bed), times('annotate')]).toEqual([[], 0]);
  });

  it.each<[string, (bed: ScalerBed) => Intercept]>([
    ['it cannot be read', () => failing('readNode', 'unknown').intercept],
    ['it cannot be patched', () => failing('annotate', 'conflict').intercept],
    ['another node has taken its name', (bed) => afterCall('snapshot', () => bed.changeNode('n2', another('n2', {})))],
    ['the tick is past its deadline', (bed) => afterCall('inspect', () => pass(bed))],
  ])('is left to the next tick if %s', async (_, interceptOf) => {
    const bed = warmed();
    await nextTick(bed, interceptOf(bed));
    expect([inLedger(bed), pendingDeleteOf(bed, 'n2')]).toEqual([['n2'], 'i-2']);
  });

  it('is not patched once another annotation has been throttled', async () => {
    const bed = warmed();
    bed.drain(bed.addNode({ grow: false }));
    bed.annotate('n3', NODE_ANNOTATIONS.pendingDelete, 'i-3');
    bed.world.setInstance('i-3', 'Warmed:Stopped');
    const { intercept, times } = failing('annotate', 'throttled');
    await nextTick(bed, intercept);
    expect(times('annotate')).toBe(1);
  });
});

describe('a drained machine whose Node is gone', () => {
  function deleteNodes(bed: ScalerBed, ...names: string[]): ScalerBed {
    for (const name of names) {
      recordRemoval(bed, name);
      bed.world.nodes.delete(name);
    }
    return bed;
  }

  it('is terminated, and leaves the ledger', async () => {
    const bed = deleteNodes(settledPool(2, 1), 'n2');
    const { report } = await nextTick(bed);
    expect(report.actions).toStrictEqual([{ kind: 'machine-ended', node: 'n2', instance: 'i-2' }]);
    expect([inLedger(bed), report.findings]).toEqual([[], []]);
  });

  it('stays in the ledger on GKE, where its deletion can still fail', async () => {
    const bed = deleteNodes(gkePool(2, 1).bed, 'n2');
    expect(await did(bed)).toEqual(['machine-ended n2']);
    expect(inLedger(bed)).toEqual(['n2']);
  });

  it('stays if a game pod has just appeared on it', async () => {
    const bed = deleteNodes(settledPool(2, 1), 'n2');
    const beginsGame = afterCall('readNode', () => bed.addServer('n2', 'Allocated'));
    expect(await did(bed, beginsGame)).toEqual([]);
  });

  it('is reported only as AccessDenied if the permission is missing', async () => {
    const bed = deleteNodes(settledPool(2, 1), 'n2');
    const { report } = await nextTick(bed, failing('providerDelete', 'denied').intercept);
    expect(report.findings.map(({ reason }) => reason)).toEqual(['AccessDenied']);
  });

  it.each([
    ['inspect', 2],
    ['readNode', 1],
    ['podsOn', 1],
  ] as const)('causes no further read once %s has been throttled', async (operation, from) => {
    const bed = deleteNodes(settledPool(3, 1), 'n2', 'n3');
    const { intercept, times } = failing(operation, 'throttled', from);
    expect(await did(bed, intercept)).toEqual([]);
    expect(times(operation)).toBe(from);
  });
});

describe('a node that is not ready, and has the only volume of its zone,', () => {
  it.each([
    ['keeps the desired capacity for a successor', ['a', 'b'], 2],
    ['lowers the desired capacity if its group has left that zone', ['a', 'c'], 1],
  ])('%s', async (_, launchZones, desired) => {
    const bed = drainingPool({ replaceNotReady: true });
    const labels = { ...bed.world.nodes.get('n2')?.labels, [ZONE_LABEL]: 'b' };
    bed.changeNode('n2', { labels });
    changeGroup(bed, { launchZones });
    bed.setReady('n2', false);
    bed.addPod('n2', 'db', {
      hasClaim: true,
      claims: ['data'],
      deleting: true,
      deletedAt: (bed.now - 3_600_000) as EpochMs,
    });
    pass(bed, 20);
    expect(await did(bed)).toEqual(removalOf('n2'));
    expect(bed.world.group?.desired).toBe(desired);
  });
});
