import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { berthCommand } from '../../../test/support/command.ts';
import type { TaskRecord } from '../../agent/record.ts';
import { claimForNode, saveRecord, taskDir } from '../../agent/state.ts';
import { endText, startText } from './agent-run.ts';

const root = mkdtempSync(join(tmpdir(), 'berth-logs-'));
afterAll(() => rmSync(root, { recursive: true }));

const end = { state: 'failed', message: 'exit status 1' };
for (const [at, [nodeId, serviceId, slot, ended]] of (
  [
    ['n2', 'web', 10, true],
    ['n2', 'web', 2, true],
    ['n1', 'web', 2, false],
    ['n1', 'web2', 1, true],
  ] as const
).entries()) {
  const [dir, name] = [join(root, nodeId), `t${at}`];
  const task = { taskId: name, pool: 'p', serviceId, slot, nodeId, createdAt: at };
  const record = { name, task, wanted: 'run', seenAt: at, startedAt: at, handle: 'pid 1', ...(ended ? { end } : {}) };
  claimForNode(dir, { pool: 'p', node: nodeId });
  saveRecord(dir, record as unknown as TaskRecord);
  writeFileSync(join(taskDir(dir, name), 'log'), `of ${name}\n`);
}
writeFileSync(join(root, 'notes'), '');

const logs = (name: string, dir = root) => berthCommand({}, ['agent', 'logs', name, '--state-dir', dir]);

it('shows every slot of a service, from a directory of state directories', async () => {
  expect((await logs('web')).out).toBe(`== web#2 on n2, task t1: failed, exit status 1
of t1
== web#2 on n1, task t2: running, pid 1
of t2
== web#10 on n2, task t0: failed, exit status 1
of t0
`);
  expect((await logs('web#2', join(root, 'n1'))).out).toBe('== web#2 on n1, task t2: running, pid 1\nof t2\n');
});

it('shows one task by its id', async () => {
  expect((await logs('t2')).out).toBe('== web#2 on n1, task t2: running, pid 1\nof t2\n');
});

it.each([
  ['', 'it has web#10, web#2, web2#1'],
  ['missing', "run this on the task's node"],
  ['notes', "run this on the task's node"],
])('says what to do if the directory %j has no such task', async (dir, advice) => {
  expect(await logs('wbe', join(root, dir))).toMatchObject({ status: 1, err: expect.stringContaining(advice) });
});

it('says why a node runs nothing, and what an agent leaves running', () => {
  const node = { pool: 'p', node: 'n1', stateDir: '/s' };
  expect(startText(node, [])).toMatch(/runs no tasks: .*--runtime.*--allow-processes/);
  expect(startText(node, ['process'])).toBe('node n1 of pool p runs process tasks; its state is in /s');
  expect(endText(join(root, 'n1'))).toMatch(/left 1 task running.*--end-tasks/);
  expect(endText(join(root, 'n2'))).toBe('the agent has stopped, and no tasks are running');
});
