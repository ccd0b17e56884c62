import { beforeEach, describe, expect, test } from 'vitest';
import { OBJECT } from '../../test/beds/scaler.ts';
import { ClusterBed, LEASE_MS, MINUTE_MS } from '../../test/beds/scaler-cluster.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
});

describe('the status of a GameServerNode', () => {
  test('names the generation it belongs to, and keeps the time of a condition while its status stays', async () => {
    bed.objects = [bed.objectOf(OBJECT, { generation: 7 })];
    await bed.run();
    const first = new Date(bed.now).toISOString();
    expect(bed.status()).toMatchObject({ observedGeneration: 7, nodes: { active: 2 }, effectiveTarget: 2 });
    expect(bed.condition('AtTarget')).toMatchObject({ status: 'True', lastTransitionTime: first });
    bed.later(MINUTE_MS);
    bed.replicas = 3;
    await bed.run();
    const second = new Date(bed.now).toISOString();
    expect(bed.condition('AtTarget')).toMatchObject({
      status: 'False',
      reason: 'ScalingUp',
      lastTransitionTime: second,
    });
    expect(bed.condition('Valid')).toMatchObject({ status: 'True', lastTransitionTime: first });
  });

  test('keeps its last numbers while the pool cannot be read, and says that it cannot', async () => {
    await bed.run();
    bed.takeEvents();
    bed.later(MINUTE_MS);
    bed.reject('snapshot');
    await bed.run();
    expect(bed.status()).toMatchObject({ nodes: { active: 2 }, provider: { name: 'eks', desired: 2 } });
    expect(
      bed
        .status()
        .conditions.map(({ type, status }) => `${type} ${status}`)
        .toSorted(),
    ).toEqual(['AtTarget True', 'Degraded True', 'TargetClamped False', 'Valid True']);
    expect(bed.takeEvents()).toEqual(['Warning ObservationFailed']);
    bed.later(MINUTE_MS);
    bed.recover();
    await bed.run();
    expect(bed.takeEvents()).toEqual(['Normal Recovered']);
  });

  test('is written by the next tick if that failed, and its events appear once', async () => {
    bed.reject('writeStatus');
    bed.extra = { bad: true };
    expect(await bed.run()).toMatchObject({
      errors: [{ operation: 'status', subject: OBJECT, code: '500', kind: 'rejected' }],
    });
    expect(bed.takeEvents()).toEqual([]);
    bed.recover();
    for (let nth = 0; nth < 2; nth++) {
      bed.later(MINUTE_MS);
      await bed.run();
    }
    expect(bed.takeEvents()).toEqual(['Warning InvalidSpec']);
    expect(bed.condition('Valid')).toMatchObject({ status: 'False', reason: 'InvalidSpec' });
  });

  test('is not written after the lease has expired, because another run may have written since', async () => {
    bed.beforeCall = (name) => {
      if (name === 'snapshot') bed.later(LEASE_MS);
    };
    await bed.run();
    expect(bed.calls).not.toContain('writeStatus');
    expect(bed.status()).toBeUndefined();
  });
});
