import { afterEach, describe, expect, test } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { type AwsEventKind, awsEvent } from '../../sim/eks/aws-events.ts';
import { isCordoned } from '../../sim/eks/cluster-objects.ts';
import type { Nodegroup } from '../../sim/eks/eks-server.ts';
import type { Machine } from '../../sim/eks/machines.ts';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import type { NodegroupSettings } from '../../sim/eks/simulated-cluster.ts';
import { HttpWorld } from '../beds/scaler-http.ts';

let world: HttpWorld;
let names: string[];
afterEach(async () => {
  await world.close();
  expect(world.outside.violations).toEqual([]);
});

/** A pool of the node groups a, b and so on, whose machines have joined. */
async function start(spec: object, ...groups: Partial<NodegroupSettings>[]): Promise<void> {
  world = await HttpWorld.start(0, 0);
  names = groups.map(
    (group, at) => world.outside.cluster().addNodegroup({ name: 'ab'.charAt(at), max: 9, ...group }).name,
  );
  pass(30);
  edit(spec);
}

function edit(fields: object, name = 'game'): void {
  const spec = { provider: 'eks', config: { nodegroups: names.join() }, ...fields };
  world.outside.content.putGameServerNode({ name, spec });
}

function pass(minutes: number): void {
  world.now = (world.now + minutes * 60_000) as EpochMs;
  world.outside.settle();
}

async function ticks(count: number, minutesApart = 2): Promise<void> {
  for (let tick = 0; tick < count; tick += 1) {
    pass(minutesApart);
    expect(await world.run().done).toBe('done');
  }
}

const nodegroup = (name = 'a') => world.outside.cluster().nodegroups.get(name) as Nodegroup & { group: ScalingGroup };
const desired = () => names.map((name) => nodegroup(name).group.desired);
const machine = (at: number) => world.outside.machines.list()[at] as Machine;
const listed = (resource: string) => world.outside.cluster().store.list(resource);
const cordoned = () =>
  listed('nodes')
    .filter(isCordoned)
    .map(({ metadata }) => metadata.name);
const play = (at: number) =>
  world.outside.content.addGameServer({ name: `match-${at}`, state: 'Allocated', node: machine(at).node });
const announce = (kind: AwsEventKind) => world.scaler.run(awsEvent(kind, machine(0).instance, world.now)).done;

function condition(wanted: string, object = 'game'): string {
  const { conditions } = world.outside.cluster().store.get('gameservernodes', object)?.status ?? {};
  const { reason, message } = conditions.find(({ type }: { type: string }) => type === wanted);
  return `${reason}: ${message}`;
}

describe('a pool of several node groups', () => {
  const shortage = 'Could not launch Spot Instances. MaxSpotInstanceCountExceeded';

  test('fills them in order, each up to its maximum, and shrinks each down to its minimum', async () => {
    await start({ replicas: 5 }, { min: 2, max: 3 }, {});
    await ticks(2);
    expect(desired()).toEqual([3, 2]);
    edit({ replicas: 2 });
    await ticks(2);
    expect([desired(), cordoned()]).toEqual([[2, 0], []]);
  });

  test('uses the next group at once after a capacity shortage, and stops requesting machines when all groups have one', async () => {
    await start({ replicas: 1 }, { shortage }, { shortage });
    await ticks(1);
    edit({ replicas: 3 });
    await ticks(1);
    expect(desired()).toEqual([1, 2]);
    await ticks(3, 20);
    expect([desired(), condition('Degraded')]).toEqual([
      [1, 2],
      expect.stringMatching(/^CapacityShortage: .*node group a/),
    ]);
  });

  test('requests no replacement for a node that the minimum of the old group keeps, and says so', async () => {
    await start({ replicas: 2, rotate: { awayFrom: 'b' } }, {}, { min: 1, desired: 2 });
    await ticks(6);
    expect([desired(), world.outside.machines.list().length]).toEqual([[1, 1], 3]);
    expect(condition('Degraded')).toMatch(/^BelowProviderMinimum: .* group b/);
  });

  test('grows the group in rotate.awayFrom to reach the target, but never for a replacement', async () => {
    await start({ replicas: 3, rotate: { awayFrom: 'b' } }, { max: 1 }, { desired: 1 });
    await ticks(3);
    expect([desired(), condition('Degraded')]).toEqual([[1, 2], expect.stringMatching(/^AtProviderMaximum/)]);
  });

  test('conflicts with a younger GameServerNode that names any of its groups, even an empty one', async () => {
    await start({ replicas: 0 }, {}, {});
    edit({ replicas: 2, config: { nodegroup: 'b' } }, 'other');
    await ticks(1);
    expect([desired(), condition('Valid', 'other')]).toEqual([[0, 0], expect.stringMatching(/^Conflicting/)]);
  });
});

test('protectFromScaleIn protects the machines with sessions, and never removes a protection that somebody else has set', async () => {
  await start({ replicas: 4, protectFromScaleIn: true }, { desired: 4 });
  const protections = () => [...nodegroup().group.instances.values()].map((one) => Number(one.protectedFromScaleIn));
  world.outside.groups.protect('eks-a', [machine(2).instance], true);
  for (const at of [0, 1, 2]) play(at);
  // The answer is lost, and the protection is still known to be the scaler's.
  world.outside.faults.add({ operation: 'SetInstanceProtection', fault: { kind: 'cut', effect: true } });
  await ticks(1);
  expect(protections()).toEqual([1, 1, 1, 0]);
  for (const name of ['match-0', 'match-2']) world.outside.fleets.endGame(name);
  await ticks(1);
  expect(protections()).toEqual([0, 1, 1, 0]);
  edit({ replicas: 4 });
  await ticks(1);
  expect(protections()).toEqual([0, 0, 1, 0]);
});

test('the status warns of EKS node repair, and three ticks call DescribeNodegroup only once', async () => {
  await start({ replicas: 1 }, { desired: 1 });
  nodegroup().nodeRepair = true;
  await ticks(3);
  expect(condition('Valid')).toContain('node repair');
  expect(world.outside.requests.filter(({ operation }) => operation === 'DescribeNodegroup')).toHaveLength(1);
});

describe('an update by EKS', () => {
  test('is reported with its id and error once it has kept a pool from growing for too long', async () => {
    await start({ replicas: 2 }, { desired: 1, status: 'UPDATING' });
    const errors = [{ errorCode: 'PodEvictionFailure', errorMessage: 'max retries' }];
    nodegroup().updates = [
      { id: 'u-1', status: 'Successful', createdAt: 0 },
      { id: 'u-2', status: 'InProgress', createdAt: world.now / 1000, errors },
    ];
    await ticks(1, 29);
    expect(condition('Degraded')).toMatch(/^AsExpected/);
    await ticks(1, 1);
    expect([desired(), condition('Degraded')]).toEqual([
      [1],
      expect.stringMatching(/^ProviderFrozen: .*u-2, PodEvictionFailure/),
    ]);
    expect(listed('events')).toContainEqual(expect.objectContaining({ reason: 'ProviderFrozen' }));
  });

  test('is reported even if EKS does not name it', async () => {
    await start({ replicas: 2 }, { desired: 1, status: 'UPDATING' });
    await ticks(2, 30);
    expect(condition('Degraded')).toMatch(/^ProviderFrozen/);
  });

  test('lets a pool with growDuringUpdate grow, but not shrink', async () => {
    await start({ replicas: 2, growDuringUpdate: true }, { desired: 1, status: 'UPDATING' });
    await ticks(2);
    edit({ replicas: 0, growDuringUpdate: true });
    await ticks(1);
    expect([desired(), cordoned()]).toEqual([[2], []]);
  });
});

describe('an interruption notice from AWS', () => {
  test('triggers a tick that does no other scaling, unless the scheduled tick is overdue', async () => {
    await start({ replicas: 2 }, { desired: 2 });
    await ticks(1);
    edit({ replicas: 3 });
    await announce('spot-interruption');
    expect([desired(), cordoned()]).toEqual([[2], [machine(0).node]]);
    pass(1);
    await announce('spot-interruption');
    expect(desired()).toEqual([3]);
  });

  test('reaches each session once, even during an update, and a suspended HealthCheck process is reported', async () => {
    await start({ replicas: 1 }, { desired: 1, status: 'UPDATING', suspended: ['HealthCheck'] });
    play(0);
    await announce('stopping');
    await ticks(1);
    const patches = world.outside.kubernetes.requests.filter(
      ({ verb, resource }) => `${verb} ${resource}` === 'patch gameservers',
    );
    expect(patches.map(({ body }) => Object.keys((body as { metadata: object }).metadata))).toEqual([
      ['uid', 'annotations'],
      ['uid', 'labels'],
    ]);
    expect(condition('Degraded')).toMatch(/^ReplacementSuspended: .*HealthCheck.*default\/match-0/);
    expect([desired(), cordoned()]).toEqual([[1], [machine(0).node]]);
  });

  test('for scheduled maintenance launches a replacement, and the machine is terminated after its game', async () => {
    await start({ replicas: 1 }, { desired: 1 });
    play(0);
    await announce('scheduled-change');
    await ticks(3, 10);
    expect([desired(), cordoned()]).toEqual([[2], [machine(0).node]]);
    world.outside.fleets.endGame('match-0');
    await ticks(1);
    expect([desired(), machine(0).ending, world.scaler.leases.announcements]).toEqual([[1], 'by id', []]);
  });

  test('for a rebalance recommendation causes only one replacement if the group has Capacity Rebalancing', async () => {
    await start({ replicas: 2 }, { desired: 2, capacityRebalance: true });
    await ticks(1);
    world.outside.machines.announce(machine(0).instance, 'rebalance-recommendation');
    await announce('rebalance-recommendation');
    await ticks(5, 1);
    expect([desired(), world.outside.machines.list().length]).toEqual([[2], 3]);
  });
});
