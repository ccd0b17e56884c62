import { describe, expect, it } from 'vitest';
import { unknownVolume } from '../../lib/model/volume-copies.ts';
import { type EpochMs, isoTime } from '../../lib/time.ts';
import { START_FIRST, VOLUME } from '../scheduler/services.ts';
import type { ServiceSetup } from '../scheduler/world.ts';
import { GroupsBed } from './bed.ts';

/** Two machines, of which each runs one of the services. Both would fit on one. */
async function apart(first: ServiceSetup, second: ServiceSetup): Promise<GroupsBed> {
  const bed = new GroupsBed();
  bed.define('first', first);
  await bed.elapse(2);
  bed.define('filler', { cpu: bed.nodes[0]?.free.cpu ?? 0, maxReplicasPerNode: 1 });
  await bed.elapse(0.25);
  bed.define('second', second);
  await bed.elapse(2);
  bed.remove('filler');
  expect([bed.alive().length, bed.where('first')[0] === bed.where('second')[0]]).toEqual([2, false]);
  return bed;
}

const draining = (bed: GroupsBed) => bed.nodes.filter(({ drain }) => drain).map(({ nodeId }) => nodeId);
const toZero = (bed: GroupsBed) => {
  const [start, end] = [bed.now, bed.now + 86_400_000].map((at) => isoTime(at as EpochMs));
  return bed.patch({ overrides: [{ name: 'off', start, end, replicas: 0 }] });
};

describe('an empty node', () => {
  it('stays if it has gained a volume since the tick first read it', async () => {
    const bed = new GroupsBed();
    bed.define('web', { cpu: 1 });
    await bed.elapse(3);
    const uses = bed.live('web').map(({ nodeId, serviceId }) => ({ nodeId, serviceId, slots: [1] }));
    bed.remove('web');
    bed.beforeRequest = (name) =>
      name === 'tasksOn' && bed.volumeCopies.set('data', { ...unknownVolume('data'), version: 1, uses });
    await bed.elapse(20, 60);
    expect([bed.volumeCopies.size, bed.alive()]).toEqual([1, [uses[0]?.nodeId]]);
  });

  it('is removed after the idle time, even if it runs global tasks, and leaves no records behind', async () => {
    const bed = new GroupsBed();
    bed.define('logs', { mode: 'global', cpu: 1 });
    bed.define('web', { replicas: 2, cpu: 9 });
    await bed.elapse(3);
    bed.remove('web');
    await bed.elapse(9);
    expect([bed.alive().length, draining(bed)]).toEqual([2, []]);
    expect(bed.groupStatus().demand?.kept[0]?.reason).toMatch(/^it is empty, and it is kept until /);
    await bed.elapse(6);
    expect([bed.alive(), bed.nodes, bed.unended, [...bed.degraded]]).toEqual([[], [], [], []]);
    await bed.elapse(61, 60);
    expect(bed.marks.size).toBe(0);
  });

  it('stays while short jobs keep coming between the ticks', async () => {
    const bed = new GroupsBed();
    const { agent } = bed;
    bed.agent = (task, usual) => (task.state === 'running' && !usual ? 'complete' : agent(task, usual));
    for (let run = 0; run < 6; run++) {
      bed.define('job', { mode: 'replicated-job', cpu: 1, image: `v${run}` });
      await bed.elapse(5);
    }
    expect([bed.machines.size, draining(bed)]).toEqual([1, []]);
  });
});

describe('a node whose tasks fit elsewhere', () => {
  it('is drained, and its machine is terminated', async () => {
    const bed = await apart({ cpu: 4 }, { cpu: 2, update: START_FIRST });
    const staying = bed.where('first');
    await bed.elapse(26);
    expect([bed.alive(), bed.where('second'), bed.machines.size, [...bed.degraded]]).toEqual([staying, staying, 2, []]);
  });

  it('is never drained at the same time as another', async () => {
    const bed = new GroupsBed();
    bed.define('web', { replicas: 5, cpu: 6 });
    await bed.elapse(3);
    bed.define('web', { cpu: 1, update: { parallelism: 0 } });
    const busy = { most: 0 };
    bed.beforeRequest = () => {
      busy.most = Math.max(busy.most, draining(bed).filter((node) => bed.where('web').includes(node)).length);
    };
    await bed.elapse(60);
    // The last two stay apart, so that one machine does not take all replicas with it.
    expect([busy.most, bed.alive().length, bed.running('web').length, bed.machines.size]).toEqual([1, 2, 5, 5]);
  });

  it.each([
    ['a long job', { mode: 'replicated-job', cpu: 1 }, 'a job is running on it'],
    ['a volume', { cpu: 1, mounts: VOLUME }, 'it holds the volume data'],
  ] as const)('stays with %s, although it is the emptiest', async (_, second, reason) => {
    const bed = await apart({ cpu: 4, mounts: [{ type: 'volume', source: 'other', target: '/o' }] }, second);
    const [task] = bed.live('second');
    await bed.elapse(90, 60);
    expect(bed.live('second').map(({ taskId }) => taskId)).toEqual([task?.taskId]);
    expect([bed.alive().length, draining(bed), [...bed.degraded]]).toEqual([2, [], []]);
    expect(bed.groupStatus().demand?.kept).toContainEqual({ node: task?.nodeId, reason });
  });

  it('stays with a service that has no reservations', async () => {
    const bed = await apart({}, { mode: 'replicated-job', cpu: 1 });
    await bed.elapse(30, 60);
    expect([bed.alive().length, draining(bed)]).toEqual([2, []]);
  });

  it("stays with a task of the user's own worker, until that has ended", async () => {
    const bed = new GroupsBed();
    bed.define('web', { cpu: 1 });
    await bed.elapse(2);
    const [nodeId = ''] = bed.alive();
    await bed.apply({ placements: [{ taskId: 'own', serviceId: 'own', slot: 1, nodeId, resources: { cpu: 1 } }] });
    bed.remove('web');
    await bed.elapse(60, 60);
    expect([bed.alive(), [...bed.degraded]]).toEqual([[nodeId], []]);
    bed.report(bed.slot('own#1')[0], 'complete');
    await bed.elapse(14);
    expect(bed.alive()).toEqual([]);
  });
});

describe('a drain', () => {
  it('is cancelled when load returns, and no machine is launched', async () => {
    const bed = await apart({ cpu: 4 }, { cpu: 2, update: START_FIRST });
    expect(draining(await bed.elapse(13))).toHaveLength(1);
    bed.define('more', { cpu: 8 });
    await bed.elapse(3);
    expect([bed.machines.size, bed.alive().length, draining(bed), bed.running('more')]).toEqual([2, 2, [], ['v1']]);
  });

  it('may wait for a job for hours without an alarm, and scaling goes on meanwhile', async () => {
    const bed = new GroupsBed();
    bed.define('job', { mode: 'replicated-job', cpu: 2 });
    await bed.elapse(2);
    const [old = ''] = bed.alive();
    bed.declare('workers', { release: 'r2' });
    await bed.elapse(180, 60);
    expect(bed.groupStatus().drains).toMatchObject([{ node: old, waitsFor: expect.stringMatching(/^1 task/) }]);
    bed.define('web', { replicas: 2, cpu: 6 });
    await bed.elapse(3);
    expect(bed.running('web').length).toBe(2);
    bed.remove('web');
    await bed.elapse(15);
    expect([bed.alive(), bed.history('job').length, [...bed.degraded]]).toEqual([[old], 1, []]);
    bed.report(bed.live('job')[0], 'complete');
    await bed.elapse(3);
    expect(bed.alive()).toEqual([]);
  });
});

describe('a volume', () => {
  it('keeps its node until it is forgotten, even without a service, and despite an override or a new machine release', async () => {
    const bed = new GroupsBed();
    bed.define('db', { cpu: 1, mounts: VOLUME });
    await bed.elapse(2);
    const [home = ''] = bed.alive();
    bed.remove('db');
    bed.declare('workers', { release: 'r2' });
    await toZero(bed);
    await bed.elapse(90, 60);
    expect([bed.alive(), draining(bed), [...bed.degraded]]).toEqual([[home], [], []]);
    bed.forgetCopy('data', home);
    await bed.elapse(3);
    expect(bed.alive()).toEqual([]);
  });

  it('that is created just before its node is drained cancels the drain', async () => {
    const bed = new GroupsBed({ workers: { idleSeconds: 60 } });
    bed.define('web', { cpu: 1 });
    await bed.elapse(2);
    bed.remove('web');
    bed.beforeRequest = async (name) => {
      if (name !== 'writeMark' || bed.definitions.has('db')) return;
      bed.define('db', { cpu: 1, mounts: VOLUME });
      await bed.run();
    };
    await bed.elapse(10);
    expect([bed.machines.size, bed.alive(), draining(bed)]).toEqual([1, bed.where('db'), []]);
  });
});
