import { describe, expect, it } from 'vitest';
import { GroupsBed } from './bed.ts';

function setShortage(bed: GroupsBed, group: string): void {
  Object.assign(bed.aws.get(group) ?? {}, { shortage: 'There is no capacity available' });
}

describe('a maxNodes that is lowered below the size of the group', () => {
  it.each([2, 1])('stops no task, and machines are removed only as their tasks end (maxNodes %i)', async (max) => {
    const bed = new GroupsBed();
    bed.define('web', { replicas: 5, cpu: 8 });
    await bed.elapse(3);
    bed.declare('workers', { max });
    await bed.elapse(15, 60);
    expect([bed.alive().length, bed.running('web').length]).toEqual([5, 5]);
    bed.define('web', { replicas: 3 });
    await bed.elapse(20, 60);
    expect([bed.alive(), bed.history('web').length]).toEqual([bed.where('web'), 5]);
    bed.remove('web');
    await bed.elapse(20, 60);
    expect([bed.alive(), bed.machines.size, bed.degraded.has('TerminateRefused')]).toEqual([[], 5, false]);
  });
});

describe('requested machines that never arrive', () => {
  async function threeMachines(): Promise<GroupsBed> {
    const bed = new GroupsBed({ workers: {}, large: { capacity: { cpu: 20 } } });
    bed.define('web', { replicas: 3, cpu: 6 });
    return bed.elapse(3);
  }

  it.each([
    ['AWS has none', (bed: GroupsBed) => setShortage(bed, 'large')],
    ['they never join', (bed: GroupsBed) => Object.assign(bed, { joins: () => false })],
  ])('do not keep another group from shrinking if %s', async (_, obstruct) => {
    const bed = await threeMachines();
    obstruct(bed);
    bed.define('big', { cpu: 15 });
    bed.define('web', { cpu: 2 });
    await bed.elapse(30, 60);
    expect([bed.alive('workers').length, bed.running('web').length]).toEqual([2, 3]);
  });

  /** The work for which a fourth machine was ordered has gone again. */
  async function withUnmetOrder(): Promise<GroupsBed> {
    const bed = new GroupsBed();
    bed.define('web', { replicas: 3, cpu: 6 });
    await bed.elapse(3);
    setShortage(bed, 'workers');
    bed.define('more', { cpu: 8 });
    await bed.elapse(3);
    bed.remove('more');
    return bed;
  }

  it('do not keep their own group from shrinking once no task waits for them', async () => {
    const bed = await withUnmetOrder();
    bed.define('web', { cpu: 2 });
    await bed.elapse(30, 60);
    expect([bed.alive().length, bed.running('web').length]).toEqual([2, 3]);
  });

  it('do not prevent a draining node from being uncordoned when tasks need it again', async () => {
    const bed = await withUnmetOrder();
    bed.define('web', { replicas: 2 });
    await bed.elapse(9, 60);
    for (let step = 0; step < 20 && !bed.nodes.some(({ drain }) => drain); step++) await bed.elapse(0.25);
    expect(bed.nodes.filter(({ drain }) => drain)).toHaveLength(1);
    bed.define('web', { replicas: 3 });
    await bed.elapse(3);
    expect([bed.alive().length, bed.running('web').length]).toEqual([3, 3]);
  });
});

describe('an outdated node whose tasks cannot move', () => {
  it('is reported, and does not keep the other nodes from being replaced', async () => {
    const bed = new GroupsBed({ workers: { labels: { disk: 'hdd' } } });
    bed.define('legacy', { cpu: 8, constraints: [{ key: 'disk', is: '==', value: 'hdd' }] });
    await bed.elapse(3);
    const [stuck] = bed.alive();
    bed.define('web', { replicas: 2, cpu: 4 });
    await bed.elapse(3);
    const old = bed.alive();
    expect(old).toHaveLength(2);
    bed.declare('workers', { release: 'r2', labels: { disk: 'ssd' } });
    await bed.elapse(25, 60);
    expect([bed.alive().filter((one) => old.includes(one)), bed.running('web').length]).toEqual([[stuck], 2]);
    expect(bed.groupStatus().demand?.kept).toEqual([
      { node: stuck, reason: expect.stringMatching(/no other node or new machine could run the tasks of legacy/) },
    ]);
  });
});
