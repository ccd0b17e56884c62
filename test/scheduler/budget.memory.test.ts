import { describe, expect, it } from 'vitest';
import { rollbackTargetsOf } from '../../lib/scheduler/record.ts';
import type { Bed } from './bed.ts';
import { cannotStart, crashAfter, extremes, START_FIRST, tick, withWeb } from './services.ts';
import type { ServiceSetup } from './world.ts';

function slotsOf(bed: Bed): string[] {
  const { slots, desired } = bed.status('web');
  return slots.slice(0, desired).map(({ slot }) => slot);
}

const kinds = (bed: Bed) => bed.told.map(({ kind }) => kind);

/** Four replicas on `n1`, and a node `n2` that cannot start any. */
async function withBrokenNeighbour(service: ServiceSetup = {}, state?: 'rejected' | 'failed'): Promise<Bed> {
  const bed = await withWeb({ replicas: 4, ...service }, { nodes: 1 });
  bed.register('n2');
  cannotStart(bed, ({ nodeId }) => nodeId === 'n2', state);
  return bed;
}

describe('the availability budget', () => {
  it.each<[string, ServiceSetup['update'], number]>([
    ['by default', {}, 3],
    ['with a parallelism of 2', { parallelism: 2 }, 2],
    ['with a tolerated ratio', { maxFailureRatio: 0.5 }, 1],
    ['with start-first', START_FIRST, 4],
    ['with a parallelism of 0', { parallelism: 0 }, 0],
    ['with `continue`', { failureAction: 'continue' }, 0],
  ])('bounds a drain onto a broken node %s', async (_name, update, left) => {
    const bed = await withBrokenNeighbour({ update });
    bed.changeNode('n1', { drain: true });
    expect((await bed.run(1_000)).running('web')).toHaveLength(left);
  });

  it('holds a changed constraint too, says why, and goes on when the slot recovers', async () => {
    const bed = await withBrokenNeighbour();
    bed.define('web', { constraints: [{ key: 'node.id', is: '!=', value: 'n1' }] });
    expect((await bed.run(1_000)).status('web')).toMatchObject({
      condition: 'failing',
      running: 3,
      cause: expect.stringMatching(
        /^No further replica is stopped until web#1 is healthy. Its task was rejected on n2/,
      ),
    });
    bed.agent = (_task, usual) => usual;
    expect((await bed.run(400)).where('web')).toEqual(['n2', 'n2', 'n2', 'n2']);
    expect(bed.status('web').condition).toBe('running');
  });

  it.each(['rejected', 'failed'] as const)(
    'stops nothing for a broken node after a scale-down, until it is tried again (%s)',
    async (state) => {
      const bed = await withBrokenNeighbour({}, state);
      bed.changeNode('n1', { drain: true });
      (await bed.run(60)).define('web', { replicas: 3 });
      expect((await bed.run(1_700)).status('web')).toMatchObject({
        running: 3,
        cause: expect.stringContaining('its tasks have recently failed there (n2)'),
      });
      bed.agent = (_task, usual) => usual;
      expect((await bed.run(400)).where('web')).toEqual(['n2', 'n2', 'n2']);
    },
  );

  it('keeps a drain from adding to a paused update', async () => {
    const bed = await withWeb({ replicas: 2 });
    bed.define('web', { image: 'bad' });
    await bed.run(2_000);
    const healthy = bed.live('web#2');
    bed.changeNode(healthy[0]?.nodeId ?? '', { drain: true });
    expect((await bed.run(60)).live('web#2')).toEqual(healthy);
  });

  it.each([
    ['soon after', 599, 1],
    ['long after', 601, 0],
  ])('minds a slot that is lost %s its update: %i seconds', async (_name, seconds, left) => {
    const bed = await withWeb({ replicas: 2, cpu: 10 });
    bed.define('web', { image: 'v2' });
    await bed.run(10 + seconds);
    bed.changeNode(bed.where('web#1')[0] ?? '', { status: 'down' });
    await bed.run(1_000);
    bed.define('web', { image: 'v3' });
    await bed.run(60);
    expect(bed.live('web#2').filter((task) => bed.imageOf(task) === 'v2')).toHaveLength(left);
    expect(bed.status('web').condition).toBe('blocked');
  });

  it.each([1, 2, 3])(
    'lets %i slots come to rest that are on probation, must move, and find no node',
    async (replicas) => {
      const bed = await withWeb({ replicas }, { nodes: 1 });
      bed.define('web', { image: 'v2' });
      for (const task of (await bed.run(100)).live('web')) bed.report(task, 'failed');
      (await bed.run(10)).changeNode('n1', { drain: true });
      expect((await bed.run(1)).status('web').condition).toBe('blocked');
    },
  );

  it('is not held by a slot that never found room', async () => {
    const bed = await withWeb({ replicas: 3, cpu: 10 });
    bed.define('web', { image: 'v2' });
    expect((await bed.run(60)).running('web')).toEqual(['v2', 'v2']);
  });

  it('counts a moved slot on a silent node, until the node is back', async () => {
    const bed = await withWeb({ replicas: 3 }, { nodes: 3 });
    bed.define('web', { image: 'v2' });
    const [silent = ''] = (await bed.run(6)).where('web#1');
    bed.changeNode(silent, { status: 'disconnected' });
    expect((await bed.run(60)).running('web')).toEqual(['v2', 'v2', 'v1']);
    expect(bed.status('web').condition).toBe('unknown');
    bed.changeNode(silent, { status: 'ready' });
    expect((await bed.run(5)).status('web')).toMatchObject({ condition: 'running', updated: 3 });
  });

  it('is not held by the slot of a global service whose node is down', async () => {
    const bed = await withWeb({ mode: 'global' }, { nodes: 3 });
    bed.define('web', { image: 'v2' });
    const [first] = (await bed.run(1)).live('web').filter((task) => bed.imageOf(task) === 'v2');
    await bed.run(5);
    bed.changeNode(first?.nodeId ?? '', { status: 'down' });
    expect((await bed.run(60)).status('web')).toMatchObject({ condition: 'running', updated: 2 });
  });

  it('is held by the slot of a global service that cannot be restarted, until the next release', async () => {
    const bed = await withWeb({ mode: 'global' }, { nodes: 3 });
    bed.define('web', { image: 'v2' });
    const [first] = (await bed.run(1)).live('web').filter((task) => bed.imageOf(task) === 'v2');
    await bed.run(5);
    bed.changeNode(first?.nodeId ?? '', { eligibility: 'ineligible' });
    bed.report(first, 'failed');
    expect((await bed.run(60)).running('web').sort()).toEqual(['v1', 'v2']);
    bed.define('web', { image: 'v3' });
    expect((await bed.run(60)).running('web')).toEqual(['v3', 'v3']);
  });
});

describe('the last replica that serves', () => {
  it.each<[string, ServiceSetup['update'], number]>([
    ['by default', {}, 1],
    ['unless all may move at once', { parallelism: 2 }, 0],
    ['unless failures are tolerated', { maxFailureRatio: 0.5 }, 0],
  ])('is not drained while another one is restarted, %s', async (_name, update, left) => {
    const bed = await withWeb({ replicas: 2, update, restart: { delaySeconds: 60 } });
    bed.agent = (task, usual) => (usual === 'running' && task.slot === 2 ? undefined : usual);
    bed.report(bed.live('web#1')[0], 'failed');
    bed.changeNode(bed.where('web#2')[0] ?? '', { drain: true });
    expect((await bed.run(59)).running('web')).toHaveLength(left);
    expect(bed.status('web').summary.includes('until web#1 is healthy')).toBe(left === 1);
    expect((await bed.run(1)).history('web#2')).toHaveLength(2);
  });

  it.each([{ status: 'down' }, { eligibility: 'ineligible' }] as const)(
    'of a global service is kept beside a node with %j',
    async (change) => {
      const bed = await withWeb({ mode: 'global' }, { nodes: 3 });
      bed.changeNode('n1', change);
      bed.report(bed.live('web@n1')[0], 'failed');
      bed.changeNode('n2', { status: 'disconnected' });
      (await bed.run()).define('web', { image: 'v2' });
      expect((await bed.run(60)).running('web@n3')).toEqual(['v1']);
    },
  );

  it.each(['plan', 'terminal'] as const)(
    'of a global service is kept beside a drained node (%s)',
    async (stopRelease) => {
      const bed = await withWeb({ mode: 'global' }, { nodes: 3, settings: { stopRelease } });
      bed.agent = (task, usual) => (task.nodeId === 'n1' ? undefined : usual);
      bed.changeNode('n1', { drain: true });
      bed.changeNode('n2', { status: 'disconnected' });
      (await bed.run()).define('web', { image: 'v2' });
      (await bed.run(10)).changeNode('n2', { eligibility: 'ineligible' });
      expect((await bed.run(50)).running('web@n3')).toEqual(['v1']);
      bed.changeNode('n2', { status: 'ready', eligibility: 'eligible' });
      expect((await bed.run(60)).running('web@n3')).toEqual(['v2']);
    },
  );

  it('of a global service is kept while a draining node restarts the other one', async () => {
    const bed = await withWeb({ replicas: 2, cpu: 6 });
    bed.define('logs', { mode: 'global' });
    (await bed.run(60)).changeNode('n1', { drain: true });
    await bed.run();
    bed.agent = (task, usual) => (usual === 'running' && task.nodeId === 'n1' ? undefined : usual);
    bed.report(bed.live('logs@n1')[0], 'failed');
    bed.define('logs', { image: 'v2' });
    expect((await bed.run(60)).running('logs@n2')).toEqual(['v1']);
  });

  it.each([1, 3])('is kept if a bad release comes with more replicas than %i', async (replicas) => {
    const bed = await withWeb({ replicas });
    bed.define('web', { image: 'bad', replicas: replicas + 2 });
    expect((await bed.run(60)).status('web')).toMatchObject({
      condition: 'paused',
      running: Math.max(1, replicas - 1),
    });
  });

  it.each([
    ['has never run', 1, 1, 'paused'],
    ['has run', 2, 1, 'updating'],
    ['has other slots to try', 1, 2, 'updating'],
  ])('is kept by a scale-down unless the release %s', async (_name, stuck, replicas, condition) => {
    const bed = await withWeb({ replicas: 4 });
    bed.agent = (task, usual) => (usual === 'running' && (task.slot ?? 0) >= stuck ? undefined : usual);
    bed.define('web', { image: 'v2' });
    await bed.run(60);
    bed.define('web', { replicas });
    const { condition: shown, running } = (await bed.run()).status('web');
    expect([shown === 'paused', running]).toEqual([condition === 'paused', 1]);
  });
});

describe('a release that crashes after its monitor', () => {
  it.each([
    ['pause', 8, ['rollout-started', 'rollout-paused']],
    ['rollback', 10, ['rollout-started', 'rolled-back', 'rollout-finished']],
  ] as const)('ends in a %s', async (failureAction, kept, events) => {
    const bed = await withWeb({ replicas: 10, update: { failureAction } });
    crashAfter(bed, 8, (task) => bed.imageOf(task) === 'v2');
    bed.define('web', { image: 'v2' });
    expect((await tick(bed, 60)).running('web').filter((image) => image === 'v1')).toHaveLength(kept);
    expect(kinds(bed)).toEqual(events);
    expect(bed.status('web').cause).toContain('the new task of web#1 failed');
  });

  it('is not called finished while a slot is in doubt', async () => {
    const bed = await withWeb({ replicas: 2 });
    crashAfter(bed, 8, (task) => bed.imageOf(task) === 'v2' && task.slot === 1);
    bed.define('web', { image: 'v2' });
    expect((await tick(bed, 11)).status('web')).toMatchObject({ condition: 'failing', causeSlot: 'web#1' });
    expect(kinds(await tick(bed, 15))).toEqual(['rollout-started', 'rollout-paused']);
  });

  it('pauses at the first crash if nothing restarts the slot', async () => {
    const bed = await withWeb({ replicas: 3, restart: { condition: 'none' } });
    bed.define('web', { image: 'v2' });
    bed.report((await bed.run(8)).live('web#1')[0], 'failed');
    expect((await bed.run()).status('web').condition).toBe('paused');
  });

  it('only waits after one crash, until the slot has stayed up for twice as long', async () => {
    const bed = await withWeb({ replicas: 3 });
    bed.define('web', { image: 'v2' });
    bed.report((await bed.run(8)).live('web#1')[0], 'failed');
    expect((await bed.run(20)).running('web')).toEqual(['v2', 'v2', 'v1']);
    expect(bed.status('web')).toMatchObject({ condition: 'updating', cause: expect.stringContaining('not stayed up') });
    expect((await bed.run(1)).running('web')).toEqual(['v2', 'v2', 'v2']);
    expect((await bed.run(5)).status('web').condition).toBe('running');
  });

  it('is not blamed for a slot that it has not moved', async () => {
    const bed = await withWeb({ replicas: 3, update: { delaySeconds: 100 } });
    crashAfter(bed, 1, (task) => task.slot === 3);
    bed.define('web', { image: 'v2' });
    expect(kinds(await tick(bed, 30))).toEqual(['rollout-started']);
  });

  it('is replaced by a fix at once, although all its slots keep crashing', async () => {
    const bed = await withWeb({ replicas: 2 });
    crashAfter(bed, 100, (task) => bed.imageOf(task) === 'v2');
    bed.define('web', { image: 'v2' });
    await tick(bed, 250, 5);
    bed.define('web', { image: 'v3' });
    expect((await bed.run(10)).status('web')).toMatchObject({ condition: 'running', updated: 2 });
  });
});

describe('a release that keeps crashing after its rollout', () => {
  async function rolledOut(service: ServiceSetup = {}): Promise<Bed> {
    const bed = await withWeb({ replicas: 3, update: { failureAction: 'rollback' }, ...service }, { nodes: 3 });
    bed.define('web', { image: 'v2' });
    return bed.run(15);
  }

  it.each([
    [1, 20],
    [3, 20],
    [3, 240],
  ])('is rolled back (%i replicas, after %i seconds)', async (replicas, seconds) => {
    const bed = await rolledOut({ replicas });
    crashAfter(bed, seconds, (task) => bed.imageOf(task) === 'v2');
    expect((await tick(bed, 2 * seconds + 60, 5)).running('web')).toEqual(Array(replicas).fill('v1'));
    expect(kinds(bed)).toEqual(['rollout-started', 'rollout-finished', 'rolled-back', 'rollout-finished']);
  });

  it.each<[string, (bed: Bed) => unknown]>([
    ['it has run for ten minutes', (bed) => bed.run(600)],
    ['an earlier version has finished it', (bed) => delete bed.records.get('web')?.rollout?.lasted],
    ['its failure action is to pause', (bed) => bed.define('web', { update: {} })],
  ])('stays if %s', async (_name, prepare) => {
    const bed = await rolledOut();
    await prepare(bed);
    crashAfter(bed, 20, () => true);
    expect(kinds(await tick(bed, 90, 5))).toEqual(['rollout-started', 'rollout-finished']);
  });

  it('stays if it crashes on only one node', async () => {
    const bed = await rolledOut({ cpu: 10 });
    crashAfter(bed, 5, ({ nodeId }) => nodeId === 'n1');
    expect(kinds(await tick(bed, 90, 5))).toEqual(['rollout-started', 'rollout-finished']);
  });
});

describe('broken replicas', () => {
  async function withBrokenSlot(slot: number): Promise<Bed> {
    const bed = await withWeb({ replicas: 3 }, { nodes: 1 });
    cannotStart(bed, (task) => task.slot === slot && bed.imageOf(task) === 'v1', 'failed');
    bed.report(bed.live(`web#${slot}`)[0], 'failed');
    return bed.run(60);
  }

  it('are updated first', async () => {
    const bed = await withBrokenSlot(3);
    const running = extremes(bed, () => bed.running('web').length);
    bed.define('web', { image: 'v2' });
    expect((await bed.run(1)).running('web')).toEqual(['v1', 'v1', 'v2']);
    expect((await bed.run(15)).status('web')).toMatchObject({ condition: 'running', updated: 3 });
    expect(running.least).toBe(2);
  });

  it('are given up first, and a scale-up fills their numbers again', async () => {
    const bed = await withBrokenSlot(1);
    const healthy = bed.live('web#2');
    bed.define('web', { replicas: 1 });
    expect((await (await bed.run(60)).pass()).live('web')).toEqual(healthy);
    expect([slotsOf(bed), bed.status('web').condition]).toEqual([['web#2'], 'running']);
    bed.define('web', { image: 'v2' });
    expect((await bed.run(10)).running('web')).toEqual(['v2']);
    bed.define('web', { replicas: 3 });
    expect(slotsOf(await bed.run())).toEqual(['web#1', 'web#2', 'web#3']);
    expect(bed.running('web')).toHaveLength(3);
  });

  it('go in this order: down, restarted lately, unknown, and then the highest', async () => {
    const bed = await withWeb({ replicas: 5, cpu: 10 }, { nodes: 5 });
    await bed.run(30);
    bed.changeNode(bed.where('web#3')[0] ?? '', { status: 'disconnected' });
    bed.report(bed.live('web#2')[0], 'failed');
    await bed.run(10);
    bed.changeNode(bed.where('web#1')[0] ?? '', { status: 'down' });
    await bed.run();
    const left = [];
    for (const replicas of [4, 3, 2, 1]) {
      bed.define('web', { replicas });
      left.push(
        slotsOf(await bed.run())
          .join()
          .replaceAll('web#', ''),
      );
    }
    expect(left).toEqual(['2,3,4,5', '3,4,5', '4,5', '4']);
    bed.remove('web');
    expect((await bed.run()).live('web')).toEqual([]);
  });
});

describe('a paused release', () => {
  it.each(['failed', 'stuck'])('is tried again when it is applied again, after its task has %s', async (how) => {
    const bed = await withWeb({ replicas: 3 });
    bed.agent = (_task, usual) => (usual === 'running' ? (how === 'failed' ? 'failed' : undefined) : usual);
    bed.define('web', { image: 'v2' });
    await bed.run(2_000);
    bed.define('web');
    expect((await bed.run(2_000)).status('web')).toMatchObject({ condition: 'paused', running: 2 });
    expect(kinds(bed)).toEqual(['rollout-started', 'rollout-paused', 'rollout-started', 'rollout-paused']);
    bed.define('web');
    bed.agent = (_task, usual) => usual;
    expect((await bed.run(20)).status('web')).toMatchObject({ condition: 'running', updated: 3 });
  });

  it.each([
    ['has recovered', 1, ['v2', 'v2', 'v2']],
    ['keeps failing', 100, ['v1', 'v1']],
  ])('gets new replicas only if it runs: it %s', async (_name, failures, images) => {
    const bed = await withWeb();
    cannotStart(bed, (task) => bed.imageOf(task) === 'v2' && task.slot === 1 && task.failures < failures, 'failed');
    bed.define('web', { image: 'v2' });
    (await bed.run(60)).define('web', { replicas: 3 });
    expect((await bed.run()).running('web')).toEqual(images);
  });
});

describe('the last good release', () => {
  const update = { failureAction: 'rollback' } as const;

  async function targetOfRollback(bed: Bed): Promise<unknown> {
    bed.define('web', { image: 'bad', update });
    const [byHand = ''] = rollbackTargetsOf(bed.definitions.get('web') as never, bed.records.get('web'));
    const target = (await bed.run(10)).records.get('web')?.rollout?.target ?? '';
    expect(byHand).toBe(target);
    return bed.templates.get(target)?.image;
  }

  it('may have come to run by a scale-up', async () => {
    const bed = await withWeb();
    bed.define('web', { replicas: 0 });
    await bed.run();
    bed.define('web', { image: 'v2', replicas: 1 });
    expect(await targetOfRollback(await bed.run(60))).toBe('v2');
  });

  it.each([
    [8, 'v1'],
    [595, 'v1'],
    [600, 'v2'],
  ])('after a release whose tasks crash every %i seconds is %s', async (seconds, image) => {
    const bed = await withWeb();
    crashAfter(bed, seconds, (task) => bed.imageOf(task) === 'v2');
    bed.define('web', { image: 'v2' });
    expect(await targetOfRollback(await tick(bed, 2 * seconds + 30, 5))).toBe(image);
  });

  it.each([
    [60, 100, 'v1'],
    [60, 600, 'v2'],
    [605, 100, 'v2'],
  ])(
    'after one that was replaced after %i seconds, and crashes %i seconds after its return, is %s',
    async (age, ran, image) => {
      const bed = await withWeb();
      bed.define('web', { image: 'v2' });
      await bed.run(age);
      bed.define('web', { image: 'bad1', update });
      bed.report((await bed.run(ran)).live('web')[0], 'failed');
      expect(await targetOfRollback(await bed.run())).toBe(image);
    },
  );

  it('has recovered from an early crash', async () => {
    const bed = await withWeb();
    bed.define('web', { image: 'v2' });
    bed.report((await bed.run(30)).live('web')[0], 'failed');
    expect(await targetOfRollback(await bed.run(65))).toBe('v2');
  });

  it('is never the present one for a user, who gets the one before it', async () => {
    const bed = await withWeb();
    bed.define('web', { image: 'v2' });
    await bed.run(60);
    const targets = rollbackTargetsOf(bed.definitions.get('web') as never, bed.records.get('web'));
    expect(targets.map((hash) => bed.templates.get(hash)?.image)).toEqual(['v1']);
  });
});

describe('a new max_replicas_per_node', () => {
  it.each<[number, ServiceSetup['update'], 'plan' | 'terminal']>([
    [1, {}, 'plan'],
    [1, { parallelism: 3 }, 'terminal'],
    [2, { parallelism: 3, ...START_FIRST }, 'plan'],
  ])('of %i moves only the tasks that are too many (%j)', async (most, update, stopRelease) => {
    const bed = await withWeb({ replicas: 3, update }, { nodes: 1, settings: { stopRelease } });
    bed.define('web', { maxReplicasPerNode: most });
    expect((await bed.run()).status('web').condition).toBe('blocked');
    for (const node of ['n2', 'n3']) bed.register(node);
    await bed.run(60);
    expect(bed.where('web').filter((node) => node === 'n1')).toHaveLength(most);
    expect([bed.history('web').length, bed.status('web').condition]).toEqual([6 - most, 'running']);
  });
});
