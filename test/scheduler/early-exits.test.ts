import { describe, expect, it } from 'vitest';
import { Bed } from './bed.ts';
import { cannotStart, crashAfter, extremes, PORT_80, START_FIRST, tick, withWeb } from './services.ts';
import type { ServiceSetup, Setup } from './world.ts';

/** Updates a running service to a release that exits with 0 as it starts. */
async function withExitingRelease(service: ServiceSetup, setup: Setup = {}) {
  const bed = await tick(await withWeb(service, setup), 60, 60);
  const serving = extremes(bed, () => bed.running('web').length);
  cannotStart(bed, (task) => bed.imageOf(task) !== 'v1', 'complete');
  bed.define('web', { image: 'v2' });
  return { bed: await bed.run(60), serving };
}

describe.each(['on-failure', 'none'] as const)('with the restart condition %s, an early exit with 0', (condition) => {
  const three = { restart: { condition }, replicas: 3 };

  it.each<[string, ServiceSetup, Setup, number]>([
    ['by default', {}, {}, 2],
    ['with start-first', { update: START_FIRST }, {}, 3],
    ['of a global service', { mode: 'global' }, {}, 2],
    ['where the stop must go first', { ports: PORT_80 }, { settings: { stopRelease: 'terminal' } }, 2],
    ['of one replica with a port', { replicas: 1, ports: PORT_80 }, {}, 0],
    ['of one replica with start-first', { replicas: 1, update: START_FIRST }, {}, 1],
  ])('pauses each update %s', async (_name, service, setup, least) => {
    const { bed, serving } = await withExitingRelease({ ...three, ...service }, { nodes: 3, ...setup });
    expect(bed.status('web').condition).toBe('paused');
    bed.define('web', { image: 'v3' });
    expect((await bed.run(60)).status('web').condition).toBe('paused');
    expect(serving.least).toBe(least);
  });

  it('is rolled back', async () => {
    const { bed, serving } = await withExitingRelease({ ...three, update: { failureAction: 'rollback' } });
    expect([bed.status('web').condition, serving.least]).toEqual(['rolled-back', 2]);
    expect(bed.running('web')).toEqual(['v1', 'v1', 'v1']);
  });

  it('leaves the service failing if the update must continue', async () => {
    const { bed } = await withExitingRelease({ ...three, update: { failureAction: 'continue' } });
    expect(bed.status('web')).toMatchObject({ condition: 'failing', summary: expect.stringContaining('too early') });
  });

  it('stops a drain', async () => {
    const bed = await tick(await withWeb(three, { nodes: 1 }), 60, 60);
    bed.register('n2');
    cannotStart(bed, ({ nodeId }) => nodeId === 'n2', 'complete');
    bed.changeNode('n1', { drain: true });
    expect((await bed.run(60)).running('web')).toHaveLength(2);
  });

  it.each([
    [7, 5, 'paused'],
    [20, 30, 'paused'],
    [20, 5, 'complete'],
  ])('after %i s, with a monitor period of %i s, leaves the service %s', async (seconds, monitorSeconds, outcome) => {
    const bed = await tick(await withWeb({ ...three, update: { monitorSeconds } }), 60, 60);
    crashAfter(bed, seconds, (task) => bed.imageOf(task) === 'v2', 'complete');
    bed.define('web', { image: 'v2' });
    expect((await tick(bed, 60)).status('web').condition).toBe(outcome);
  });

  it('is a success if the earlier release had ended too', async () => {
    const bed = new Bed({});
    cannotStart(bed, () => true, 'complete');
    bed.define('web', three);
    (await bed.run(60)).define('web', { image: 'v2' });
    expect((await bed.run(60)).status('web').condition).toBe('complete');
  });

  it('is a success after a reboot', async () => {
    const bed = await tick(await withWeb(three), 60, 60);
    cannotStart(bed, () => true, 'complete');
    for (const task of bed.live('web')) bed.report(task, 'shutdown');
    expect((await bed.run(60)).status('web').condition).toBe('complete');
  });
});

it('a migration that replaces one that hangs may end at once', async () => {
  const { bed } = await withExitingRelease({ restart: { condition: 'none' } });
  expect(bed.status('web').condition).toBe('complete');
});

it.each([
  ['has only just started', 1],
  ['keeps crashing', 45],
])('a command that replaces one that %s may end at once', async (_name, seconds) => {
  const bed = await withWeb({ restart: { condition: 'on-failure' } });
  crashAfter(bed, 30, () => true);
  expect((await tick(bed, seconds)).running('web')).toEqual(['v1']);
  cannotStart(bed, () => true, 'complete');
  bed.define('web', { image: 'v2' });
  expect((await bed.run(60)).status('web').condition).toBe('complete');
});
