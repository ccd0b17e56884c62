import type { PoolName } from '../../../ids.ts';
import { LONGEST_PULL_WAIT_SECONDS, longestStopSecondsOf } from '../../../model/stop-delay.ts';
import { isLive, isStopping, type Task } from '../../../model/task.ts';
import { isTerminal } from '../../../model/task-states.ts';
import { scheduledPayload, startDueAt } from '../../../model/template.ts';
import { readTemplates } from '../../../scheduler/reads.ts';
import { LATE_START_SECONDS } from '../../../settings/scheduler.ts';
import type { EpochMs } from '../../../time.ts';
import type { Connection } from '../../connection.ts';
import { reading, unlessSchedulerUnreadable } from '../../stored/definitions.ts';
import { systemTime } from '../../system-time.ts';

/** Decides whether a task should have started or stopped by now. */

/** Milliseconds that a task may wait for its agent, and that it may take over each later step, such as a pull. */
const START_MS = { assigned: 60_000, later: 600_000 } as const;

/** Milliseconds that a task may take to drain from its load balancer and to end, if its template is not known. */
const STOP_MS = 3_600_000;
/** What a stop may take beyond its template's own delay and grace period: the wait for its agent and its successor's image. */
const STOP_MARGIN_MS = START_MS.assigned + LONGEST_PULL_WAIT_SECONDS * 1000;

/** The milliseconds within which a stopped task must end, by the hash of its template. */
export type StopLimits = ReadonlyMap<string, number>;

/** `neighbours` are the tasks of its node. A task that waits for another to end is not late, but that other one may be. */
export function isStartOverdue(task: Task, now: EpochMs, neighbours: readonly Task[] = []): boolean {
  const { state, desiredState, appliedAt, desiredAt } = task;
  if (!isLive(task) || state === 'running' || (desiredState === 'ready' && state === 'ready')) return false;
  if (mayWaitForStop(task, neighbours)) return false;
  const dueAt = Math.max(desiredAt, startDueAt(task));
  // Berth's agent reports this state when a start is late already.
  if (state === 'preparing' && appliedAt - dueAt >= LATE_START_SECONDS * 1000 && scheduledPayload(task.payload))
    return true;
  return now - Math.max(appliedAt, dueAt) > START_MS[state === 'assigned' ? state : 'later'];
}

/**
 * True if the scheduler or the agent may be holding the task back until another has ended. A task does not list its named
 * volumes, so any stopping task of its service may have one of them.
 */
export function mayWaitForStop(task: Task, neighbours: readonly Task[]): boolean {
  if (task.state === 'starting' || !scheduledPayload(task.payload)) return false;
  const isInTheWay = ({ serviceId, ports, resources }: Task): boolean =>
    serviceId === task.serviceId ||
    ports.some(({ value }) => task.ports.some((own) => own.value === value)) ||
    Boolean(resources.gpu && task.resources.gpu);
  return task.desiredState === 'ready' || neighbours.some((other) => isStopping(other) && isInTheWay(other));
}

/** Its agent has not confirmed the end, so it may still run. */
export function isStopOverdue(task: Task, now: EpochMs, limits?: StopLimits): boolean {
  if (!awaitsEnd(task)) return false;
  const limit = limits?.get(scheduledPayload(task.payload)?.template ?? '');
  return limit === undefined
    ? task.state === 'running' && now - task.desiredAt > STOP_MS
    : now - task.desiredAt > limit;
}

function awaitsEnd(task: Task): boolean {
  return !isLive(task) && !isTerminal(task.state);
}

/** Reads the limits for those of a pool's tasks that could be overdue. It makes no request if there are none. */
export async function readStopLimits(
  connection: Connection,
  pool: PoolName,
  tasks: readonly Task[],
): Promise<StopLimits | undefined> {
  const now = systemTime(connection);
  const slow = tasks.filter((task) => task.pool === pool && awaitsEnd(task) && now - task.desiredAt > STOP_MARGIN_MS);
  const hashes = slow.flatMap(({ payload }) => scheduledPayload(payload)?.template ?? []);
  if (hashes.length === 0) return undefined;
  try {
    const templates = await reading(connection, (items) => readTemplates(items, pool, hashes));
    return new Map([...templates].map(([hash, one]) => [hash, longestStopSecondsOf(one) * 1000 + STOP_MARGIN_MS]));
  } catch (error) {
    return unlessSchedulerUnreadable(connection, 'it is not known how long its tasks may take to stop')(error);
  }
}
