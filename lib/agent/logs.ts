import { open } from 'node:fs/promises';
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
  /** The state on this node, which Berth may not show yet. */
  readonly state: string;
  readonly message: string | undefined;
  readonly output: string;
}

/** The names of the slots that have tasks in a state directory. */
export function slotsIn(stateDir: string): string[] {
  return [...new Set(readRecords(stateDir).map(({ task }) => slotNameOf(task)))].sort();
}

/** The last tasks of a slot on this node, the oldest first, each with its last `lines`. It needs neither agent nor AWS. */
export function logsOf(stateDir: string, slot: string, lines: number): Promise<TaskLog[]> {
  const records = newestFirst(readRecords(stateDir).filter(({ task }) => slotNameOf(task) === slot));
  const logs = records.slice(0, AGENT.keptOfSlot).map(async (record) => {
    const report = reportOf(record);
    const output = await outputOf(stateDir, record, lines).catch((error) => `(no log: ${reasonOf(error)})\n`);
    return {
      taskId: record.task.taskId,
      state: report?.state ?? 'waiting',
      message: report?.message ?? undefined,
      output,
    };
  });
  return Promise.all(logs.reverse());
}

async function outputOf(
  stateDir: string,
  { name, template, startedAt, end }: TaskRecord,
  lines: number,
): Promise<string> {
  const hasExited = end?.state === 'complete' || end?.state === 'failed';
  if ((startedAt === undefined && !hasExited) || lines === 0) return '';
  if (template?.driver === 'container') {
    const runtime = readNodeState(stateDir)?.runtime;
    if (runtime === undefined) throw new Error('the state directory names no container runtime');
    const limits = { mostBytes: 3 * AGENT.logBytes, mergesErrors: true };
    return `${(await runCommand(runtime, ['logs', `--tail=${lines}`, name], limits)).output}`;
  }
  const text = (await Promise.all(logFilesOf(stateDir, name).map(endOfFile))).join('');
  return text
    .split(/(?<=\n)/)
    .slice(-lines)
    .join('');
}

/** A log grows without a bound while no agent runs. */
async function endOfFile(path: string): Promise<string> {
  const file = await open(path).catch((error) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)));
  if (!file) return '';
  try {
    const { size } = await file.stat();
    const length = Math.min(size, AGENT.logBytes);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, size - length);
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await file.close();
  }
}
