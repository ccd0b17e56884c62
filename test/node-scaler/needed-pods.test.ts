import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { ADMISSION_DENIED, CallError } from '../../lib/errors.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import { POD_ANNOTATIONS } from '../../lib/node-scaler/state/observation.ts';
import type { EpochMs } from '../../lib/time.ts';
import { OBJECT, type ScalerBed } from '../beds/scaler.ts';
import { waitOn } from '../beds/scaler-drains.ts';
import { did, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import { drainingNodePool } from '../beds/scaler-providers.ts';
import { pass } from '../beds/scaler-registered.ts';
import { aWebhook } from '../doubles/scaler/webhooks.ts';
import type { Intercept, WorldCall } from '../doubles/scaler/world.ts';

const INJECTOR = { labels: { app: 'injector' }, ownerName: 'injector', ready: true };
const CRITICAL = { priority: 2_000_000_000, ready: true };
const MARKED = { annotations: { [POD_ANNOTATIONS.safeToEvict]: 'false' } };

/** Three nodes, of which those beyond `replicas` have been draining for ten minutes. The injector runs on n3. */
function evening(replicas: number, extra: object = {}): ScalerBed {
  const bed = settledPool(3, replicas, extra);
  for (let at = replicas + 1; at <= 3; at++) bed.drain(`n${at}`);
  bed.world.webhooks = [aWebhook()];
  bed.addPod('n3', 'injector', INJECTOR);
  return bed;
}

const failing =
  (operation: WorldCall['operation'], error: CallError): Intercept =>
  async (call, act) => {
    if (call.operation === operation) throw error;
    return act();
  };

describe("a webhook's pod", () => {
  it('is evicted once the others on its node have ended', async () => {
    const bed = evening(2);
    bed.addPod('n3', 'web');
    expect(await did(bed)).toEqual(['pod-evicted web']);
    expect(await did(bed)).toEqual([]);
    bed.removeServer('web');
    expect(await did(bed)).toEqual(['pod-evicted injector']);
  });

  it.each([0, 1])('stays for the pods of other draining nodes at a target of %i, and names one', async (replicas) => {
    const bed = evening(replicas);
    bed.addPod('n2', 'web');
    expect(await did(bed)).not.toContain('pod-evicted injector');
    expect((await nextTick(bed)).status.drains).toContainEqual(
      expect.objectContaining({ waitsFor: 'other pods need default/injector, so it stays for default/web on node n2' }),
    );
    bed.removeServer('web');
    expect(await did(bed)).toContain('pod-evicted injector');
  });

  it.each([
    ['an eviction is throttled', 'evictPod', 1, {}],
    ['the wait for a replica cannot be timed', 'annotate', 2, { ownerName: 'dns' }],
    ['the pods cannot be listed again', 'podsOn', 2, {}],
  ] as const)('is still named in the status if, for the critical pods beside it, %s', async (_, call, nth, owner) => {
    const bed = evening(1);
    bed.addPod('n2', 'web', { deleting: true, deletedAt: bed.now });
    bed.annotate('n2', NODE_ANNOTATIONS.evictingSince, new Date(bed.now).toISOString());
    for (const name of ['dns1', 'dns2']) bed.addPod('n3', name, { ...CRITICAL, ...owner });
    let calls = 0;
    const broken: Intercept = async ({ operation, subject }, act) => {
      if (operation === call && subject !== 'n2' && ++calls === nth)
        throw new CallError('throttled', '429', 'slow down');
      return act();
    };
    const tick = await nextTick(bed, broken);
    expect(tick.report.errors).toMatchObject([{ code: '429' }]);
    expect(waitOn(tick, 'n3')).toContain('other pods need default/injector');
  });

  it('is not named in the status in place of a refused eviction', async () => {
    const bed = evening(1);
    bed.addPod('n2', 'web');
    bed.addPod('n3', 'dns', CRITICAL);
    bed.world.budgeted.add('dns');
    expect(waitOn(await nextTick(bed), 'n3')).toContain('a disruption budget prevents the eviction');
  });

  it('goes at once if another replica is ready on a node that remains', async () => {
    const bed = evening(1);
    bed.addPod('n1', 'second', INJECTOR);
    bed.addPod('n2', 'web');
    expect(await did(bed)).toContain('pod-evicted injector');
  });

  it('waits for a Job on another node, and then for evictionSeconds plus two minutes from the first eviction there', async () => {
    const bed = evening(0, { drainJobsSeconds: 3600, evictionSeconds: 120 });
    bed.addPod('n2', 'build', { ownerKind: 'Job' });
    bed.addPod('n2', 'web');
    bed.world.budgeted.add('web');
    await did(bed);
    pass(bed, 30);
    expect((await nextTick(bed)).status.drains).toContainEqual(
      expect.objectContaining({ waitsFor: expect.stringContaining('stays for default/build') }),
    );
    bed.removeServer('build');
    for (let minute = 0; minute < 4; minute++) expect(await did(bed)).toEqual([]);
    expect(await did(bed)).toEqual(['pod-evicted injector']);
  });

  it.each([
    ['have stopped moving', {}, 20],
    ['have moved for drainWarningSeconds', { drainWarningSeconds: 900 }, 15],
  ])('stays for a pod that waits its turn under a budget, until the replicas %s', async (_, extra, minutes) => {
    const bed = evening(1, extra);
    const web = { ownerName: 'web', ready: true };
    bed.addPod('n2', 'web', web);
    bed.world.budgeted.add('web');
    await did(bed);
    pass(bed, 9);
    bed.addPod('n1', 'moved', { ...web, startedAt: (bed.now + 60_000) as EpochMs });
    pass(bed, minutes - 11);
    expect(await did(bed)).not.toContain('pod-evicted injector');
    expect(await did(bed)).toContain('pod-evicted injector');
  });

  it.each([
    ['a Job', (bed: ScalerBed) => bed.addPod('n2', 'build', { ownerKind: 'Job' })],
    ['a session', (bed: ScalerBed) => bed.addServer('n2', 'Allocated')],
  ])('stays for %s only if no node remains for it', async (_, add) => {
    for (const replicas of [0, 1]) {
      const bed = evening(replicas, { drainJobsSeconds: 3600 });
      add(bed);
      expect((await did(bed)).includes('pod-evicted injector')).toBe(replicas === 1);
    }
  });

  it.each([
    ['only a critical pod', (bed: ScalerBed) => bed.addPod('n2', 'web', { priority: 2_000_000_000, ready: true })],
    ['the hold annotation', (bed: ScalerBed) => bed.annotate('n2', NODE_ANNOTATIONS.hold, 'core dump')],
    ["a Deployment's do-not-evict pod", (bed: ScalerBed) => bed.addPod('n2', 'pinned', MARKED)],
    [
      "a Deployment's do-not-evict pod that is stuck in Terminating",
      (bed: ScalerBed) =>
        bed.addPod('n2', 'pinned', { ...MARKED, deleting: true, deletedAt: (bed.now - 3_600_000) as EpochMs }),
    ],
    [
      'the cordon of a deleted GameServerNode',
      (bed: ScalerBed) => bed.annotate('n2', NODE_ANNOTATIONS.cordonedBy, 'other'),
    ],
  ])('does not stay for a node with %s', async (_, change) => {
    const bed = evening(0);
    bed.addPod('n2', 'web');
    change(bed);
    expect(await did(bed)).toContain('pod-evicted injector');
  });

  it('stays for a Job if the node that remains has no room for it', async () => {
    const bed = evening(1, { drainJobsSeconds: 3600 });
    bed.changeNode('n1', { allocatable: { pods: '1' } });
    bed.addPod('n1', 'web');
    bed.addPod('n2', 'build', { ownerKind: 'Job' });
    expect(await did(bed)).not.toContain('pod-evicted injector');
  });

  it('waits for a terminating pod on another node for evictionSeconds from its deletion', async () => {
    const bed = evening(0, { evictionSeconds: 300 });
    bed.addPod('n2', 'db');
    bed.world.budgeted.add('db');
    for (let minute = 0; minute < 6; minute++) await did(bed);
    bed.addPod('n2', 'db', { deleting: true, deletedAt: bed.now });
    for (let minute = 0; minute < 4; minute++) expect(await did(bed)).toEqual([]);
    expect(await did(bed)).toContain('pod-evicted injector');
  });

  it('that is starting on a node that remains holds back evictions until it is ready', async () => {
    const bed = settledPool(2, 1);
    bed.drain('n2');
    bed.world.webhooks = [aWebhook()];
    bed.addPod('n1', 'injector', { ...INJECTOR, ready: false, startedAt: bed.now });
    bed.addPod('n2', 'web');
    expect((await nextTick(bed)).status.drains?.[0]?.waitsFor).toContain('default/injector is ready');
    bed.addPod('n1', 'injector', INJECTOR);
    expect(await did(bed)).toEqual(['pod-evicted web']);
  });
});

describe("a webhook's pod that is starting on a draining node", () => {
  function starting(webNode: string, replicas = 0, extra: object = {}): ScalerBed {
    const bed = evening(replicas, extra);
    bed.addPod('n3', 'injector', { ...INJECTOR, ready: false, startedAt: bed.now });
    bed.addPod(webNode, 'web');
    return bed;
  }

  const evictions = async (bed: ScalerBed): Promise<string[]> =>
    (await did(bed)).filter((action) => action.startsWith('pod-evicted'));

  it.each(['n2', 'n3'])('stays, and holds back the evictions on %s until it is ready', async (node) => {
    const bed = starting(node);
    expect(await evictions(bed)).toEqual([]);
    bed.addPod('n3', 'injector', INJECTOR);
    expect(await evictions(bed)).toEqual(['pod-evicted web']);
  });

  it.each([180, 900])('is evicted if it is not ready after an evictionSeconds of %i', async (seconds) => {
    const bed = starting('n2', 0, { evictionSeconds: seconds });
    expect(await evictions(bed)).toEqual([]);
    pass(bed, seconds / 60 - 3);
    expect(await evictions(bed)).toEqual([]);
    expect((await evictions(bed)).sort()).toEqual(['pod-evicted injector', 'pod-evicted web']);
  });

  it('holds a node back for evictionSeconds at most, even if it is replaced meanwhile', async () => {
    const bed = starting('n2');
    expect(await evictions(bed)).toEqual([]);
    pass(bed, 9);
    bed.addPod('n3', 'injector', { ...INJECTOR, ready: false, startedAt: bed.now });
    expect(await evictions(bed)).toEqual(['pod-evicted web']);
  });

  it.each(['n2', 'n3'])('does not hold back the evictions on n2 if %s is not ready', async (node) => {
    const bed = starting('n2', 1);
    bed.setReady(node, false);
    expect(await evictions(bed)).toContain('pod-evicted web');
  });

  it('does not hold back a node that has only critical pods left', async () => {
    const bed = starting('n2');
    bed.addPod('n2', 'web', CRITICAL);
    expect(await evictions(bed)).toContain('pod-evicted web');
  });

  it('does not stay if it is merely critical, and serves no webhook', async () => {
    const bed = starting('n2');
    bed.addPod('n3', 'injector', { priority: 2_000_000_000, startedAt: bed.now });
    expect(await evictions(bed)).toContain('pod-evicted injector');
  });
});

describe('while a NodePool goes to sleep', () => {
  it('a critical pod stays until the volumes are detached', async () => {
    const bed = drainingNodePool();
    bed.addPod('n1', 'driver', CRITICAL);
    bed.changeNode('n1', { attachedVolumes: 1 });
    const tick = await nextTick(bed);
    expect([tick.did, waitOn(tick, 'n1')]).toEqual([
      [],
      'default/driver stays until the volumes of node n1 are detached',
    ]);
    bed.changeNode('n1', { attachedVolumes: 0 });
    expect(await did(bed)).toEqual(['pod-evicted driver']);
  });

  it("Karpenter's controller stays on its group's draining node until the machines have ended", async () => {
    const [group, pool] = [evening(0), drainingNodePool()];
    group.addPod('n2', 'karpenter', { labels: { 'app.kubernetes.io/name': 'karpenter' }, ready: true });
    const objects = [
      { name: OBJECT, createdAt: group.now, spec: group.spec() },
      { name: 'apps', createdAt: group.now, spec: pool.spec() },
    ];
    const outcomes = await reconcilePools(objects, {
      cluster: group.world.cluster,
      portsOf: (name) => {
        const { world } = name === OBJECT ? group : pool;
        return { ledger: world.ledgerStore, provider: () => world.provider };
      },
      times: cronTimes,
      clock: () => group.now,
      deadline: (group.now + 50_000) as EpochMs,
    });
    const outcome = outcomes.find(({ name }) => name === OBJECT);
    expect(outcome && waitOn(outcome, 'n2')).toMatch(
      /^it holds Karpenter's controller.*until its machines have ended$/,
    );
    expect(group.world.pods.get('default/karpenter')).not.toHaveProperty('deleting');
  });
});

describe('the webhooks', () => {
  it('are read once in a tick that has pods to evict, and in no other', async () => {
    let reads = 0;
    const counting: Intercept = async (call, act) => {
      if (call.operation === 'readPodWebhooks') reads += 1;
      return act();
    };
    await did(evening(3), counting);
    const emptied = evening(2);
    emptied.addPod('n3', 'injector', { ...INJECTOR, deleting: true });
    await did(emptied, counting);
    expect(reads).toBe(0);
    const bed = evening(0);
    bed.addPod('n2', 'web');
    await did(bed, counting);
    expect(reads).toBe(1);
  });

  it('that cannot be read are one error, however many drains wait for them and whatever else has failed', async () => {
    const bed = evening(0);
    bed.memory = {};
    for (const node of ['n1', 'n2']) bed.addPod(node, `web-${node}`);
    const { report } = await nextTick(bed, async ({ operation, subject }, act) => {
      const fails = operation === 'readPodWebhooks' || (operation === 'podsOn' && subject === 'n1');
      if (fails) throw new CallError('rejected', '500', 'etcd is down');
      return act();
    });
    expect(report.errors.map(({ operation, subject }) => `${operation} ${subject}`)).toEqual([
      'read n1',
      'read webhooks',
    ]);
    expect(bed.memory.toldBlocks).toMatchObject([{ causes: ['error'] }, { causes: ['error'] }]);
  });

  it('that cannot be read hold up a drain for evictionSeconds at most', async () => {
    const bed = evening(2, { evictionSeconds: 60 });
    const broken = failing('readPodWebhooks', new CallError('rejected', '500', 'etcd is down'));
    expect((await nextTick(bed, broken)).status.drains?.[0]?.waitsFor).toContain('etcd is down');
    expect(await did(bed, broken)).toEqual(['pod-evicted injector']);
  });
});

describe('a pod whose budget refuses its eviction', () => {
  async function refused(replicas: number, ignoreBudgetsAtZero = true): Promise<ScalerBed> {
    const bed = settledPool(replicas + 1, replicas, { ignoreBudgetsAtZero, evictionSeconds: 60 });
    const node = `n${replicas + 1}`;
    bed.drain(node);
    bed.addPod(node, 'web');
    bed.world.budgeted.add('web');
    expect(await did(bed)).toEqual([]);
    return bed;
  }

  it('is deleted after evictionSeconds, and its machine waits for it to end', async () => {
    const bed = await refused(0);
    expect((await nextTick(bed)).report.actions).toMatchObject([{ kind: 'pod-evicted', name: 'web', isDeleted: true }]);
    bed.removeServer('web');
    expect(await did(bed)).toEqual(removalOf('n1'));
  });

  it.each([
    [0, false],
    [1, true],
  ])('is never deleted at a target of %i with ignoreBudgetsAtZero %s', async (replicas, ignoresBudgets) => {
    const bed = await refused(replicas, ignoresBudgets);
    pass(bed, 20);
    await did(bed);
    expect(bed.world.pods.get('default/web')?.deleting).toBeUndefined();
  });

  it('is killed with its machine if Berth may not delete it, with a warning and no alarm', async () => {
    const bed = await refused(0);
    bed.world.mayDeletePods = false;
    const tick = await nextTick(bed);
    expect(tick.did).toEqual(removalOf('n1'));
    expect(tick.degraded).toBe('AsExpected: ');
    expect(tick.valid).toContain('the node scaler may not delete pods');
  });

  it('is killed with its machine if a policy refuses the deletion too', async () => {
    const bed = await refused(0);
    const policy = failing('deletePod', new CallError('rejected', ADMISSION_DENIED, 'denied the request'));
    expect(await nextTick(bed, policy)).toMatchObject({ did: removalOf('n1'), degraded: 'AsExpected: ' });
  });

  it('keeps its machine for two more minutes while the deletion fails', async () => {
    const bed = await refused(0);
    const broken = failing('deletePod', new CallError('unknown', '500', 'etcd is down'));
    expect(await did(bed, broken)).toEqual([]);
    expect(await did(bed, broken)).toEqual([]);
    expect(await did(bed, broken)).toEqual(removalOf('n1'));
  });
});
