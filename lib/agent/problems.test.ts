import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { needsLinux } from '../../test/support/needs-linux.ts';
import { templateSchema } from '../model/template.ts';
import { Bell } from './bell.ts';
import { containerDriver } from './drivers/container.ts';
import type { Drivers, Launch } from './drivers/driver.ts';
import { logFilesOf, processDriver } from './drivers/process.ts';
import { containerMountsOf, removeSecrets } from './drivers/task-files.ts';
import { AGENT, type AgentOptions } from './options.ts';
import { Problems } from './problems.ts';
import type { TaskRecord } from './record.ts';
import { runAgent } from './run-agent.ts';
import { saveRecord } from './state.ts';
import { Supervisor } from './supervisor.ts';

/** These tests check that the agent logs the cause of each error that it works around, and does so only once. */

function newNode(docker = '') {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => removeSecrets(stateDir, 'a').then(() => rmSync(stateDir, { recursive: true })));
  const [lines, runtime] = [[] as string[], join(stateDir, 'docker')];
  writeFileSync(runtime, `#!/bin/sh\n${docker}\n`, { mode: 0o700 });
  const log = (line: string): void => void lines.push(line);
  const options = { stateDir, pool: 'p', node: 'n', log, runtime } as AgentOptions;
  const mountsOf = (template: object, more: Partial<AgentOptions>) =>
    containerMountsOf({ name: 'a', template: templateSchema.parse(template) } as Launch, { ...options, ...more });
  return { stateDir, lines, runtime, options, mountsOf, problems: new Problems(log) };
}

it('says why Docker does not answer, also if it never has', async () => {
  const { options, lines } = newNode('echo permission denied >&2; exit 1');
  const ended = new AbortController();
  const end = async () => Promise.reject(ended.abort());
  await runAgent({ ...options, signal: ended.signal, berth: { pool: end, report: end, tasksOf: end, template: end } });
  expect(lines).toEqual([expect.stringMatching(/Docker.*permission denied/)]);
});

it("the agent logs why it cannot use Docker's Engine API", async () => {
  const node = newNode('[ "$1" != system ] || { echo unknown command >&2; exit 1; }');
  const driver = containerDriver({ ...node, records: () => [], onChange: () => undefined });
  await driver.probe().then(driver.probe).finally(driver.close);
  expect(node.lines).toEqual([expect.stringMatching(/Engine API.*unknown command/)]);
});

it('says why a log was not rotated', async () => {
  const { stateDir, options, problems, lines } = newNode();
  for (const name of ['a', 'b']) {
    const [older, current] = logFilesOf(stateDir, name);
    mkdirSync(older, { recursive: true });
    writeFileSync(current, '');
    truncateSync(current, AGENT.logBytes);
  }
  await processDriver(options, () => undefined, problems).look(['a', 'b']);
  expect(lines).toEqual([expect.stringContaining('EISDIR')]);
});

it.each([
  ['a log was not saved', 'round', /save the log.*EISDIR/],
  ['a container was left behind', 'endAll', /remove a: it is busy/],
] as const)('the agent logs why %s', async (_what, call, line) => {
  const node = newNode();
  const record = {
    name: 'a',
    wanted: 'gone',
    seenAt: 0,
    task: {},
    end: { state: 'failed' },
    template: templateSchema.parse({}),
  };
  saveRecord(node.stateDir, record as TaskRecord);
  mkdirSync(logFilesOf(node.stateDir, 'a')[1]);
  const container = { logOf: async () => Buffer.from('x'), remove: () => Promise.reject(new Error('it is busy')) };
  const supervisor = new Supervisor({
    ...node,
    drivers: { container } as unknown as Drivers,
    bell: new Bell(),
    onNews: () => undefined,
  });
  await supervisor[call]();
  await supervisor.close();
  expect(node.lines[0]).toMatch(line);
});

it('says why a path cannot be mounted, but only within the allowed directories', async () => {
  const { runtime, stateDir, mountsOf } = newNode();
  const mounts = [{ type: 'bind', source: `${runtime}/in`, target: '/in' }];
  await expect(mountsOf({ mounts }, { allowMounts: [stateDir] })).rejects.toThrow('ENOTDIR');
  await expect(mountsOf({ mounts }, {})).rejects.toThrow(/^(?!.*ENOTDIR)/);
});

it("passes AWS secret names to the secret command, and shows only AWS's error code if it fails", async (context) => {
  needsLinux(context, '/dev/shm');
  const { stateDir, mountsOf } = newNode();
  const read = async (name: string, secretCommand = 'printf %s "$1"') => {
    const [file] = await mountsOf({ secrets: [{ name, target: '/key' }] }, { secretsDir: stateDir, secretCommand });
    return readFileSync(file?.source ?? '', 'utf8');
  };
  for (const name of ['rds!db-1', '/prod/db', 'arn:aws:secretsmanager:eu-west-1:123456789012:secret:rds!db-1-AbCdEf']) {
    expect(await read(name)).toBe(name);
  }
  for (const name of ['../key', '--help', 'file://key', 'a b']) await expect(read(name)).rejects.toThrow('not a valid');
  const denied =
    'echo "An error occurred (AccessDeniedException) when calling the GetSecretValue operation: hidden" >&2; false';
  await expect(read('db', denied)).rejects.toThrow(
    /^(?!.*hidden).*AccessDeniedException.*agents\.allowSecret.*secret\.grantRead/,
  );
});
