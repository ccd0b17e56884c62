import { describe, expect, it } from 'vitest';
import { cannotStart, extremes, START_FIRST, VOLUME } from '../scheduler/services.ts';
import type { ServiceSetup } from '../scheduler/world.ts';
import { GroupsBed, Killed } from './bed.ts';

async function running(service: ServiceSetup): Promise<[GroupsBed, string]> {
  const bed = new GroupsBed();
  bed.define('app', { cpu: 1, ...service });
  await bed.elapse(20, 60);
  return [bed, bed.where('app')[0] as string];
}

async function degradedAfter(bed: GroupsBed, minutes: number): Promise<string[]> {
  (await bed.elapse(minutes, 60)).degraded.clear();
  return [...(await bed.elapse(1, 60)).degraded];
}

describe('a machine without a volume', () => {
  it.each(['stop', 'hang', 'terminate'] as const)('is replaced once after %s', async (fault) => {
    const [bed, node] = await running({});
    bed[fault](node);
    await bed.elapse(10, 30);
    expect([bed.aws.find(node), bed.machines.size, bed.serving('app').length]).toEqual([undefined, 2, 1]);
  });

  it.each(['interruptSpot', 'scheduleMaintenance'] as const)(
    'is replaced in time after the notice %s',
    async (notice) => {
      const [bed, node] = await running({ update: START_FIRST });
      const serving = extremes(bed, () => bed.serving('app').length);
      bed[notice](node);
      await (await bed.elapse(3)).elapse(20, 60);
      expect([serving.least, bed.aws.find(node), bed.machines.size]).toEqual([1, undefined, 2]);
    },
  );
});

it('is not terminated while it runs tasks if it was stopped and started while the group was paused', async () => {
  const [bed, node] = await running({});
  await bed.patch({ paused: true });
  bed.stop(node);
  (await bed.elapse(1)).start(node);
  await bed.patch({ paused: null });
  expect((await bed.elapse(2)).alive()).toContain(node);
});

it('is removed if it was stopped, even if it is started again before it could be terminated', async () => {
  const [bed, node] = await running({});
  bed.beforeRequest = (name) => name.startsWith('Terminate') && Promise.reject(new Killed());
  bed.stop(node);
  (await bed.elapse(1)).start(node);
  bed.beforeRequest = () => undefined;
  expect((await bed.elapse(10, 60)).aws.find(node)).toBeUndefined();
});

it('is reported if its tasks cannot leave before its maintenance', async () => {
  const [bed, node] = await running({});
  cannotStart(bed, ({ nodeId }) => nodeId !== node);
  bed.scheduleMaintenance(node);
  expect([await degradedAfter(bed, 20), bed.serving('app')]).toMatchObject([['DrainBlocked'], [{ nodeId: node }]]);
});

it('with a full disk causes a launch for a replica that a paused update has left on it, if that release runs elsewhere', async () => {
  const bed = new GroupsBed();
  let isOutage = true;
  let full: string[] = [];
  cannotStart(bed, ({ nodeId }) => full.includes(nodeId));
  cannotStart(bed, () => isOutage, 'failed');
  bed.define('b', { replicas: 2, cpu: 4 });
  bed.define('db', { cpu: 4, mounts: VOLUME });
  (await bed.elapse(10, 60)).define('a', { replicas: 4, cpu: 3, update: { ...START_FIRST, parallelism: 2 } });
  full = (await bed.elapse(4, 60)).alive().slice(0, 2);
  (await bed.elapse(40, 60)).define('a', { cpu: 1, update: { order: 'stop-first', parallelism: 2 } });
  await bed.elapse(6, 60);
  isOutage = false;
  await bed.elapse(60, 120);
  expect([bed.status('a').condition, bed.serving('a').length]).toEqual(['paused', 4]);
});

describe('a machine with a volume', () => {
  it.each(['stop', 'hang'] as const)('survives a %s, while its other tasks get another machine', async (fault) => {
    const [bed, node] = await running({ mounts: VOLUME });
    bed.define('web', { cpu: 1 });
    (await bed.run())[fault](node);
    expect([await degradedAfter(bed, 30), bed.serving('web').length]).toEqual([['NodesNotReady'], 1]);
    bed.start(node);
    expect([await degradedAfter(bed, 2), bed.serving('app')]).toMatchObject([[], [{ nodeId: node }]]);
  });

  it('is reported from a maintenance notice until it has been restarted', async () => {
    const [bed, node] = await running({ mounts: VOLUME });
    bed.scheduleMaintenance(node);
    expect(await degradedAfter(bed, 20)).toEqual(['VolumeAtRisk']);
    bed.stop(node);
    (await bed.elapse(1)).start(node);
    expect([await degradedAfter(bed, 20), bed.alive(), bed.serving('app').length]).toEqual([[], [node], 1]);
  });

  it('is reported from its termination until the volume is forgotten', async () => {
    const [bed, node] = await running({ mounts: VOLUME });
    bed.terminate(node);
    expect([await degradedAfter(bed, 90), bed.machines.size]).toEqual([['VolumeLost'], 1]);
    bed.forgetCopy('data', node);
    expect([await degradedAfter(bed, 4), bed.serving('app').length, bed.marks.size]).toEqual([[], 1, 0]);
  });
});
