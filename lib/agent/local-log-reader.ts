import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type LogLine, type LogQuery, type LogReader, lastOf } from '../model/log-lines.ts';
import { slotNameOf } from '../model/task.ts';
import type { EpochMs } from '../time.ts';
import { runCommand } from './drivers/command.ts';
import { logFilesOf } from './drivers/process.ts';
import { stateDirsAt } from './logs.ts';
import { AGENT } from './options.ts';
import { codeOf } from './problems.ts';
import type { TaskRecord } from './record.ts';
import { readNodeState, readRecords } from './state.ts';

type Line = Pick<LogLine, 'at' | 'text'>;

/** Returns the lines of one task that it has not returned before. */
type TaskReader = (record: TaskRecord) => Promise<Line[]>;

/** False if all agents whose state is in `folder` belong to other pools. */
export function mayHavePool(folder: string, pool: string): boolean {
  const pools = stateDirsAt(folder).map((dir) => readNodeState(dir)?.pool);
  return pools.length === 0 || pools.includes(pool);
}

/**
 * Reads the task logs of the agents whose state is in `folder`. The lines of a process have no timestamps, so they are
 * returned task by task, and `tail` applies to each task.
 */
export function localLogReader(folder: string, query: LogQuery): LogReader {
  const readers = new Map<string, TaskReader | 'ended'>();
  let isFirst = true;
  let unsent: LogLine[] = [];
  return async () => {
    for (const { dir, record } of startedTasks(folder, query)) {
      const isContainer = record.template?.driver === 'container' && !record.isRemoved;
      const read = readers.get(record.name) ?? (isContainer ? containerReader : fileReader)(dir, query.since);
      if (read === 'ended') continue;
      const lines = await read(record);
      readers.set(record.name, record.end ? 'ended' : read);
      const { nodeId, taskId } = record.task;
      const task = { slot: slotNameOf(record.task), nodeId, taskId };
      unsent = unsent.concat((isFirst ? lastOf(lines, query.tail) : lines).map((line) => ({ ...task, ...line })));
    }
    isFirst = false;
    return unsent.splice(0);
  };
}

function startedTasks(
  folder: string,
  { pool, serviceId, slot, taskId }: LogQuery,
): { dir: string; record: TaskRecord }[] {
  // A container that is only created has no log to read yet.
  const isWanted = ({ task, handle, end }: TaskRecord): boolean =>
    (handle !== undefined || end?.state === 'failed' || end?.state === 'complete') &&
    task.pool === pool &&
    task.serviceId === serviceId &&
    (slot === undefined || slotNameOf(task) === slot) &&
    (taskId === undefined || task.taskId === taskId);
  return stateDirsAt(folder)
    .flatMap((dir) => readRecords(dir).flatMap((record) => (isWanted(record) ? [{ dir, record }] : [])))
    .sort((a, b) => a.record.task.createdAt - b.record.task.createdAt);
}

/**
 * How far each read of a log overlaps the last. Docker writes stdout and stderr independently, so a line can be a little
 * older than the one before.
 */
const OVERLAP_MS = 2_000;

function containerReader(dir: string, since: number): TaskReader {
  let from = since;
  let seen = new Set<string>();
  return async ({ name }) => {
    const runtime = readNodeState(dir)?.runtime ?? 'docker';
    const args = ['logs', '--timestamps', `--since=${new Date(from).toISOString()}`, name];
    // Merge stderr into stdout in a shell. With two pipes, a line of one could land in the middle of a line of the other.
    const merged = ['-c', 'exec "$@" 2>&1', 'berth', runtime, ...args];
    const { status, output } = await runCommand('/bin/sh', merged, { maxBytes: 10 * AGENT.logBytes });
    if (status !== 0) {
      const text = `(no log: ${`${output}`.trim().split('\n').at(-1)})`;
      const isNew = !seen.has(text);
      seen.add(text);
      return isNew ? [{ text }] : [];
    }
    // Keep the timestamps, whose nanoseconds distinguish lines with the same text.
    const all = `${output}`
      .split(/\r?\n/)
      .filter((line) => /^\d{4}-\d\d-\d\dT\S+ /.test(line))
      .sort();
    const lines = all.flatMap((line) => {
      const blank = line.indexOf(' ');
      // Docker splits a long line into chunks, and repeats the timestamp before each.
      const text = line.replaceAll(line.slice(0, blank + 1), '');
      return seen.has(line) ? [] : [{ at: Date.parse(line.slice(0, blank)) as EpochMs, text }];
    });
    if (all.length > 0) seen = new Set(all);
    from = Math.max(from, (lines.at(-1)?.at ?? 0) - OVERLAP_MS);
    return lines;
  };
}

/** The reader remembers this many of the last bytes that it read, to find its position again after the log is rotated. */
const ANCHOR_BYTES = 4_096;

/** Reads the log of a process, or the saved one of a container. A file that has not changed after `since` is skipped. */
function fileReader(dir: string, since: number): TaskReader {
  let [offset, anchor] = [0, Buffer.alloc(0)];
  let [rotatedAt, version] = [0, ''];
  let rest = Buffer.alloc(0);
  return async ({ name, end }) => {
    const [olderFile, file] = logFilesOf(dir, name);
    const [older, current] = [olderFile, file].map((one) => statSync(one, { throwIfNoEntry: false }));
    const isUnchanged = version === `${current?.mtimeMs} ${current?.size}`;
    if (!current || (isUnchanged && !end)) return [];
    const isSkipped = version === '' && current.mtimeMs < since;
    const content = await contentOf(file);
    const goesOn = content.length >= offset && content.subarray(offset - anchor.length, offset).equals(anchor);
    // To rotate the log, the agent copies the file and then empties it.
    const isRotated = !goesOn || (older !== undefined && older.mtimeMs !== rotatedAt && offset === 0);
    let fresh = content.subarray(offset);
    if (isRotated) {
      const copy = await contentOf(olderFile);
      const found = offset === 0 ? -1 : copy.lastIndexOf(anchor, offset - anchor.length);
      fresh = Buffer.concat([copy.subarray(found < 0 ? 0 : found + anchor.length), content]);
      rotatedAt = statSync(olderFile, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    }
    [offset, anchor] = [content.length, Buffer.from(content.subarray(-ANCHOR_BYTES))];
    version = `${current.mtimeMs} ${current.size}`;
    const text = Buffer.concat([rest, fresh]);
    // A line is shown when it is complete, or when its task has ended.
    const whole = end ? text.length : text.lastIndexOf('\n') + 1;
    rest = Buffer.from(text.subarray(whole));
    if (whole === 0 || isSkipped) return [];
    const texts = `${text.subarray(0, whole)}`.replace(/\r?\n$/, '').split(/\r?\n/);
    return texts.map((one) => ({ text: one }));
  };
}

function contentOf(file: string): Promise<Buffer> {
  return readFile(file).catch((error) => (codeOf(error) === 'ENOENT' ? Buffer.alloc(0) : Promise.reject(error)));
}
