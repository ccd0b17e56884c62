import { RetryError } from '../../errors.ts';
import type { NodeId, ServiceId } from '../../ids.ts';
import type { Task } from '../../model/task.ts';
import { tasksOf } from '../agent/tasks-of.ts';
import type { DamagedTask } from '../stored/node-tasks.ts';
import { readServiceTasks } from '../stored/service-tasks.ts';
import { headAtLeast, type IndexOptions, type PoolReader, WAIT_MS } from './snapshot.ts';

/** Tasks with their priorities and states, each read consistently after the pool had reached `index`. */
export interface TasksAtIndex {
  readonly index: number;
  readonly tasks: readonly Task[];
  /** Tasks that cannot be read, if there are any. They may be running, so their slots are not known to be empty. */
  readonly damaged?: readonly DamagedTask[];
}

/** Milliseconds between two reads while the by-node index lags. */
const LAG_MS = 100;

export async function tasksByNode(reader: PoolReader, node: NodeId, options: IndexOptions = {}): Promise<TasksAtIndex> {
  const { timeoutMs = WAIT_MS, signal } = options;
  const deadline = reader.connection.elapsed() + timeoutMs;
  const { index } = await headAtLeast(reader, options);
  for (;;) {
    const { version, run, stop, damaged } = await tasksOf(reader.connection, reader.name, node, { signal });
    if (damaged) return { index, tasks: [...run, ...stop], damaged };
    if (version !== undefined) return { index, tasks: [...run, ...stop] };
    if (reader.connection.elapsed() >= deadline) {
      throw new RetryError(
        `the tasks of node ${node} did not add up to its account within ${timeoutMs} ms; try again, and if the problem persists, run: berth audit --pool ${reader.name}`,
      );
    }
    await reader.connection.sleep(LAG_MS, signal);
  }
}

export async function tasksByService(
  reader: PoolReader,
  service: ServiceId,
  options: IndexOptions = {},
): Promise<TasksAtIndex> {
  const { connection, name } = reader;
  const { index } = await headAtLeast(reader, options);
  const damaged: DamagedTask[] = [];
  const tasks = await readServiceTasks(
    connection,
    { pool: name, serviceId: service },
    (task) => damaged.push(task),
    options.signal,
  );
  return { index, tasks, ...(damaged.length > 0 ? { damaged } : {}) };
}
