import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { loadJobQueue, serviceOfQueue } from '../../bench/job-queue.ts';
import type { Berth, PlanInput, Task } from '../../lib/client/index.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';

/** The rounds of the job queue, one at a time. test/package/racing-queues.ts runs it as processes. */

let bed: RunningBerth;
beforeAll(async () => {
  bed = await startRunningBerth();
});
afterAll(() => bed?.stop());

/** The bed's clock runs ahead of the queue's, so a plan must be valid for long. */
const LONG_SECONDS = 86_400;

/** A queue with these commands as the jobs 0, 1 and so on, in a pool whose nodes each have room for `room` jobs. */
async function queueWith(pool: string, commands: readonly string[], { nodes = ['n1'], room = 1 } = {}) {
  const { round, storeIn } = await loadJobQueue();
  const directory = mkdtempSync(join(tmpdir(), 'berth-jobs-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const store = storeIn(directory);
  mkdirSync(join(directory, 'waiting/99'));
  for (const [job, command] of commands.entries()) writeFileSync(join(directory, 'waiting', `${job}`), command);
  await bed.berth.registerPool({ pool, shards: 1 });
  const capacity = { cpu: 500 * room, memory: 256 * room };
  await bed.berth.registerNodes(nodes.map((nodeId) => ({ pool, nodeId, capacity })));
  const tasks = async (): Promise<readonly Task[]> =>
    (await bed.berth.tasksByService(pool, serviceOfQueue(directory))).tasks;
  return {
    tasks,
    round: (planSeconds = LONG_SECONDS, berth: Berth = bed.berth) => round(berth, { pool, store, planSeconds }),
    add: (job: number | string, command: string) => writeFileSync(join(directory, 'waiting', `${job}`), command),
    jobsIn: (folder: string): string[] => readdirSync(join(directory, folder)),
    resultOf: (taskId: string): unknown => JSON.parse(readFileSync(join(directory, 'results', taskId), 'utf8')),
    async endAll(exitCode: number, on?: string): Promise<void> {
      const state = exitCode === 0 ? 'complete' : 'failed';
      for (const { taskId, serviceId, slot, nodeId, released } of await tasks()) {
        if (!released && nodeId === (on ?? nodeId))
          await bed.berth.report(pool, nodeId, [{ kind: 'task', taskId, serviceId, slot, state, exitCode }]);
      }
      await bed.settle();
    },
  };
}

it('has the tasks of finished jobs deleted, but only after their results are recorded and their plans have expired', async () => {
  const queue = await queueWith('finished', ['true', 'true', 'true'], { room: 3 });
  await queue.round();
  await queue.endAll(0);
  await queue.round();
  await queue.round();
  await bed.settle();
  expect(await queue.tasks()).toHaveLength(3);
  expect(queue.jobsIn('done')).toEqual(['0', '1', '2']);
  await sleep(5);
  await queue.round(0);
  await bed.settle();
  expect(await queue.tasks()).toEqual([]);
  expect((await queue.round()).sent).toBe(false);
});

it('waits for room without sending a plan, and gives a job up after three attempts', async () => {
  const queue = await queueWith('retries', ['exit 3', 'true']);
  for (const exitCode of [3, 3, 3, 0]) {
    expect((await queue.round()).sent).toMatchObject({ status: 'applied', committed: { placements: 1 } });
    expect(await queue.round()).toMatchObject({ sent: false, problems: [] });
    await queue.endAll(exitCode);
  }
  await queue.round();
  expect([queue.jobsIn('failed'), queue.jobsIn('done')]).toEqual([['0'], ['1']]);
  expect(queue.resultOf('job-0-try-3')).toEqual({ state: 'failed', exitCode: 3, nodeId: 'n1' });
});

it('runs the job of a lost node on another one', async () => {
  const queue = await queueWith('lost', ['true'], { nodes: ['n1', 'n2'] });
  await queue.round();
  await bed.berth.setNodeStatus('lost', 'n1', 'down');
  await queue.round();
  expect(queue.resultOf('job-0-try-1')).toEqual({ state: 'lost', nodeId: 'n1' });
  expect(await queue.tasks()).toContainEqual(expect.objectContaining({ taskId: 'job-0-try-2', nodeId: 'n2' }));
  expect(await queue.tasks()).toContainEqual(
    expect.objectContaining({ taskId: 'job-0-try-1', desiredState: 'shutdown' }),
  );
});

it('sends plans that expire, and that do not change a task that another queue process placed first', async () => {
  const queue = await queueWith('late', ['true'], { room: 2 });
  const held: PlanInput[] = [];
  const submit = async (plan: PlanInput): Promise<unknown> => held.push(plan);
  await queue.round(LONG_SECONDS, { ...bed.berth, submit } as Berth);
  await queue.round();
  const [late] = held as [PlanInput];
  // A job that is rejected along with that one is not blocked either.
  const placements = (late.placements ?? []).flatMap((one) => [one, { ...one, taskId: 'job-1-try-1', slot: 1 }]);
  expect(await bed.berth.submit({ ...late, placements })).toMatchObject({ rejectedNodes: [{ code: 'task-conflict' }] });
  await bed.settle();
  expect(
    (await bed.berth.status()).problems.filter(({ subject }) => 'pool' in subject && subject.pool === 'late'),
  ).toEqual([]);
  expect(Date.parse(late.notAfter ?? '')).toBeLessThanOrEqual(Date.now() + LONG_SECONDS * 1000);
});

it('fails a job that would make an invalid task, and runs the others', async () => {
  const queue = await queueWith('invalid', ['x'.repeat(3000), 'true'], { room: 2 });
  for (let round = 0; round < 3; round++) await queue.round();
  expect((await queue.round()).problems).toEqual([expect.stringMatching(/^job 0 has failed 3 times.*payload/s)]);
  expect(queue.jobsIn('failed')).toEqual(['0']);
  expect(queue.resultOf('job-0-try-1')).toMatchObject({ state: 'invalid', message: expect.stringMatching(/payload/) });
  expect(await queue.tasks()).toMatchObject([{ taskId: 'job-1-try-1' }]);
});

it("reports a reused job number instead of using the earlier job's result", async () => {
  const queue = await queueWith('reused', ['true']);
  await queue.round();
  await queue.endAll(0);
  await queue.round();
  await sleep(20);
  queue.add(0, 'echo another');
  expect((await queue.round()).problems).toEqual(['job 0 has run before, so give it a new number']);
  expect(queue.jobsIn('waiting')).toContain('0');
});

it('reports a job file whose name is not a number, and runs the others', async () => {
  const queue = await queueWith('misnamed', ['true']);
  for (const name of ['report.sh', '.DS_Store']) queue.add(name, 'true');
  expect((await queue.round()).problems).toEqual(['job report.sh is ignored, so rename it to a number']);
  expect(await queue.tasks()).toMatchObject([{ taskId: 'job-0-try-1' }]);
});

it('says why a job fits nowhere', async () => {
  const queue = await queueWith('small', ['true'], { room: 0.5 });
  expect((await queue.round()).problems).toEqual([expect.stringMatching(/^job 0 waits for room: .*cpu/)]);
});

it('runs its own jobs in a pool that still has the tasks of another directory', async () => {
  const earlier = await queueWith('shared', ['true']);
  await earlier.round();
  await earlier.endAll(0);
  const queue = await queueWith('shared', ['true']);
  expect((await queue.round()).sent).toMatchObject({ committed: { placements: 1 } });
  expect(queue.jobsIn('done')).toEqual([]);
});

it('completes all jobs although one node fails every task', async () => {
  const queue = await queueWith('broken', ['true', 'true', 'true'], { nodes: ['bad', 'good'] });
  for (let turn = 0; turn < 3; turn++) {
    for (const [exitCode, node] of [
      [1, 'bad'],
      [1, 'bad'],
      [1, 'bad'],
      [0, 'good'],
    ] as const) {
      await queue.round();
      await queue.endAll(exitCode, node);
    }
  }
  await queue.round();
  expect(queue.jobsIn('done')).toEqual(['0', '1', '2']);
});
