/** `reportTask` of the first release, which named no pool and returned after the write. */
import * as z from 'zod/mini';
import { RetryError } from '../../errors.ts';
import type { PoolName } from '../../ids.ts';
import { taskIdentityFields } from '../../model/placement.ts';
import { slotKeyOf, type Task } from '../../model/task.ts';
import { compareStates, isTerminal, TASK_STATES, type TaskState } from '../../model/task-states.ts';
import { epochMs, objectOf, oneOf, parsed, text } from '../../schema.ts';
import type * as agent from '../agent/calls.ts';
import type { Connection } from '../connection.ts';
import { readTasks } from '../stored/node-tasks.ts';
import { candidatePools, inSeveralPools } from './pools.ts';

const refSchema = objectOf(taskIdentityFields);
const reportSchema = objectOf({
  state: oneOf(TASK_STATES),
  at: z.optional(epochMs),
  reportedAt: z.optional(epochMs),
  message: z.optional(text(0, 400)),
});
type Ref = z.output<typeof refSchema>;

/** The new state of a task; optionally the reason (400 characters) and the agent's own time (milliseconds since 1970). */
export type TaskReportInput = agent.TaskReportInput & {
  /** @deprecated Use `reportedAt`. */
  readonly at?: number | undefined;
};

/** @deprecated The answer of `reportTask` without a pool. `unchanged`: the report was late or repeated. */
export type ReportOutcome = 'applied' | 'unchanged' | 'not-found';

export interface PoollessReport {
  /**
   * Finds the pool that has the task, sends the report, and waits until it is applied.
   *
   * @deprecated Name the `pool` in `task`.
   */
  reportTask(
    task: z.input<typeof refSchema> & { readonly pool?: undefined },
    report: z.input<typeof reportSchema>,
  ): Promise<ReportOutcome>;
}

type Send = agent.AgentCalls['reportTask'];

const WAIT_MS = 60_000;
const FIRST_PAUSE_MS = 25;
const LONGEST_PAUSE_MS = 1_000;

/** `reportTask` in both forms. `send` is today's. */
export function reportTaskOf(
  connection: Connection,
  send: Send,
  waitMs = WAIT_MS,
): PoollessReport['reportTask'] & Send {
  const find = taskFinder(connection);
  async function reportTask(
    task: Partial<agent.TaskRefInput>,
    input: TaskReportInput,
    options?: agent.ReportOptions,
  ): Promise<unknown> {
    if (task?.pool !== undefined) {
      const { at, ...report } = input ?? {};
      return send(task as agent.TaskRefInput, at === undefined ? input : { reportedAt: at, ...report }, options);
    }
    const { pool: _, ...given } = task ?? {};
    const ref = parsed(refSchema, given, 'the task');
    const { at, ...report } = { ...parsed(reportSchema, input, 'the report') };
    // Agents may no longer orphan a task. `failed` ends it too, and counts against the same limit of history.
    const instead = report.state === 'orphaned' && { state: 'failed', message: report.message ?? 'orphaned' };
    const sent = { ...report, reportedAt: report.reportedAt ?? at, ...instead } as agent.TaskReportInput;
    const before = await find(ref);
    if (before === undefined) return 'not-found';
    // A task is stored as `assigned`, so this also returns the states up to that one, which cannot be sent.
    if (hasReached(before, sent.state)) return 'unchanged';
    await send({ ...ref, pool: before.pool }, sent);
    return outcomeOf(connection, before, sent.state, waitMs);
  }
  return reportTask as PoollessReport['reportTask'] & Send;
}

function hasReached(task: Task, state: TaskState): boolean {
  return isTerminal(task.state) || compareStates(state, task.state) <= 0;
}

/** Listing the pools reads their whole table, so they are listed again only if none of them has the task. */
function taskFinder(connection: Connection): (ref: Ref) => Promise<Task | undefined> {
  let pools: readonly PoolName[] = [];
  const search = async (ref: Ref) => {
    const keys = pools.map((pool) => ({ slotKey: slotKeyOf(pool, ref), taskId: ref.taskId }));
    const found = (await readTasks(connection, keys)).filter(({ nodeId }) => nodeId === ref.nodeId);
    if (found.length > 1) throw inSeveralPools(`task ${ref.taskId}`, found.map(({ pool }) => pool).sort());
    return found[0];
  };
  return async (ref) => {
    const known = pools.length > 0 ? await search(ref) : undefined;
    if (known) return known;
    pools = await candidatePools(connection);
    return search(ref);
  };
}

async function outcomeOf(connection: Connection, task: Task, state: TaskState, waitMs: number): Promise<ReportOutcome> {
  const deadline = connection.elapsed() + waitMs;
  for (let ms = FIRST_PAUSE_MS; connection.elapsed() < deadline; ms = Math.min(2 * ms, LONGEST_PAUSE_MS)) {
    await connection.sleep(ms);
    const [now] = await readTasks(connection, [task]);
    // The reaper may delete a task as soon as it has ended, and its id may then be used again.
    if (now?.createdAt !== task.createdAt) return isTerminal(state) ? 'applied' : 'not-found';
    if (hasReached(now, state)) return now.stateTimes[state] === undefined ? 'unchanged' : 'applied';
  }
  throw new RetryError(
    `the report about task ${task.taskId} was sent, but not applied within ${waitMs} ms; it may still take ` +
      'effect, and it is safe to send again. If it never takes effect, the event Report Rejected says why',
  );
}
