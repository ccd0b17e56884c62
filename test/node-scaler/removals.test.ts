import { describe, expect, it } from 'vitest';
import type { CallErrorKind } from '../../lib/errors.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { bedWith, degradedAfter, type FailingOperation, failing, watching } from '../doubles/failing-calls.ts';

/** Tests the removal of a node and its machine if one of its calls fails. */

describe('an empty node', () => {
  it.each<[string, FailingOperation]>([
    ['its pods cannot be read', 'podsOn'],
    ['it cannot be read itself', 'readNode'],
    ['the servers cannot be listed', 'listGameServers'],
  ])('stays if %s', async (_, operation) => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const outcome = await bed.tick(failing(operation, 'unknown').intercept);
    expect(bed.takeLog().changes).toBe(0);
    expect(outcome?.report.actions).toEqual([]);
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });

  it('is deleted without terminating its machine if that is terminating already', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const { group } = bed.world;
    if (group)
      bed.world.group = { ...group, desired: 1, instances: new Map(group.instances).set('i-2', 'Terminating') };
    const { intercept, times } = watching();
    await bed.tick(intercept);
    expect(bed.takeLog().nodesDeleted).toEqual(['n2']);
    expect({ ends: times('providerDelete'), writes: times('writeLedger') }).toEqual({ ends: 0, writes: 0 });
    // The group is read once, for the plan. A machine that is ending does not stop doing so.
    expect(times('inspect')).toBe(1);
  });

  it.each(['providerDelete', 'deleteNode'] as const)(
    'waits, and so does its machine, once calls of %s are throttled',
    async (operation) => {
      const bed = bedWith(3, 1);
      for (const name of ['n2', 'n3']) bed.drain(name);
      const { intercept, times } = failing(operation, 'throttled');
      await bed.tick(intercept);
      expect({ ends: times('providerDelete'), pods: times('podsOn') }).toEqual({ ends: 1, pods: 2 });
    },
  );

  it('is written to the ledger once, though its removal is tried again', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(failing('providerDelete', 'unknown').intercept);
    const { intercept, times } = failing('providerDelete', 'unknown');
    await bed.tick(intercept);
    expect(bed.world.ledger.pendingDeletions).toHaveLength(1);
    // Both were done by the first tick, so neither is repeated.
    expect({ writes: times('writeLedger'), annotations: times('annotate') }).toEqual({ writes: 0, annotations: 0 });
  });

  it('stays in the ledger if the result of annotating it is unknown', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(failing('annotate', 'unknown').intercept);
    expect(bed.world.ledger.pendingDeletions).toMatchObject([{ node: 'n2' }]);
    expect(bed.takeLog().instancesDeleted).toEqual([]);
  });

  it('is deleted from the ledger without touching the entries of others', async () => {
    const bed = bedWith(3, 1);
    for (const name of ['n2', 'n3']) bed.drain(name);
    await bed.tick(failing('providerDelete', 'unknown', 1).intercept);
    const [first, second] = bed.world.ledger.pendingDeletions;
    expect([first?.node, second?.node]).toEqual(['n2', 'n3']);
    await bed.tick(failing('providerDelete', 'unknown', 2).intercept);
    expect(bed.world.ledger.pendingDeletions).toEqual([second]);
  });

  it('is removed without a write to the ledger if it has no entry there', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const { group } = bed.world;
    if (group) bed.world.group = { ...group, desired: 1, instances: new Map([['i-1', 'InService']]) };
    bed.changeNode('n2', { ready: false });
    const { intercept, times } = watching();
    await bed.tick(intercept);
    expect({ nodes: bed.takeLog().nodesDeleted, writes: times('writeLedger') }).toEqual({ nodes: ['n2'], writes: 0 });
  });
});

describe('a pending deletion that another tick recorded', () => {
  /** Only the ledger has the intent: the tick that wrote it died before it could annotate the node. */
  function foundBed(): ScalerBed {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const pendingDeletions = [{ node: 'n2', uid: 'uid-n2', instance: 'i-2', since: bed.now }];
    bed.world.ledger = { version: 1, pendingDeletions };
    return bed;
  }

  it.each<[FailingOperation, CallErrorKind]>([
    ['annotate', 'conflict'],
    ['providerDelete', 'rejected'],
  ])('stays in the ledger if %s fails as %s, because the other tick may still act on it', async (operation, kind) => {
    const bed = foundBed();
    await bed.tick(failing(operation, kind).intercept);
    expect(bed.takeLog().instancesDeleted).toEqual([]);
    expect(bed.world.ledger.pendingDeletions).toMatchObject([{ node: 'n2' }]);
    await bed.tick(watching().intercept);
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: ['i-2'], nodesDeleted: ['n2'], violations: [] });
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });
});

describe('the termination of a machine', () => {
  const registration = { pool: 'eu', digest: 'd' };

  it('is recorded for a registered node if the provider cannot be asked about machines', async () => {
    const bed = bedWith(2, 1, 'custom');
    bed.drain('n2');
    bed.world.ledger = { version: 1, pendingDeletions: [], registration };
    bed.extra.drainTasksSeconds = 0;
    await bed.tick();
    expect(bed.world.ledger.registration).toEqual({ ...registration, ended: ['uid-n2'] });
  });

  it('is not recorded in the ledger if the provider can report whether the machine exists', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    bed.world.ledger = { version: 1, pendingDeletions: [], registration };
    bed.extra.drainTasksSeconds = 0;
    await bed.tick();
    expect(bed.takeLog().nodesDeleted).toEqual(['n2']);
    expect(bed.world.ledger.registration).toEqual(registration);
  });
});

it('a machine that is already terminating is not terminated again, and nothing is written for it', async () => {
  const bed = bedWith(2, 1);
  bed.drain('n2');
  const { intercept, times } = watching();
  await bed.tick(async (call, act) => {
    const { group } = bed.world;
    if (call.operation === 'podsOn' && group)
      bed.world.group = { ...group, instances: new Map(group.instances).set('i-2', 'Terminating') };
    return intercept(call, act);
  });
  expect(bed.takeLog().nodesDeleted).toEqual(['n2']);
  expect(['providerDelete', 'annotate', 'writeLedger'].map(times)).toEqual([0, 0, 0]);
});

describe('a machine whose node is gone', () => {
  function deserted(): ScalerBed {
    const bed = bedWith(2, 1);
    bed.world.nodes.delete('n2');
    const pendingDeletions = [{ node: 'n2', uid: 'uid-n2', instance: 'i-2', since: bed.now }];
    bed.world.ledger = { version: 1, pendingDeletions };
    return bed;
  }

  it.each<[string, FailingOperation, number]>([
    ['the group cannot be read again', 'inspect', 2],
    ['the cluster does not say if its node is back', 'readNode', 1],
    ['its pods cannot be read', 'podsOn', 1],
  ])('is not terminated if %s', async (_, operation, from) => {
    const bed = deserted();
    await bed.tick(failing(operation, 'unknown', from).intercept);
    expect(bed.takeLog().instancesDeleted).toEqual([]);
    expect(bed.world.ledger.pendingDeletions).toHaveLength(1);
  });

  it.each<[CallErrorKind, string]>([
    ['rejected', 'TerminateRefused'],
    ['unknown', 'Unknown'],
  ])('stays in the ledger if terminating it is %s, which is reported as %s', async (kind, expected) => {
    const bed = deserted();
    const { reason, message, outcome } = await degradedAfter(bed, failing('providerDelete', kind).intercept);
    expect({ reason, message }).toEqual({
      reason: expected,
      message: 'the machine of node n2, which is already deleted, could not be terminated: providerDelete failed',
    });
    expect(outcome?.report.actions).toEqual([]);
    expect(bed.world.ledger.pendingDeletions).toHaveLength(1);
  });

  it('is not terminated if the minimum of the group has been raised', async () => {
    const bed = deserted();
    await bed.tick(async (call, act) => {
      const result = act();
      if (call.operation === 'inspect' && bed.world.group) bed.world.group = { ...bed.world.group, min: 2 };
      return result;
    });
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: [], violations: [] });
  });

  it.each([
    ['has its name and no provider id yet: it may be its own', '', []],
    ['has its name and is on another machine', 'aws:///eu-west-1a/i-7', ['i-2']],
  ])('is terminated only if a new node is known to be another machine (the node %s)', async (_, providerId, ended) => {
    const bed = deserted();
    const node = bed.world.nodes.get('n1');
    if (node === undefined) throw new Error('the world has no node');
    await bed.tick(async (call, act) => {
      if (call.operation === 'readNode') bed.world.nodes.set('n2', { ...node, name: 'n2', uid: 'uid-new', providerId });
      return act();
    });
    expect(bed.takeLog().instancesDeleted).toEqual(ended);
  });

  it('is left to the next tick once a termination call is throttled', async () => {
    const bed = deserted();
    bed.addNode();
    bed.world.nodes.delete('n3');
    const first = bed.world.ledger.pendingDeletions[0];
    if (first === undefined) throw new Error('the ledger is empty');
    const pendingDeletions = [first, { ...first, node: 'n3', uid: 'uid-n3', instance: 'i-3' }];
    bed.world.ledger = { version: 1, pendingDeletions };
    const { intercept, times } = failing('providerDelete', 'throttled');
    await bed.tick(intercept);
    expect({ ends: times('providerDelete'), reads: times('readNode') }).toEqual({ ends: 1, reads: 1 });
  });
});

describe('an obsolete entry in the ledger', () => {
  it.each<[string, (bed: ScalerBed) => void]>([
    [
      'of a machine that is gone',
      (bed) => {
        const pendingDeletions = [{ node: 'n9', uid: 'uid-n9', instance: 'i-9', since: bed.now }];
        bed.world.ledger = { version: 1, pendingDeletions };
      },
    ],
    [
      'of a request to a hook that is no longer the provider',
      (bed) => {
        const pendingIncrease = { count: 1, since: bed.now, baseline: [] };
        bed.world.ledger = { version: 1, pendingDeletions: [], pendingIncrease };
      },
    ],
  ])('%s is not deleted after the deadline', async (_, remember) => {
    const bed = bedWith(1, 1);
    remember(bed);
    const before = bed.world.ledger;
    await bed.tick(watching().intercept, 0);
    expect(bed.world.ledger).toEqual(before);
    await bed.tick(watching().intercept);
    expect(bed.world.ledger).toEqual({ version: 2, pendingDeletions: [] });
  });
});
