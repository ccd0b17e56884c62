import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PITCH } from '../lib/installation/pitch.ts';
import { makeOwnTmp } from '../test/support/own-tmp.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'berth-demo-test-'));
  // The demo's directory for temporary files.
  makeOwnTmp(join(folder, 'tmp'));
});
afterEach(() => rm(folder, { recursive: true }));

interface Started {
  readonly child: ChildProcess;
  readonly ended: Promise<{ status: number | null; stdout: string; stderr: string }>;
  stdout(): string;
}

/** Without options it runs `npm run demo`. Otherwise it runs `berth demo`, the same program, whose bundle loads sooner. */
function start(...argv: readonly string[]): Started {
  const program = argv.length === 0 ? ['--import', 'tsx', 'demo/main.ts'] : ['bin/berth.mjs', 'demo'];
  const child = spawn(process.execPath, [...program, ...argv], {
    cwd: join(import.meta.dirname, '..'),
    env: { PATH: process.env.PATH, HOME: process.env.HOME, TMPDIR: join(folder, 'tmp') },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (chunk) => {
    stdout += chunk;
  });
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  const ended = once(child, 'close').then(([status]) => ({ status: status as number | null, stdout, stderr }));
  return { child, ended, stdout: () => stdout };
}

/** Temporary files of the demo that it has not deleted. Those of the TypeScript loader do not count. */
async function leftBehind(): Promise<string[]> {
  return (await readdir(join(folder, 'tmp'))).filter(
    (name) => !name.startsWith('tsx-') && name !== 'node-compile-cache',
  );
}

async function trace(nodes: string, tasks: string): Promise<[string, string, string, string]> {
  const [nodesFile, tasksFile] = [join(folder, 'nodes.csv'), join(folder, 'tasks.csv')];
  await writeFile(nodesFile, `sn,cpu_milli,memory_mib,gpu,model\n${nodes}`);
  await writeFile(
    tasksFile,
    `name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,pod_phase,creation_time,deletion_time,scheduled_time\n${tasks}`,
  );
  return ['--nodes', nodesFile, '--tasks', tasksFile];
}

test('without options, says what each job has done, and ends with the next command', async () => {
  const { status, stdout, stderr } = await start().ended;
  expect(status, stdout + stderr).toBe(0);
  const expected = [
    PITCH,
    "1. The node scaler lets an office's nodes sleep at night, and waits for a late Job",
    '   > 19:00  Berth begins to drain 3 nodes.',
    '   > 19:10  The Job finishes.',
    '   > 07:50  Berth orders 3 machines.',
    '2. The node scaler also waits for running games',
    '   > 18:11  Berth removes 2 nodes. It keeps 1, with 1 game still running.',
    '3. The plan applier never gives a node more than it can hold',
    '   > 60 tasks ran at once, and the fullest node had 4 of its 4 CPUs in use.',
    '4. The plan applier takes a node out of use when plans for it keep being rejected',
    '   > After 40 rejected plans, bad-node is ineligible for new tasks.',
    '5. The task reaper deletes old tasks, so that their history stays within a limit',
    '   > Old tasks stored after each crash: 1, 2, 3, 3, 3, 3, 3, 3.',
  ];
  expect(stdout.split('\n').filter((line) => expected.includes(line))).toEqual(expected);
  expect(stdout).toMatch(/ npm run berth -- up --write-env berth.env --kubeconfig kubeconfig.yaml --no-agones\n$/);
  expect(await leftBehind()).toEqual([]);
});

test('replays a trace with shared and whole GPUs, tasks that wait, one that never fits, and a bad node', async () => {
  const files = await trace(
    'n1,8000,8000,0,\nn2,4000,4000,2,T4\n',
    [
      'cpu,6000,100,0,0,,LS,Running,0,100,0',
      'waits,6000,100,0,0,,LS,Succeeded,10,50,10',
      'share-a,100,100,1,600,T4,BE,Failed,0,30,0',
      'share-b,1000,100,1,600,,BE,Running,1,30,1',
      'whole,100,100,2,1000,T4|V100,LS,Running,2,90,2',
      'never,100,100,1,500,H100,LS,Pending,5,9,',
    ].join('\n'),
  );
  const [json, report] = [join(folder, 'summary.json'), join(folder, 'report.html')];
  const { status, stdout, stderr } = await start(...files, '--bad-nodes', '1', '--json', json, '--report', report)
    .ended;
  expect({ status, stderr: status === 0 ? '' : stderr }).toEqual({ status: 0, stderr: '' });
  expect(stdout).toContain('replaying 9 tasks with 4 workers');
  const summary = JSON.parse(await readFile(json, 'utf8'));
  expect(summary).toMatchObject({
    kind: 'DemoSummary',
    workload: { nodes: 4, tasks: 10, source: 'nodes.csv, tasks.csv, and 1 bad node' },
    tasks: { placed: 9, ended: { complete: 8, failed: 1 }, neverPlaceable: [{ tasks: 1, example: 'never' }] },
    uncontended: { withinBounds: true, transactionsPerPlan: 1 / 9 },
    exitStatus: 0,
  });
  expect(summary.tasks.waited).toBeGreaterThanOrEqual(2);
  expect(
    summary.invariants.map((it: { broken: number; checked: number }) => it.broken === 0 && it.checked > 0),
  ).toEqual(Array(4).fill(true));
  expect(stdout).toMatch(/ {2}placed +9 {2}/);
  expect(await readFile(report, 'utf8')).toContain('10 tasks on 4 nodes');
  expect(stdout.endsWith(`\nsummary written to ${json}\nreport written to ${report}\n`)).toBe(true);

  const { badNodes, rejections } = summary;
  const [bad] = badNodes.nodes;
  expect(bad).toMatchObject({
    nodeId: 'bad-node-1',
    rejections: 40,
    evaluations: { rejected: 4, placedAfterMark: 4 },
    eligibility: 'ineligible',
    event: 'made ineligible: rejected 40 times in 120 seconds',
  });
  expect(bad.marked.planId).toMatch(/^demo-worker-\d-\d+$/);
  expect(rejections['max-tasks']).toBe(40);
  expect(badNodes.withoutTracker).toEqual({
    evaluations: 4,
    plans: 80,
    rejections: 80,
    placed: 0,
    eligibility: 'eligible',
  });
  expect(stdout).toContain('1 of them bad: here 40 rejections in 120 s make a node ineligible, usually 100 in 300 s');
  expect(await leftBehind()).toEqual([]);
});

test('Ctrl-C during a replay stops the engine, deletes temporary files, and exits with 130', async () => {
  const { child, ended, stdout } = start('--replay');
  await expect.poll(stdout).toContain('replaying 1,993 tasks');
  child.kill('SIGINT');
  child.kill('SIGINT');
  const { status, stderr } = await ended;
  expect(status).toBe(130);
  expect(stderr).toContain('stopped by SIGINT');
  expect(stderr).not.toMatch(/\n +at /);
  expect(await leftBehind()).toEqual([]);
});

test('Ctrl-C during the demo of the node scaler does the same', async () => {
  const { child, ended, stdout } = start('--scaler');
  await expect.poll(stdout).toContain('16:00: target 3; 3 active');
  child.kill('SIGINT');
  const { status, stderr } = await ended;
  expect({ status, last: stderr.trimEnd().split('\n').at(-1) }).toEqual({ status: 130, last: 'stopped by SIGINT' });
  expect(await leftBehind()).toEqual([]);
});

test('--scaler does not replace the kubeconfig of a real cluster', async () => {
  const [file, text] = [join(folder, 'config'), 'clusters: [{name: prod, cluster: {server: https://example.com}}]\n'];
  await writeFile(file, text);
  const { status, stderr } = await start('--scaler', '--quiet', '--kubeconfig', file).ended;
  expect(stderr).toMatch(/^--kubeconfig: .* exists and is not the kubeconfig of a simulated cluster; .*\n$/);
  expect([status, await readFile(file, 'utf8'), await leftBehind()]).toEqual([2, text, []]);
});

describe('exits with 2 and without a stack trace before anything starts, given', () => {
  test.each([
    [
      'a missing file',
      () => ['--nodes', join(folder, 'none.csv'), '--tasks', join(folder, 'none.csv')],
      /none\.csv: there is no such file\n/,
    ],
    ['an unknown option', () => ['--fast'], /^unknown option '--fast'/],
    ['a file that cannot be written', () => ['--json', folder], /: a file is expected, but this is a directory\n$/],
  ])('%s', async (_, argv, message) => {
    const { status, stdout, stderr } = await start(...argv()).ended;
    expect(stderr).toMatch(message);
    expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
    expect(stderr).not.toMatch(/\n +at /);
  });

  test('an unreadable number and a deletion before the creation, and reports both', async () => {
    const files = await trace('n1,many,1,0,\n', 't,1,1,0,0,,,,5,4,\n');
    const { status, stderr } = await start(...files).ended;
    expect(status).toBe(2);
    expect(stderr).toMatch(
      /nodes\.csv, line 2, column cpu_milli: expected a whole number from 0 to \d+, found "many"\n/,
    );
    expect(stderr).toMatch(
      /tasks\.csv, line 2, column deletion_time: expected a time not before creation_time, 5, found "4"\n$/,
    );
  });
});
