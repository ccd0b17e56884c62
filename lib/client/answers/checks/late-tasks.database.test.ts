import { afterEach, beforeEach, expect, it } from 'vitest';
import { type RunningBerth, startRunningBerth } from '../../../../test/beds/running-berth.ts';
import type { EpochMs } from '../../../time.ts';

let bed: RunningBerth;
beforeEach(async () => {
  bed = await startRunningBerth();
  await bed.addPool({ pool: 'prod' }, 1, () => 'stays');
});
afterEach(() => bed.stop());

async function apply(release: string, stopGraceSeconds: number): Promise<void> {
  const template = { driver: 'process' as const, command: ['worker', release], stopGraceSeconds };
  await bed.berth.apply('prod', [{ serviceId: 'worker', template }]);
  // The first apply turns heartbeats on, and scripted agents send none.
  await bed.berth.changePool('prod', { heartbeatSeconds: null });
  await bed.pass(2);
}

/** What `status`, `why NODE` and `why TASK` find to be late after so many more minutes. */
async function lateAfter(minutes: number): Promise<unknown[]> {
  bed.now = (bed.now + minutes * 60_000) as EpochMs;
  await bed.berth.report('prod', 'n1');
  await bed.settle();
  const { problems } = await bed.berth.status();
  const { tasks } = await bed.berth.tasksByService('prod', 'worker');
  const outputs = await Promise.all(tasks.map(({ taskId }) => bed.command(`why ${taskId} --pool prod`)));
  return [
    problems.flatMap(({ code }) => (code.startsWith('tasks-') ? code : [])),
    (await bed.berth.explainNode('prod', 'n1')).well,
    outputs.flatMap(({ out }) => /should have (\w+) by now/.exec(out)?.[1] ?? []),
  ];
}

const NOTHING = [[], true, []];
const NOT_STOPPED = [['tasks-not-stopped'], false, ['stopped']];

it('blames no node while an old task is within its grace period, however long that is', async () => {
  await apply('v1', 3_600);
  await apply('v2', 3_600);
  expect(await lateAfter(2)).toEqual(NOTHING);
  expect(await lateAfter(120)).toEqual(NOTHING);
  expect(await lateAfter(5)).toEqual(NOT_STOPPED);
});

it('names a task that outlives a short grace period within minutes, and not the one that waits for it', async () => {
  await apply('v1', 10);
  await apply('v2', 10);
  expect(await lateAfter(7)).toEqual(NOT_STOPPED);
});

it('says that a removed service is still stopping', async () => {
  await apply('v1', 3_600);
  await bed.berth.removeService('prod', 'worker');
  await bed.pass(2);
  for (const line of ['why worker --pool prod', 'service show worker --pool prod'])
    expect((await bed.command(line)).out).toContain('It was removed, and its tasks are still stopping.');
});
