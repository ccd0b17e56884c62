import { describe, expect, it } from 'vitest';
import { moveIn } from '../../lib/agent-groups/move-state.ts';
import { outlookOf } from '../../lib/client/agent-groups/outlook.ts';
import { CallError } from '../../lib/errors.ts';
import { textsOf } from '../../lib/node-scaler/report/events.ts';
import type { SlotTask } from '../../lib/scheduler/reconcile/slot-view.ts';
import type { EpochMs } from '../../lib/time.ts';
import { cannotStart, crashAfter, extremes, PORT_80, START_FIRST, VOLUME } from '../scheduler/services.ts';
import type { ServiceSetup } from '../scheduler/world.ts';
import { type GroupSetup, GroupsBed } from './bed.ts';

/** The services have stayed up. */
function withServices(services: Record<string, ServiceSetup>, groups?: Record<string, GroupSetup>) {
  const bed = new GroupsBed(groups);
  for (const [name, service] of Object.entries(services)) bed.define(name, service);
  return bed.elapse(14, 60);
}

const isOnNew = (bed: GroupsBed) => (task: SlotTask) => bed.machines.get(task.nodeId)?.release === 'r2';
const releases = (bed: GroupsBed) => bed.alive().map((id) => bed.machines.get(id)?.release);
const kept = (bed: GroupsBed) => JSON.stringify(bed.groupStatus().demand?.kept);
const FAILURES = {
  'cannot start': (bed: GroupsBed) => cannotStart(bed, isOnNew(bed), 'failed'),
  'crash after five minutes': (bed: GroupsBed) => crashAfter(bed, 300, isOnNew(bed)),
  'hang in their start': (bed: GroupsBed) => {
    const { agent } = bed;
    bed.agent = (task, usual) => (usual === 'running' && isOnNew(bed)(task) ? undefined : agent(task, usual));
  },
};

describe('the rollout of a new machine image', () => {
  describe.each(['stop-first', 'start-first'] as const)('with %s', (order) => {
    it.each(Object.entries(FAILURES))('replaces no machine if tasks %s', async (_, fail) => {
      const service = { cpu: 6, update: { order } };
      const bed = await withServices({ a: service, b: service });
      const old = bed.alive();
      const serving = () => ['a', 'b'].filter((name) => bed.serving(name).length > 0).length;
      const seen = extremes(bed, serving);
      fail(bed);
      bed.declare('workers', { release: 'r2' });
      await bed.elapse(45, 60);
      expect([bed.alive(), serving(), [...bed.degraded]]).toEqual([old, 2, ['NewNodesBroken']]);
      expect(seen.least).toBeGreaterThan(0);
    });
  });

  it('replaces no machine even if only a global service fails on the new image', async () => {
    const bed = await withServices({ logs: { mode: 'global' } }, { workers: { spec: { replicas: 2 } } });
    const old = bed.alive();
    FAILURES['cannot start'](bed);
    bed.declare('workers', { release: 'r2' });
    await bed.elapse(40, 60);
    expect([bed.alive(), bed.serving('logs').length, [...bed.degraded]]).toEqual([old, 2, ['NewNodesBroken']]);
  });

  it('stops after one machine if a global service fails there before any task has moved', async () => {
    const bed = await withServices({ logs: { mode: 'global' }, web: { replicas: 2, cpu: 6 } });
    cannotStart(bed, isOnNew(bed));
    bed.declare('workers', { release: 'r2' });
    await bed.elapse(20, 30);
    expect([bed.machines.size, bed.history('web').length, [...bed.degraded]]).toEqual([3, 2, ['NewNodesBroken']]);
  });

  it('is not blamed for one full disk while a global service runs on the other new machines', async () => {
    const bed = await withServices({ logs: { mode: 'global', cpu: 1 }, web: { replicas: 3, cpu: 6 } });
    bed.declare('workers', { release: 'r2' });
    const [task] = (await bed.elapse(20, 60)).serving('logs').filter(isOnNew(bed));
    cannotStart(bed, ({ nodeId }) => nodeId === task?.nodeId);
    bed.report(task, 'failed');
    expect([releases(await bed.elapse(50, 60)), [...bed.degraded]]).toEqual([['r2', 'r2', 'r2'], []]);
  });

  it('cancels the move of a task as soon as the scheduler has given up starting it', async () => {
    const bed = await withServices({ web: { cpu: 6, progressDeadlineSeconds: 60 } });
    FAILURES['hang in their start'](bed);
    bed.declare('workers', { release: 'r2' });
    await bed.elapse(8, 60);
    expect([bed.history('web').length, bed.serving('web').length]).toEqual([3, 1]);
    const warnings = bed.actions.flatMap((action) => textsOf(action, {})).filter(({ type }) => type === 'Warning');
    expect(warnings).toMatchObject([{ reason: 'MoveCalledOff', message: expect.stringContaining('a task of web') }]);
  });

  it('stops if a new machine hangs after a task has moved to it', async () => {
    const bed = await withServices({ web: { cpu: 6 } });
    bed.declare('workers', { release: 'r2' });
    (await bed.elapse(7, 60)).hang(bed.where('web')[0] ?? '');
    await bed.elapse(20, 60);
    expect([releases(bed), bed.serving('web').length, bed.degraded.has('NewNodesBroken')]).toEqual([['r1'], 1, true]);
  });

  it.each(['deployment', 'pause'])('is tried again only after a %s', async (how) => {
    const bed = await withServices({ web: { cpu: 6 } });
    const { agent } = bed;
    FAILURES['cannot start'](bed);
    bed.declare('workers', { release: 'r2' });
    (await bed.elapse(20, 60)).agent = agent;
    expect(releases(await bed.elapse(26 * 60, 3_600))).toEqual(['r1']);
    if (how === 'deployment') bed.declare('workers', { idleSeconds: 500 });
    else for (const paused of [true, null]) await bed.patch({ paused }).then(() => bed.elapse(1, 60));
    bed.degraded.delete('NewNodesBroken');
    expect([releases(await bed.elapse(20, 60)), [...bed.degraded]]).toEqual([['r2'], []]);
  });

  it('is tried again if the group is resumed while tasks may still return', async () => {
    const bed = await withServices({ web: { cpu: 6 } });
    const { agent } = bed;
    FAILURES['cannot start'](bed);
    bed.declare('workers', { release: 'r2' });
    (await bed.elapse(8, 60)).agent = agent;
    expect([...bed.degraded]).toEqual(['NewNodesBroken']);
    for (const paused of [true, null]) await bed.patch({ paused }).then(() => bed.elapse(1, 60));
    expect(releases(await bed.elapse(40, 60))).toEqual(['r2']);
  });

  it('moves single-replica services last and one at a time, and never moves all replicas of a service at once', async () => {
    const bed = await withServices({
      a: { cpu: 1 },
      b: { cpu: 1 },
      web: { cpu: 1, replicas: 2, update: { parallelism: 0 } },
    });
    bed.declare('workers', { release: 'r2' });
    const moved = [...(await bed.elapse(30, 60)).placed.values()].filter(isOnNew(bed));
    expect([moved.map(({ serviceId }) => serviceId), releases(bed)]).toEqual([['web', 'web', 'a', 'b'], ['r2']]);
    expect(new Set(moved.map(({ createdAt }) => createdAt)).size).toBe(4);
  });

  it('reserves room for the tasks that are running, and not for a larger release that was rolled back', async () => {
    const bed = await withServices({
      web: { replicas: 4, cpu: 4, update: { ...START_FIRST, failureAction: 'rollback' } },
    });
    bed.define('web', { image: 'bad', cpu: 9 });
    const before = (await bed.elapse(40, 60)).machines.size;
    bed.declare('workers', { release: 'r2' });
    await bed.elapse(55, 60);
    expect([releases(bed), bed.serving('web').length, bed.machines.size - before]).toEqual([['r2', 'r2'], 4, 2]);
  });

  it('begins no move that would fit only with a smaller release that is paused', async () => {
    const bed = await withServices({ web: { replicas: 2, cpu: 7, update: START_FIRST } }, { workers: { max: 2 } });
    bed.define('web', { image: 'bad', cpu: 1 });
    (await bed.elapse(20, 60)).declare('workers', { release: 'r2' });
    await bed.elapse(30, 60);
    expect(JSON.stringify(bed.actions)).not.toContain('move-called-off');
    expect(kept(bed)).toContain('maxNodes leaves no room');
  });

  it('moves nothing while the health of services cannot be read, and the group still grows', async () => {
    const bed = await withServices({ web: { cpu: 6 } });
    bed.beforeRequest = (name) => name === 'readRecords' && Promise.reject(new CallError('denied', 'Denied', 'no'));
    bed.declare('workers', { release: 'r2' });
    bed.define('more', { cpu: 6 });
    await bed.elapse(10, 60);
    expect([bed.history('web').length, bed.serving('more').length, [...bed.degraded]]).toEqual([
      1,
      1,
      ['RegistrationFailed'],
    ]);
  });
});

it('reports that the record of a removed node cannot be deleted', async () => {
  const bed = await withServices({ web: {} });
  bed.beforeRequest = (name) => name === 'deleteMark' && Promise.reject(new CallError('denied', 'Denied', 'no'));
  bed.define('web', { replicas: 0 });
  await bed.elapse(48 * 60, 600);
  expect(JSON.stringify(bed.groupStatus().conditions)).toContain('could not be deleted');
});

describe('consolidating machines', () => {
  it("does not stop a service's only replica, and says what would allow the move", async () => {
    const bed = await withServices({ a: { cpu: 6 }, b: { cpu: 6 } });
    for (const node of bed.nodes) bed.register(node.nodeId, { labels: node.labels, capacity: { cpu: 20 } });
    await bed.elapse(30, 60);
    expect([bed.placed.size, kept(bed)]).toEqual([2, expect.stringContaining('start-first')]);
    bed.define('a', { update: START_FIRST });
    expect((await bed.elapse(25, 60)).alive()).toEqual(bed.where('b'));
  });

  it('does not spread replicas that all fail', async () => {
    const bed = await withServices({
      web: { replicas: 2, cpu: 1, image: 'bad', update: START_FIRST, restart: { delaySeconds: 3_600 } },
    });
    bed.declare('workers', { spec: { replicas: 2 } });
    const states = new Set();
    for (let minute = 0; minute < 40; minute++) {
      for (const { annotations } of (await bed.elapse(1, 60)).marks.values()) states.add(moveIn(annotations)?.is);
    }
    expect([bed.alive().length, states.has('open')]).toEqual([2, false]);
  });

  it("continues while a service's update is paused, and reports that update", async () => {
    const bed = await withServices({ api: { replicas: 6, cpu: 6 } });
    bed.define('tool', { replicas: 4, cpu: 1 });
    (await bed.elapse(12, 60)).define('tool', { image: 'bad' });
    bed.define('api', { cpu: 1 });
    await bed.elapse(70, 60);
    expect([bed.alive().length, kept(bed)]).toEqual([3, expect.stringContaining('tool')]);
  });

  it('moves a small service off a machine with a GPU, even if that takes a new machine', async () => {
    const train = { mode: 'replicated-job', reservations: { cpu: 4, gpu: 1 } } as const;
    const bed = await withServices(
      { train, web: { cpu: 2, update: START_FIRST } },
      { plain: {}, gpus: { capacity: { cpu: 32, gpu: 1 } } },
    );
    bed.report(bed.live('train')[0], 'complete');
    await bed.elapse(30, 60);
    expect([bed.alive('gpus'), bed.alive('plain')]).toEqual([[], bed.where('web')]);
  });

  it('is helped by placing a new small service on a machine without a GPU', async () => {
    const train = { mode: 'replicated-job', reservations: { cpu: 30, gpu: 1 } } as const;
    const bed = await withServices({ train, web: { cpu: 3 } }, { plain: {}, gpus: { capacity: { cpu: 32, gpu: 1 } } });
    bed.define('api', { cpu: 2 });
    expect((await bed.run()).where('api')).toEqual(bed.alive('plain'));
  });
});

it('spreads replicas that all started on the first machine, and keeps no extra machine afterwards', async () => {
  const bed = new GroupsBed();
  bed.joinDelay = () => (bed.machines.size === 2 ? 60 : 0);
  for (const name of ['web', 'api']) bed.define(name, { replicas: 2, cpu: 4 });
  expect(new Set((await bed.elapse(5, 60)).where('web')).size).toBe(1);
  await bed.elapse(55, 60);
  expect([bed.where('web'), bed.where('api')]).toEqual([bed.alive(), bed.alive()]);
});

it.each([
  ['db', { cpu: 5 }],
  ['logs', { cpu: 1, mode: 'global' }],
] as const)('moves one replica to make room for the service %s, which is tied to its node', async (name, change) => {
  const bed = await withServices({ db: { cpu: 4, mounts: VOLUME }, web: { replicas: 3, cpu: 2 } });
  bed.define(name, change);
  await bed.elapse(30, 60);
  expect([bed.status(name).condition, bed.serving('web').length, bed.history('web').length]).toEqual(['running', 3, 4]);
});

it('reports which replica blocks a global service, and then that this replica is moving', async () => {
  const bed = await withServices({ big: { cpu: 7 }, small: { cpu: 2 } });
  const outlook = () =>
    outlookOf(bed.status('logs'), bed.records.get('logs'), {
      groups: [...bed.groups.values()],
      isStale: false,
      now: bed.now as EpochMs,
    });
  bed.define('logs', { mode: 'global', cpu: 4 });
  await bed.run();
  expect(outlook()?.outcome).toBe('undecided');
  await bed.elapse(1, 60);
  expect(outlook()?.outcome).toBe('none');
  bed.define('logs', { cpu: 3 });
  await bed.elapse(1, 60);
  expect(outlook()).toMatchObject({ outcome: 'none', message: expect.stringMatching(/big.*start-first/) });
  bed.define('big', { update: START_FIRST });
  await bed.elapse(1, 60);
  expect(outlook()?.outcome).toBe('coming');
  expect((await bed.elapse(6, 60)).told.filter(({ kind }) => kind === 'tasks-moving')).toMatchObject([
    { serviceId: 'big' },
  ]);
});

describe('an agent group launches', () => {
  it.each([1, 3])('a machine for one of %i replicas whose disk is full', async (replicas) => {
    const bed = await withServices({ web: { replicas, cpu: 6 } });
    const [task] = bed.serving('web');
    cannotStart(bed, ({ nodeId }) => nodeId === task?.nodeId);
    bed.report(task, 'failed');
    await bed.elapse(25, 60);
    expect([bed.serving('web').length, bed.alive(), bed.machines.size]).toEqual([
      replicas,
      bed.where('web'),
      replicas + 1,
    ]);
  });

  it('a machine for a job that fails on a node where another service has failed', async () => {
    const bed = await withServices({ web: { replicas: 2, cpu: 6 } });
    const [task] = bed.serving('web');
    cannotStart(bed, ({ nodeId }) => nodeId === task?.nodeId);
    bed.report(task, 'failed');
    (await bed.elapse(8, 60)).define('job', { mode: 'replicated-job', cpu: 6 });
    expect((await bed.elapse(10, 60)).serving('job').length).toBe(1);
  });

  it('only two machines for a service that fails everywhere, and says so', async () => {
    const bed = await withServices({ web: { cpu: 6 } });
    cannotStart(bed, () => true);
    bed.report(bed.serving('web')[0], 'failed');
    await bed.elapse(90, 60);
    expect([bed.machines.size, [...bed.degraded]]).toEqual([3, ['NewNodesBroken']]);
  });

  it.each(['never join', 'fail their tasks'])('machines from the next group if new machines %s', async (fault) => {
    const bed = await withServices({ web: { cpu: 6 } }, { workers: {}, large: { capacity: { cpu: 20 } } });
    if (fault === 'never join') bed.joins = ({ group }) => group === 'large';
    else cannotStart(bed, ({ nodeId }) => bed.machines.get(nodeId)?.group === 'workers');
    bed.terminate(bed.where('web')[0] ?? '');
    expect((await bed.elapse(25, 60)).serving('web').length).toBe(1);
  });

  it('machines again as soon as a fix for machines that never join is deployed', async () => {
    const bed = new GroupsBed();
    bed.joins = ({ release }) => release === 'r2';
    bed.define('web', { cpu: 6 });
    (await bed.elapse(75, 60)).declare('workers', { release: 'r2' });
    expect((await bed.elapse(5, 60)).serving('web').length).toBe(1);
  });

  it('no machine for a broken release of a service', async () => {
    const bed = await withServices({ web: { replicas: 2, cpu: 6 } });
    bed.define('web', { image: 'bad' });
    expect((await bed.elapse(30, 60)).machines.size).toBe(2);
  });

  it('only as many extra machines as the parallelism of an update needs', async () => {
    const bed = await withServices({ web: { replicas: 5, cpu: 1, ports: PORT_80, update: START_FIRST } });
    bed.define('web', { image: 'v2' });
    await bed.elapse(8, 60);
    expect([bed.machines.size, new Set(bed.running('web'))]).toEqual([6, new Set(['v2'])]);
  });

  it("a machine for a service's previous release while its update finds no room", async () => {
    const bed = await withServices({ web: { cpu: 8 } });
    bed.define('web', { cpu: 12 });
    bed.terminate(bed.where('web')[0] ?? '');
    expect((await bed.elapse(6, 60)).serving('web').length).toBe(1);
  });
});
