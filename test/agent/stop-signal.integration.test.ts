import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, type TestContext } from 'vitest';
import type { Launch } from '../../lib/agent/drivers/driver.ts';
import { processDriver } from '../../lib/agent/drivers/process.ts';
import type { AgentOptions } from '../../lib/agent/options.ts';
import { processId } from '../../lib/agent/pids.ts';
import { readText, taskDir } from '../../lib/agent/state.ts';
import { needsLinux } from '../support/needs-linux.ts';

const waitFor = (file: string) => `while [ -e job -a ! -e ${file} ]; do sleep 0.05; done`;

const SCRIPTS = {
  job: `trap 'echo signal >>notes' TERM INT; echo $$ >pid; ${waitFor('finish')}; echo finished >>notes`,
  // With -m, bash gives a command its own process group.
  worker: `trap 'echo stopping >>notes' TERM; set -m; "$@" & set +m; ${waitFor('quit')}`,
  'parent.cjs': `require('child_process').spawn(process.argv[2], process.argv.slice(3), { stdio: 'inherit' })`,
  // Like Celery, it keeps its job in its own process group.
  'pool.cjs': `process.on('SIGTERM', () => require('fs').appendFileSync('notes', 'stopping\\n')); require('./parent.cjs')`,
  // Like Celery, it acknowledges a job whose process it sees end.
  'consumer.py': `import signal, subprocess
signal.signal(signal.SIGTERM, lambda *_: print('stopping', file=open('notes', 'a')))
subprocess.call(['sh', 'job'])
print('acknowledged', file=open('notes', 'a'))`,
  // Like Celery, it runs its job in a fork of itself.
  'celery.py': `import os, signal, subprocess
signal.signal(signal.SIGTERM, lambda *_: None)
if os.fork() == 0: os._exit(subprocess.call(['sh', 'job']))
os.wait()`,
  // A launcher that passes the signal on, as make does.
  make: `process.title = 'make'
const child = require('child_process').spawn(process.argv[2], process.argv.slice(3))
process.on('SIGTERM', () => child.kill())`,
  entrypoint: '#!/bin/sh\ntrap : TERM; sh job; true',
};
const OWN_GROUP = `python3 -c 'import os; os.setpgrp(); os.execlp("sh", "sh", "job")'`;

/** Starts `line`, and stops it once the job runs. Each call has a new driver, as after a restart of the agent. */
async function stopped(line: string, test: TestContext, signal = 'SIGTERM') {
  needsLinux(test, 'the processes of a session');
  const dir = mkdtempSync(join(tmpdir(), 'berth-stop-'));
  for (const [name, text] of Object.entries(SCRIPTS)) writeFileSync(join(dir, name), text, { mode: 0o700 });
  const lines: string[] = [];
  const log = (line: string) => void lines.push(line);
  const options = {
    stateDir: dir,
    address: '127.0.0.1',
    allowProcesses: true,
    signal: test.signal,
    log,
  } as AgentOptions;
  const driver = () => processDriver(options, () => undefined);
  const look = async () => (await driver().look(['a'])).get('a')?.is;
  const kill = () => driver().signal('a', 'SIGKILL');
  test.onTestFinished(async () => {
    await kill();
    rmSync(dir, { recursive: true, maxRetries: 5 });
  });
  const environment = { PATH: process.env.PATH };
  const template = { command: ['sh', '-c', line], workingDir: dir, environment, secrets: [], configs: [] };
  mkdirSync(taskDir(dir, 'a'), { recursive: true });
  await driver().start({ name: 'a', task: { devices: [] }, template } as unknown as Launch);
  const pid = () => Number(readText(join(dir, 'pid')));
  await expect.poll(pid).toBeGreaterThan(0);
  await driver().signal('a', signal);
  async function notes() {
    await look();
    return readText(join(dir, 'notes'))?.trim().split('\n') ?? [];
  }
  /** Acts as if the task's grace period had ended. Returns the milliseconds that its children have left. */
  const extend = (stopGraceSeconds = 600) =>
    driver().extendStop?.({ name: 'a', task: {}, template: { stopGraceSeconds } } as Launch);
  return { pid, extend, lines, look, kill, notes, create: (file: string) => writeFileSync(join(dir, file), '') };
}

it.for([
  'exec node pool.cjs sh job',
  'node pool.cjs sh job; true',
  'exec bash worker sh job',
  'bash worker sh job; true',
  `bash worker sh -c 'timeout 600 sh job; true'`,
])('a worker that handles the stop signal can let its job finish: %s', async (line, test) => {
  const task = await stopped(line, test);
  await expect.poll(task.notes).toContain('stopping');
  task.create('finish');
  await expect.poll(task.notes).toContain('finished');
  expect(await task.notes()).toEqual(['stopping', 'finished']);
});

it.for([
  'trap : TERM; timeout 600 sh job; true',
  `trap : TERM; timeout 600 sh -c 'trap : TERM; timeout 600 sh job; true'; true`,
  `exec node parent.cjs ${OWN_GROUP}`,
  'exec node parent.cjs sh job',
  'exec ./entrypoint',
  `exec ${OWN_GROUP}`,
])('a job that no worker stops gets the signal and its grace period: %s', async (line, test) => {
  const task = await stopped(line, test);
  await expect.poll(task.notes).toContain('signal');
  task.create('finish');
  await expect.poll(task.look).toBe('exited');
  expect(await task.notes()).toContain('finished');
});

it('a job gets the stop signal once when its worker ends without it', async (test) => {
  const task = await stopped('exec bash worker sh job', test);
  await expect.poll(task.notes).toContain('stopping');
  task.create('quit');
  await expect.poll(task.notes).toContain('signal');
  await task.look();
  task.create('finish');
  await expect.poll(task.look).toBe('exited');
  expect(await task.notes()).toEqual(['stopping', 'signal', 'finished']);
});

it('a program gets SIGINT although its launcher only waits for it', async (test) => {
  const task = await stopped(`exec python3 -c 'import os; os.system("exec sh job")'`, test, 'SIGINT');
  await expect.poll(task.notes).toContain('signal');
});

it('the final kill reaches the job of a worker', async (test) => {
  const task = await stopped('exec bash worker sh job', test);
  expect(processId(task.pid())).toBeDefined();
  await task.kill();
  await expect.poll(() => processId(task.pid())).toBeUndefined();
});

it.for(['exec node pool.cjs sh job', 'exec node make ./entrypoint'])(
  'a child that outlasts the grace period gets the signal once, and the stop ends with that child: %s',
  async (line, test) => {
    const task = await stopped(line, test);
    expect(task.extend()).toBeGreaterThan(0);
    await expect.poll(task.notes).toContain('signal');
    expect(task.extend()).toBeGreaterThan(0);
    task.create('finish');
    await expect.poll(() => task.extend()).toBe(0);
    expect((await task.notes()).filter((note) => note !== 'stopping')).toEqual(['signal', 'finished']);
    expect(task.lines).toEqual([expect.stringContaining('timeout 0 COMMAND')]);
  },
);

it.for(['exec', 'exec node make', 'exec node parent.cjs'])(
  'a worker cannot acknowledge a job that ends after the grace period: %s',
  async (launcher, test) => {
    const task = await stopped(`${launcher} python3 consumer.py`, test);
    await expect.poll(task.notes).toContain('stopping');
    expect(task.extend(0)).toBe(0);
    await expect.poll(task.notes).toContain('signal');
    task.create('finish');
    await expect.poll(() => processId(task.pid())).toBeUndefined();
    // The job stays a zombie for as long as its parent has not seen it end.
    expect(readText(`/proc/${task.pid()}/stat`)).toContain(') Z ');
    await task.kill();
    await expect.poll(task.look).not.toBe('running');
    expect(await task.notes()).toEqual(['stopping', 'signal', 'finished']);
  },
);

it.for(['-m', '-u -W ignore -m'])('python %s celery is suspended behind an unknown launcher', async (flags, test) => {
  const task = await stopped(`exec node pool.cjs python3 ${flags} celery`, test);
  const statOf = (pid: unknown) => readText(`/proc/${pid}/stat`)?.split(' ') ?? [];
  const parentOf = (pid: unknown) => statOf(pid)[3];
  task.extend();
  await expect.poll(task.notes).toContain('signal');
  await expect.poll(() => statOf(parentOf(parentOf(task.pid())))[2]).toBe('T');
});

it('a job whose worker ends late keeps its own grace period, and gets no second signal', async (test) => {
  const task = await stopped('exec bash worker sh job', test);
  task.create('quit');
  await expect.poll(task.notes).toContain('signal');
  expect(task.extend()).toBeGreaterThan(0);
  task.create('finish');
  await expect.poll(() => task.extend()).toBe(0);
  expect(await task.notes()).toEqual(['stopping', 'signal', 'finished']);
});

it('a task whose processes all got the signal at once has no second grace period', async (test) => {
  const task = await stopped('exec ./entrypoint', test);
  expect(task.extend()).toBe(0);
});
