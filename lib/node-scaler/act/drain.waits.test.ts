import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { waitOn } from '../../../test/beds/scaler-drains.ts';
import { did, drainingPool, nextTick, removalOf, settledPool } from '../../../test/beds/scaler-pool.ts';
import { pass } from '../../../test/beds/scaler-registered.ts';
import { failing } from '../../../test/doubles/failing-calls.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';

it.each([
  [30, 'evictionSeconds'],
  [1800, 'their grace period or drainJobsSeconds'],
])('if a pod with a grace period of %i seconds ends with its machine, the alarm names %s', async (seconds, limit) => {
  const bed = drainingPool({ drainJobsSeconds: 3600 });
  bed.addPod('n2', 'web', { deleting: true, deletedAt: bed.now, graceSeconds: 30 });
  bed.addPod('n2', 'queue', { deleting: true, deletedAt: bed.now, graceSeconds: seconds });
  pass(bed, 30);
  expect((await nextTick(bed)).degraded).toContain(`did not terminate within ${limit}, and`);
});

it.each([
  ['has a running pod', true, 74, false],
  ['has been draining for drainJobsSeconds and joinSeconds', false, 75, false],
  ['has only terminating pods', false, 74, true],
])(
  'at a target of 0, a node that has just failed and %s gets time to recover: %s',
  async (_, waits, minutes, deleting) => {
    const bed = settledPool(1, 0, { drainJobsSeconds: 3600 });
    bed.drain('n1', minutes - 1);
    bed.addPod('n1', 'old', { deleting: true });
    bed.addPod('n1', 'web', { deleting: deleting || undefined });
    bed.setReady('n1', false);
    expect(waitOn(await nextTick(bed), 'n1')).toBe(
      waits ? 'it is not ready, and has joinSeconds to recover' : undefined,
    );
  },
);

it('no pod is evicted until the start of the evictions is stored', async () => {
  const bed = drainingPool();
  bed.addPod('n2', 'web');
  expect(await did(bed, failing('annotate', 'conflict').intercept)).toEqual([]);
  expect(await did(bed)).toEqual(['pod-evicted web']);
});

describe('the wait for attached volumes', () => {
  function withVolume(): ScalerBed {
    const bed = drainingPool();
    bed.changeNode('n2', { attachedVolumes: 1 });
    return bed;
  }

  it('begins although a pod that ends with the machine still runs, and lasts two minutes', async () => {
    const bed = withVolume();
    bed.annotate('n2', NODE_ANNOTATIONS.evictingSince, new Date(bed.now).toISOString());
    bed.addPod('n2', 'late', { startedAt: bed.now });
    expect(waitOn(await nextTick(bed), 'n2')).toBe('volumes are still attached (1)');
    expect(bed.world.nodes.get('n2')?.annotations).toHaveProperty([NODE_ANNOTATIONS.detachingSince]);
    expect([await did(bed), await did(bed)]).toEqual([[], removalOf('n2')]);
  });

  it('does not begin until its start is stored', async () => {
    const tick = await nextTick(withVolume(), failing('annotate', 'conflict').intercept);
    expect([tick.did, waitOn(tick, 'n2'), tick.report.errors.length]).toEqual([[], undefined, 1]);
  });
});
