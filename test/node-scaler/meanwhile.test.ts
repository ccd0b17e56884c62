import { describe, expect, it } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerBed } from '../beds/scaler.ts';
import type { Intercept, WorldCall } from '../doubles/scaler/world.ts';

/** Tests changes that happen after a tick has made its plan. They must be noticed right before each action. */

function bedWith(nodes: number, replicas: number): ScalerBed {
  const bed = new ScalerBed('eks', replicas);
  for (let at = 0; at < nodes; at++) bed.addNode();
  return bed;
}

/** Calls `happen` once, right before the first call of `operation`. */
function justBefore(operation: WorldCall['operation'], happen: () => void): Intercept {
  let happened = false;
  return async (call, act) => {
    if (call.operation === operation && !happened) {
      happened = true;
      happen();
    }
    return act();
  };
}

describe('a node that is about to be uncordoned', () => {
  it.each([
    ['whose cordon somebody else has taken over', { annotations: {} }],
    [
      'whose machine another invocation is about to terminate',
      { annotations: { [NODE_ANNOTATIONS.cordonedBy]: 'game', [NODE_ANNOTATIONS.pendingDelete]: 'i-2' } },
    ],
    ['that another tool now holds', { taints: [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] }],
    ['that is another one of the same name', { uid: 'uid-other' }],
    ['that is being deleted', { deleting: true }],
  ])('%s stays cordoned', async (_, change) => {
    const bed = bedWith(2, 2);
    bed.drain('n2');
    await bed.tick(justBefore('readNode', () => bed.changeNode('n2', change)));
    expect(bed.takeLog()).toMatchObject({ uncordoned: [], violations: [] });
  });
});

describe('a node that is about to be cordoned', () => {
  it.each([
    ['that somebody else has cordoned', { unschedulable: true }],
    ['that another tool now holds', { taints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }] }],
    ['that is another one of the same name', { uid: 'uid-other' }],
  ])('%s is left as it is', async (_, change) => {
    const bed = bedWith(1, 0);
    await bed.tick(justBefore('readNode', () => bed.changeNode('n1', change)));
    expect(bed.takeLog().changes).toBe(0);
  });

  it('is cordoned even if its kubelet has just changed its status', async () => {
    const bed = bedWith(1, 0);
    await bed.tick(justBefore('readNode', () => bed.changeNode('n1', { ready: false })));
    expect(bed.takeLog().cordoned).toEqual(['n1']);
  });
});

describe('a node that is about to be removed', () => {
  it('stays, with nothing in the ledger, if somebody uncordons it at the last moment', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(justBefore('annotate', () => bed.changeNode('n2', { unschedulable: false })));
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: [], nodesDeleted: [] });
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });

  it('stays if the minimum of the group has been raised', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const raise = () => {
      if (bed.world.group) bed.world.group = { ...bed.world.group, min: 2 };
    };
    await bed.tick(justBefore('podsOn', raise));
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: [], nodesDeleted: [], violations: [] });
  });

  it('is deleted without terminating its machine if that is terminating by itself', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const interrupt = () => {
      const { group } = bed.world;
      if (group) bed.world.group = { ...group, instances: new Map(group.instances).set('i-2', 'Terminating:Wait') };
    };
    await bed.tick(justBefore('podsOn', interrupt));
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: [], nodesDeleted: ['n2'] });
  });

  it("waits if the group's minimum size allows only one removal, and the status says so", async () => {
    const bed = bedWith(4, 1);
    for (const name of ['n2', 'n3']) bed.drain(name);
    // The node that somebody else cordoned counts towards the minimum.
    bed.changeNode('n4', { unschedulable: true });
    if (bed.world.group) bed.world.group = { ...bed.world.group, min: 3 };
    for (const name of ['n2', 'n3']) bed.changeNode(name, { ready: false });
    const outcome = await bed.tick(async (_, act) => act());
    expect(bed.takeLog()).toMatchObject({ nodesDeleted: ['n2'], increaseBy: 2, violations: [] });
    expect(outcome?.status.conditions.map(({ reason }) => reason)).toContain('BelowProviderMinimum');
  });

  it('stays if its machine appears in the group only after the first read', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const { group } = bed.world;
    let reads = 0;
    await bed.tick(async (call, act) => {
      if (call.operation !== 'describe' || reads++ > 0 || !group) return act();
      return { ...group, instances: new Map([['i-1', 'InService']]) } as ReturnType<typeof act>;
    });
    expect(bed.takeLog()).toMatchObject({ nodesDeleted: [], violations: [] });
  });
});

it('does nothing more in a tick that cannot write the ledger', async () => {
  const bed = bedWith(3, 1);
  for (const name of ['n2', 'n3']) bed.drain(name);
  await bed.tick(async (call, act) => {
    if (call.operation === 'writeLedger') throw new CallError('conflict', 'Conflict', 'written meanwhile');
    return act();
  });
  expect(bed.takeLog().changes).toBe(0);
  const writes: string[] = [];
  await bed.tick(async (call, act) => {
    if (call.operation === 'writeLedger') {
      writes.push(call.operation);
      throw new CallError('unknown', 'Timeout', 'no answer');
    }
    return act();
  });
  expect(writes).toHaveLength(1);
});

describe('an invocation that stalls past its deadline', () => {
  /** The function gets the answer to `operation` a minute late, after its deadline. */
  function pausedAfter(bed: ScalerBed, operation: WorldCall['operation']): Intercept {
    return async (call, act) => {
      const result = act();
      if (call.operation === operation) bed.now = (bed.now + 60_000) as EpochMs;
      return result;
    };
  }

  it.each(['podsOn', 'annotate'] as const)('after %s terminates no machine', async (operation) => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(pausedAfter(bed, operation));
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: [], nodesDeleted: [] });
  });

  it('terminates no machine whose node is gone either', async () => {
    const bed = bedWith(2, 1);
    bed.world.nodes.delete('n2');
    const pendingDeletions = [{ node: 'n2', uid: 'uid-n2', instance: 'i-2', since: bed.now }];
    bed.world.ledger = { version: 1, pendingDeletions };
    let inspections = 0;
    await bed.tick(async (call, act) => {
      const result = act();
      // The first read is for the plan, the second one for the action.
      if (call.operation === 'inspect' && ++inspections === 2) bed.now = (bed.now + 60_000) as EpochMs;
      return result;
    });
    expect(bed.takeLog().instancesDeleted).toEqual([]);
  });

  it('neither cordons nor uncordons a node', async () => {
    const down = bedWith(2, 1);
    await down.tick(pausedAfter(down, 'readNode'));
    expect(down.takeLog().changes).toBe(0);
    const up = bedWith(2, 2);
    up.drain('n2');
    await up.tick(pausedAfter(up, 'readNode'));
    expect(up.takeLog().changes).toBe(0);
  });

  it('does not delete a server that it read before the pause', async () => {
    const bed = bedWith(1, 0);
    bed.drain('n1');
    const server = bed.addServer('n1', 'Ready');
    const paused = pausedAfter(bed, 'readGameServer');
    let deletes = 0;
    await bed.tick(async (call, act) => {
      // A changed label gives the server another version than the listed one.
      if (call.operation === 'deleteGameServer' && deletes++ === 0) bed.changeServer(server, {});
      return paused(call, act);
    });
    expect(bed.takeLog().gameServersDeleted).toEqual([]);
  });

  it('requests no machine from a hook and removes the request from the ledger, because another run may have sent it', async () => {
    const bed = new ScalerBed('custom', 2);
    await bed.tick(pausedAfter(bed, 'writeLedger'));
    expect(bed.takeLog().increaseBy).toBe(0);
    expect(bed.world.ledger.pendingIncrease).toBeUndefined();
  });
});
