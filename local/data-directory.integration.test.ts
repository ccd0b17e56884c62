import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import Database from 'libsql';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { checkDataDirectory, openDataDirectory } from './data-directory.ts';

let parentDirectory: string;
let path: string;

beforeEach(() => {
  parentDirectory = mkdtempSync(join(tmpdir(), 'berth-data-'));
  path = join(parentDirectory, 'made', 'data');
});

afterEach(() => rmSync(parentDirectory, { recursive: true }));

/** A process that holds the lock of `path` until it is killed. */
async function otherOwner() {
  const script = join(parentDirectory, 'owner.mts');
  const module = fileURLToPath(new URL('data-directory.ts', import.meta.url));
  writeFileSync(
    script,
    `import { openDataDirectory } from ${JSON.stringify(module)};
     globalThis.held = openDataDirectory(${JSON.stringify(path)});
     console.log('held');
     setInterval(() => {}, 1e6);`,
  );
  const owner = spawn(process.execPath, ['--import', import.meta.resolve('tsx'), script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(owner.stdout, 'data');
  return {
    pid: owner.pid,
    kill: async (signal: NodeJS.Signals) => {
      owner.kill(signal);
      await once(owner, 'exit');
    },
    stop: () => owner.kill('SIGSTOP'),
  };
}

test('creates the data directory, locks it for one engine, and releases it', () => {
  const data = openDataDirectory(path);
  expect(data.databaseFile).toBe(join(path, 'dynamodb.sqlite'));
  expect(() => openDataDirectory(path)).toThrow(
    `${join(path, 'lock')} is held by another engine (process ${process.pid})`,
  );
  data.release();
  openDataDirectory(path).release();
});

test.each(['lock', 'ports.json', 'queues.jsonl', 'streams.json', 'engine.log'])(
  "a directory with the user's own %s is refused",
  (name) => {
    writeFileSync(join(parentDirectory, name), '{"mine": 1}');
    expect(() => checkDataDirectory(parentDirectory)).toThrow(
      `the engine would replace ${name}, which it has not written`,
    );
  },
);

test('a new directory, one with other files, and one that an engine has used are accepted', () => {
  checkDataDirectory(path);
  writeFileSync(join(parentDirectory, 'notes.txt'), 'mine');
  checkDataDirectory(parentDirectory);
  const data = openDataDirectory(path);
  data.release();
  writeFileSync(data.portsFile, '{}');
  checkDataDirectory(path);
  rmSync(join(path, 'lock'));
  writeFileSync(data.databaseFile, '');
  checkDataDirectory(path);
});

test('a data directory is locked until the engine that holds it ends, also by kill -9', async () => {
  const owner = await otherOwner();
  expect(() => openDataDirectory(path)).toThrow(`process ${owner.pid}`);
  await owner.kill('SIGKILL');
  openDataDirectory(path).release();
});

test('a data directory stays locked while the engine that holds it is suspended', async () => {
  const owner = await otherOwner();
  owner.stop();
  expect(() => openDataDirectory(path)).toThrow(`process ${owner.pid}`);
  await owner.kill('SIGKILL');
});

test('an error names a data directory that cannot be created', () => {
  writeFileSync(join(parentDirectory, 'file'), '');
  // Node's recursive mkdir would never return for the one below /proc.
  for (const path of [join(parentDirectory, 'file', 'data'), '/proc/nope', '/proc/nope/data']) {
    expect(() => openDataDirectory(path)).toThrow(`the data directory ${path} cannot be created`);
  }
});

function leaveLock(content: string) {
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, 'lock'), content);
}

function expectToOpen() {
  const data = openDataDirectory(path);
  expect(() => openDataDirectory(path)).toThrow(`process ${process.pid}`);
  data.release();
}

/** A process that answers each connection with `token`, as an engine of format 1 does. */
async function answering(token: string) {
  const script = `const server = require('net').createServer((socket) => socket.end('${token}'));
    server.listen(0, '127.0.0.1', () => process.stdout.write(String(server.address().port)));`;
  const child = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  return { pid: child.pid, port: Number((await once(child.stdout, 'data'))[0]) };
}

test.each(['', '{', 'SQLite format 3\0 and no more', 'x'.repeat(9_000)])(
  'a damaged lock does not count (%#)',
  (content) => {
    leaveLock(content);
    expectToOpen();
  },
);

test('a lock does not count because another process has the id of its owner', () => {
  leaveLock('');
  const database = new Database(join(path, 'lock'));
  database.exec(`PRAGMA user_version = ${process.ppid}`);
  database.close();
  expectToOpen();
});

test('a lock of format 1 counts only while its owner answers', async () => {
  const { pid, port } = await answering('mine');
  leaveLock(JSON.stringify({ pid, port, token: 'mine' }));
  expect(() => openDataDirectory(path)).toThrow(`held by another engine (process ${pid})`);
  leaveLock(JSON.stringify({ pid, port, token: 'of an engine that had this id and port' }));
  expectToOpen();
});

test('a lock that cannot be written is not blamed on another engine', () => {
  mkdirSync(join(path, 'lock'), { recursive: true });
  expect(() => openDataDirectory(path)).toThrow(`${join(path, 'lock')} cannot be locked`);
});

test('only its owner can read a new directory, and an existing one keeps its mode', () => {
  const modeAfterOpening = (): number => {
    openDataDirectory(path).release();
    return statSync(path).mode & 0o777;
  };
  expect(modeAfterOpening()).toBe(0o700);
  chmodSync(path, 0o750);
  expect(modeAfterOpening()).toBe(0o750);
});
