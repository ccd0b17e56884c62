import { describe, expect, it } from 'vitest';
import type { PlanInput } from '../../lib/model/plan.ts';
import { Bed } from './bed.ts';
import { extremes, START_FIRST, withWeb } from './services.ts';

describe('restarts', () => {
  it.each([
    [10, true],
    [700, false],
  ])('count a slot as failing that is interrupted %i s after a crash: %s', async (seconds, isFailing) => {
    const bed = await withWeb({}, { nodes: 1 });
    (await bed.run(30)).report(bed.live('web')[0], 'failed');
    (await bed.run(seconds)).report(bed.live('web')[0], 'shutdown');
    for (const eligibility of ['ineligible', 'eligible'] as const) {
      bed.changeNode('n1', { eligibility });
      expect(Boolean((await bed.run()).records.get('web')?.failing)).toBe(isFailing);
    }
    expect((await bed.run(300)).records.get('web')?.failing).toBeFalsy();
  });

  it('leave a task complete that exits with 0 under on-failure, whatever the reaper does', async () => {
    const bed = await withWeb({ restart: { condition: 'on-failure' } });
    bed.report(bed.live('web')[0], 'complete');
    (await bed.run(60)).reap();
    expect((await bed.pass()).history('web')).toHaveLength(1);
    expect(bed.status('web').condition).toBe('complete');
  });

  it('run four tasks for three attempts if the delay equals the window, and begin afresh after an update', async () => {
    const bed = await withWeb({ image: 'bad1', restart: { maxAttempts: 3, delaySeconds: 10, windowSeconds: 10 } });
    await bed.run(1_000);
    expect(bed.history('web').map(({ delaySeconds }) => delaySeconds)).toEqual([0, 10, 20, 40]);
    expect(bed.status('web')).toMatchObject({
      condition: 'failing',
      summary: expect.stringContaining('reached its restart limit'),
    });
    bed.reap();
    bed.define('web', { image: 'bad2' });
    expect((await bed.run(1_000)).history('web').map(({ failures }) => failures)).toEqual([0, 1, 2, 3, 0, 1, 2, 3]);
  });

  it('wait at most five minutes, and start over after a task has run for the window', async () => {
    const bed = await withWeb({ restart: { delaySeconds: 100 } });
    for (const seconds of [100, 200, 300, 300 + 600, 0]) {
      bed.report(bed.live('web')[0], 'failed');
      await bed.run(seconds);
    }
    expect(bed.history('web').map(({ delaySeconds }) => delaySeconds)).toEqual([0, 100, 200, 300, 300, 100]);
  });

  it('start over after a task that has run for the window is lost', async () => {
    const bed = await withWeb();
    bed.report(bed.live('web')[0], 'failed');
    bed.changeNode((await bed.run(700)).where('web')[0] ?? '', { status: 'down' });
    expect((await bed.run()).history('web').map(({ failures }) => failures)).toEqual([0, 1, 0]);
  });

  it('send the third task elsewhere if one node fails them all', async () => {
    const bed = new Bed({ nodes: { faulty: {}, sound: { capacity: { cpu: 100 } } } });
    bed.agent = (task, usual) => (usual === 'running' && task.nodeId === 'faulty' ? 'failed' : usual);
    bed.define('web', { cpu: 1 });
    expect((await bed.run(60)).history('web').map(({ nodeId }) => nodeId)).toEqual(['faulty', 'faulty', 'sound']);
  });

  it('send the second task elsewhere if a node rejects the first', async () => {
    const bed = new Bed({ nodes: { big: { capacity: { cpu: 100 } }, small: {} } });
    bed.agent = ({ nodeId }, usual) => (usual === 'running' && nodeId === 'small' ? 'rejected' : usual);
    bed.define('web', { cpu: 2 });
    expect((await bed.run(60)).history('web').map(({ nodeId }) => nodeId)).toEqual(['small', 'big']);
  });

  it('leave a damaged slot alone, and tend the others', async () => {
    const bed = new Bed();
    bed.damaged.add('web#1');
    bed.define('web', { replicas: 2 });
    expect((await bed.run()).live('web').map(({ slot }) => slot)).toEqual([2]);
  });
});

describe('scaling and removal', () => {
  it('removes the highest slots', async () => {
    const bed = await withWeb({ replicas: 4 });
    bed.define('web', { replicas: 2 });
    expect(bed.status('web').condition).toBe('pending');
    (await bed.run()).reap();
    expect([...bed.tasks.values()].map(({ slot }) => slot).sort()).toEqual([1, 2]);
  });

  it.each(['replicated', 'global'] as const)('deletes a %s service after it has stopped its tasks', async (mode) => {
    const bed = await withWeb({ mode, replicas: 3 });
    bed.remove('web');
    expect(bed.status('web').condition).toBe('removing');
    (await bed.run()).reap();
    expect([bed.tasks.size, bed.definitions.size, bed.records.size]).toEqual([0, 0, 0]);
  });

  it('follows a change of mode', async () => {
    const bed = await withWeb({ replicas: 3 });
    bed.define('web', { mode: 'global' });
    expect((await bed.run()).live('web').map(({ slot }) => slot)).toEqual([undefined, undefined]);
    bed.define('web', { mode: 'replicated', replicas: 1 });
    expect((await bed.run()).live('web').map(({ slot }) => slot)).toEqual([1]);
  });

  it('makes a delayed plan stale that arrives after scaling to zero', async () => {
    const bed = new Bed();
    bed.transport = async () => undefined;
    bed.define('web');
    await bed.run();
    bed.transport = (plan) => bed.apply(plan);
    bed.define('web', { replicas: 0 });
    await bed.run();
    expect((await bed.apply(bed.sent[0] as PlanInput)).rejectedNodes).toMatchObject([{ code: 'stale-evaluation' }]);
    expect(bed.tasks.size).toBe(0);
  });
});

describe('nodes', () => {
  it.each([
    ['stop-first', {}, 2],
    ['start-first', START_FIRST, 3],
  ])('give up their replicas one by one in a drain, %s', async (_order, update, least) => {
    const bed = await withWeb({ replicas: 3, update }, { nodes: 1 });
    bed.changeNode('n1', { drain: true });
    expect((await bed.run(60)).history('web')).toHaveLength(3);
    expect(bed.status('web').condition).toBe('blocked');
    const running = extremes(bed, () => bed.running('web').length);
    bed.register('n2');
    expect((await bed.run(4)).where('web').filter((node) => node === 'n2')).toHaveLength(1);
    expect((await bed.run(11)).where('web')).toEqual(['n2', 'n2', 'n2']);
    expect(running.least).toBe(least);
  });

  it('keep their tasks while disconnected, lose them when down, and stop them on their return', async () => {
    const bed = await withWeb({ replicas: 2, restart: { condition: 'none' } });
    bed.changeNode('n1', { status: 'disconnected' });
    expect((await bed.run(60)).where('web')).toEqual(['n1', 'n2']);
    bed.changeNode('n1', { status: 'down' });
    expect((await bed.run()).running('web')).toHaveLength(3);
    bed.changeNode('n1', { status: 'ready' });
    expect((await bed.run()).running('web')).toHaveLength(2);
    expect(bed.live('web')).toMatchObject(Array(2).fill({ nodeId: 'n2', failures: 0, delaySeconds: 0 }));
  });

  it('keep a global task to the end of a drain, and get it back afterwards', async () => {
    const bed = await withWeb({ replicas: 2, cpu: 6 });
    bed.define('logs', { mode: 'global' });
    bed.changeNode('n1', { drain: true });
    expect((await bed.run(60)).where('logs')).toEqual(['n1', 'n2']);
    bed.register('n3');
    expect((await bed.run(60)).where('logs')).toEqual(['n2', 'n3']);
    expect(bed.status('logs')).toMatchObject({ condition: 'running', desired: 2 });
    bed.changeNode('n1', { drain: false });
    expect((await bed.run()).where('logs')).toEqual(['n1', 'n2', 'n3']);
  });

  it('lose their tasks with the label that a constraint asks for', async () => {
    const ssd = { labels: { disk: 'ssd' } };
    const constraints = [{ key: 'disk', is: '==', value: 'ssd' } as const];
    const bed = await withWeb({ replicas: 2, constraints }, { nodes: { n1: ssd, n2: ssd } });
    bed.define('logs', { mode: 'global', constraints });
    (await bed.run()).register('n1');
    await bed.run(60);
    expect([bed.where('web'), bed.where('logs')]).toEqual([['n2', 'n2'], ['n2']]);
  });
});

describe.each(['replicated-job', 'global-job'] as const)('a %s', (mode) => {
  it('runs nothing again when its history is swept, and runs anew with a new template', async () => {
    const bed = await withWeb({ mode, replicas: 2 });
    bed.report(bed.live('web')[0], 'failed');
    expect((await bed.run(5)).status('web')).toMatchObject({ condition: 'starting', running: 0 });
    for (const task of bed.live('web')) bed.report(task, 'complete');
    (await bed.run()).reap();
    expect((await bed.pass()).history('web')).toHaveLength(3);
    expect(bed.status('web')).toMatchObject({ condition: 'complete', running: 2 });
    bed.define('web', { image: 'v2' });
    expect((await bed.run()).running('web')).toEqual(['v2', 'v2']);
  });

  it('finishes on a node that drains', async () => {
    const bed = await withWeb({ mode, replicas: 2 });
    bed.changeNode('n1', { drain: true });
    expect((await bed.run(60)).where('web')).toEqual(['n1', 'n2']);
  });
});

it('does not run the complete slot of a job again that is scaled down and up', async () => {
  const bed = await withWeb({ mode: 'replicated-job' });
  bed.report(bed.live('web')[0], 'complete');
  for (const replicas of [0, 1]) {
    bed.define('web', { replicas });
    (await bed.run()).reap();
  }
  expect(bed.history('web')).toHaveLength(1);
});

it('lets the task of a global job finish on a node that no longer meets the constraints', async () => {
  const constraints = [{ key: 'disk', is: '!=', value: 'hdd' } as const];
  const bed = await withWeb({ mode: 'global-job', constraints }, { nodes: 1 });
  bed.register('n1', { labels: { disk: 'hdd' } });
  expect((await (await bed.run()).pass()).running('web')).toEqual(['v1']);
});

describe.each(['constraint', 'label'])('a global job that loses a node by a %s', (cause) => {
  const job = { mode: 'global-job' as const, constraints: [{ key: 'disk', is: '!=', value: 'hdd' } as const] };
  const exclude = (bed: Bed) =>
    cause === 'label'
      ? bed.register('n1', { labels: { disk: 'hdd' } })
      : bed.define('web', { constraints: [{ key: 'node.id', is: '!=', value: 'n1' }] });

  it('completes without the task that was waiting to start there', async () => {
    const bed = await withWeb(job);
    bed.agent = (task, usual) => (task.nodeId === 'n1' ? undefined : usual);
    bed.define('web', { image: 'v2' });
    expect((await bed.run()).live('web@n1')).toMatchObject([{ desiredState: 'ready' }]);
    exclude(bed);
    bed.agent = (_task, usual) => usual;
    (await bed.run(60)).report(bed.live('web@n2')[0], 'complete');
    expect((await bed.run()).live('web')).toEqual([]);
    expect(bed.status('web')).toMatchObject({ condition: 'complete', desired: 1 });
    bed.define('web', { constraints: [] });
    expect((await bed.run()).running('web@n1')).toEqual(['v2']);
  });

  it('no longer counts as failing for a task that has failed there', async () => {
    const bed = await withWeb({ ...job, restart: { condition: 'none' } });
    bed.report(bed.live('web@n1')[0], 'failed');
    bed.report(bed.live('web@n2')[0], 'complete');
    expect((await bed.run(60)).records.get('web')?.broken).toBeTruthy();
    exclude(bed);
    expect((await bed.run(60)).status('web').condition).toBe('complete');
    expect(bed.records.get('web')?.broken).toBeFalsy();
    bed.define('web', { constraints: [] });
    expect((await bed.run(60)).status('web').condition).toBe('failing');
    expect(bed.records.get('web')?.broken).toBeTruthy();
  });
});

it('runs a global job again on a new node with the name of a removed one', async () => {
  const bed = await withWeb({ mode: 'global-job' }, { nodes: 1 });
  bed.report(bed.live('web')[0], 'complete');
  (await bed.run()).removeNode('n1');
  for (const key of [...bed.tasks.keys()]) bed.tasks.delete(key);
  bed.register('n1');
  expect((await bed.run()).running('web')).toEqual(['v1']);
});

it("replaces another worker's task in a slot of its service", async () => {
  const bed = new Bed();
  await bed.apply({ placements: [{ taskId: 'other', serviceId: 'web', slot: 1, nodeId: 'n1', resources: {} }] });
  expect((await bed.run()).live('web')).toHaveLength(1);
  bed.define('web');
  expect((await bed.run(60)).running('web')).toEqual(['v1']);
});

it('repeats no fence and no version after the record of a service was lost', async () => {
  const bed = await withWeb();
  const before = bed.records.get('web');
  (await bed.run(1)).records.clear();
  bed.define('web', { replicas: 2 });
  await bed.run();
  expect(bed.sent[1]?.fence).toBeGreaterThan(Number(before?.fence));
  expect(bed.records.get('web')?.version).toBeGreaterThan(Number(before?.version));
});
