import { describe, expect, it } from 'vitest';
import { Bed } from './bed.ts';
import { cannotStart, crashAfter, PORT_80, START_FIRST, tick, VOLUME } from './services.ts';
import type { ServiceSetup } from './world.ts';

/** Runs `web` on three nodes. The image `db` declares a VOLUME. */
function withService(service: ServiceSetup): Promise<Bed> {
  const bed = new Bed({ nodes: 3 });
  bed.imageVolumes.set('db', ['/data']);
  bed.define('web', service);
  return bed.run(900);
}

const nodesTried = (bed: Bed): string[] => [...new Set(bed.history('web#1').map(({ nodeId }) => nodeId))];

describe('a replica that keeps crashing', () => {
  it.each<[string, ServiceSetup, boolean]>([
    ["stays with its image's VOLUME", { image: 'db' }, true],
    ['stays with a mount without a name', { mounts: [{ type: 'volume', target: '/data' }] }, true],
    ['leaves without such a volume', {}, false],
    ['leaves if it is movable', { image: 'db', movable: true }, false],
    ['leaves if it is not the only one', { image: 'db', replicas: 2 }, false],
  ])('%s', async (_what, service, stays) => {
    const bed = await withService(service);
    const [first] = bed.live('web#1');
    crashAfter(bed, 0, ({ nodeId }) => nodeId === first?.nodeId);
    await tick(bed, 120, 5);
    expect(nodesTried(bed)).toHaveLength(stays ? 1 : 2);
    // A task on another node begins a new series, so that a later return finds no outdated files.
    for (const { nodeId, restartOf } of bed.history('web#1').slice(1))
      expect(restartOf).toBe(nodeId === first?.nodeId ? first.taskId : undefined);
  });
});

describe('an only replica with unnamed volumes', () => {
  it('stays through rejected tasks, although the reaper has deleted the one that ran', async () => {
    const bed = await withService({ image: 'db' });
    const [first] = bed.live('web');
    cannotStart(bed, () => true);
    bed.report(first, 'failed');
    for (let minute = 0; minute < 30; minute++) (await bed.run(60)).reap();
    expect(bed.slot('web#1').map(({ taskId }) => taskId)).not.toContain(first?.taskId);
    expect(nodesTried(bed)).toHaveLength(1);
    expect(bed.history('web').at(-1)?.restartOf).toBe(first?.taskId);
  });

  it('is told how to leave a node that keeps rejecting it', async () => {
    const bed = await withService({ image: 'db' });
    const [first] = bed.live('web');
    cannotStart(bed, ({ nodeId }) => nodeId === first?.nodeId);
    bed.report(first, 'failed');
    expect((await bed.run(1)).status('web').cause).not.toContain('berth service restart');
    expect((await bed.run(1_800)).status('web').cause).toContain(
      '`berth service restart web --pool prod` lets it move',
    );
    bed.define('web', { forced: 'now' });
    expect([(await tick(bed, 120, 5)).running('web'), nodesTried(bed).length]).toEqual([['db'], 2]);
  });

  it('returns to them at its first crash after a start-first update has failed on another node', async () => {
    const bed = await withService({ image: 'db', ports: PORT_80, update: START_FIRST });
    const [first] = bed.live('web');
    crashAfter(bed, 0, (task) => bed.imageOf(task) === 'crash');
    bed.define('web', { image: 'crash' });
    await tick(bed, 120, 5);
    expect(nodesTried(bed).length).toBeGreaterThan(1);
    bed.report(first, 'failed');
    await bed.run(60);
    expect(bed.live('web')).toMatchObject([{ nodeId: first?.nodeId, restartOf: first?.taskId }]);
  });

  it.each(['pause', 'rollback'] as const)(
    'finds them again if an update with the action %s cannot pull its image',
    async (failureAction) => {
      const bed = await withService({ image: 'db', update: { failureAction } });
      const [first] = bed.live('web');
      cannotStart(bed, (task) => bed.imageOf(task) === 'typo');
      bed.define('web', { image: 'typo' });
      await tick(bed, 120, 5);
      expect(bed.live('web')).toMatchObject([{ nodeId: first?.nodeId, restartOf: first?.taskId, state: 'running' }]);
    },
  );

  it('leaves a node that is drained while it crashes', async () => {
    const bed = await withService({ image: 'db' });
    const [first] = bed.live('web');
    bed.report(first, 'failed');
    bed.changeNode(`${first?.nodeId}`, { drain: true });
    await bed.run(60);
    expect(nodesTried(bed)).toHaveLength(2);
  });

  it('tries other nodes until it has started once', async () => {
    const bed = new Bed({ nodes: 3 });
    cannotStart(bed, () => nodesTried(bed).length < 3);
    bed.define('web', { mounts: [{ type: 'volume', target: '/data' }] });
    expect((await bed.run(300)).running('web')).toEqual(['v1']);
  });

  it('may leave them for the update that follows its crashes', async () => {
    const bed = await withService({ image: 'db' });
    const [first] = bed.live('web');
    cannotStart(bed, ({ nodeId }) => nodeId === first?.nodeId);
    bed.report(first, 'failed');
    (await bed.run(60)).define('web', { mounts: [{ type: 'volume', target: '/cache' }] });
    expect([(await tick(bed, 120, 5)).running('web'), nodesTried(bed).length]).toEqual([['db'], 2]);
  });

  it('starts from its image after an update', async () => {
    const bed = await withService({ image: 'db' });
    bed.define('web', { image: 'v2' });
    expect((await bed.run(60)).history('web').map(({ restartOf }) => restartOf)).toEqual([undefined, undefined]);
  });
});

it('each try of a job starts from its image', async () => {
  const bed = new Bed({ nodes: 1 });
  crashAfter(bed, 0, ({ sequence }) => sequence === 1);
  bed.define('web', { mode: 'replicated-job' });
  expect((await tick(bed, 30, 5)).history('web').map(({ restartOf }) => restartOf)).toEqual([undefined, undefined]);
});

it.each<[ServiceSetup, string[] | undefined]>([
  [{}, ['/data']],
  [{ movable: true }, undefined],
  [{ mode: 'global' }, undefined],
])('a task of %j is told which of its volumes must exist', async (service, externalMounts) => {
  const bed = await withService({ ...service, mounts: VOLUME, externalMounts: ['/data'] });
  expect(bed.live('web').map((task) => task.externalMounts)[0]).toEqual(externalMounts);
  expect(bed.running('web')).toContain('v1');
});

it('a job with unnamed volumes leaves a node on which it keeps failing', async () => {
  const bed = new Bed({ nodes: 2 });
  crashAfter(bed, 5, ({ nodeId }) => nodeId === nodesTried(bed)[0]);
  bed.define('web', { mode: 'replicated-job', mounts: [{ type: 'volume', target: '/data' }] });
  expect(nodesTried(await tick(bed, 120, 5))).toHaveLength(2);
});
