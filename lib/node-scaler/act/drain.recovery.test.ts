import { describe, expect, it } from 'vitest';
import { did, drainingPool, settledPool } from '../../../test/beds/scaler-pool.ts';
import { pass } from '../../../test/beds/scaler-registered.ts';

const WAITS_FOR_JOBS = { drainJobsSeconds: 3600 };
const JOB = { ownerKind: 'Job', runsOnce: true, ready: true };

/** Both nodes drain for a target of 0, and n2 has just stopped being ready. */
function closing() {
  const bed = settledPool(2, 0, WAITS_FOR_JOBS);
  for (const node of ['n1', 'n2']) bed.drain(node, 0);
  bed.setReady('n2', false);
  return bed;
}

describe('a draining node that is not ready', () => {
  it('keeps its Job for joinSeconds', async () => {
    const bed = drainingPool(WAITS_FOR_JOBS);
    bed.addPod('n2', 'report', JOB);
    bed.setReady('n2', false);
    pass(bed, 13);
    expect(await did(bed)).toEqual([]);
    expect(await did(bed)).toContain('pod-evicted report');
  });

  it('loses other pods at once if the target is above 0', async () => {
    const bed = drainingPool(WAITS_FOR_JOBS);
    bed.addPod('n2', 'db');
    bed.setReady('n2', false);
    expect(await did(bed)).toContain('pod-evicted db');
  });

  it('keeps them for joinSeconds at a target of 0', async () => {
    const bed = closing();
    bed.addPod('n2', 'db');
    pass(bed, 13);
    expect(await did(bed)).not.toContain('pod-evicted db');
    expect(await did(bed)).toContain('pod-evicted db');
  });

  it('gets no more time by flapping', async () => {
    const bed = closing();
    bed.addPod('n2', 'db');
    pass(bed, 74);
    bed.setReady('n2', false);
    expect(await did(bed)).toContain('pod-evicted db');
  });

  it.each([
    ['the database of its Job', JOB, {}],
    ['the DNS of its build', { ...JOB, ownerKind: undefined }, { namespace: 'kube-system', priority: 2_000_000_000 }],
  ])('keeps %s on another node', async (_, work, needed) => {
    const bed = closing();
    bed.addPod('n2', 'work', { ...work, startedAt: bed.now });
    bed.addPod('n1', 'needed', { ...needed, ready: true });
    expect(await did(bed)).toEqual([]);
  });
});
