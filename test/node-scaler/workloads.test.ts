import { describe, expect, it } from 'vitest';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { ClusterBed } from '../beds/scaler-cluster.ts';
import { changeGroup, did, drainingPool, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';

const ago = (bed: ScalerBed, seconds: number) => (bed.now - seconds * 1000) as EpochMs;

describe('the machine of a draining node', () => {
  it('waits evictionSeconds from the deletion of each pod, whoever deleted it', async () => {
    const bed = drainingPool({ evictionSeconds: 180 });
    bed.addPod('n2', 'early', { deleting: true, deletedAt: bed.now });
    expect(await did(bed)).toEqual([]);
    pass(bed, 1);
    bed.addPod('n2', 'late', { deleting: true, deletedAt: bed.now });
    expect([...(await did(bed)), ...(await did(bed))]).toEqual([]);
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('that becomes NotReady still waits for the grace period of a pod that was deleted earlier', async () => {
    const bed = drainingPool();
    bed.addPod('n2', 'db', { deleting: true, deletedAt: ago(bed, 10), graceSeconds: 100 });
    bed.setReady('n2', false);
    expect(await did(bed)).toEqual([]);
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it.each([
    ['until they are detached', undefined, 1],
    ['for two minutes at most', 1, 2],
  ])('waits for its volumes %s', async (_, attachedVolumes, ticks) => {
    const bed = drainingPool();
    bed.changeNode('n2', { attachedVolumes: 1 });
    for (let tick = 0; tick < ticks; tick++) {
      expect((await nextTick(bed)).status.drains).toMatchObject([{ waitsFor: 'volumes are still attached (1)' }]);
    }
    bed.changeNode('n2', { attachedVolumes });
    expect(await nextTick(bed)).toMatchObject({ did: removalOf('n2'), degraded: 'AsExpected: ' });
  });

  it('stays while a budget protects a pod that was scheduled after the cordon, which is never evicted', async () => {
    const bed = drainingPool();
    bed.addPod('n2', 'first');
    await did(bed);
    bed.addPod('n2', 'second', { startedAt: bed.now });
    expect(await did(bed)).toEqual([]);
    bed.removeServer('first');
    bed.world.cluster.checkEviction = async (_, onBlocked) => {
      onBlocked?.('budget web needs 2 pods');
      return 'blocked';
    };
    expect((await nextTick(bed)).status.drains?.[0]?.waitsFor).toMatch(
      /default\/second\): budget web needs 2 pods\. They stay until/,
    );
    bed.world.cluster.checkEviction = async () => 'evicted';
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('waits evictionSeconds from the deletion of a pod that was scheduled after the cordon', async () => {
    const bed = drainingPool({ evictionSeconds: 180 });
    bed.addPod('n2', 'first');
    await did(bed);
    await did(bed);
    bed.removeServer('first');
    bed.addPod('n2', 'second', { startedAt: ago(bed, 10), deleting: true, deletedAt: (bed.now + 60_000) as EpochMs });
    for (let tick = 0; tick < 3; tick++) expect(await did(bed)).toEqual([]);
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('is not kept forever by pods that keep being scheduled on it and terminating', async () => {
    const bed = drainingPool({ evictionSeconds: 180 });
    bed.addPod('n2', 'pod-0');
    await did(bed);
    const ticks: string[][] = [];
    for (let nth = 1; nth <= 4; nth++) {
      bed.removeServer(`pod-${nth - 1}`);
      bed.addPod('n2', `pod-${nth}`, { startedAt: bed.now, deleting: true, deletedAt: bed.now });
      ticks.push(await did(bed));
    }
    expect(ticks).toEqual([[], [], [], removalOf('n2')]);
  });

  it.each([
    [3, { max: 0 }],
    [0, { min: 1 }],
  ])('respects budgets despite ignoreBudgetsAtZero if a target of %i is clamped by %j', async (replicas, limit) => {
    const bed = settledPool(2, replicas, { ignoreBudgetsAtZero: true, evictionSeconds: 60 });
    changeGroup(bed, limit);
    for (const node of ['n1', 'n2']) {
      bed.addPod(node, `dns-${node}`);
      bed.world.budgeted.add(`dns-${node}`);
    }
    for (let tick = 0; tick < 4; tick++) expect((await did(bed)).join()).not.toContain('ended');
    expect((await nextTick(bed)).status.drains?.[0]?.waitsFor).toMatch(/^a disruption budget [^;]+$/);
  });

  it('with ignoreBudgetsAtZero shows in the status when pods are deleted despite their disruption budget', async () => {
    const bed = settledPool(1, 0, { ignoreBudgetsAtZero: true, evictionSeconds: 120 });
    bed.drain('n1');
    bed.addPod('n1', 'dns');
    bed.world.budgeted.add('dns');
    const { status } = await nextTick(bed);
    const end = `they are ended anyway after ${new Date(bed.now + 120_000).toISOString()}`;
    expect(status.drains?.[0]?.waitsFor).toContain(end);
    expect((await nextTick(bed)).status.drains?.[0]?.waitsFor).toContain(end);
    expect(await did(bed)).toEqual(['pod-evicted dns']);
  });

  it('with ignoreBudgetsAtZero still waits for a pod that is terminating, and for an eviction that fails', async () => {
    const bed = settledPool(1, 0, { ignoreBudgetsAtZero: true, evictionSeconds: 120 });
    bed.drain('n1');
    bed.addPod('n1', 'dns');
    bed.world.budgeted.add('dns');
    bed.world.mayDeletePods = false;
    await did(bed);
    pass(bed, 5);
    bed.addPod('n1', 'db', { deleting: true, deletedAt: bed.now });
    expect(await nextTick(bed)).toMatchObject({ did: [], degraded: 'AsExpected: ' });
    expect(await did(bed, failingOnce('evictPod', '500'))).toEqual([]);
    expect(await did(bed)).toEqual(removalOf('n1'));
  });
});

it('the node with the fewest pods to evict goes first, whatever else runs there', async () => {
  const bed = settledPool(2, 1);
  bed.addPod('n1', 'web');
  bed.addPod('n2', 'agent', { ownerKind: 'DaemonSet' });
  bed.addPod('n2', 'job', { phase: 'Succeeded' });
  expect(await did(bed)).toEqual(['cordoned n2']);
});

it.each([
  [0, 'example.com/broken', ['cordoned n1', 'cordoned n2']],
  [1, 'example.com/broken', []],
  [0, 'ToBeDeletedByClusterAutoscaler', ['cordoned n1']],
])('a target of %i, with the taint %s on a node, leads to %j', async (replicas, key, actions) => {
  const bed = settledPool(2, replicas);
  bed.changeNode('n2', { taints: [{ key, effect: 'NoSchedule' }] });
  expect(await did(bed)).toEqual(actions);
});

it('a target above the maximum is reported as AtProviderMaximum although all allowed nodes are running', async () => {
  const bed = settledPool(2, 3);
  changeGroup(bed, { max: 2 });
  expect((await nextTick(bed)).degraded).toMatch(/^AtProviderMaximum: the target is 3, .* is 2/);
});

it.each([
  [20, ['increased 3']],
  [3, ['increased 2']],
])(
  'an increase also covers the machines that already exceed the desired capacity, within a maximum of %i',
  async (max, actions) => {
    const bed = settledPool(3, 4);
    changeGroup(bed, { desired: 1, max });
    expect(await did(bed)).toEqual(actions);
  },
);

async function degradedAfter(bed: ClusterBed, minutes = 1): Promise<string> {
  pass(bed, minutes);
  await bed.run();
  const { reason, message } = bed.condition('Degraded') ?? {};
  return `${reason}: ${message}`;
}

describe('a change of the desired capacity', () => {
  it("by somebody else is reported once, and the scaler's own changes never are", async () => {
    const bed = new ClusterBed();
    bed.replicas = 1;
    for (let tick = 0; tick < 3; tick++) expect(await degradedAfter(bed)).toMatch(/^AsExpected/);
    changeGroup(bed, { desired: 2 });
    bed.replicas = 4;
    expect(await degradedAfter(bed)).toMatch(/^ChangedByOthers: .* from 1 to 2\..*ignore_changes/);
    expect(await degradedAfter(bed)).toMatch(/^AsExpected/);
  });

  it('during an update by EKS, and at its end, is not reported', async () => {
    const bed = new ClusterBed();
    await degradedAfter(bed);
    changeGroup(bed, { desired: 4, steady: false, updating: true });
    expect(await degradedAfter(bed)).not.toMatch(/desired capacity/);
    changeGroup(bed, { desired: 2, steady: true, updating: false });
    expect(await degradedAfter(bed)).toMatch(/^AsExpected/);
  });

  it.each([
    [4, /^AsExpected/],
    [5, /^ChangedByOthers/],
  ])('to %i after a missed tick is only reported if that tick cannot have made it', async (desired, told) => {
    const bed = new ClusterBed();
    await degradedAfter(bed);
    bed.replicas = 4;
    changeGroup(bed, { desired });
    expect(await degradedAfter(bed, 2)).toMatch(told);
  });
});

it('a cordon of somebody else is reported after drainWarningSeconds, unless the node is on hold', async () => {
  const bed = new ClusterBed();
  [bed.replicas, bed.extra] = [1, { drainWarningSeconds: 600 }];
  bed.changeNode('n2', { unschedulable: true });
  await degradedAfter(bed);
  expect(await degradedAfter(bed, 9)).toMatch(/^AsExpected/);
  expect(await degradedAfter(bed)).toMatch(/^LeftCordoned: .*: n2\./);
  bed.annotate('n2', NODE_ANNOTATIONS.hold, 'core dump');
  expect(await degradedAfter(bed)).toMatch(/^AsExpected/);
  expect(bed.takeLog().changes).toBe(0);
});

it.each([
  [0, true],
  [3, false],
])('leadSeconds on a schedule that goes from 2 to %i nodes gets a warning: %s', async (replicas, isWarned) => {
  const window = { name: 'night', timezone: 'UTC', cron: '0 3 1 7 *', durationMinutes: 60, leadSeconds: 900 };
  const bed = settledPool(2, 2, { schedules: [{ ...window, replicas }] });
  expect((await nextTick(bed)).valid?.includes('900 s early')).toBe(isWarned);
});

describe('a GameServerNode with config.nodepool, as in the original Agones design,', () => {
  it.each(['auto', 'Auto', 'EKS'])('with provider %s starts the first node of its group', async (provider) => {
    const bed = settledPool(0, 1, { provider, config: { nodepool: 'games' } });
    expect(await nextTick(bed)).toMatchObject({
      did: ['increased 1'],
      valid: '',
      status: { provider: { name: 'eks' } },
    });
  });

  it('selects the nodes of minikube, which has no node groups', async () => {
    const bed = settledPool(1, 1, { provider: 'auto', config: { nodepool: 'games' } }, 'minikube');
    bed.changeNode('n1', { labels: {} });
    expect((await nextTick(bed)).status).toMatchObject({ provider: { name: 'minikube' }, nodes: { active: 1 } });
  });

  it('ignores that key, with a warning, if config.nodegroup is set too', async () => {
    const bed = settledPool(1, 1, { config: { nodegroup: 'games', nodepool: 'other' } });
    expect(await nextTick(bed)).toMatchObject({ did: [], valid: expect.stringContaining('config.nodepool') });
  });
});
