import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { addSystemNode, inShrinkStep, isStuck, waitOn } from '../../../test/beds/scaler-drains.ts';
import { aPendingPod } from '../../../test/beds/scaler-plain.ts';
import { did, drainingPool, nextTick } from '../../../test/beds/scaler-pool.ts';
import { pass } from '../../../test/beds/scaler-registered.ts';
import { failing } from '../../../test/doubles/failing-calls.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import type { ObservedPod } from '../state/observation.ts';

type Other = 'ready' | 'unready' | 'unschedulable';

const API = { ownerName: 'api' };
const DB = { ownerName: 'db', ownerKind: 'StatefulSet' };
const SLOW_DB = { ...DB, askedGraceSeconds: 1800 };

/** Adds a ready replica on n2, which is named after its owner, and `others` elsewhere. */
function addReplicas(bed: ScalerBed, fields: Partial<ObservedPod>, others: readonly Other[] = ['unready']): void {
  const { ownerName = '' } = fields;
  const unschedulable = { nodeName: undefined, phase: 'Pending', waiting: aPendingPod('other').waiting };
  bed.addPod('n2', ownerName, { ...fields, ready: true });
  for (const [at, other] of others.entries()) {
    const state = other === 'unschedulable' ? unschedulable : { ready: other === 'ready' };
    bed.addPod('n1', `${ownerName}-${at}`, { ...fields, ...state });
  }
}

function timerOf({ world }: ScalerBed): string | undefined {
  return world.nodes.get('n2')?.annotations[NODE_ANNOTATIONS.awaitingSince];
}

describe('the last ready replica', () => {
  it.each<[string, number, Partial<ObservedPod>, Other[], number]>([
    ['a Deployment with a long grace period', 600, { ...API, askedGraceSeconds: 1800 }, ['unready'], 10],
    ['a StatefulSet', 600, { ...DB, askedGraceSeconds: 600 }, ['unready'], 10],
    ['a StatefulSet with a long grace period', 600, SLOW_DB, ['unready', 'unschedulable'], 41],
    ['a StatefulSet with a long grace period', 1920, SLOW_DB, ['unready'], 63],
    ['such a StatefulSet whose other replica finds no node', 600, SLOW_DB, ['unschedulable'], 10],
  ])(
    'of %s waits with an evictionSeconds of %i, and then goes',
    async (_, evictionSeconds, fields, others, minutes) => {
      const bed = drainingPool({ drainJobsSeconds: 3600, evictionSeconds });
      addReplicas(bed, fields, others);
      await did(bed);
      pass(bed, minutes - 2);
      expect(await nextTick(bed)).toMatchObject({ did: [], degraded: expect.not.stringContaining('DrainBlocked') });
      const tick = await nextTick(bed);
      expect(tick.did).toEqual([`pod-evicted ${fields.ownerName}`]);
      expect(waitOn(tick, 'n2')).toContain('still terminating');
    },
  );

  it.each([
    [DB, 'evictionSeconds'],
    [SLOW_DB, 'their grace period and evictionSeconds'],
  ])('beside one with %j stays for at most %s, and says so', async (fields, limit) => {
    const bed = drainingPool({ drainJobsSeconds: 3600 });
    bed.memory = {};
    addReplicas(bed, API);
    addReplicas(bed, fields);
    expect(waitOn(await nextTick(bed), 'n2')).toBe(
      `the last ready replicas of their workloads (default/api, default/db) stay until another is ready, for at most ${limit}`,
    );
    expect(bed.memory.toldBlocks).toMatchObject([{ causes: ['replica'] }]);
  });

  it.each<[string, boolean, number, Partial<ObservedPod>, Other[]]>([
    ['the group sleeps, and no other replica finds a node', false, 0, API, ['unschedulable']],
    ['the group stays above zero', true, 1, API, ['unschedulable']],
    ['it is critical', true, 0, { ...API, priority: 2_000_000_000 }, ['unschedulable']],
    ['another replica has a node', true, 0, API, ['unschedulable', 'unready']],
    ['no other replica was created', true, 0, API, []],
  ])('that is evicted while %s fires an alarm: %s', async (_, isReported, replicas, fields, others) => {
    const bed = drainingPool({ replicas, evictionSeconds: 60 });
    bed.memory = { reduced: [{ workload: 'default/ReplicaSet/api', at: bed.now }] };
    addSystemNode(bed);
    addReplicas(bed, fields, others);
    if (others.includes('unready')) bed.addPod('system', 'api-1', fields);
    expect(await did(bed)).not.toContain('pod-evicted api');
    const tick = await nextTick(bed);
    expect(tick.did).toContain('pod-evicted api');
    expect(tick.degraded.includes('no other became ready')).toBe(isReported);
  });
});

describe('the wait for another replica', () => {
  async function waiting(): Promise<ScalerBed> {
    const bed = drainingPool();
    addReplicas(bed, API);
    addReplicas(bed, DB);
    await did(bed);
    expect(timerOf(bed)).toBe(new Date(bed.now).toISOString());
    return bed;
  }

  it('does not begin with an ordinary eviction', async () => {
    const bed = drainingPool();
    bed.addPod('n2', 'web');
    expect([await did(bed), timerOf(bed)]).toEqual([['pod-evicted web'], undefined]);
  });

  it('does not begin again when the replica of another workload goes', async () => {
    const bed = await waiting();
    const since = timerOf(bed);
    addReplicas(bed, API, ['ready']);
    expect([await did(bed), timerOf(bed)]).toEqual([['pod-evicted api'], since]);
  });

  it.each([
    [['api', 'db'], true],
    [['db'], false],
    [[], false],
  ])('is still timed once the others are ready, if a budget keeps %j: %s', async (budgeted, isTimed) => {
    const bed = await waiting();
    for (const fields of [API, DB]) addReplicas(bed, fields, ['ready']);
    for (const name of budgeted) bed.world.budgeted.add(name);
    const { report } = await nextTick(bed);
    expect([timerOf(bed) !== undefined, report.errors]).toEqual([isTimed, []]);
  });

  it('does not hide a refused eviction if its timer cannot be stored', async () => {
    const bed = drainingPool();
    addReplicas(bed, API);
    bed.addPod('n2', 'web');
    bed.world.budgeted.add('web');
    const tick = await nextTick(bed, failing('annotate', 'conflict', 2).intercept);
    expect([timerOf(bed), waitOn(tick, 'n2')]).toEqual([undefined, expect.stringContaining('a disruption budget')]);
  });
});

describe('a replica whose workload has one ready and one unready replica elsewhere', () => {
  it.each([
    [DB, true, []],
    [DB, false, ['pod-evicted db']],
    [API, true, ['pod-evicted api']],
  ])('with %j and in a shrink step (%s) leads to %j', async (fields, isStep, actions) => {
    const bed = drainingPool();
    addReplicas(bed, fields, ['ready', 'unready']);
    if (isStep) inShrinkStep(bed, 'n2');
    expect(await did(bed)).toEqual(actions);
  });

  it('makes a shrink step stuck after evictionSeconds, whatever its grace period', async () => {
    const bed = drainingPool({ drainJobsSeconds: 3600 });
    addReplicas(bed, SLOW_DB, ['ready', 'unready']);
    inShrinkStep(bed, 'n2');
    expect(waitOn(await nextTick(bed), 'n2')).toMatch(/^replicas \(default\/db\) stay until another is ready/);
    pass(bed, 8);
    expect([await isStuck(bed), await isStuck(bed)]).toEqual([false, true]);
  });
});
