import { describe, expect, it } from 'vitest';
import { PORT_80, VOLUME } from '../scheduler/services.ts';
import { GroupsBed } from './bed.ts';

const SPOT = { labels: { 'berth.spot': 'true' } };
const on = (key: string, value: string, is: '==' | '!=' = '==') => ({ constraints: [{ key, is, value }] });

describe('an agent group without machines', () => {
  it('launches no machine while there are no tasks', async () => {
    const bed = await new GroupsBed().elapse(3);
    expect([bed.machines.size, bed.groupStatus().effectiveTarget, bed.degraded.size]).toEqual([0, 0, 0]);
  });

  it('runs a job', async () => {
    const bed = new GroupsBed();
    bed.define('once', { mode: 'replicated-job', cpu: 1 });
    await bed.elapse(3);
    expect(bed.running('once')).toEqual(['v1']);
  });

  it('launches one machine for one small task at once, and reports that it is coming', async () => {
    const bed = await new GroupsBed().elapse(0.25);
    bed.define('web', { cpu: 1 });
    await bed.elapse(0.25);
    expect(bed.groupStatus()).toMatchObject({
      targetSource: 'demand',
      provider: { desired: 1 },
      demand: { blocked: [{ serviceId: 'web', slots: 1, outcome: 'coming' }] },
    });
    await bed.elapse(30);
    expect([bed.machines.size, bed.running('web'), [...bed.degraded]]).toEqual([1, ['v1'], []]);
  });

  it.each([
    ['reservations', { replicas: 7, cpu: 3 }, 3],
    ['no reservations', { replicas: 50 }, 1],
    ['a host port', { replicas: 3, ports: PORT_80 }, 3],
    ['a limit for each node', { replicas: 4, maxReplicasPerNode: 2 }, 2],
  ])('launches all machines for a service with %s in one step', async (_, service, machines) => {
    const bed = new GroupsBed();
    bed.define('web', service);
    await bed.elapse(0.25);
    expect(bed.aws.get('workers')?.desired).toBe(machines);
    await bed.elapse(15);
    expect([bed.machines.size, bed.running('web').length]).toEqual([machines, service.replicas]);
  });

  it('leaves room for global services, but launches no machine for them alone', async () => {
    const bed = new GroupsBed();
    bed.define('logs', { mode: 'global', cpu: 4 });
    await bed.elapse(2);
    expect(bed.machines.size).toBe(0);
    bed.define('web', { replicas: 4, cpu: 3 });
    await bed.elapse(0.25);
    expect(bed.aws.get('workers')?.desired).toBe(2);
    await bed.elapse(3);
    expect([bed.running('web').length, bed.running('logs').length]).toEqual([4, 2]);
  });

  it('counts machines that are still launching as capacity', async () => {
    const bed = new GroupsBed();
    bed.define('web', { cpu: 4 });
    await bed.elapse(0.5);
    bed.define('api', { replicas: 2, cpu: 4 });
    await bed.elapse(5);
    expect(bed.machines.size).toBe(2);
  });
});

describe('a slot that no machine of the group could run', () => {
  it.each([
    [{ cpu: 11 }, /less than 0.011 CPU is free/],
    [on('disk', 'ssd'), /constraint disk == ssd/],
  ])('causes no launch, and the status says why: %j', async (service, reason) => {
    const bed = new GroupsBed();
    bed.define('web', service);
    await bed.elapse(3);
    expect(bed.machines.size).toBe(0);
    expect(bed.groupStatus().demand?.blocked).toEqual([
      { serviceId: 'web', slots: 1, outcome: 'unfit', reason: expect.stringMatching(reason) },
    ]);
  });

  it('causes only one launch if machines have less capacity than their instance type states', async () => {
    const bed = new GroupsBed({ workers: { real: { cpu: 9 } } });
    bed.define('web', { cpu: 10 });
    await bed.elapse(40);
    expect([bed.machines.size, bed.alive(), bed.groupStatus().demand?.blocked[0]?.outcome]).toEqual([1, [], 'unfit']);
  });

  it('does not fill the group with machines in a zone that the service excludes', async () => {
    const bed = new GroupsBed();
    bed.define('web', on('topology.kubernetes.io/zone', 'a', '!='));
    await bed.elapse(8);
    expect(bed.machines.size).toBe(1);
  });
});

describe('an agent group with limits', () => {
  it('stops at maxNodes, serves the higher priority first, and reports the rest', async () => {
    const bed = new GroupsBed({ workers: { max: 2 } });
    bed.define('batch', { replicas: 2, cpu: 10, priority: 45 });
    bed.define('web', { cpu: 10 });
    await bed.elapse(5);
    expect([bed.machines.size, bed.running('web').length, [...bed.degraded]]).toEqual([2, 1, ['AtProviderMaximum']]);
    expect(bed.groupStatus().demand?.blocked).toMatchObject([{ serviceId: 'batch', slots: 1, outcome: 'limited' }]);
  });

  it('takes the larger of schedule and demand', async () => {
    const bed = new GroupsBed({ workers: { spec: { replicas: 2 } } });
    bed.define('web', { cpu: 10 });
    await bed.elapse(15);
    expect([bed.machines.size, bed.groupStatus().targetSource]).toEqual([2, 'base']);
    bed.define('web', { replicas: 3 });
    await bed.elapse(3);
    expect([bed.machines.size, bed.groupStatus().targetSource]).toEqual([3, 'demand']);
  });

  it('launches no machine while it is paused', async () => {
    const bed = new GroupsBed();
    await bed.patch({ paused: true });
    bed.define('web', { cpu: 1 });
    await bed.elapse(2);
    expect([bed.machines.size, bed.groupStatus().demand?.blocked[0]?.reason]).toEqual([0, 'the group is paused']);
    await bed.patch({ paused: null });
    await bed.elapse(3);
    expect(bed.running('web')).toEqual(['v1']);
  });
});

describe('with several agent groups, the node scaler', () => {
  const sizes = (bed: GroupsBed) => [...bed.groups.keys()].map((name) => bed.alive(name).length);

  it('grows only the group with the smallest machines that fit, and the next one when that is full', async () => {
    const bed = new GroupsBed({ large: { capacity: { cpu: 40 } }, small: { max: 1 } });
    bed.define('web', { cpu: 8 });
    expect(sizes(await bed.elapse(3))).toEqual([0, 1]);
    bed.define('web', { replicas: 3 });
    expect(sizes(await bed.elapse(3))).toEqual([1, 1]);
    expect([bed.running('web').length, [...bed.degraded]]).toEqual([3, []]);
  });

  it('prefers Spot, but not for a volume that cannot move', async () => {
    const bed = new GroupsBed({ steady: {}, spot: SPOT });
    bed.define('cache', { cpu: 1, mounts: VOLUME.map((one) => ({ ...one, source: 'cache' })), movable: true });
    expect(sizes(await bed.elapse(3))).toEqual([0, 1]);
    bed.define('db', { cpu: 1, mounts: VOLUME });
    expect(sizes(await bed.elapse(3))).toEqual([1, 1]);
    expect(bed.where('db')).toEqual(bed.alive('steady'));
  });

  it('turns to another group when AWS has no machines for the first', async () => {
    const bed = new GroupsBed({ steady: {}, spot: SPOT });
    Object.assign(bed.aws.get('spot') ?? {}, { shortage: 'There is no Spot capacity available' });
    bed.define('web', { cpu: 8 });
    await bed.elapse(6);
    expect([sizes(bed), bed.running('web'), bed.aws.get('spot')?.desired]).toEqual([[1, 0], ['v1'], 1]);
  });
});
