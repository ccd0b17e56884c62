import { describe, expect, it } from 'vitest';
import { reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ClusterBed, MINUTE_MS } from '../beds/scaler-cluster.ts';
import { CLUSTER, LeaseBed } from '../beds/scaler-lease.ts';
import { changeGroup } from '../beds/scaler-pool.ts';

type Spoil = (bed: ClusterBed, node: string) => void;

const withoutNetwork: Spoil = (bed, node) =>
  bed.changeNode(node, { conditions: [{ type: 'NetworkUnavailable', status: 'True' }] });
const sound: Spoil = () => undefined;

/** A node group of two sound nodes that is to grow, in a cloud that delivers each order within five minutes. */
class Growing {
  readonly bed = new ClusterBed();
  launched = 0;
  forgetsOrders = false;

  constructor(spec: object) {
    this.bed.extra = { ...spec };
    changeGroup(this.bed, { max: 1_000 });
    this.bed.later(60 * MINUTE_MS);
  }

  get machines(): number {
    return this.bed.world.group?.instances.size ?? 0;
  }

  async pass(minutes: number, spoil: Spoil): Promise<void> {
    const { bed } = this;
    for (let minute = 0; minute < minutes; minute += 5) {
      bed.later(4 * MINUTE_MS);
      const stored = bed.leases.clusters.get(CLUSTER);
      const memories = stored?.memories;
      await bed.pass();
      if (this.forgetsOrders && this.machines < (bed.world.group?.desired ?? 0))
        Object.assign(stored ?? {}, { memories });
      const { desired = 0, instances = new Map() } = bed.world.group ?? {};
      const ended = [...instances].filter(([, state]) => state !== 'InService').map(([id]) => id);
      changeGroup(bed, { instances: new Map([...instances].filter(([id]) => !ended.includes(id))) });
      for (; this.machines < desired; this.launched++) spoil(bed, bed.addNode({ grow: false }));
    }
  }
}

describe('machines that join broken', () => {
  it.each<[string, Spoil]>([
    ['have a bad condition', withoutNetwork],
    ['are cordoned by another tool', (bed, node) => bed.changeNode(node, { unschedulable: true })],
    [
      'have an unknown taint',
      (bed, node) => bed.changeNode(node, { taints: [{ key: 'no-gpu', effect: 'NoSchedule' }] }),
    ],
  ])('and %s are replaced twice, and then launches stop and NewNodesBroken is reported', async (_, spoil) => {
    const group = new Growing({ replicas: 5 });
    await group.pass(70, spoil);
    expect(group.launched).toBe(9);
    expect(group.bed.condition('Degraded')).toMatchObject({
      reason: 'NewNodesBroken',
      message: expect.stringContaining('berth scaler resume game'),
    });
  });

  it('are tried again one at a time, at longer and longer intervals, each in the place of a broken one', async () => {
    const group = new Growing({ replicas: 5 });
    await group.pass(24 * 60, withoutNetwork);
    // After 1, 3, 7, 13 and 19 hours.
    expect([group.launched, group.machines]).toEqual([9 + 5, 2 + 9]);
  });

  it('no longer block launches once a retry has worked', async () => {
    const group = new Growing({ replicas: 5 });
    await group.pass(70, withoutNetwork);
    await group.pass(70, sound);
    expect([group.launched, group.bed.status().nodes]).toMatchObject([9 + 3, { active: 5 }]);
  });

  it('no longer block launches after the group is paused and resumed', async () => {
    const group = new Growing({ replicas: 5 });
    await group.pass(60, withoutNetwork);
    group.bed.extra.paused = true;
    await group.pass(5, sound);
    group.bed.extra.paused = false;
    await group.pass(10, sound);
    expect(group.bed.status().nodes).toMatchObject({ active: 5 });
  });

  it('do not stop a group in which most new machines work', async () => {
    const group = new Growing({ replicas: 2 });
    const eachFourth: Spoil = (bed, node) => (group.launched % 4 === 1 ? withoutNetwork : sound)(bed, node);
    for (let replicas = 6; replicas <= 30; replicas += 4) {
      group.bed.extra.replicas = replicas;
      await group.pass(25, eachFourth);
    }
    await group.pass(40, eachFourth);
    expect(group.bed.status().nodes).toMatchObject({ active: 30 });
    expect(group.bed.takeEvents()).not.toContain('Warning NewNodesBroken');
  });

  it('are limited in number even if every tick that launches some fails to store its state', async () => {
    const group = new Growing({ replicas: 5 });
    group.forgetsOrders = true;
    await group.pass(12 * 60, withoutNetwork);
    expect(group.launched).toBeLessThanOrEqual(5 * 5);
  });

  it('make room for their replacements when the quota is used up', async () => {
    const group = new Growing({ replicas: 3 });
    await group.pass(10, withoutNetwork);
    changeGroup(group.bed, { largestOrder: 1 });
    await group.pass(20, sound);
    expect([group.machines, group.bed.status().nodes]).toMatchObject([3, { active: 3, held: 0 }]);
  });

  it('make room for a retry, and then for the others, when they fill the group', async () => {
    const group = new Growing({ replicas: 5 });
    changeGroup(group.bed, { max: 11 });
    await group.pass(70, withoutNetwork);
    expect([group.machines, group.launched]).toEqual([11, 9]);
    await group.pass(100, sound);
    expect(group.bed.status().nodes).toMatchObject({ active: 5 });
  });

  it('with a startup taint of their node group that stays do not count as nodes', async () => {
    const group = new Growing({ replicas: 5 });
    const taints = [{ key: 'node.cilium.io/agent-not-ready', value: 'true', effect: 'NoExecute' }];
    changeGroup(group.bed, { taints });
    await group.pass(70, (bed, node) => bed.changeNode(node, { taints }));
    expect(group.bed.status().nodes).toMatchObject({ active: 2 });
    expect(group.bed.condition('Degraded')?.message).toContain('agent-not-ready');
  });

  it('and never become ready are not replaced forever by replaceNotReady', async () => {
    const group = new Growing({ replicas: 3, replaceNotReady: true });
    await group.pass(6 * 60, (bed, node) => bed.setReady(node, false));
    expect(group.launched).toBeLessThanOrEqual(5);
  });
});

it('nodes that break long after they joined are removed, so that they do not accumulate', async () => {
  const group = new Growing({ replicas: 2 });
  for (let round = 0; round < 12; round++) {
    for (const node of group.bed.world.nodes.keys()) withoutNetwork(group.bed, node);
    await group.pass(90, sound);
    expect(group.machines).toBeLessThanOrEqual(4 * 2);
  }
  expect(group.launched).toBeGreaterThan(4 * 2);
});

it('a node whose condition flaps is replaced once, although it has a game', async () => {
  const group = new Growing({ replicas: 2 });
  const { bed } = group;
  bed.addServer('n1', 'Allocated');
  for (let flap = 0; flap < 12; flap++) {
    bed.changeNode('n1', {
      conditions: [{ type: 'DiskPressure', status: flap % 2 ? 'False' : 'True', since: bed.now }],
    });
    await group.pass(10, sound);
  }
  expect(group.launched).toBe(1);
});

it('a hook whose machines never join is asked three times, and then for one machine at long intervals', async () => {
  const bed = new LeaseBed('custom', 3);
  const orders: number[] = [];
  for (let minute = 0; minute < 4 * 60; minute += 5) {
    bed.now = (bed.now + 5 * MINUTE_MS) as EpochMs;
    const tick = { cluster: CLUSTER, scheduledAt: bed.now, holder: `f${minute}`, until: (bed.now + 65_000) as EpochMs };
    const ports = bed.portsBy(async (_, act) => act());
    const outcome = await reconcileCluster({ ...tick, deadline: (bed.now + 44_000) as EpochMs }, ports);
    const actions = outcome.kind === 'done' ? outcome.objects.flatMap(({ report }) => report.actions) : [];
    orders.push(...actions.flatMap((action) => (action.kind === 'increased' ? action.by : [])));
  }
  expect(orders).toEqual([3, 3, 3, 1, 1]);
});
