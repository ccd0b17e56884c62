import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { logFilesOf } from './drivers/process.ts';
import { localLogReader } from './local-log-reader.ts';
import type { TaskRecord } from './record.ts';
import { claimForNode, saveRecord } from './state.ts';

function node(driver: string) {
  const dir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const save = (name: string, more: object = {}): [string, string] => {
    const task = { pool: 'dev', serviceId: 'web', slot: 1, slotKey: 'dev#web#1', taskId: name, createdAt: 0 };
    saveRecord(dir, { name, task, handle: 'h', template: { driver }, ...more } as unknown as TaskRecord);
    return logFilesOf(dir, name);
  };
  const reader = localLogReader(dir, { pool: 'dev', serviceId: 'web', since: 0, tail: 2 });
  const read = async (): Promise<string[]> => (await reader()).map(({ taskId, text }) => `${taskId} ${text}`);
  return { dir, save, read };
}

it("follows the log of a process through a partial line, a rotation, the task's end and the next task", async () => {
  const { save, read } = node('process');
  const [older, log] = save('a');
  appendFileSync(log, '1\n2\n3\nfo');
  expect(await read()).toEqual(['a 2', 'a 3']);
  expect(await read()).toEqual([]);
  appendFileSync(log, 'ur\n5\n');
  writeFileSync(older, readFileSync(log));
  writeFileSync(log, 'longer than what was read\nlast');
  expect(await read()).toEqual(['a four', 'a 5', 'a longer than what was read']);
  save('a', { end: { state: 'failed' } });
  appendFileSync(save('b')[1], '1\n2\n3\n');
  expect(await read()).toEqual(['a last', 'b 1', 'b 2', 'b 3']);
  expect(await read()).toEqual([]);
});

it('follows the log of a container whose lines are identical or arrive out of order', async () => {
  const { dir, save, read } = node('container');
  const [runtime, output] = [join(dir, 'docker'), join(dir, 'output')];
  writeFileSync(runtime, `#!/bin/sh\ncat ${output}\n`, { mode: 0o700 });
  claimForNode(dir, { pool: 'dev', node: 'n1', runtime });
  save('a');
  const print = (nanoseconds: number, text: string): void =>
    appendFileSync(output, `2027-01-01T00:00:00.00000000${nanoseconds}Z ${text}\n`);
  print(2, 'same');
  expect(await read()).toEqual(['a same']);
  print(3, 'same');
  print(1, 'late');
  expect(await read()).toEqual(['a late', 'a same']);
  expect(await read()).toEqual([]);
  print(4, 'first piece, 2027-01-01T00:00:00.000000004Z second piece');
  expect(await read()).toEqual(['a first piece, second piece']);
});
