import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isLive } from '../../lib/model/task.ts';
import { sized } from '../support/tries.ts';
import { Bed } from './bed.ts';
import { tick } from './services.ts';
import type { ServiceSetup } from './world.ts';

const ROLLBACK = { failureAction: 'rollback' } as const;

/** A pool that does not notice a dead node. Its agents say for how long each task has run. */
class Unwatched extends Bed {
  /** The seconds after which a task of an image crashes. */
  readonly lifetimes: Record<string, number> = { bad: 0, bad2: 0 };

  constructor() {
    super({ nodes: 1, settings: { heartbeatSeconds: undefined } });
    this.agent = (_task, usual) => usual;
  }

  override tend(...[task]: Parameters<Bed['tend']>): boolean {
    if (this.silent.has(task.nodeId)) return false;
    if (task.state !== 'running') return super.tend(task);
    const ran = (this.now - (task.stateTimes.running ?? 0)) / 1000;
    const lifetime = this.lifetimes[this.imageOf(task) ?? ''] ?? Infinity;
    if (ran < lifetime && isLive(task)) return false;
    this.report(task, isLive(task) ? 'failed' : 'shutdown', undefined, Math.min(ran, lifetime));
    return true;
  }

  /** Nothing is heard of n1 for `seconds`. If its power has failed, its tasks have ended at once. */
  async silence(seconds: number, { isOff = false, meanwhile = (): unknown => undefined } = {}): Promise<this> {
    const since = this.now;
    this.silent.add('n1');
    await (await this.run(seconds)).pass();
    await meanwhile();
    await this.run(5);
    this.silent.clear();
    for (const task of isOff ? this.unended.filter(({ state }) => state === 'running') : []) {
      if (task.nodeId !== 'n1') continue;
      this.report(task, 'shutdown', undefined, Math.round((since - (task.stateTimes.running ?? 0)) / 1000));
    }
    return this.run();
  }

  get images(): (string | undefined)[] {
    return [...new Set(this.live('web').map((task) => this.imageOf(task)))];
  }

  /** Applies a release that crashes at once, and answers the images that its rollback has started. */
  async afterBadRelease(bad = 'bad'): Promise<(string | undefined)[]> {
    const before = this.history('web').length;
    this.define('web', { image: bad, update: ROLLBACK });
    const started = (await tick(this, 120, 5)).history('web').slice(before);
    return [...new Set(started.map((task) => this.imageOf(task)))].filter((image) => image !== bad);
  }
}

/** v1 has stayed up, and v2 has just been applied. */
async function withV2(lifetime: number, service: ServiceSetup = {}): Promise<Unwatched> {
  const bed = new Unwatched();
  bed.lifetimes.v2 = lifetime;
  bed.define('web', { update: ROLLBACK, ...service });
  (await bed.run(700)).define('web', { image: 'v2' });
  return bed.run();
}

describe.each([
  ['its agent is down', false],
  ['its machine is off', true],
])('a crashing release does not stay up while %s:', (_name, isOff) => {
  it('it is no target of rollbacks afterwards', async () => {
    const bed = await tick(await withV2(30, { update: {} }), 45, 5);
    await bed.silence(600, { isOff });
    expect(await (await bed.run(10)).afterBadRelease()).toEqual(['v1']);
  });

  it('it is rolled back afterwards', async () => {
    const bed = await tick(await withV2(30), 20, 5);
    await bed.silence(900, { isOff });
    expect((await tick(bed, 120, 5)).images).toEqual(['v1']);
  });

  it('it is rolled back if its successor has waited for the node', async () => {
    const bed = await tick(await withV2(30), 30, 5);
    expect(bed.live('web').map(({ state }) => state)).toEqual(['assigned']);
    await bed.silence(900, { isOff });
    expect((await tick(bed, 120, 5)).images).toEqual(['v1']);
  });

  it('it is rolled back after a second silence', async () => {
    const bed = await tick(await withV2(200), 20, 5);
    await (await bed.silence(900, { isOff })).run(20);
    await bed.silence(900, { isOff });
    expect((await tick(bed, 600, 5)).images).toEqual(['v1']);
  });

  it('a release that is applied meanwhile, and fails, ends on the one before it', async () => {
    const bed = await tick(await withV2(30), 20, 5);
    await bed.silence(900, { isOff, meanwhile: () => bed.define('web', { image: 'bad' }) });
    expect((await tick(bed, 200, 5)).images).toEqual(['v1']);
  });
});

it('a crashing release is rolled back if its restart after a reboot has waited for the node', async () => {
  const bed = await (await tick(await withV2(30), 10, 5)).silence(2, { isOff: true });
  await bed.silence(571);
  expect((await tick(bed, 120, 5)).images).toEqual(['v1']);
});

it('a crashing release has not stayed up on a dead node that is removed', async () => {
  const bed = await tick(await withV2(30, { update: {} }), 20, 5);
  bed.register('n2');
  await bed.silence(900, { meanwhile: () => bed.removeNode('n1') });
  expect(await (await tick(bed, 45, 5)).afterBadRelease()).toEqual(['v1']);
});

it('a rollback goes no further back than a release whose tasks have done their work', async () => {
  const bed = await withV2(Infinity);
  for (let task = 0; task < 10; task++) (await bed.run(100)).report(bed.live('web')[0], 'complete');
  (await bed.run(20)).define('web', { image: 'bad' });
  (await bed.run()).lifetimes.v2 = 30;
  expect((await tick(bed, 300, 5)).images).toEqual(['v2']);
});

describe('a release that has stayed up', () => {
  const old = async (service: ServiceSetup = {}) => (await withV2(Infinity, service)).run(5000);

  it('stays the target of rollbacks, although it crashes now', async () => {
    const bed = await old();
    bed.define('web', { image: 'bad' });
    (await bed.run()).lifetimes.v2 = 30;
    expect(await (await tick(bed, 300, 5)).afterBadRelease('bad2')).toEqual(['v2']);
  });

  it('stays good if it crashes after a drain', async () => {
    const bed = await old();
    bed.register('n2');
    bed.changeNode('n1', { drain: true });
    (await bed.run(20)).lifetimes.v2 = 30;
    expect(await (await tick(bed, 100, 5)).afterBadRelease()).toEqual(['v2']);
  });

  it('stays good if one new replica crashes beside healthy ones', async () => {
    const bed = await old({ update: { ...ROLLBACK, order: 'start-first' } });
    bed.define('web', { image: 'bad' });
    (await tick(bed, 60, 5)).define('web', { replicas: 2 });
    (await bed.run(70)).report(bed.live('web#2')[0], 'failed');
    expect(bed.templates.get((await bed.run()).records.get('web')?.stable ?? '')?.image).toBe('v2');
  });

  it('is not rolled back if a restart waits for its node, and then crashes', async () => {
    const bed = await old();
    bed.define('web', { replicas: 2 });
    (await bed.run(70)).report(bed.live('web#2')[0], 'failed');
    await (await bed.run()).silence(200);
    for (const _crash of [1, 2]) (await tick(bed, 90, 5)).report(bed.live('web#2')[0], 'failed');
    expect((await tick(bed, 60, 5)).images).toEqual(['v2']);
  });

  it('is judged anew when it is applied again', async () => {
    const bed = await old();
    bed.define('web', { image: 'v3' });
    (await bed.run(700)).lifetimes.v2 = 30;
    bed.define('web', { image: 'v2' });
    expect((await tick(bed, 120, 5)).images).toEqual(['v3']);
  });
});

it('whenever its node is silent, a service ends on its last sound release', async () => {
  const silence = fc.record({ after: fc.nat(12), seconds: fc.integer({ min: 1, max: 2000 }), isOff: fc.boolean() });
  const story = fc.record({
    lifetime: fc.constantFrom(20, 30, 70, 120, Infinity),
    replicas: fc.integer({ min: 1, max: 3 }),
    order: fc.constantFrom('stop-first', 'start-first'),
    silences: fc.array(silence, { minLength: 1, maxLength: 3 }),
    bad: fc.constantFrom('never', 'during the last silence', 'after it'),
  });
  const property = fc.asyncProperty(story, async ({ lifetime, replicas, order, silences, bad }) => {
    const bed = await withV2(lifetime, { replicas, update: { ...ROLLBACK, order } });
    if (lifetime === Infinity) await bed.run(700);
    const applyBad = () => bed.define('web', { image: 'bad' });
    for (const one of silences) {
      const meanwhile = () => bad === 'during the last silence' && one === silences.at(-1) && applyBad();
      await (await tick(bed, one.after * 5, 5)).silence(one.seconds, { isOff: one.isOff, meanwhile });
    }
    if (bad === 'after it') applyBad();
    const { rollout, stable } = (await tick(bed, 1500, 10)).records.get('web') ?? {};
    const sound = lifetime === Infinity ? 'v2' : 'v1';
    // A rollback whose tasks went to the silent node pauses at its deadline, and says so.
    const isPaused = rollout?.state === 'paused' && /rollback .* did not run within/.test(rollout.cause ?? '');
    expect(isPaused ? [bed.templates.get(stable ?? '')?.image] : bed.images).toEqual([sound]);
  });
  await fc.assert(property, { numRuns: sized(20, 1000) });
});
