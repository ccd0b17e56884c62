import { afterEach, describe, expect, it } from 'vitest';
import { ADMISSION_DENIED, CallError } from '../../lib/errors.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { KubeObject } from '../../sim/kubernetes/kube-object.ts';
import { ScalerBed } from '../beds/scaler.ts';
import { HttpWorld } from '../beds/scaler-http.ts';
import type { Intercept, WorldCall } from '../doubles/scaler/world.ts';

/** Tests that the denial of one action by a webhook does not stop the others. */

const WHY = 'admission webhook "guard.example.com" denied the request: the match is recorded';

/** Denies every call of `operation`, or only those about `subject`. */
function denying(operation: WorldCall['operation'], subject?: string): Intercept {
  return async (call, act) => {
    const isDenied = call.operation === operation && (subject === undefined || call.subject === subject);
    if (isDenied) throw new CallError('rejected', ADMISSION_DENIED, WHY);
    return act();
  };
}

function bedWith(nodes: number, replicas: number): ScalerBed {
  const bed = new ScalerBed('eks', replicas);
  for (let at = 0; at < nodes; at++) bed.addNode();
  return bed;
}

async function degradedAfter(bed: ScalerBed, intercept: Intercept) {
  const outcome = await bed.tick(intercept);
  const condition = outcome?.status.conditions.find(({ type }) => type === 'Degraded');
  return { reason: condition?.reason, message: condition?.message, errors: outcome?.report.errors };
}

describe('an action that a webhook denies', () => {
  it('is skipped and reported with its message, and the others are carried out', async () => {
    const bed = bedWith(3, 1);
    bed.drain('n3');
    const [kept, gone] = [bed.addServer('n3', 'Ready'), bed.addServer('n3', 'Ready')];
    const { reason, message, errors } = await degradedAfter(bed, denying('deleteGameServer', kept));
    expect(bed.takeLog()).toMatchObject({ gameServersDeleted: [gone], cordoned: [expect.any(String)], violations: [] });
    expect(reason).toBe('AdmissionDenied');
    expect(message).toContain(`deleteGameServer of ${kept}: ${WHY}`);
    expect(errors).toMatchObject([{ operation: 'deleteGameServer', subject: kept, code: ADMISSION_DENIED }]);
  });

  it('does not count against the limit on deletes, or it would use it up every tick', async () => {
    const bed = bedWith(2, 1);
    bed.limit = 1;
    bed.drain('n2');
    const [kept, gone, later] = [1, 2, 3].map(() => bed.addServer('n2', 'Ready'));
    await bed.tick(denying('deleteGameServer', kept));
    expect(bed.takeLog().gameServersDeleted).toEqual([gone]);
    await bed.tick(denying('deleteGameServer', kept));
    expect(bed.takeLog().gameServersDeleted).toEqual([later]);
  });

  it('does not stop other cordons and scale-ups', async () => {
    const bed = bedWith(4, 1);
    await bed.tick(denying('cordon', 'n2'));
    expect(bed.takeLog().cordoned).toEqual(['n1', 'n3']);
    bed.replicas = 6;
    const { reason } = await degradedAfter(bed, denying('uncordon', 'n1'));
    expect(reason).toBe('AdmissionDenied');
    expect(bed.takeLog().increaseBy).toBe(2);
  });

  it.each(['annotate', 'deleteNode'] as const)(
    'at the call %s is completed by the next tick, and no Node is deleted while its machine runs',
    async (operation) => {
      const bed = bedWith(3, 1);
      for (const name of ['n2', 'n3']) bed.drain(name);
      await bed.tick(denying(operation, 'n2'));
      const log = bed.takeLog();
      expect(log.violations).toEqual([]);
      expect(log.nodesDeleted).toEqual(['n3']);
      expect(log.instancesDeleted.includes('i-2')).toBe(operation === 'deleteNode');
      expect(bed.world.ledger.pendingDeletions.map(({ node }) => node)).toEqual(operation === 'annotate' ? [] : ['n2']);
      await bed.tick(async (_, act) => act());
      expect(bed.takeLog().nodesDeleted).toEqual(['n2']);
      expect(bed.world.ledger.pendingDeletions).toEqual([]);
    },
  );

  it('differs from a missing permission, which is reported as AccessDenied', async () => {
    const bed = bedWith(3, 1);
    bed.drain('n3');
    for (let at = 0; at < 2; at++) bed.addServer('n3', 'Ready');
    const { reason } = await degradedAfter(bed, async (call, act) => {
      if (call.operation === 'deleteGameServer') throw new CallError('denied', '403', 'no right');
      return act();
    });
    expect(reason).toBe('AccessDenied');
    expect(bed.takeLog().gameServersDeleted).toEqual([]);
  });
});

describe('over HTTP', () => {
  let world: HttpWorld;
  afterEach(() => world.close());

  const minute = async () => {
    world.now = (world.now + 60_000) as EpochMs;
    world.outside.settle();
    expect(await world.run().done).toBe('done');
  };
  const conditionOf = (type: string) => {
    const { status } = world.outside.cluster().store.get('gameservernodes', 'game') as KubeObject;
    const { conditions } = status as { conditions: Record<string, string>[] };
    return conditions.find((one) => one.type === type);
  };
  const nodes = () => world.outside.cluster().store.list('nodes').length;

  it.each([403, 404, 422])('a server that a webhook protects (status %d) keeps only its own node', async (status) => {
    world = await HttpWorld.start(3, 9);
    world.retarget(3);
    for (let at = 0; at < 3; at++) await minute();
    const { faults, cluster, violations } = world.outside;
    const subject = cluster().store.list('gameservers')[0]?.metadata.name ?? '';
    const lift = faults.add({
      service: 'kubernetes',
      operation: 'delete gameservers',
      subject,
      times: Number.POSITIVE_INFINITY,
      fault: { kind: 'reject', code: 'AdmissionDenied', message: 'the match is recorded', status },
    });
    // All nodes are to go, including the one with the protected server.
    world.retarget(0);
    for (let at = 0; at < 6; at++) await minute();
    expect(nodes()).toBe(1);
    expect(conditionOf('Degraded')).toMatchObject({ status: 'True', reason: 'AdmissionDenied' });
    expect(conditionOf('Degraded')?.message).toContain(`deleteGameServer of ${subject}`);
    expect(conditionOf('Degraded')?.message).toContain(WHY);
    const events = cluster().store.list('events') as unknown as { reason: string }[];
    expect(events.filter(({ reason }) => reason === 'AdmissionDenied')).toHaveLength(1);
    lift();
    for (let at = 0; at < 4; at++) await minute();
    expect(nodes()).toBe(0);
    expect(conditionOf('Degraded')).toMatchObject({ status: 'False' });
    expect(violations).toEqual([]);
  });
});
