import { describe, expect, it } from 'vitest';
import { releaseLogOf } from '../../lib/client/services/release-log.ts';
import type { ServiceId } from '../../lib/ids.ts';
import { PROD } from '../support/builders.ts';
import type { Bed } from './bed.ts';
import { cannotStart, crashAfter, only, tick, withWeb } from './services.ts';
import type { ServiceSetup } from './world.ts';

/** v1 has stayed up on the only node. A task of v2 has crashed, and its successor has been running for a few seconds. */
async function crashing(service: ServiceSetup = {}, afterSeconds = 45): Promise<Bed> {
  const bed = await withWeb({ cpu: 2, update: { failureAction: 'rollback' }, ...service }, { nodes: 1 });
  (await bed.run(700)).define('web', { image: 'v2' });
  (await bed.run(afterSeconds)).report(bed.live('web')[0], 'failed');
  return bed.run(10);
}

/** What a rollback of the next release would restore. */
async function nextTarget(bed: Bed): Promise<string | undefined> {
  bed.define('web', { image: 'bad' });
  return bed.templates.get((await bed.run()).records.get('web')?.stable ?? '')?.image;
}

const images = (bed: Bed) => bed.live('web').map((task) => bed.imageOf(task));
const down = (bed: Bed) => bed.changeNode('n1', { status: 'down' });
const back = (bed: Bed) => bed.changeNode('n1', { status: 'ready' });
const GLOBAL = { mode: 'global' } as const;

const LOSSES: [string, ServiceSetup, (bed: Bed) => unknown][] = [
  ['its node is down', {}, down],
  ['its node is disconnected', {}, (bed) => bed.changeNode('n1', { status: 'disconnected' })],
  ['its node is removed', {}, (bed) => bed.removeNode('n1')],
  ['it is scaled to 0', {}, (bed) => bed.define('web', { replicas: 0 })],
  ['it is preempted', {}, (bed) => bed.define('urgent', { cpu: 10, priority: 100 })],
  ['it is global, and its node is down', GLOBAL, down],
  ['it is global, and its node is drained', GLOBAL, (bed) => bed.changeNode('n1', { drain: true })],
  ['it is global, and its node is removed', GLOBAL, (bed) => bed.removeNode('n1')],
];

describe('a crashing release', () => {
  describe.each([5, 200, 4000])('is no target of rollbacks %i s after', (seconds) => {
    it.each(LOSSES)('%s', async (_name, service, lose) => {
      const bed = await crashing(service);
      lose(bed);
      expect(await nextTarget(await (await bed.run(seconds)).pass())).toBe('v1');
    });
  });

  it('is no target if it is scaled to 0 before its task is replaced', async () => {
    const bed = await crashing({ restart: { condition: 'none' }, update: {} });
    bed.define('web', { replicas: 0 });
    expect(await nextTarget(await bed.run(5))).toBe('v1');
  });

  it('is no target if the longest probation runs out on a disconnected node', async () => {
    const bed = await crashing({}, 400);
    bed.changeNode('n1', { status: 'disconnected' });
    expect(await nextTarget(await bed.run(700))).toBe('v1');
  });

  it('is no target if its probation ran out before the loss of its node was noticed', async () => {
    const bed = await crashing();
    down(await bed.run(120));
    expect(await nextTarget(await bed.run(5))).toBe('v1');
  });

  it('is logged as failed', async () => {
    const bed = await crashing();
    down(bed);
    const [definition] = (await bed.run()).definitions.values();
    expect(definition && releaseLogOf(definition, bed.records.get('web'))[0]?.outcome).toBe('failed');
  });

  it.each(['failed', 'rejected'] as const)('is passed over by the rollback of one that has %s', async (state) => {
    const bed = await crashing();
    cannotStart(bed, (task) => bed.imageOf(task) === 'bad', state);
    down(bed);
    (await bed.run(900)).define('web', { image: 'bad' });
    (await bed.run(5)).register('n2');
    expect(images(await bed.run(120))).toEqual(['v1']);
  });
});

describe('a release that was crashing when it lost its node', () => {
  it.each([
    [80, 'v1'],
    [100, 'v2'],
  ])('and runs on a new node for %i s of its probation of 90 s leaves the target at %s', async (seconds, target) => {
    const bed = await crashing();
    down(bed);
    (await bed.run(300)).register('n2');
    expect(await nextTarget(await bed.run(seconds))).toBe(target);
  });

  it('is good if its task has run all the time that its node was away', async () => {
    const bed = await crashing();
    down(bed);
    back(await bed.run(900));
    expect(await nextTarget(await bed.run(5))).toBe('v2');
  });

  it.each([{}, GLOBAL])('does not pass for the time that a rebooted node was away (%o)', async (service) => {
    const bed = await crashing(service);
    down(bed);
    bed.silent.add('n1');
    back(await bed.run(900));
    (await bed.run(2)).report(bed.live('web')[0], 'shutdown', undefined, 5);
    expect(await nextTarget(await bed.run(20))).toBe('v1');
  });

  it('is good once a task has done its work', async () => {
    const bed = await crashing();
    down(bed);
    (await bed.run(900)).register('n2');
    (await bed.run(60)).report(bed.live('web')[0], 'complete');
    expect(await nextTarget(await bed.run(20))).toBe('v2');
  });

  it('is good if it is healthy in another slot', async () => {
    const bed = await withWeb({ replicas: 2, cpu: 10 });
    (await bed.run(700)).define('web', { image: 'v2' });
    (await bed.run(45)).report(bed.live('web#1')[0], 'failed');
    (await bed.run(10)).changeNode(bed.live('web#1')[0]?.nodeId ?? '', { status: 'down' });
    expect(await nextTarget(await bed.run(5))).toBe('v2');
  });

  it('is good if it was healthy in another slot while the rollout went on', async () => {
    const bed = await withWeb({ replicas: 3, cpu: 10, update: { delaySeconds: 100 } }, { nodes: 3 });
    (await bed.run(700)).define('web', { image: 'v2' });
    (await bed.run(130)).report(bed.live('web#2')[0], 'failed');
    (await bed.run(10)).changeNode(bed.live('web#2')[0]?.nodeId ?? '', { status: 'down' });
    expect((await bed.run()).records.get('web')?.rollout?.state).toBe('updating');
    bed.define('web', { replicas: 2 });
    expect(await nextTarget(await bed.run(300))).toBe('v2');
  });

  it('does not put the next release in doubt', async () => {
    const bed = await crashing();
    bed.define('web', { image: 'v3' });
    expect(await nextTarget(await bed.run(30))).toBe('v3');
  });
});

it.each([
  ['has passed its probation', 45, 120],
  ['had stayed up before it crashed', 700, 0],
])('a release that %s stays good when it is scaled to 0', async (_name, ran, seconds) => {
  const bed = await crashing({}, ran);
  (await bed.run(seconds)).define('web', { replicas: 0 });
  expect(await nextTarget(await bed.run(5))).toBe('v2');
});

it('a release stays good whose task does its work and exits during its probation', async () => {
  const bed = await crashing({ restart: { condition: 'on-failure' } });
  (await bed.run(30)).report(bed.live('web')[0], 'complete');
  (await bed.run()).define('web', { replicas: 0 });
  expect(await nextTarget(await bed.run(20))).toBe('v2');
});

it('a young target of rollbacks does not count the time for which its node is down as uptime', async () => {
  const bed = await withWeb(only('n1'));
  (await bed.run(700)).define('web', { image: 'v2' });
  down(await bed.run(30));
  (await bed.run()).define('web', { image: 'v3' });
  const { fallback = '' } = (await (await bed.run(900)).pass()).records.get('web') ?? {};
  expect(bed.templates.get(fallback)?.image).toBe('v1');
});

/** v1 has stayed up on the only node, and v2 is going to crash whenever it has run for `seconds`. */
async function withBadRelease(seconds: number, service: ServiceSetup = {}): Promise<Bed> {
  const bed = await withWeb({ update: { failureAction: 'rollback' }, ...service }, { nodes: 1 });
  crashAfter(bed, seconds, (task) => bed.imageOf(task) === 'v2');
  return bed.run(700);
}

describe('a young release on a node that is silent, but stays ready,', () => {
  const check = (bed: Bed, isUnheard: boolean) => bed.send({ pool: PROD, serviceId: 'web' as ServiceId, isUnheard });

  /** The periodic check finds the silence late, and the agent returns after a quarter of an hour. */
  async function silence(bed: Bed, late: number): Promise<void> {
    const { agent } = bed;
    bed.agent = () => undefined;
    bed.silent.add('n1');
    check(await bed.run(late), true);
    (await (await bed.run(900 - late)).pass()).agent = agent;
    bed.silent.clear();
  }

  it.each([200, 650])('is no target of rollbacks if it was crashing (found after %i s)', async (late) => {
    const bed = await crashing();
    await silence(bed, late);
    bed.report(bed.live('web')[0], 'shutdown', undefined, 5);
    check(await bed.run(5), false);
    expect(await nextTarget(await bed.run(20))).toBe('v1');
  });

  it.each(['failed', 'shutdown'] as const)('is rolled back if it is %s, and then keeps crashing', async (state) => {
    const bed = await withBadRelease(30);
    bed.define('web', { image: 'v2' });
    await silence(await bed.run(10), 400);
    bed.report(bed.live('web')[0], state, undefined, 10);
    expect(images(await tick(bed, 120, 5))).toEqual(['v1']);
  });

  it.each([
    [300, 'v1'],
    [610, undefined],
  ])('is a target %i s after a reboot, with the fallback %s', async (seconds, behind) => {
    const bed = await withWeb({}, { nodes: 1 });
    (await bed.run(700)).define('web', { image: 'v2' });
    await silence(await bed.run(10), 400);
    bed.report(bed.live('web')[0], 'shutdown', undefined, 5);
    check(await bed.run(), false);
    expect(await nextTarget(await bed.run(seconds))).toBe('v2');
    expect(bed.templates.get(bed.records.get('web')?.fallback ?? '')?.image).toBe(behind);
  });

  it('that was crashing is good once its agent reports that the task has run all the time', async () => {
    const bed = await crashing();
    await silence(bed, 200);
    expect(await nextTarget(await bed.run(5))).toBe('v2');
  });

  it('differs from an old one, which is not rolled back for the crashes of a new replica', async () => {
    const bed = await withWeb({ update: { failureAction: 'rollback' } }, { nodes: 1 });
    (await bed.run(700)).define('web', { image: 'v2' });
    (await bed.run(5000)).define('web', { replicas: 2 });
    await silence(await bed.run(10), 200);
    crashAfter(bed, 70, ({ slot }) => slot === 2);
    expect(images(await tick(bed, 300, 5))).toEqual(['v2', 'v2']);
  });
});

describe('a crashing release is rolled back', () => {
  it('after its node was down for longer than it is judged', async () => {
    const bed = await withBadRelease(30);
    bed.define('web', { image: 'v2' });
    down(await bed.run(10));
    back(await bed.run(900));
    bed.report(bed.live('web')[0], 'failed', undefined, 30);
    expect(images(await tick(bed, 120, 5))).toEqual(['v1']);
  });

  describe.each([0, 30])('that runs for %i s', (seconds) => {
    it.each([570, 5000])('after it has waited %i s for its first replica', async (wait) => {
      const bed = await withBadRelease(seconds);
      if (seconds === 0) cannotStart(bed, (task) => bed.imageOf(task) === 'v2', 'failed');
      bed.define('web', { image: 'v2', replicas: 0 });
      (await bed.run(wait)).define('web', { replicas: 1 });
      expect(images(await tick(bed, 120, 5))).toEqual(['v1']);
    });
  });

  it.each([
    [1, 40],
    [3, 40],
    [3, 18],
  ])('although it is itself the target of a rollback (%i replicas, after %i s)', async (replicas, seconds) => {
    const bed = await withBadRelease(seconds, { replicas });
    bed.define('web', { image: 'v2' });
    (await bed.run(16)).define('web', { image: 'bad' });
    expect(images(await tick(bed, 200))).toEqual(Array(replicas).fill('v1'));
    expect(bed.status('web')).toMatchObject({ condition: 'rolled-back', running: replicas });
    expect(bed.told.at(-2)).toMatchObject({ kind: 'rolled-back' });
  });
});

it('a rollback goes further back if its young target cannot start any more', async () => {
  const bed = await withBadRelease(1000);
  bed.define('web', { image: 'v2' });
  cannotStart(await bed.run(30), (task) => bed.imageOf(task) === 'v2', 'failed');
  bed.reap();
  bed.define('web', { image: 'bad' });
  expect(images(await bed.run(60))).toEqual(['v1']);
});

it('a rollback goes no further back once its young target has run for ten minutes', async () => {
  const bed = await withWeb({ replicas: 2, update: { failureAction: 'rollback' } }, { nodes: 1 });
  (await bed.run(700)).define('web', { image: 'v2' });
  (await bed.run(30)).define('web', { image: 'bad' });
  (await bed.run(30)).report(bed.live('web#1')[0], 'failed');
  (await bed.run(5000)).define('web', { replicas: 3 });
  crashAfter(bed, 70, ({ slot }) => slot === 3);
  expect(images(await tick(bed, 300, 5))).toEqual(['v2', 'v2', 'v2']);
});

describe('with an older agent, a new replica that keeps crashing', () => {
  async function withV2(seconds: number): Promise<Bed> {
    const nodes = { n1: { labels: { 'berth.agent.level': '3' } } };
    const bed = await withWeb({ update: { failureAction: 'rollback' } }, { nodes });
    (await bed.run(700)).define('web', { image: 'v2' });
    return bed.run(seconds);
  }

  async function imagesAfterCrashes(bed: Bed): Promise<(string | undefined)[]> {
    bed.define('web', { replicas: 2 });
    crashAfter(bed, 70, (task) => task.slot === 2 && bed.imageOf(task) === 'v2');
    return images(await tick(bed, 200, 5));
  }

  it.each([
    [300, 'v1'],
    [610, 'v2'],
  ])('after %i s leaves the service on %s', async (seconds, image) => {
    expect(await imagesAfterCrashes(await withV2(seconds))).toEqual([image, image]);
  });

  it.each([
    [300, 'v1'],
    [-1, 'v2'],
  ])('in a record of 0.2.0 that is judged for another %i s leaves the service on %s', async (seconds, image) => {
    const bed = await withV2(30);
    Object.assign(bed.records.get('web')?.rollout ?? {}, { lasted: undefined, judgedUntil: bed.now + seconds * 1000 });
    expect(await imagesAfterCrashes(bed)).toEqual([image, image]);
  });
});
