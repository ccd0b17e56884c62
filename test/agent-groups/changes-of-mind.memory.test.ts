import { describe, expect, it } from 'vitest';
import type { SlotTask } from '../../lib/scheduler/reconcile/slot-view.ts';
import { crashAfter, VOLUME } from '../scheduler/services.ts';
import type { ServiceSetup } from '../scheduler/world.ts';
import { GroupsBed } from './bed.ts';

const SMALL_APP = { web: { replicas: 2, cpu: 1 }, api: { cpu: 2 }, cache: { cpu: 2 }, mail: { cpu: 2 } };
/** One step of a move asks seven of these to leave, and the scheduler takes one every few minutes. */
const SLOW_WEB = { web: { replicas: 8, cpu: 1, update: { delaySeconds: 180 } } };

const tasksOn = (bed: GroupsBed, node: string) =>
  bed.unended.filter(({ nodeId, desiredState }) => nodeId === node && desiredState === 'running').map((t) => t.taskId);
const releases = (bed: GroupsBed) => [...new Set(bed.alive().map((id) => bed.machines.get(id)?.release))];
const movedWeb = (bed: GroupsBed) =>
  bed.serving('web').find(({ nodeId }) => bed.machines.get(nodeId)?.release === 'r2') as SlotTask;
const crash = (bed: GroupsBed, service: string) => bed.report(bed.serving(service)[0] as SlotTask, 'failed');

const HALTS = {
  pause: (bed: GroupsBed, _: string, isOn: boolean) => bed.patch({ paused: isOn || null }),
  hold: (bed: GroupsBed, node: string, isOn: boolean) => bed.hold(node, isOn),
};

async function until<T>(bed: GroupsBed, find: () => T): Promise<NonNullable<T>> {
  for (let step = 0; step < 240 && !find(); step++) await bed.elapse(0.25);
  expect(find()).toBeTruthy();
  return find() as NonNullable<T>;
}

function startSlowly(bed: GroupsBed) {
  const { agent } = bed;
  bed.agent = (task, usual) =>
    usual === 'running' && bed.now - task.createdAt < 70_000 ? undefined : agent(task, usual);
}

function withServices(services: Record<string, ServiceSetup>) {
  const bed = new GroupsBed();
  for (const [name, service] of Object.entries(services)) bed.define(name, service);
  return bed.elapse(15, 60);
}

/** The only machine is being replaced, and one replica of `web` has moved. */
async function halfReplaced(services: Record<string, ServiceSetup> = SMALL_APP) {
  const bed = await withServices(services);
  const old = bed.alive()[0] as string;
  bed.declare('workers', { release: 'r2' });
  await until(bed, () => movedWeb(bed));
  return { bed, old };
}

/** An exact override drains one of two machines, and one of its replicas has left. */
async function halfDrained() {
  const bed = new GroupsBed({ workers: { spec: { replicas: 2 } } });
  await bed.elapse(5, 60);
  bed.define('web', SLOW_WEB.web);
  await bed.elapse(15, 60);
  const [start, end] = [0, 86_400_000].map((ms) => new Date(bed.now + ms).toISOString());
  await bed.patch({ overrides: [{ name: 'one', replicas: 1, start, end }] });
  return { bed, old: await until(bed, () => bed.alive().find((id) => tasksOn(bed, id).length === 3)) };
}

const UNDER_WAY = Object.entries({
  'between two steps of a move': () => halfReplaced(),
  'within a step of a move': () => halfReplaced(SLOW_WEB),
  'during a drain to an exact size': halfDrained,
});

describe.each(Object.entries(HALTS))('a %s', (_, halt) => {
  it.each(UNDER_WAY)('%s keeps the remaining tasks on their machine until it ends', async (_, begin) => {
    const { bed, old } = await begin();
    const before = tasksOn(bed, old);
    await halt(bed, old, true);
    await bed.elapse(40, 60);
    expect(tasksOn(bed, old)).toEqual(before);
    await halt(bed, old, false);
    await bed.elapse(60, 60);
    expect([bed.alive().includes(old), [...bed.degraded]]).toEqual([false, []]);
  });

  it.each(UNDER_WAY)('%s does not keep tasks on a machine that is interrupted', async (_, begin) => {
    const { bed, old } = await begin();
    await halt(bed, old, true);
    await bed.elapse(15, 60);
    const before = tasksOn(bed, old).length;
    bed.interruptSpot(old);
    await bed.elapse(1);
    expect(tasksOn(bed, old).length).toBeLessThan(before);
  });
});

describe('a halted move or drain', () => {
  it('stays halted when a hold is added to the pause', async () => {
    const { bed, old } = await halfDrained();
    await bed.patch({ paused: true });
    await bed.elapse(10, 60);
    await bed.hold(old, true);
    await bed.elapse(2);
    expect(tasksOn(bed, old)).toHaveLength(3);
  });

  it.each(
    Object.entries({
      'a crash of a moved replica': (bed: GroupsBed) => bed.report(movedWeb(bed), 'failed'),
      'a crash of a replica that stayed': (bed: GroupsBed) => crash(bed, 'api'),
      'an update': (bed: GroupsBed) => bed.define('web', { ...SMALL_APP.web, image: 'web:2' }),
      'an interruption of the new machine': (bed: GroupsBed) => bed.interruptSpot(movedWeb(bed).nodeId),
    }),
  )('does not blame the new image for %s an hour later', async (_, happen) => {
    const { bed, old } = await halfReplaced();
    await bed.hold(old, true);
    await bed.elapse(60, 120);
    startSlowly(bed);
    happen(bed);
    await bed.elapse(20, 60);
    expect(bed.accounts.get(old)?.drain).toBe(true);
    await bed.hold(old, false);
    await bed.elapse(60, 60);
    expect([releases(bed), bed.degraded.has('NewNodesBroken')]).toEqual([['r2'], false]);
  });

  it('gives the room of its node to a replica that crashes and finds no other', async () => {
    const { bed } = await halfReplaced();
    await bed.patch({ paused: true });
    await bed.elapse(30, 60);
    bed.define('worker', { replicas: 4, cpu: 2 });
    await bed.elapse(10, 60);
    crash(bed, 'api');
    await bed.elapse(5, 60);
    expect(bed.serving('api')).toHaveLength(1);
  });

  it('gives the room of its node to a service that is deployed during a pause', async () => {
    const { bed } = await halfReplaced();
    await bed.patch({ paused: true });
    await bed.elapse(15, 60);
    bed.define('worker', { replicas: 5, cpu: 2 });
    await bed.elapse(5, 60);
    expect(bed.serving('worker')).toHaveLength(5);
  });

  it('gives its node back during a pause for an update that needs the room of the old task', async () => {
    const { bed } = await halfReplaced({ web: SMALL_APP.web, api: { cpu: 6 } });
    await bed.patch({ paused: true });
    await bed.elapse(1, 60);
    bed.define('worker', { cpu: 6 });
    await bed.elapse(15, 60);
    bed.define('api', { cpu: 6, image: 'api:2' });
    await bed.elapse(10, 60);
    expect([bed.serving('api').length, bed.history('api').length]).toEqual([1, 2]);
  });

  it('gives its node back during a pause for a service that can only preempt tasks there', async () => {
    const { bed } = await halfReplaced();
    await bed.patch({ paused: true });
    await bed.elapse(1, 60);
    bed.define('worker', { cpu: 8, priority: 100 });
    await bed.elapse(15, 60);
    bed.define('urgent', { cpu: 5, priority: 100 });
    await bed.elapse(5, 60);
    expect(bed.serving('urgent')).toHaveLength(1);
  });

  it('is not called off during a pause for a service that its node could not run', async () => {
    const { bed } = await halfReplaced({ ...SMALL_APP, huge: { cpu: 64 } });
    const machines = bed.machines.size;
    await bed.patch({ paused: true });
    await bed.elapse(20, 60);
    await bed.patch({ paused: null });
    await bed.elapse(60, 60);
    expect([releases(bed), bed.alive().length, bed.machines.size]).toEqual([['r2'], 1, machines]);
  });

  it('does not blame the new image for a task that is starting when the halt ends', async () => {
    const { bed, old } = await halfReplaced();
    await bed.hold(old, true);
    bed.define('web', { replicas: 0, cpu: 1 });
    await bed.elapse(45, 120);
    startSlowly(bed);
    bed.define('web', SMALL_APP.web);
    await bed.hold(old, false);
    await bed.elapse(45, 60);
    expect([releases(bed), [...bed.degraded]]).toEqual([['r2'], []]);
  });

  it('lets no other machine move to an image whose tasks crash after eight minutes', async () => {
    const bed = await withServices(Object.fromEntries([...'abcd'].map((name) => [name, { cpu: 4 }])));
    const old = bed.alive();
    crashAfter(bed, 480, ({ nodeId }) => !old.includes(nodeId));
    bed.declare('workers', { release: 'r2' });
    const held = await until(bed, () => old.find((id) => tasksOn(bed, id).length === 1));
    const other = old.find((id) => id !== held) as string;
    const before = tasksOn(bed, other);
    await bed.hold(held, true);
    await bed.elapse(20, 60);
    expect(tasksOn(bed, other)).toEqual(before);
  });

  it('lets the other machines be replaced', async () => {
    const bed = await withServices(Object.fromEntries([...'abcdef'].map((name) => [name, { cpu: 4 }])));
    const old = bed.alive();
    bed.declare('workers', { release: 'r2' });
    const held = await until(bed, () => old.find((id) => tasksOn(bed, id).length === 1));
    await bed.hold(held, true);
    await bed.elapse(90, 60);
    expect(old.filter((id) => bed.alive().includes(id))).toEqual([held]);
  });

  it('does not bring all replicas onto one machine', async () => {
    const bed = await withServices({ web: { replicas: 8, cpu: 4 } });
    bed.define('web', { replicas: 8, cpu: 1 });
    const held = await until(bed, () => bed.alive().find((id) => bed.accounts.get(id)?.drain && tasksOn(bed, id)[0]));
    await bed.hold(held, true);
    await bed.elapse(180, 120);
    await bed.hold(held, false);
    await bed.elapse(60, 120);
    expect(new Set(bed.serving('web').map(({ nodeId }) => nodeId)).size).toBe(2);
  });
});

describe('a deployment during a replacement', () => {
  it.each([
    ['between two steps', SMALL_APP],
    ['within a step', SLOW_WEB],
  ])('of the earlier image, %s, moves no further task to the withdrawn one', async (_, services) => {
    const { bed, old } = await halfReplaced(services);
    const before = tasksOn(bed, old);
    bed.declare('workers', { release: 'r1' });
    await bed.elapse(60, 60);
    expect(before.filter((task) => !tasksOn(bed, old).includes(task))).toEqual([]);
    expect([releases(bed), [...bed.degraded]]).toEqual([['r1'], []]);
  });

  it('of a third image stops each single replica once', async () => {
    const { bed } = await halfReplaced();
    bed.declare('workers', { release: 'r3' });
    await bed.elapse(90, 60);
    expect([releases(bed), bed.alive().length, bed.history('api').length]).toEqual([['r3'], 1, 2]);
  });

  it('of a third image lets the move finish once a single replica has left, and ends on one machine', async () => {
    const { bed, old } = await halfReplaced();
    await until(bed, () => tasksOn(bed, old).length === 2);
    bed.declare('workers', { release: 'r3' });
    await bed.elapse(90, 60);
    const tasks = ['api', 'cache', 'mail'].map((name) => bed.history(name).length);
    expect([releases(bed), bed.alive().length, tasks]).toEqual([['r3'], 1, [3, 3, 3]]);
  });

  it.each(
    Object.entries({
      'on hold': (bed: GroupsBed, old: string) => bed.hold(old, true),
      'due for maintenance': (bed: GroupsBed, old: string) => bed.scheduleMaintenance(old),
      empty: (bed: GroupsBed, old: string) => until(bed, () => tasksOn(bed, old).length === 0),
    }),
  )('does not uncordon a node that is %s', async (_, prepare) => {
    const { bed, old } = await halfReplaced();
    await prepare(bed, old);
    await bed.elapse(1, 60);
    bed.declare('workers', { release: 'r3' });
    for (let minute = 0; minute < 40; minute++) {
      await bed.elapse(1, 60);
      expect(bed.alive().includes(old) && !bed.accounts.get(old)?.drain).toBe(false);
    }
  });

  it('of another maxNodes does not end a move to a machine that keeps the earlier image for its volume', async () => {
    const bed = await withServices({ db: { cpu: 3, mounts: VOLUME }, batch: { cpu: 7 } });
    for (const name of ['api', 'cache', 'mail']) bed.define(name, { cpu: 2 });
    await bed.elapse(15, 60);
    bed.define('batch', { cpu: 7, replicas: 0 });
    await bed.elapse(2, 60);
    const [home, old] = bed.alive() as [string, string];
    bed.declare('workers', { release: 'r2' });
    await until(bed, () => tasksOn(bed, home).length === 2);
    bed.declare('workers', { max: 21 });
    await bed.elapse(30, 60);
    expect([bed.alive().includes(old), bed.actions.some(({ kind }) => kind === 'move-called-off')]).toEqual([
      false,
      false,
    ]);
  });
});
