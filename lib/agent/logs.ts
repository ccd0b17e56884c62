import { existsSync, readdirSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { slotNameOf } from '../model/task.ts';
import { newestFirst, reportOf } from './decide.ts';
import { runCommand } from './drivers/command.ts';
import { logFilesOf } from './drivers/process.ts';
import { AGENT } from './options.ts';
import { codeOf, reasonOf } from './problems.ts';
import type { TaskRecord } from './record.ts';
import { readNodeState, readRecords } from './state.ts';

export interface TaskLog {
  readonly taskId: string;
  readonly slot: string;
  readonly nodeId: string;
  /** The task's state on this node, which Berth may not have recorded yet. */
  readonly state: string;
  readonly message: string | undefined;
  readonly output: string;
}

/**
 * Returns `dir` if it is an agent's state directory, and otherwise the state directories in it, as `berth up --dev` creates
 * them.
 */
export function stateDirsAt(dir: string): string[] {
  const isUsed = (path: string): boolean => existsSync(join(path, 'tasks'));
  if (isUsed(dir)) return [dir];
  if (!statSync(dir, { throwIfNoEntry: false })?.isDirectory()) return [];
  return readdirSync(dir)
    .map((name) => join(dir, name))
    .filter((path) => isUsed(path) && readNodeState(path) !== undefined);
}

/** The names of the slots that have tasks in a state directory. */
export function slotsIn(stateDir: string): string[] {
  const records = stateDirsAt(stateDir).flatMap(readRecords);
  return [...new Set(records.map(({ task }) => slotNameOf(task)))].sort();
}

/**
 * Returns the last `lines` of output of the recent tasks on this machine, oldest first. `name` is a slot, a service or a
 * task id. This needs neither a running agent nor AWS.
 */
export async function logsOf(stateDir: string, name: string, lines: number): Promise<TaskLog[]> {
  const dirs = new Map(
    stateDirsAt(stateDir).flatMap((dir) => readRecords(dir).map((record) => [record, dir] as const)),
  );
  const records = [...dirs.keys()].filter(({ task }) => [slotNameOf(task), task.serviceId, task.taskId].includes(name));
  const slots = [...new Set(records.map(({ task }) => slotNameOf(task)))];
  const logs: TaskLog[] = [];
  for (const slot of slots.sort(new Intl.Collator('en', { numeric: true }).compare)) {
    const last = newestFirst(records.filter(({ task }) => slotNameOf(task) === slot)).slice(0, AGENT.keptTasksPerSlot);
    logs.push(
      ...(await Promise.all(last.reverse().map((record) => logOf(dirs.get(record) ?? stateDir, record, lines)))),
    );
  }
  return logs;
}

async function logOf(stateDir: string, record: TaskRecord, lines: number): Promise<TaskLog> {
  const { task } = record;
  const report = reportOf(record);
  return {
    taskId: task.taskId,
    slot: slotNameOf(task),
    nodeId: task.nodeId,
    state: report?.state ?? 'waiting',
    message: report?.message ?? undefined,
    output: await outputOf(stateDir, record, lines).catch((error) => `(no log: ${reasonOf(error)})\n`),
  };
}

async function outputOf(
  stateDir: string,
  { name, template, startedAt, end, isRemoved }: TaskRecord,
  lines: number,
): Promise<string> {
  const hasExited = end?.state === 'complete' || end?.state === 'failed';
  if ((startedAt === undefined && !hasExited) || lines === 0) return '';
  if (template?.driver === 'container' && !isRemoved) {
    const runtime = readNodeState(stateDir)?.runtime;
    if (runtime === undefined) throw new Error('the state directory does not record a container runtime');
    const limits = { maxBytes: 3 * AGENT.logBytes, mergesErrors: true };
    return `${(await runCommand(runtime, ['logs', `--tail=${lines}`, name], limits)).output}`;
  }
  const text = (await Promise.all(logFilesOf(stateDir, name).map((file) => endOfFile(file)))).join('');
  return text
    .split(/(?<=\n)/)
    .slice(-lines)
    .join('');
}

/** Reads the last `bytes` of a file. A log can be very large, because nothing rotates it while no agent runs. */
export async function endOfFile(path: string, bytes: number = AGENT.logBytes): Promise<string> {
  const file = await open(path).catch((error) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)));
  if (!file) return '';
  try {
    const { size } = await file.stat();
    const length = Math.min(size, bytes);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, size - length);
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await file.close();
  }
}
