import { localLogReader, mayHavePool } from '../../agent/local-log-reader.ts';
import { agentGroupsIn } from '../../client/agent-groups/read.ts';
import { cloudWatchReader } from '../../client/answers/logs/cloudwatch-reader.ts';
import { keptLinesReader } from '../../client/answers/logs/kept-lines.ts';
import { ServiceNotFoundError, TaskNotFoundError } from '../../client/index.ts';
import { pause } from '../../client/pause.ts';
import { systemTime } from '../../client/system-time.ts';
import { AGENTS_DIR_ENV, type LogLine, type LogQuery, type LogReader, type LogSubject } from '../../model/log-lines.ts';
import { slotNameOf } from '../../model/task.ts';
import { oneLine } from '../../schema.ts';
import { shellWord, withoutColors } from '../../text.ts';
import type { CommandRun } from '../frame/context.ts';
import { failureOf } from '../frame/failure.ts';
import { BadInputError, type Io, NotThereError } from '../frame/io.ts';
import { type Moment, timeOfMoment } from '../frame/moment.ts';
import type { PooledOptions } from '../frame/pool-choice.ts';
import { time } from '../frame/table.ts';

export interface LogOptions extends PooledOptions {
  readonly follow?: true;
  readonly since?: Moment;
  readonly tail?: number;
  readonly logGroup?: string;
}

interface Source {
  readonly source: 'cloudwatch' | 'agents' | 'events';
  readonly read: LogReader;
}

/** Milliseconds between two reads of a follower. */
const FOLLOW_MS = { cloudwatch: 2_000, agents: 500, events: 2_000 } as const;

/** Runs `berth logs`. */
export async function showLogs(run: CommandRun, name: string, options: LogOptions, tail: number): Promise<undefined> {
  const { connection, io } = run;
  const { pool } = options;
  const known = await subjectOf(run, pool, name);
  const subject = known ?? { pool, serviceId: name.replace(/[#@].*/s, ''), ...(/[#@]/.test(name) && { slot: name }) };
  const query = { ...subject, tail, since: options.since ? timeOfMoment(options.since, systemTime(connection)) : 0 };
  const kept: Source = { source: 'events', read: keptLinesReader(connection, query) };
  const ended = new AbortController();
  const signal = AbortSignal.any([ended.signal, ...(io.signal ? [io.signal] : [])]);
  try {
    let { source, read } = (await fullSourceOf(run, query, options, signal)) ?? kept;
    let lines = await read();
    // The tasks may have run on other machines, or have a log driver of their own.
    if (lines.length === 0 && source !== 'events' && !options.follow) {
      lines = await kept.read();
      if (lines.length > 0) ({ source, read } = kept);
    }
    // A service that was removed still has its logs.
    if (lines.length === 0 && !known) {
      throw new NotThereError(
        `pool ${pool} has no service or task ${name}, and no logs under that name; see berth service list, or berth task list for the full id of a task`,
      );
    }
    const isCut = options.tail === undefined && source !== 'agents' && lines.length >= tail;
    for (const note of notesOf(source, subject, lines.length === 0 && tail > 0)) io.err(`berth: ${note}\n`);
    if (isCut) io.err(`berth: these are the last ${tail} lines; use --tail or --since to see others\n`);
    if (options.json && !options.follow) run.print({ ...subject, source, lines }, () => '');
    else printLines(io, lines, options);
    if (options.follow) await follow(io, { source, read }, options, signal);
  } finally {
    ended.abort();
  }
  return undefined;
}

/** Undefined if the pool has no such service, slot of a service, or task. */
async function subjectOf({ berth }: CommandRun, pool: string, name: string): Promise<LogSubject | undefined> {
  const [, serviceId, place] = /^([^#@]+)(#(?:0|[1-9]\d*)|@[^#@]+)?$/.exec(name) ?? [];
  if (serviceId === undefined) {
    throw new BadInputError(
      `${name}: expected a service, a task, service#number, or service@node for a global service`,
    );
  }
  const unlessMissing = (error: unknown): undefined => {
    if (!(error instanceof ServiceNotFoundError || error instanceof TaskNotFoundError)) throw error;
  };
  if (await berth.serviceDetails(pool, serviceId).catch(unlessMissing)) {
    return { pool, serviceId, ...(place && { slot: name }) };
  }
  const task = place ? undefined : await berth.findTask(pool, name).catch(unlessMissing);
  return task && { pool, serviceId: task.serviceId, slot: slotNameOf(task), taskId: task.taskId };
}

/** Undefined if only the nodes have the whole output. */
async function fullSourceOf(
  { connection, env }: CommandRun,
  query: LogQuery,
  { logGroup }: LogOptions,
  signal: AbortSignal,
): Promise<Source | undefined> {
  const groups = logGroup
    ? [logGroup]
    : (await agentGroupsIn(connection, query.pool)).flatMap(({ declared }) => declared.logGroup ?? []);
  if (groups.length > 0) {
    const { cloudWatchPages } = await import('../../client/answers/logs/cloudwatch-pages.ts');
    const pages = cloudWatchPages(env, groups, query, signal);
    return { source: 'cloudwatch', read: cloudWatchReader(pages, query, () => systemTime(connection)) };
  }
  const folder = env[AGENTS_DIR_ENV];
  if (folder && mayHavePool(folder, query.pool)) return { source: 'agents', read: localLogReader(folder, query) };
  return undefined;
}

function notesOf(source: Source['source'], { serviceId, slot = serviceId }: LogSubject, isEmpty: boolean): string[] {
  const onNode = `run this on the task's node: berth agent logs ${shellWord(slot)}`;
  if (source === 'events') {
    const kept = isEmpty
      ? 'no logs are stored; an agent with --send-last-lines sends the last log lines of each task that fails'
      : 'only the last log lines of failed tasks are kept, with the values of secrets and variables masked';
    return [kept, `for the full logs, ${onNode}`];
  }
  if (!isEmpty) return [];
  return [
    source === 'agents'
      ? 'no lines were found'
      : `CloudWatch has no such lines; if the service sets logging, ${onNode}`,
  ];
}

/** Every line begins with its task, so that no output can pass for that of another. `io` escapes control characters. */
function printLines(io: Io, lines: readonly LogLine[], { json }: LogOptions): void {
  const textOf = ({ at, slot, nodeId, taskId, text }: LogLine): string =>
    `${at === undefined ? '' : `${time(at)} `}${slot} ${nodeId} ${taskId} | ${withoutColors(text)}`;
  if (lines.length > 0) io.out(lines.map((line) => `${json ? JSON.stringify(line) : textOf(line)}\n`).join(''));
}

async function follow(io: Io, { source, read }: Source, options: LogOptions, signal: AbortSignal): Promise<void> {
  let told: string | undefined;
  while (!signal.aborted) {
    try {
      await (io.sleep ?? pause)(FOLLOW_MS[source], signal);
      printLines(io, await read(), options);
      if (told !== undefined) io.err('berth: the logs can be read again\n');
      told = undefined;
    } catch (error) {
      const note = oneLine(failureOf(error).message, 1_000);
      if (note !== told && !signal.aborted) io.err(`berth: ${note}; trying again\n`);
      told = note;
    }
  }
}
