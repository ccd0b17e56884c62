import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PermanentError } from '../client/index.ts';
import { AGENT } from './options.ts';
import { isAlive, type ProcessId, processId } from './pids.ts';
import { codeOf } from './problems.ts';
import type { TaskRecord } from './record.ts';

/** The state directory holds the node's name, a lock, and for each task a directory with its record and its driver's files. */

export interface NodeState {
  readonly pool: string;
  readonly node: string;
  /** The CLI that runs the node's containers, such as `docker`. */
  readonly runtime?: string | undefined;
}

/**
 * Creates a directory that only this user can access. Throws if it belongs to another user, whose pid files could make the
 * agent kill any process.
 */
export function makePrivateDir(dir: string): void {
  fs.mkdirSync(dir, { recursive: true, mode: 0o700 });
  const user = process.getuid?.();
  if (user !== undefined && [fs.lstatSync(dir).uid, fs.statSync(dir).uid].some((uid) => uid !== user)) {
    throw new PermanentError(
      `${dir} belongs to another user: run the agent as that user, or give it another directory`,
    );
  }
}

export function taskDir(stateDir: string, name: string): string {
  return join(stateDir, 'tasks', name);
}

/** Undefined if the file is missing. */
export function readText(file: string): string | undefined {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch (error) {
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return undefined;
    throw error;
  }
}

/** Reads a JSON file. Returns undefined if it is missing or invalid, as when a power failure has truncated it. */
export function readJson<T>(file: string): T | undefined {
  return tryParseJson(readText(file));
}

/** Parses JSON. Returns undefined if the text is missing or invalid. */
export function tryParseJson<T>(text: string | undefined): T | undefined {
  try {
    return text === undefined ? undefined : (JSON.parse(text) as T);
  } catch {
    return undefined;
  }
}

/** Replaces a JSON file atomically. With `isDurable`, it is flushed to disk before this returns. */
export function writeJson(file: string, value: unknown, isDurable: boolean): void {
  fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  fs.writeFileSync(`${file}.new`, JSON.stringify(value), { mode: 0o600, flush: isDurable });
  fs.renameSync(`${file}.new`, file);
  if (!isDurable || process.platform === 'win32') return;
  const dir = fs.openSync(dirname(file), 'r');
  try {
    fs.fsyncSync(dir);
  } finally {
    fs.closeSync(dir);
  }
}

/** A copy of a task's record from just before its start. It is never replaced, so a loss of power cannot damage it later. */
const START_FILE = 'started.json';

/** Durably records that a task is about to start. The flush is asynchronous, so that it does not delay other tasks. */
export async function saveStart(stateDir: string, record: TaskRecord): Promise<void> {
  const dir = taskDir(stateDir, record.name);
  const file = join(dir, START_FILE);
  fs.mkdirSync(dir, { recursive: true, mode: 0o700 });
  fs.writeFileSync(file, JSON.stringify(record), { mode: 0o600 });
  const folders = process.platform === 'win32' ? [] : [dir, dirname(dir), stateDir];
  await Promise.all([flush(file, 'r+'), ...folders.map((folder) => flush(folder, 'r'))]);
}

async function flush(path: string, flags: string): Promise<void> {
  const handle = await fs.promises.open(path, flags);
  await handle.sync().finally(() => handle.close());
}

/**
 * Writes a task's record. It flushes to disk only if the record says how a started task ends, shows that a volume has data
 * on this node, or is the only proof of a start.
 */
export function saveRecord(stateDir: string, record: TaskRecord): void {
  const { name, startedAt, stopping, end, handle, template } = record;
  const dir = taskDir(stateDir, name);
  const hasData = (): boolean => Boolean(handle && template?.mounts.some(({ type }) => type === 'volume'));
  const isDurable =
    startedAt !== undefined && Boolean(stopping || end || !fs.existsSync(join(dir, START_FILE)) || hasData());
  writeJson(join(dir, 'record.json'), record, isDurable);
}

/** Reads all task records, and skips damaged ones. The next poll returns such a task again, and its driver finds it by name. */
export function readRecords(stateDir: string): TaskRecord[] {
  if (!fs.existsSync(join(stateDir, 'tasks'))) return [];
  return fs.readdirSync(join(stateDir, 'tasks')).flatMap((name) => readRecord(stateDir, name) ?? []);
}

export function readRecord(stateDir: string, name: string): TaskRecord | undefined {
  const read = (file: string): TaskRecord | undefined => {
    const record = readJson<TaskRecord>(join(taskDir(stateDir, name), file));
    return record?.name === name && record.task ? record : undefined;
  };
  const latest = read('record.json');
  return latest?.startedAt !== undefined || latest?.end ? latest : (read(START_FILE) ?? latest);
}

export function readNodeState(stateDir: string): NodeState | undefined {
  return readJson(join(stateDir, 'node.json'));
}

/**
 * Records which node uses the state directory. Throws if that has unfinished tasks of another node, which this agent would
 * stop as orphans.
 */
export function claimForNode(stateDir: string, state: NodeState): void {
  const other = readRecords(stateDir).find(
    ({ task, end }) => !end && (task.pool !== state.pool || task.nodeId !== state.node),
  )?.task;
  if (other) {
    throw new PermanentError(
      `${stateDir} has tasks of node ${other.nodeId} of pool ${other.pool}: start the agent as that node, or give it another state directory`,
    );
  }
  const runtime = state.runtime ?? readNodeState(stateDir)?.runtime;
  writeJson(join(stateDir, 'node.json'), { ...state, runtime }, false);
}

/**
 * Locks the directory, and returns the function that unlocks it. The lock file with the highest number is valid while its
 * process lives. A stale lock is superseded by the next number and never overwritten, so that two agents cannot both take it
 * over.
 */
export async function lockState(stateDir: string, signal: AbortSignal): Promise<() => void> {
  makePrivateDir(stateDir);
  const fileOf = (number: number): string => join(stateDir, `lock.${number}`);
  const numbers = (): number[] =>
    fs.readdirSync(stateDir).flatMap((name) => /^lock\.(\d+)$/.exec(name)?.slice(1).map(Number) ?? []);
  for (const deadline = performance.now() + AGENT.lockWaitMs; ; await sleep(100)) {
    const last = Math.max(0, ...numbers());
    const holder = readJson<ProcessId>(fileOf(last));
    if (holder && isAlive(holder)) {
      if (performance.now() < deadline && !signal.aborted) continue;
      throw new PermanentError(
        `another agent (pid ${holder.pid}) uses ${stateDir}: stop it, or give this one another state directory`,
      );
    }
    if (!createJsonAtomically(fileOf(last + 1), processId(process.pid)) || Math.max(...numbers()) > last + 1) continue;
    for (const number of numbers()) if (number <= last) fs.rmSync(fileOf(number), { force: true });
    return () => {
      if (fs.existsSync(fileOf(last + 1))) fs.truncateSync(fileOf(last + 1));
    };
  }
}

/** Creates a JSON file atomically. Returns false if it already exists. */
export function createJsonAtomically(file: string, value: unknown): boolean {
  const draft = `${file}.${process.pid}.new`;
  fs.writeFileSync(draft, JSON.stringify(value), { mode: 0o600 });
  try {
    fs.linkSync(draft, file);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  } finally {
    fs.rmSync(draft);
  }
}
