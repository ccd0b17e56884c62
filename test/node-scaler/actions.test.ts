import { describe, expect, it } from 'vitest';
import { CallError, type CallErrorKind } from '../../lib/errors.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { bedWith, degradedAfter, type FailingOperation, failing, watching } from '../doubles/failing-calls.ts';

/** Tests what each action does if a call before it fails or returns something unexpected. */

describe('deleting the servers of a cordoned node', () => {
  function drainingBed(servers = 1): { readonly bed: ScalerBed; readonly names: readonly string[] } {
    const bed = bedWith(2, 1);
    bed.drain('n2', 0);
    return { bed, names: Array.from({ length: servers }, () => bed.addServer('n2', 'Ready')) };
  }

  it('is skipped if they cannot be listed, after one attempt', async () => {
    const { bed } = drainingBed();
    const { intercept, times } = failing('listGameServers', 'unknown');
    await bed.tick(intercept);
    expect({ changes: bed.takeLog().changes, lists: times('listGameServers') }).toEqual({ changes: 0, lists: 1 });
  });

  it.each<[string, FailingOperation, (bed: ScalerBed) => void]>([
    ['its node cannot be read', 'readNode', () => undefined],
    ['its node has been uncordoned', 'createEvent', (bed) => bed.changeNode('n2', { unschedulable: false })],
  ])('is skipped if %s', async (_, operation, happen) => {
    const { bed } = drainingBed();
    const { intercept } = failing(operation, 'unknown');
    await bed.tick(async (call, act) => {
      if (call.operation === 'listGameServers') happen(bed);
      return intercept(call, act);
    });
    expect(bed.takeLog()).toMatchObject({ gameServersDeleted: [], violations: [] });
  });

  it('lists the servers once a tick', async () => {
    const { bed } = drainingBed();
    const empty = bed.addNode();
    bed.drain(empty);
    const { intercept, times } = watching();
    await bed.tick(intercept);
    expect(bed.takeLog()).toMatchObject({ gameServersDeleted: [expect.any(String)], nodesDeleted: [empty] });
    expect(times('listGameServers')).toBe(1);
  });

  it('reads no node without servers, and none after maxGameServerDeletesPerTick is reached', async () => {
    const { bed, names } = drainingBed();
    bed.limit = 1;
    const other = bed.addNode();
    bed.drain(other, 0);
    bed.addServer(other, 'Ready');
    const { intercept, times } = watching();
    await bed.tick(async (call, act) => {
      const result = act();
      // The server ends by itself between the plan and the list.
      if (call.operation === 'snapshot') bed.removeServer(names[0] ?? '');
      return intercept(call, () => result);
    });
    expect({ first: times('readNode n2'), second: times(`readNode ${other}`) }).toEqual({ first: 0, second: 1 });
    bed.addServer('n2', 'Ready');
    bed.addServer(other, 'Ready');
    const again = watching();
    await bed.tick(again.intercept);
    expect(again.times('readNode')).toBe(1);
  });

  it.each<[string, (bed: ScalerBed, name: string) => void, deleted: number, errors: number]>([
    ['that is gone needs nothing', (bed, name) => bed.removeServer(name), 0, 0],
    [
      'that was replaced by one of the same name is kept',
      (bed, name) => bed.changeServer(name, { uid: 'uid-other' }),
      0,
      0,
    ],
    ['that has a session now is kept', (bed, name) => bed.changeServer(name, { state: 'Allocated' }), 0, 1],
    ['that is already being deleted is left alone', (bed, name) => bed.changeServer(name, { deleting: true }), 0, 0],
    ['whose labels changed is deleted all the same', (bed, name) => bed.changeServer(name, {}), 1, 0],
  ])('handles a conflict: a server %s', async (_, happen, deleted, errors) => {
    const { bed, names } = drainingBed();
    let happened = false;
    const outcome = await bed.tick(async (call, act) => {
      if (call.operation !== 'deleteGameServer' || happened) return act();
      happened = true;
      happen(bed, names[0] ?? '');
      throw new CallError('conflict', '409', 'has changed');
    });
    const log = bed.takeLog();
    expect({ count: log.gameServersDeleted.length, violations: log.violations }).toEqual({
      count: deleted,
      violations: [],
    });
    const actions = outcome?.report.actions.filter(({ kind }) => kind === 'server-deleted');
    expect(actions).toEqual(deleted === 0 ? [] : [{ kind: 'server-deleted', namespace: 'default', name: names[0] }]);
    // A conflict is only reported if it protected a session. Otherwise it did no harm.
    expect(outcome?.report.errors).toHaveLength(errors);
  });

  it('counts a server against maxGameServerDeletesPerTick if it has a session now or cannot be deleted any more', async () => {
    for (const change of [{ state: 'Allocated' }, { deleting: true }, { uid: 'uid-other' }]) {
      const { bed, names } = drainingBed(2);
      bed.limit = 1;
      let happened = false;
      await bed.tick(async (call, act) => {
        if (call.operation === 'deleteGameServer' && !happened) {
          happened = true;
          bed.changeServer(names[0] ?? '', change);
        }
        return act();
      });
      expect(bed.takeLog().gameServersDeleted).toEqual([]);
    }
  });

  it('continues after a rejection that is not from a webhook, and counts it against maxGameServerDeletesPerTick', async () => {
    const { bed } = drainingBed(3);
    bed.limit = 2;
    const { intercept, times } = failing('deleteGameServer', 'rejected');
    await bed.tick(intercept);
    expect(times('deleteGameServer')).toBe(2);
  });
});

describe('cordoning a node', () => {
  it.each<[string, FailingOperation, CallErrorKind]>([
    ['cannot be read', 'readNode', 'unknown'],
    ['cannot be changed', 'cordon', 'conflict'],
  ])('does nothing and reports no cordon if it %s', async (_, operation, kind) => {
    const bed = bedWith(1, 0);
    const outcome = await bed.tick(failing(operation, kind).intercept);
    expect(outcome?.report.actions).toEqual([]);
    expect(outcome?.report.errors).toMatchObject([{ kind }]);
  });

  it('does nothing and reports no error if the node is gone', async () => {
    const bed = bedWith(1, 0);
    const outcome = await bed.tick(async (call, act) => {
      if (call.operation === 'readNode') bed.world.nodes.delete('n1');
      return act();
    });
    expect(outcome?.report).toMatchObject({ actions: [], errors: [] });
  });

  it('to add a missing time is not reported as a new cordon', async () => {
    const bed = bedWith(2, 1);
    bed.changeNode('n2', { unschedulable: true, annotations: { [NODE_ANNOTATIONS.cordonedBy]: 'game' } });
    const outcome = await bed.tick();
    expect(bed.takeLog().changes).toBe(1);
    expect(outcome?.report.actions).toEqual([]);
  });

  it('is not reported if only old annotations are removed', async () => {
    const bed = bedWith(2, 2);
    bed.drain('n2');
    bed.changeNode('n2', { unschedulable: false });
    const outcome = await bed.tick();
    expect(bed.takeLog().changes).toBe(1);
    expect(outcome?.report.actions).toEqual([]);
  });

  it('stops in this tick after the first call is throttled', async () => {
    const bed = bedWith(3, 0);
    const { intercept, times } = failing('cordon', 'throttled');
    await bed.tick(intercept);
    expect({ cordons: times('cordon'), reads: times('readNode') }).toEqual({ cordons: 1, reads: 1 });
  });
});

describe('a request for more machines', () => {
  it('is reported as a capacity shortage if it is rejected, but not after other failures', async () => {
    const rejected = await degradedAfter(bedWith(1, 2), failing('increase', 'rejected').intercept);
    expect(rejected).toMatchObject({
      reason: 'CapacityShortage',
      message: 'the provider rejected a request for more machines: increase failed',
    });
    const conflict = await degradedAfter(bedWith(1, 2), failing('increase', 'conflict').intercept);
    expect(conflict.reason).toBe('AsExpected');
  });

  it('with an unknown result is reported as Unknown, and not as placed', async () => {
    const { reason, message, outcome } = await degradedAfter(bedWith(1, 3), failing('increase', 'unknown').intercept);
    expect(reason).toBe('Unknown');
    expect(message).toBe('it is not known if 2 machines were ordered: increase failed');
    expect(outcome?.report.actions).toEqual([]);
  });

  it('writes nothing to the ledger if the provider has a group', async () => {
    const { intercept, times } = failing('increase', 'rejected');
    await bedWith(1, 2).tick(intercept);
    expect(times('writeLedger')).toBe(0);
  });

  it('to a hook leaves nothing in the ledger if it is rejected', async () => {
    const bed = bedWith(1, 2, 'custom');
    await bed.tick(failing('increase', 'rejected').intercept);
    expect(bed.world.ledger).not.toHaveProperty('pendingIncrease');
  });

  it('is deleted from the ledger once it is filled', async () => {
    const bed = bedWith(1, 2, 'custom');
    await bed.tick();
    bed.addNode();
    bed.now = (bed.now + 16 * 60_000) as EpochMs;
    await bed.tick();
    expect(bed.world.ledger).not.toHaveProperty('pendingIncrease');
  });
});

describe("after a tick's deadline", () => {
  it.each<[string, () => ScalerBed]>([
    ['no machine is requested', () => bedWith(1, 2)],
    ['no machine is requested from a hook', () => bedWith(1, 2, 'custom')],
    ['no node is cordoned', () => bedWith(2, 1)],
    [
      'no server is deleted',
      () => {
        const bed = bedWith(2, 1);
        bed.drain('n2', 0);
        bed.addServer('n2', 'Ready');
        return bed;
      },
    ],
    [
      'no node is removed',
      () => {
        const bed = bedWith(2, 1);
        bed.drain('n2');
        return bed;
      },
    ],
  ])('%s, and nothing is read for it', async (_, make) => {
    const bed = make();
    const { intercept, asked } = watching();
    const outcome = await bed.tick(intercept, 0);
    expect(outcome?.report.outOfTime).toBe(true);
    const looks = ['readLedger', 'validate', 'describe', 'snapshot', 'inspect'];
    expect(asked.map((one) => one.split(' ')[0])).toEqual(looks);
  });
});
