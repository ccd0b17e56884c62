import { describe, expect, it } from 'vitest';
import { Bed } from './bed.ts';
import { balancedWeb, handOver, imagesOf, needs, nodeReadsOf, poolWith } from './full-nodes.ts';
import { START_FIRST, tick } from './services.ts';
import type { ServiceSetup } from './world.ts';

describe('no task waits for memory', () => {
  const web = { ...needs(800), replicas: 4, update: START_FIRST };

  it('in an update with room for all old and new tasks', async () => {
    const bed = await poolWith({ web: { ...web, ...needs(500) } }, 300);
    const sent = bed.sent.length;
    bed.define('web', { image: 'v2' });
    expect(imagesOf(await tick(bed, 20))).toEqual(['v2', 'v2', 'v2', 'v2']);
    expect(bed.sent.length - sent).toBe(8);
  });

  it.each([
    ['it reserves none', { replicas: 1 }],
    ['more than 50 start at once', { replicas: 51, memory: 50 }],
  ])('if %s, and its node is not read', async (_, night) => {
    const bed = await poolWith({ day: needs(4_000) }, 300);
    bed.define('day', { replicas: 0 });
    const before = nodeReadsOf(await bed.run(1));
    bed.define('night', night);
    expect([(await bed.run()).running('night').length, nodeReadsOf(bed) - before]).toEqual([night.replicas, 0]);
  });

  it('in a pool that keeps the room of stopping tasks, and no node is read', async () => {
    const bed = new Bed({ nodes: { n1: { capacity: { memory: 4_000 } } }, settings: { stopRelease: 'terminal' } });
    const before = nodeReadsOf(await bed.run());
    bed.define('web', web);
    expect([imagesOf(await bed.run()).length, nodeReadsOf(bed) - before]).toEqual([4, 0]);
  });

  it('that a stopped task has never used', async () => {
    const bed = await poolWith({}, 0);
    bed.agent = (task, usual) => (task.serviceId === 'day' ? undefined : usual);
    bed.define('day', needs(3_000));
    expect((await handOver(await bed.run())).running('night')).toEqual(['v1']);
  });

  it('when it leaves a draining node for one with a stopping task', async () => {
    const bed = await poolWith(
      { day: needs(3_000), web: { ...needs(3_000), update: START_FIRST, stopGraceSeconds: 10 } },
      300,
      ['n1', 'n2'],
    );
    bed.define('day', { replicas: 0 });
    await bed.run(1);
    bed.changeNode(bed.where('web')[0] ?? '', { drain: true });
    expect((await bed.run()).running('web')).toEqual(['v1', 'v1']);
  });

  it('in the fix for replicas that all fail the health check of their load balancer', async () => {
    const { bed, arn } = await balancedWeb();
    const healthy = () => bed.states(arn).filter((state) => state === 'healthy').length;
    const imageOf = bed.imageOf.bind(bed);
    bed.imageOf = (task) => imageOf(task)?.replace('v1', 'sick');
    await tick(bed, 60, 2);
    expect(healthy()).toBe(0);
    bed.define('web', { image: 'v2' });
    await tick(bed, 240, 2);
    expect(healthy()).toBe(4);
  });

  it('in the rollback of a release that its load balancer finds healthy', async () => {
    const { bed } = await balancedWeb();
    bed.define('web', { image: 'v2' });
    expect(imagesOf(await tick(bed, 240, 10))).toEqual(['v1', 'v1', 'v1', 'v2']);
    expect(imagesOf(await tick(bed, 1_500, 10))).toEqual(['v2', 'v2', 'v2', 'v2']);
    bed.define('web', { image: 'v1' });
    expect(imagesOf(await tick(bed, 240, 10))).toEqual(['v1', 'v1', 'v1', 'v1']);
  });

  it('in a rollback, also in the slots that never ran the earlier release', async () => {
    const bed = await poolWith({ web: { ...web, replicas: 2 } }, 300);
    bed.define('web', { image: 'v2' });
    await tick(bed, 400, 10);
    bed.define('web', { replicas: 4 });
    expect(imagesOf(await tick(bed, 20))).toEqual(['v2', 'v2', 'v2', 'v2']);
    bed.define('web', { image: 'v1' });
    expect(imagesOf(await tick(bed, 40))).toEqual(['v1', 'v1', 'v1', 'v1']);
  });

  it('while a node of its service drains', async () => {
    const bed = await poolWith({ web }, 300);
    bed.define('web', { image: 'v2' });
    await tick(bed, 20);
    bed.register('n2', { capacity: { memory: 4_000 } });
    bed.changeNode('n1', { drain: true });
    expect((await tick(bed, 40)).where('web')).toEqual(['n2', 'n2', 'n2', 'n2']);
  });

  it('while a broken replica waits for its update', async () => {
    const bed = await poolWith({ web }, 300);
    bed.define('web', { image: 'v2' });
    await tick(bed, 20);
    const { agent } = bed;
    bed.agent = (task, usual) => (usual === 'running' && bed.imageOf(task) === 'v1' ? 'failed' : agent(task, usual));
    bed.report(bed.live('web#4')[0], 'failed');
    expect((await tick(bed, 40)).running('web#4')).toEqual(['v2']);
  });

  it('to restart beside one that does', async () => {
    const bed = await handOver(await poolWith({ day: needs(3_000), db: needs(1_000) }, 300));
    bed.report(bed.live('db')[0], 'failed');
    expect((await tick(bed, 10)).running('db')).toEqual(['v1']);
  });

  it('when a drain has stopped its predecessor', async () => {
    const bed = await poolWith({ day: needs(3_000), web: needs(3_000) }, 300, ['n1', 'n2']);
    bed.define('day', { replicas: 0 });
    await bed.run(1);
    const [old] = bed.live('web');
    bed.changeNode(old?.nodeId ?? '', { drain: true });
    await bed.run(1);
    bed.report(old, 'shutdown');
    expect((await bed.run()).running('web')).toEqual(['v1']);
  });

  it('that is reserved for the successor of a stop-first update', async () => {
    const bed = await poolWith({ day: needs(2_000) }, 300);
    bed.define('day', { image: 'v2' });
    await bed.run(1);
    bed.define('night', needs(2_000));
    expect((await bed.run()).running('night')).toEqual(['v1']);
  });
});

describe('a task that waits for the previous one of its slot is not said to wait for memory', () => {
  const PREVIOUS = 'Its task is waiting for the previous task to stop.';
  const reasonOf = (bed: Bed) => bed.status('web').slots[0]?.reason;

  async function scaledDownAndUp(web: ServiceSetup): Promise<Bed> {
    const bed = await poolWith({ web }, 30);
    bed.define('web', { replicas: 0 });
    await bed.run(1);
    bed.define('web', { replicas: 1 });
    return bed.run(1);
  }

  it('while that one stops', async () => {
    expect(reasonOf(await scaledDownAndUp(needs(1_000)))).toContain(PREVIOUS);
  });

  it('just after the end of that one, if it reserves no memory', async () => {
    const bed = await scaledDownAndUp({});
    bed.report(bed.history('web')[0], 'shutdown');
    expect(reasonOf(bed)).toBe(PREVIOUS);
  });

  it('just after the end of that one, in a stop-first update', async () => {
    const bed = await poolWith({ web: needs(1_000) }, 30);
    bed.define('web', { image: 'v2' });
    await bed.run(1);
    bed.report(bed.history('web')[0], 'shutdown');
    expect(reasonOf(bed)).toBe(PREVIOUS);
  });
});
