import type * as z from 'zod/mini';
import { serviceId } from '../../ids.ts';
import type { Release } from '../../model/release.ts';
import type { TargetStatus } from '../../model/service-status.ts';
import { targetStatusesOf } from '../../model/targets.ts';
import type { taskRefSchema } from '../../model/task.ts';
import { type Template, templateHash } from '../../model/template.ts';
import { parsed } from '../../schema.ts';
import { schedulerItems } from '../../store/scheduler-table.ts';
import type { ReportInput } from '../../task-reporter/report.ts';
import type { Connection } from '../connection.ts';
import { checkedNode, checkedPool } from '../names.ts';
import { ofTable, ownedGroupsOf, releaseOf } from '../stored/definitions.ts';
import { retrying } from '../stored/retrying.ts';
import { sendReports } from './send-reports.ts';
import { type ServiceNames, type ServiceNamesOptions, serviceNames } from './service-names.ts';
import { type AgentTasks, type TasksOfOptions, tasksOf } from './tasks-of.ts';

/** Names a task by its pool, service, slot, id and node. A task that `tasksOf` returns will do. */
export type TaskRefInput = z.input<typeof taskRefSchema>;

/** The new state of a task; optionally the reason (400 characters) and the agent's own time (milliseconds since 1970). */
export type TaskReportInput = Pick<
  Extract<ReportInput, { kind: 'task' }>,
  'state' | 'message' | 'reportedAt' | 'ranSeconds' | 'exitCode' | 'imageDigest' | 'imageVolumes' | 'lastLines'
>;

export interface ReportOptions {
  /** Ends the call, which throws the reason. The queue may have the message all the same. */
  readonly signal?: AbortSignal | undefined;
}

/** The calls of the agent of a node. None of them writes a table; docs/policies/agent.json allows them all. */
export interface AgentCalls {
  /**
   * Sends up to 100 reports about a node and its tasks in one message; without any it is a heartbeat. Returns when the
   * queue has the message, which is before it is applied. A late or repeated report changes nothing, and one that does not
   * count is told by the event `Report Rejected`. Needs `BERTH_QUEUE_REPORTS`.
   */
  report(pool: string, node: string, reports?: readonly ReportInput[], options?: ReportOptions): Promise<void>;
  /** Sends one report about a task, as `report` does. The first end of a task releases its resources. */
  reportTask(task: TaskRefInput, report: TaskReportInput, options?: ReportOptions): Promise<void>;
  /**
   * The tasks that are to run and to stop on a node. Pass the last answer as `since`: the call is then mostly one read
   * while nothing changes. A task that is missing from an answer is never a reason to stop it. Throws PoolNotFoundError,
   * NodeNotFoundError.
   */
  tasksOf(pool: string, node: string, options?: TasksOfOptions): Promise<AgentTasks>;
  /**
   * What the scheduler's tasks with this hash in their payload run. Undefined if the pool has no such template. A template
   * never changes, so it is read once. Needs the scheduler, or throws NoSchedulerError.
   */
  template(pool: string, hash: string): Promise<Template | undefined>;
  /**
   * What is known about the template with this hash beyond its content: the digest of its image, once an agent has reported
   * one, and whether the image's own stop signal and health check apply. Every call reads the table. Needs
   * the scheduler, or throws NoSchedulerError.
   */
  release(pool: string, hash: string): Promise<Release>;
  /**
   * The services of these stacks that publish a port under its own number, with the addresses of the nodes on which they
   * serve. Needs the scheduler, or throws NoSchedulerError.
   */
  serviceNames(pool: string, stacks: readonly string[], options?: ServiceNamesOptions): Promise<ServiceNames>;
  /**
   * The targets that a service has in load balancers, also those that are draining. A stopped task that is missing from an
   * answer to a later call gets no traffic any more. Needs the scheduler, or throws NoSchedulerError.
   */
  serviceTargets(pool: string, service: string): Promise<TargetStatus[]>;
}

export function agentCalls(connection: Connection): AgentCalls {
  const templates = new Map<string, Template>();
  return {
    report: (pool, node, reports = [], options = {}) =>
      sendReports(connection, { pool, nodeId: node, reports }, options.signal),
    async reportTask({ pool, nodeId: node, taskId, serviceId, slot }, report, options = {}) {
      await sendReports(
        connection,
        {
          pool,
          nodeId: node,
          reports: [{ ...report, kind: 'task', taskId, serviceId, slot }],
        },
        options.signal,
      );
    },
    async tasksOf(pool, node, options) {
      const name = checkedPool(pool);
      return tasksOf(connection, name, checkedNode(node), options);
    },
    async template(pool, hash) {
      const name = checkedPool(pool);
      const checked = parsed(templateHash, hash, 'the hash');
      const items = schedulerItems({ dynamo: connection.dynamo, table: connection.schedulerTable(), templates });
      return ofTable(
        connection,
        retrying(() => items.readTemplate(name, checked)),
      );
    },
    async serviceTargets(pool, service) {
      const ref = { pool: checkedPool(pool), serviceId: parsed(serviceId, service, 'the id of the service') };
      return targetStatusesOf(await ofTable(connection, ownedGroupsOf(connection, ref)));
    },
    release: async (pool, hash) =>
      ofTable(connection, releaseOf(connection, checkedPool(pool), parsed(templateHash, hash, 'the hash'))),
    serviceNames: async (pool, stacks, options) =>
      ofTable(connection, serviceNames(connection, checkedPool(pool), stacks, options)),
  };
}
