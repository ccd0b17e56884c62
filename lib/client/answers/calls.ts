import { taskId } from '../../ids.ts';
import type { Task } from '../../model/task.ts';
import { integer, parsed } from '../../schema.ts';
import type { Connection } from '../connection.ts';
import { checkedPool, checkedServiceRef } from '../names.ts';
import type { WorkerCalls } from '../worker/calls.ts';
import type { BerthStatus, NodeGroups, NodeMap, ServiceDetails, ServiceSummary } from './answers.ts';
import { nodeMap } from './inventory/nodes.ts';
import { type SummariesOptions, serviceDetails, serviceSummaries } from './inventory/services.ts';
import {
  findTask,
  listTasks,
  ofWholeId,
  type StoppedTask,
  searchTasks,
  stopTask,
  type TaskFilter,
  type TaskHint,
  type TaskList,
} from './inventory/tasks.ts';
import { pulse } from './status/pulse.ts';
import { readNodeGroups } from './status/scaler-presence.ts';
import { readStatus, type StatusOptions } from './status/status.ts';

/** The calls that say what runs. They need the rights of a viewer, and `stopTask` those of an operator. */
export interface ReadCalls {
  /**
   * Says whether all is well. A part that cannot be read is named in `unread` and does not fail the call. Throws
   * PoolNotFoundError for a wrong `pool`.
   */
  status(options?: StatusOptions): Promise<BerthStatus>;
  /**
   * Every service of a pool that has tasks, a definition, settings or a rejected placement, by name. It scans the Tasks
   * table, up to 50,000 tasks. Throws PoolNotFoundError.
   */
  serviceSummaries(pool: string, options?: SummariesOptions): Promise<ServiceSummary[]>;
  /** A service with its slots and their tasks, whoever places it. Throws PoolNotFoundError, ServiceNotFoundError. */
  serviceDetails(pool: string, service: string): Promise<ServiceDetails>;
  /**
   * The stored tasks that match. It scans the Tasks table unless the filter has a service, or a node and only states
   * before the end. Throws PoolNotFoundError.
   */
  listTasks(pool: string, filter?: TaskFilter): Promise<TaskList>;
  /** The task with this id, or the only one whose id begins so. Throws PoolNotFoundError, TaskNotFoundError. */
  findTask(pool: string, idOrPrefix: string, hint?: TaskHint): Promise<Task>;
  /**
   * Up to 100 tasks of all pools whose ids begin with this text as it is, in upper case or in lower case. Those with
   * exactly this id come first. It scans the Tasks table once.
   */
  searchTasks(idOrPrefix: string): Promise<TaskList>;
  /**
   * Stops the task with this whole id by a plan, and waits for its result. For a task that has ended, that confirms its
   * end. Throws like `findTask` and `submit`.
   */
  stopTask(pool: string, taskId: string, hint?: TaskHint): Promise<StoppedTask>;
  /** Every node of a pool with what is reserved on it, by name. Throws PoolNotFoundError. */
  nodeMap(pool: string): Promise<NodeMap>;
  /**
   * The GameServerNodes of the deployment's clusters, each with its target over the next `days`: from 0 to 366, default
   * 7. A cluster is read with the caller's credentials.
   */
  nodeGroups(options?: { readonly days?: number | undefined }): Promise<NodeGroups>;
  /**
   * A text that changes when a plan is committed in one of these pools, a task ends there or a node changes. It takes one
   * request for 50 pools, so a live view can ask it often and read the rest only then.
   */
  pulse(pools: readonly string[]): Promise<string>;
}

export function readCalls(connection: Connection, worker: WorkerCalls): ReadCalls {
  const find: ReadCalls['findTask'] = async (pool, id, hint) =>
    findTask(connection, checkedPool(pool), parsed(taskId, id, 'the id of the task'), hint);
  return {
    status: async ({ pool } = {}) => readStatus(connection, pool === undefined ? undefined : checkedPool(pool)),
    serviceSummaries: async (pool, options) => serviceSummaries(connection, checkedPool(pool), options),
    serviceDetails: async (pool, service) => serviceDetails(connection, checkedServiceRef(pool, service)),
    listTasks: async (pool, filter) => listTasks(connection, checkedPool(pool), filter),
    findTask: find,
    searchTasks: async (id) => searchTasks(connection, parsed(taskId, id, 'the id of the task')),
    stopTask: async (pool, id, hint) => stopTask(worker, ofWholeId(await find(pool, id, hint), id)),
    nodeMap: async (pool) => nodeMap(connection, checkedPool(pool)),
    pulse: async (pools) => pulse(connection, pools.map(checkedPool)),
    async nodeGroups({ days = 7 } = {}) {
      return readNodeGroups(connection, parsed(integer(0, 366), days, 'the days'));
    },
  };
}
