import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { serviceOfQueue } from '../../bench/job-queue.ts';
import { connect } from '../../lib/client/index.ts';
import { startEngine } from '../../local/engine.ts';
import { userEnv } from './packed.ts';

/** Commands that take their usual arguments after these words. */
export interface QueuePrograms {
  readonly cwd: string;
  readonly queue: readonly string[];
  /** An agent with room for two to four jobs. */
  agent(pool: string, node: string, stateDir: string): readonly string[];
}

const POOL = 'ci';
const JOBS = 16;
/** Tasks are deleted twice this long after their results. */
const PLAN_SECONDS = 4;

/**
 * Three copies of a job queue race for the jobs of one directory on two agents. One copy is killed, and started again. Every
 * fourth job fails at first. What has run is judged by the lines that the jobs have written.
 */
export async function expectEachJobOnce({ cwd, queue, agent }: QueuePrograms): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'berth-jobs-'));
  const engine = await startEngine({ maxConcurrency: 1 });
  const berth = connect({ env: engine.env });
  const children: { readonly child: ChildProcess; readonly exited: Promise<unknown> }[] = [];
  onTestFinished(async () => {
    for (const { child } of children) child.kill();
    await Promise.all(children.map(({ exited }) => exited));
    berth.close();
    await engine.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const start = ([program = '', ...words]: readonly string[]): ChildProcess => {
    const env = userEnv({ ...engine.env, TMPDIR: directory });
    const child = spawn(program, words, { cwd, env, stdio: ['ignore', 'ignore', 'inherit'] });
    children.push({ child, exited: once(child, 'exit') });
    return child;
  };

  // With this threshold, the first rejection that counts makes its node ineligible.
  await berth.registerPool({ pool: POOL, shards: 1, settings: { tracker: { threshold: 1 } } });
  for (const node of ['n1', 'n2']) start(agent(POOL, node, join(directory, node)));
  const startQueue = (): ChildProcess => start([...queue, POOL, directory, `${PLAN_SECONDS}`]);
  const log = join(directory, 'log');
  const lines = (): string[] => (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : []);
  const jobs = Array.from({ length: JOBS }, (_, job) => job);
  const failsAtFirst = (job: number): boolean => job % 4 === 0;
  mkdirSync(join(directory, 'waiting'));
  for (const job of jobs) {
    const failure = `grep -qsx '${job} failed' '${log}' || { echo ${job} failed >> '${log}'; exit 7; }; `;
    writeFileSync(
      join(directory, 'waiting', `${job}`),
      `${failsAtFirst(job) ? failure : ''}echo ${job} ok >> '${log}'`,
    );
  }
  const [killed] = [startQueue(), startQueue(), startQueue()];
  await expect.poll(() => lines().length).toBeGreaterThan(0);
  killed.kill('SIGKILL');
  startQueue();

  await expect.poll(() => readdirSync(join(directory, 'waiting'))).toEqual([]);
  await expect.poll(async () => (await berth.tasksByService(POOL, serviceOfQueue(directory))).tasks).toEqual([]);
  const expected = jobs.flatMap((job) => (failsAtFirst(job) ? [`${job} failed`, `${job} ok`] : [`${job} ok`]));
  expect(lines().sort()).toEqual(expected.sort());
  expect(readdirSync(join(directory, 'done'))).toHaveLength(JOBS);
  const failure: unknown = JSON.parse(readFileSync(join(directory, 'results/job-0-try-1'), 'utf8'));
  expect(failure).toMatchObject({ state: 'failed', exitCode: 7 });
  expect((await berth.snapshot(POOL)).nodes.map(({ eligibility }) => eligibility)).toEqual(['eligible', 'eligible']);
  expect(children.map(({ child }) => child.exitCode)).toEqual(children.map(() => null));
}
