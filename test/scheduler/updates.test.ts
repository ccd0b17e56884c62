import { describe, expect, it } from 'vitest';
import { stopsOf } from '../../lib/scheduler/reconcile/round.ts';
import { cannotStart, extremes, PORT_80, START_FIRST, VOLUME, withWeb } from './services.ts';
import type { ServiceSetup } from './world.ts';

describe('an update', () => {
  it('is none if variables are reordered, or a changed constraint still matches', async () => {
    const bed = await withWeb({ replicas: 2, environment: { A: '1', B: '2' } });
    bed.define('web', { environment: { B: '2', A: '1' }, constraints: [{ key: 'node.id', is: '!=', value: 'n9' }] });
    expect((await bed.run(60)).history('web')).toHaveLength(2);
    expect(bed.status('web').condition).toBe('running');
  });

  it('moves `parallelism` slots after each monitor and delay, and ends with the last monitor', async () => {
    const bed = await withWeb({ replicas: 4, update: { parallelism: 2, delaySeconds: 10 } });
    bed.define('web', { image: 'v2' });
    expect((await bed.run(14)).running('web')).toEqual(['v2', 'v2', 'v1', 'v1']);
    expect((await bed.run(5)).status('web')).toMatchObject({ condition: 'updating', updated: 4 });
    expect((await bed.run(1)).status('web').condition).toBe('running');
  });

  it.each(['pause', 'rollback'] as const)(
    'begins afresh after a %s, if the service is removed and defined before the scheduler looks',
    async (failureAction) => {
      const bed = await withWeb({ replicas: 3, update: { failureAction } });
      bed.define('web', { image: 'bad' });
      await bed.run(20);
      bed.agent = (_task, usual) => usual;
      bed.remove('web');
      bed.define('web');
      expect((await bed.run(100)).status('web')).toMatchObject({ condition: 'running', updated: 3 });
    },
  );

  it('keeps the pin of a task whose template cannot be read', async () => {
    const bed = await withWeb({ mounts: VOLUME });
    const [home = ''] = bed.where('web');
    bed.templates.clear();
    bed.define('web', { image: 'v2' });
    bed.changeNode(home, { drain: true });
    expect((await bed.run(60)).where('web')).toEqual([home]);
  });

  it('ends its monitor on time although the slot is looked at in between', async () => {
    const bed = await withWeb({ update: { monitorSeconds: 100 } });
    bed.define('web', { image: 'v2' });
    await (await bed.run(40)).pass();
    expect((await bed.run(60)).status('web').condition).toBe('running');
  });

  it('begins a move again whose plan was rejected', async () => {
    const bed = await withWeb();
    bed.transport = async (plan) => {
      bed.transport = (next) => bed.apply(next);
      return bed.apply({ ...plan, placements: plan.placements?.map((one) => ({ ...one, nodeId: 'gone' })) ?? [] });
    };
    bed.define('web', { image: 'v2' });
    expect((await bed.run()).running('web')).toEqual(['v2']);
  });

  it('needs no timer without a monitor', async () => {
    const bed = await withWeb({ replicas: 20, update: { monitorSeconds: 0 } });
    bed.define('web', { image: 'v2' });
    expect((await bed.run()).status('web')).toMatchObject({ condition: 'running', updated: 20 });
  });

  it('believes a timer that comes before its time by the clock', async () => {
    const bed = await withWeb();
    bed.define('web', { image: 'v2' });
    await bed.run();
    for (const { evaluation } of bed.queue.filter(({ at }) => at <= bed.now + 5_000)) await bed.evaluate(evaluation);
    expect(bed.status('web').condition).toBe('running');
  });

  it.each(['plan', 'terminal'] as const)('reuses the room on a full node, released by %s', async (stopRelease) => {
    const bed = await withWeb({ replicas: 2, cpu: 10, ports: PORT_80 }, { settings: { stopRelease } });
    const running = extremes(bed, () => bed.running('web').length);
    bed.define('web', { image: 'v2' });
    expect((await bed.run(10)).running('web')).toEqual(['v2', 'v2']);
    expect(running).toEqual({ least: 1, most: 2 });
  });

  it('fails if the old task never stops, and its successor waits', async () => {
    const bed = await withWeb({ replicas: 2, progressDeadlineSeconds: 1_000 });
    bed.agent = (_task, usual) => (usual === 'shutdown' ? undefined : usual);
    bed.define('web', { image: 'v2' });
    // The old task's grace period of ten seconds does not count.
    expect((await bed.run(1_009)).status('web').condition).toBe('updating');
    expect((await bed.run(1)).status('web').summary).toContain('the new task of web#1 did not run within 1000 seconds');
    expect(bed.live('web#1')).toMatchObject([{ desiredState: 'ready' }]);
    expect(bed.running('web')).toEqual(['v1', 'v1']);
  });

  it('stops nothing without room for the successor, and goes on when room comes', async () => {
    const bed = await withWeb({ cpu: 5 }, { nodes: 1 });
    bed.define('other', { cpu: 5 });
    await bed.run();
    bed.define('web', { image: 'v2', cpu: 8 });
    expect((await bed.run(60)).status('web')).toMatchObject({ condition: 'blocked', running: 1, updated: 0 });
    bed.remove('other');
    expect((await bed.run(5)).status('web')).toMatchObject({ condition: 'running', updated: 1 });
  });

  it('restarts a lost replica with its own template when room comes for that, but not for the new one', async () => {
    const bed = await withWeb({ cpu: 4 }, { nodes: 1 });
    bed.define('web', { image: 'v2', cpu: 20 });
    await bed.run(60);
    bed.changeNode('n1', { status: 'down' });
    expect((await bed.run(60)).status('web')).toMatchObject({ condition: 'blocked', running: 0 });
    bed.register('n2');
    expect((await bed.run(10)).where('web')).toEqual(['n2']);
    expect(bed.status('web')).toMatchObject({ condition: 'blocked', running: 1, updated: 0 });
  });

  it('keeps a bad release from spreading while it is paused, and a newer one takes over its slot first', async () => {
    const bed = await withWeb({ replicas: 3 });
    bed.agent = (task, usual) =>
      usual === 'running' && bed.imageOf(task) === 'v2' && task.slot === 2 ? 'failed' : usual;
    bed.define('web', { image: 'v2' });
    expect((await bed.run(6)).status('web').condition).toBe('paused');
    bed.report(bed.live('web#3')[0], 'failed');
    bed.define('web', { replicas: 4 });
    expect((await bed.run(5)).running('web')).toEqual(['v2', 'v1', 'v1']);
    bed.define('web', { image: 'v3' });
    expect((await bed.run()).running('web')).toEqual(['v2', 'v3', 'v1', 'v1']);
    expect((await bed.run(20)).status('web')).toMatchObject({ condition: 'running', updated: 4 });
  });

  it('moves at most 50 slots at once', async () => {
    const bed = await withWeb({ replicas: 51, update: { parallelism: 0 } });
    bed.define('web', { image: 'v2' });
    expect((await bed.run()).status('web').updated).toBe(50);
  });

  it('lets moving slots keep their turn when a newer template comes, even with a lower parallelism', async () => {
    const bed = await withWeb({ replicas: 5, update: { parallelism: 2 } });
    bed.define('web', { image: 'v2' });
    expect((await bed.run(6)).running('web')).toEqual(['v2', 'v2', 'v2', 'v2', 'v1']);
    bed.define('web', { image: 'v3', update: { parallelism: 1 } });
    expect((await bed.run()).running('web')).toEqual(['v2', 'v2', 'v3', 'v3', 'v1']);
  });

  it('does not blame the template for a task that is lost with its node', async () => {
    const bed = await withWeb();
    bed.define('web', { image: 'v2' });
    bed.removeNode((await bed.run(1)).where('web')[0] ?? '');
    expect((await bed.run(60)).status('web')).toMatchObject({ condition: 'running', updated: 1 });
  });

  it('restarts a stopped slot with its own template until it is its turn', async () => {
    const bed = await withWeb({ replicas: 2 });
    bed.define('web', { image: 'v2' });
    await bed.run(1);
    await bed.apply({ stops: stopsOf(bed.live('web#2')) });
    expect((await bed.run(1)).running('web')).toEqual(['v2', 'v1']);
  });

  it('restarts the old template while there is no room for the new one', async () => {
    const bed = await withWeb({ cpu: 5 });
    bed.define('web', { image: 'v2', cpu: 11 });
    bed.report((await bed.run(1)).live('web')[0], 'failed');
    expect((await bed.run(60)).running('web')).toEqual(['v1']);
  });

  it('finds room that appears beside its own task just before blocking is stored', async () => {
    const bed = await withWeb({ cpu: 10 }, { nodes: 1 });
    bed.beforeCall = (call) => {
      if (call !== 'writeRecord') return;
      bed.beforeCall = () => undefined;
      bed.register('n1', { capacity: { cpu: 12 } });
      bed.receive();
    };
    bed.define('web', { image: 'v2', cpu: 12 });
    expect((await bed.run(60)).running('web')).toEqual(['v2']);
  });

  it('is stored as events in their order, but a first template is not', async () => {
    const bed = await withWeb({ replicas: 0 });
    expect(bed.told).toEqual([]);
    bed.define('web', { image: 'v2' });
    expect((await bed.run()).told).toMatchObject([
      { kind: 'rollout-started', at: bed.now },
      { kind: 'rollout-finished', at: bed.now + 1 },
    ]);
  });

  it('tolerates failures up to its ratio', async () => {
    const bed = await withWeb({ replicas: 4, update: { maxFailureRatio: 0.25 } });
    bed.define('web', { image: 'bad' });
    expect((await bed.run(60)).running('web')).toEqual(['v1', 'v1']);
  });

  it('rolls a global service node by node', async () => {
    const bed = await withWeb({ mode: 'global' }, { nodes: 3 });
    const running = extremes(bed, () => bed.running('web').length);
    bed.define('web', { image: 'v2' });
    expect((await bed.run(15)).status('web')).toMatchObject({ condition: 'running', updated: 3 });
    expect(running.least).toBe(2);
  });

  it('says that a global slot keeps its task on an ineligible node, and moves it later', async () => {
    const bed = await withWeb({ mode: 'global' });
    bed.changeNode('n1', { eligibility: 'ineligible' });
    bed.define('web', { image: 'v2' });
    expect((await bed.run(60)).status('web')).toMatchObject({ condition: 'blocked', running: 2, updated: 1 });
    bed.changeNode('n1', { eligibility: 'eligible' });
    expect((await bed.run(5)).status('web')).toMatchObject({ condition: 'running', updated: 2 });
  });
});

describe('start-first', () => {
  it('leaves one task if the old one crashes meanwhile', async () => {
    const bed = await withWeb({ update: START_FIRST });
    bed.define('web', { image: 'v2' });
    bed.report((await bed.run(1)).live('web')[0], 'failed');
    expect((await bed.run(60)).running('web')).toEqual(['v2']);
    expect(bed.history('web')).toHaveLength(2);
  });

  it('leaves the old task untouched if its successor dies within the monitor', async () => {
    const bed = await withWeb({ update: START_FIRST });
    const old = bed.live('web');
    bed.define('web', { image: 'v2' });
    bed.report((await bed.run(4)).live('web')[1], 'failed', 'exit status 1');
    expect((await bed.run(60)).live('web')).toEqual(old);
    expect(bed.status('web')).toMatchObject({ condition: 'paused', summary: expect.stringContaining('exit status 1') });
  });

  it('tries a failed move off a draining node again ever more slowly, and counts it as no failed update', async () => {
    const bed = await withWeb({ update: START_FIRST, restart: { condition: 'none' } });
    const began = bed.now;
    cannotStart(bed, () => true, 'failed');
    bed.changeNode(bed.where('web')[0] ?? '', { drain: true });
    const tries = (await bed.run(900)).history('web').slice(1);
    expect(tries.map(({ createdAt }) => (createdAt - began) / 1000)).toEqual([0, 0, 5, 15, 35, 75, 155, 315, 900, 900]);
    expect([bed.running('web'), bed.records.get('web')?.failed]).toEqual([['v1'], '']);
  });

  it('slows down for new tasks that vanish, and fails at the deadline', async () => {
    const bed = await withWeb({ update: START_FIRST });
    cannotStart(bed, () => true, 'shutdown');
    bed.define('web', { image: 'v2' });
    expect((await bed.run(600)).status('web')).toMatchObject({ condition: 'paused', running: 1 });
    expect(bed.history('web')).toHaveLength(9);
  });

  it('keeps the new task if the old one is lost before that has run', async () => {
    const bed = await withWeb({ update: START_FIRST });
    const [old] = bed.live('web');
    bed.agent = () => undefined;
    bed.define('web', { image: 'v2' });
    const [, next] = (await bed.run()).live('web');
    bed.report(old, 'failed');
    expect((await bed.run()).live('web')).toEqual([next]);
    expect(bed.history('web')[0]?.desiredState).toBe('shutdown');
  });

  it('keeps only the old task of a global slot whose node closes, and starts a task that was waiting', async () => {
    const closed = async (update: ServiceSetup['update']) => {
      const bed = await withWeb({ mode: 'global', update }, { nodes: 1 });
      const { agent } = bed;
      bed.agent = () => undefined;
      bed.define('web', { image: 'v2' });
      (await bed.run()).changeNode('n1', { eligibility: 'ineligible' });
      bed.agent = agent;
      return (await bed.run(1)).running('web');
    };
    expect([await closed(START_FIRST), await closed({})]).toEqual([['v1'], ['v2']]);
  });

  it('keeps the old task if an earlier slot has crashed meanwhile', async () => {
    const bed = await withWeb({ replicas: 2, update: START_FIRST });
    const old = bed.live('web#2');
    bed.define('web', { image: 'v2' });
    bed.report((await bed.run(8)).live('web#1')[0], 'failed');
    expect((await bed.run(10)).live('web#2')).toEqual(old);
    expect((await bed.run(20)).status('web')).toMatchObject({ condition: 'running', updated: 2 });
  });

  it('completes under max_replicas_per_node, with all replicas running at every moment', async () => {
    const bed = await withWeb({ replicas: 2, maxReplicasPerNode: 1, update: START_FIRST });
    const running = extremes(bed, () => bed.running('web').length);
    bed.define('web', { image: 'v2' });
    expect((await bed.run(10)).running('web')).toEqual(['v2', 'v2']);
    expect([running, bed.where('web')]).toEqual([{ least: 2, most: 3 }, ['n1', 'n2']]);
  });

  it.each(['plan', 'terminal'] as const)(
    'is never called blocked while one spare node is passed on (%s)',
    async (stopRelease) => {
      const update = { ...START_FIRST, parallelism: 2 };
      const bed = await withWeb({ replicas: 3, ports: PORT_80, update }, { nodes: 4, settings: { stopRelease } });
      const conditions = new Set<string>();
      bed.beforeCall = () => conditions.add(bed.status('web').condition);
      bed.define('web', { image: 'v2' });
      expect((await bed.run(15)).running('web')).toEqual(['v2', 'v2', 'v2']);
      expect([...conditions]).toEqual(['pending', 'updating', 'running']);
    },
  );

  it('is blocked without room, and never falls back to stop-first', async () => {
    const bed = await withWeb({ replicas: 2, ports: PORT_80, update: START_FIRST });
    bed.define('web', { image: 'v2' });
    expect((await bed.run(1_000)).status('web')).toMatchObject({ condition: 'blocked', running: 2, updated: 0 });
  });
});

describe('a rollback', () => {
  const update = { failureAction: 'rollback' } as const;

  it('returns to the last template that completed a rollout', async () => {
    const bed = await withWeb({ replicas: 3, update });
    for (const image of ['v2', 'bad1', 'bad2']) {
      bed.define('web', { image });
      expect((await bed.run(60)).running('web')).toEqual(['v2', 'v2', 'v2']);
    }
    expect(bed.status('web')).toMatchObject({ condition: 'rolled-back', running: 3, updated: 0 });
  });

  it.each<[string, ServiceSetup]>([
    ['was rolled out to no slot', { replicas: 0 }],
    ['failed in every slot, although that was tolerated', { update: { maxFailureRatio: 1 } }],
    ['failed in one slot more than was tolerated', { update: { failureAction: 'continue' }, image: 'flaky' }],
  ])('does not return to a template that %s', async (_name, change) => {
    const bed = await withWeb({ replicas: 2, image: 'v0' });
    const usually = bed.agent;
    bed.agent = (task, usual) =>
      usual === 'running' && bed.imageOf(task) === 'flaky' && task.slot === 2 ? 'failed' : usually(task, usual);
    bed.define('web', { image: 'v1' });
    await bed.run(60);
    bed.define('web', { image: 'bad1', ...change });
    await (await bed.run(60)).pass();
    bed.define('web', { replicas: 2 });
    await bed.run();
    bed.define('web', { image: 'bad2', update });
    expect((await bed.run(60)).running('web')).toEqual(['v1', 'v1']);
  });

  it('does not return to a first template whose rollout was paused, although one slot runs it', async () => {
    const bed = await withWeb({ replicas: 2, image: 'bad' });
    bed.agent = (task, usual) =>
      usual === 'running' && (bed.imageOf(task) !== 'flaky' || task.slot === 2) ? 'failed' : usual;
    bed.define('web', { image: 'flaky' });
    await (await bed.run(60)).pass();
    expect(bed.running('web')).toEqual(['flaky']);
    bed.define('web', { image: 'v2', update });
    expect((await bed.run(60)).status('web').summary).toContain('there is no template to roll back to');
  });

  it('pauses if it fails too', async () => {
    const bed = await withWeb({ replicas: 2, update });
    bed.agent = (_task, usual) => (usual === 'running' ? 'failed' : usual);
    bed.define('web', { image: 'v2' });
    expect((await bed.run(60)).status('web').summary).toMatch(/paused.*; in the rollback the new task of web#1 failed/);
    expect(bed.history('web#2')).toHaveLength(1);
  });

  it('pauses if no template ever ran', async () => {
    const bed = await withWeb({ image: 'bad1', update });
    bed.define('web', { image: 'bad2' });
    expect((await bed.run()).status('web').summary).toContain('there is no template to roll back to');
  });
});
