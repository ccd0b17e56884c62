import { planId } from '../ids.ts';
import type { Eligibility, NodeSpecInput, NodeStatus } from '../model/node.ts';
import { ELIGIBILITIES, NODE_STATUSES } from '../model/node.ts';
import type { PlanInput } from '../model/plan.ts';
import type { Pool, PoolSpecInput } from '../model/pool.ts';
import type { Service, ServiceSpec, ServiceSpecInput } from '../model/service.ts';
import type { Task } from '../model/task.ts';
import { flag, oneOf, parsed } from '../schema.ts';
import type { SweepRecord } from '../task-reaper/sweep.ts';
import { agentCalls, type AgentCalls as ReportingCalls } from './agent/calls.ts';
import { type ReadCalls, readCalls } from './answers/calls.ts';
import { type EventCalls, eventCalls } from './answers/event-calls.ts';
import { type Connection, type ConnectOptions, openConnection } from './connection.ts';
import {
  type AuditReport,
  type DeadLetters,
  type DeadReports,
  deadLettersWithOldFields,
  deadReportsWithOldFields,
  type NodeDetails,
  type QueueMessages,
  quarantineWithOldFields,
  withPlansUnderWay,
  withRefusals,
} from './deprecated/answers.ts';
import { type PoollessReport, reportTaskOf } from './deprecated/report-task.ts';
import { type PoollessServiceCalls, withPoollessCalls } from './deprecated/services.ts';
import { checkedNode, checkedPool, checkedServiceRef } from './names.ts';
import { type AuditOptions, audit } from './operator/audit.ts';
import { changeNode } from './operator/change-node.ts';
import { afterOpenPlan } from './operator/closed-pool.ts';
import { deadLetters } from './operator/dead-letters.ts';
import { deadReports } from './operator/dead-reports.ts';
import { inspectNode, type PlanRecord, readPlanRecord } from './operator/inspect.ts';
import { type Labelled, labelNode } from './operator/label-node.ts';
import { abandonOpenPlan, type OpenPlanState, type ResumeOptions, resumeOpenPlan } from './operator/open-plans.ts';
import { changePool, type PoolChange, registerPool } from './operator/pools.ts';
import { queueMessages } from './operator/queue-messages.ts';
import { registerNodes } from './operator/register-nodes.ts';
import { type RemoveNodeOptions, removeNode } from './operator/remove-node.ts';
import { type RemovePoolOptions, removePool } from './removal/remove-pool.ts';
import {
  type LimitChange,
  readHistoryLimit,
  readServices,
  removeService,
  type ServicesOptions,
  type SetServiceOptions,
  scaleService,
  setHistoryLimit,
  setService,
  startSweep,
} from './retention/services.ts';
import { readSweep, type SweepWaitOptions, waitForSweep } from './retention/sweeps.ts';
import { type SlotHistory, taskHistory } from './retention/task-history.ts';
import { type SchedulerCalls, schedulerCalls } from './services/calls.ts';
import { withOwnedSettings } from './services/owned-settings.ts';
import { type OnDamaged, scanTasks } from './stored/node-tasks.ts';
import { readPools } from './stored/pools.ts';
import { systemTime } from './system-time.ts';
import { toldCalls } from './told-calls.ts';
import { type VolumeCalls, volumeCalls } from './volumes/calls.ts';
import { type WorkerCalls, workerCalls } from './worker/calls.ts';
import { checkAgainstState, type PlanCheck } from './worker/check.ts';

/** The calls of an operator. */
export interface OperatorCalls {
  /**
   * Registers a node, or registers it again with other values: free resources change by the difference. Throws
   * PoolNotFoundError.
   */
  registerNode(spec: NodeSpecInput): Promise<void>;
  /** Registers many nodes in parallel. `onProgress` gets the number of nodes that are done. */
  registerNodes(specs: readonly NodeSpecInput[], onProgress?: (done: number, of: number) => void): Promise<void>;
  /** Sets the status of a node. Answers true if that changed it. Throws PoolNotFoundError, NodeNotFoundError. */
  setNodeStatus(pool: string, node: string, status: NodeStatus): Promise<boolean>;
  /**
   * Creates a pool, or changes the settings of one that exists. Throws PoolShardsError if `shards` differs from what it
   * has.
   */
  registerPool(spec: PoolSpecInput): Promise<Pool>;
  /** Changes some settings of a pool and keeps the others. Throws PoolNotFoundError. */
  changePool(pool: string, change: PoolChange): Promise<Pool>;
  /**
   * Removes a pool that has no nodes, tasks, services or open plan. One that is made again under its name has the same
   * shards, and its index goes on. Throws PoolInUseError, PoolNotFoundError.
   */
  removePool(pool: string, options?: RemovePoolOptions): Promise<void>;
  /** Every pool, by name. */
  pools(): Promise<Pool[]>;
  /** Everything about a node: its account, events, the rejections that count now, its tasks. Throws NodeNotFoundError. */
  node(pool: string, node: string): Promise<NodeDetails>;
  /**
   * Allows or forbids new tasks on a node; running tasks stay. The setting is permanent: a time at which the node would
   * become eligible again by itself is dropped. Answers true if that changed the node. Throws NodeNotFoundError, and
   * NodeChangeError for 'eligible' while the node drains.
   */
  setEligibility(pool: string, node: string, eligibility: Eligibility): Promise<boolean>;
  /**
   * Begins or ends the drain of a node. Nothing is placed on a draining node, and workers move its tasks away. Answers
   * true if that changed the node. Throws NodeNotFoundError.
   */
  setDrain(pool: string, node: string, drain: boolean): Promise<boolean>;
  /**
   * Sets an operator's labels of a node, and removes those that are null. Registrations by the node's agent and by the
   * node scaler keep them. Throws NodeNotFoundError, NodeChangeError.
   */
  labelNode(pool: string, node: string, labels: Readonly<Record<string, string | null>>): Promise<Labelled>;
  /**
   * Removes a node and answers how many tasks were orphaned. The removal is rejected while tasks hold something of the
   * node. With `force` the node is taken out of service and its tasks are orphaned; after a failure, another call
   * continues. Throws NodeHoldsTasksError, NodeNotFoundError, and PlanOpenError if an open plan does not end in time.
   */
  removeNode(pool: string, node: string, options?: RemoveNodeOptions): Promise<number>;
  /** Decides about a plan as the applier would now. Nothing is written. Throws PlanUnusableError. */
  check(plan: PlanInput): Promise<PlanCheck>;
  /** The stored record of a plan: its result, or its progress. */
  planRecord(planId: string): Promise<PlanRecord | undefined>;
  /** Has the applier carry the pool's open plan to its end, and waits for that. Throws PoolNotFoundError. */
  resumePlan(pool: string, options?: ResumeOptions): Promise<OpenPlanState>;
  /**
   * Ends the pool's open plan as `rejected`, with the code `abandoned`. A plan that has passed its commit point stays open.
   * Throws PoolNotFoundError.
   */
  abandonPlan(pool: string): Promise<OpenPlanState>;
  /**
   * Compares the account of each node with its tasks, and mends it if `mend` is set. Safe beside a running applier.
   * Throws PoolNotFoundError.
   */
  audit(pool: string, options?: AuditOptions): Promise<AuditReport>;
  /** Messages that were no plans, or that could never be decided. */
  readonly quarantine: QueueMessages;
  /** Plans that were received too often without a result. They can be redriven or discarded. */
  readonly deadLetters: DeadLetters;
  /** Messages of agents that could not be applied. */
  readonly deadReports: DeadReports;
  /**
   * Every task of a pool, in no order. Reads the whole table, so it is meant for audits and tests. Without
   * `onDamaged`, a task that cannot be read throws after all others.
   */
  tasks(pool: string, options?: { readonly onDamaged?: OnDamaged }): AsyncIterable<Task>;
}

export interface PooledHistoryCalls {
  /**
   * Sets a service, in place of its earlier settings: its mode, restart attempts, and how much history its slots keep.
   * Until a service is set, its slots keep the cluster's limit. A lower limit, or the same settings again, begin a sweep
   * of its slots. A higher limit holds after 30 seconds at the latest. Throws PoolNotFoundError. A service that
   * the scheduler runs keeps its mode, restart attempts and job iteration: other values throw ServiceChangeError.
   */
  setService(spec: ServiceSpecInput, options?: SetServiceOptions): Promise<LimitChange<ServiceSpec>>;
  /**
   * Every service that is set, by name. One that was removed recently has `removedAt`. Malformed records are left out
   * and passed to `onMalformed`.
   */
  services(options?: ServicesOptions): Promise<Service[]>;
  /**
   * Removes a service. All its tasks are deleted; those that an agent may still run are deleted once it has reported
   * their end. Answers the sweep's id. Placements for it are rejected until that sweep has ended. Throws
   * PoolNotFoundError, and RetryError if the names of the pool's removals under way would pass 8 KiB.
   */
  removeService(pool: string, service: string): Promise<string>;
  /**
   * Deletes all tasks of these slots. They are given as ranges of numbers, both ends included. Answers the sweep's id.
   */
  scaleService(pool: string, service: string, away: readonly (readonly [number, number])[]): Promise<string>;
  /** How many old tasks a slot keeps if its service sets no limit. Undefined means 5, a negative number means all. */
  historyLimit(): Promise<number | undefined>;
  /** Sets that limit; null restores the default. A lower limit, or the same one again, begin a sweep of all slots. */
  setHistoryLimit(limit: number | null): Promise<LimitChange<number | undefined>>;
  /**
   * Begins a sweep: every slot is brought to its limit, even if its changes were lost from the stream. Answers the
   * sweep's id.
   */
  sweep(): Promise<string>;
  /** The progress of a sweep. Undefined until its first page is done, and after 30 days, when its record expires. */
  sweepRecord(sweepId: string): Promise<SweepRecord | undefined>;
  /**
   * Waits until a sweep is done. Throws SweepFailedError with the number of a failed page as soon as it is in the
   * failure queue, SweepStalledError if no page was done for a long time, and SweepTimeoutError.
   */
  waitForSweep(sweepId: string, options?: SweepWaitOptions): Promise<SweepRecord>;
  /**
   * Decides about each task of a slot (`service#number`, `service@node`) as the task reaper would now, and says why.
   * Nothing is written.
   */
  taskHistory(pool: string, slot: string): Promise<SlotHistory>;
}

/** The calls for services and for the history that their slots keep. */
export type HistoryCalls = PoollessServiceCalls & PooledHistoryCalls;

/**
 * The calls of the agent of a node. Those for nodes are deprecated here, since they need an operator's rights: an agent
 * sends a `report` instead.
 */
export type AgentCalls = PoollessReport &
  ReportingCalls &
  Pick<OperatorCalls, 'registerNode' | 'registerNodes' | 'setNodeStatus'>;

/**
 * Berth for a worker, an agent or an operator's script. Every call is safe beside a running applier and may be
 * repeated. Invalid input throws InvalidInputError with the path of each problem, before anything is sent.
 */
export interface Berth
  extends WorkerCalls,
    AgentCalls,
    OperatorCalls,
    HistoryCalls,
    EventCalls,
    SchedulerCalls,
    VolumeCalls,
    ReadCalls {
  /** Closes the connections. */
  close(): void;
}

/**
 * Opens Berth. Nothing is sent before the first call. Throws an error that names the variable if the environment lacks
 * one.
 */
export function connect(options: ConnectOptions = {}): Berth {
  return berthOver(openConnection(options));
}

/** Berth over an open connection. */
export function berthOver(connection: Connection): Berth {
  const agent = agentCalls(connection);
  const worker = workerCalls(connection);
  const calls: Omit<Berth, keyof PoollessServiceCalls> & PooledHistoryCalls = {
    ...worker,
    ...schedulerCalls({ connection, worker }),
    ...volumeCalls({ connection, worker }),
    ...eventCalls({ connection, worker }),
    ...readCalls(connection, worker),
    ...agent,
    reportTask: reportTaskOf(connection, agent.reportTask),

    registerNode: (spec) => registerNodes(connection, [spec]),
    registerNodes: (specs, onProgress) => registerNodes(connection, specs, onProgress),
    async setNodeStatus(pool, node, input) {
      const status = parsed(oneOf(NODE_STATUSES), input, 'the status');
      return changeNode(connection, checkedPool(pool), checkedNode(node), { kind: 'status', status });
    },
    registerPool: (spec) => registerPool(connection, spec),
    async changePool(pool, change) {
      return changePool(connection, checkedPool(pool), change);
    },
    removePool: async (pool, options) => removePool(connection, checkedPool(pool), options),
    pools: () => readPools(connection),
    async node(pool, node) {
      return withRefusals(await inspectNode(connection, checkedPool(pool), checkedNode(node)));
    },
    async setEligibility(pool, node, input) {
      const eligibility = parsed(oneOf(ELIGIBILITIES), input, 'the eligibility');
      return changeNode(connection, checkedPool(pool), checkedNode(node), { kind: 'eligibility', eligibility });
    },
    async setDrain(pool, node, input) {
      const drain = parsed(flag, input, 'the drain');
      return changeNode(connection, checkedPool(pool), checkedNode(node), { kind: 'drain', drain });
    },
    async labelNode(pool, node, labels) {
      return labelNode(connection, checkedPool(pool), checkedNode(node), labels);
    },
    async removeNode(pool, node, options) {
      const remove = () => removeNode(connection, checkedPool(pool), checkedNode(node), options);
      return afterOpenPlan(connection, checkedPool(pool), remove, options?.waitMs);
    },
    check: (plan) => checkAgainstState(connection, plan),
    async planRecord(id) {
      return readPlanRecord(connection, parsed(planId, id, 'the plan id'));
    },
    resumePlan: async (pool, options) => resumeOpenPlan(connection, checkedPool(pool), options),
    abandonPlan: async (pool) => abandonOpenPlan(connection, checkedPool(pool)),
    async audit(pool, options) {
      return withPlansUnderWay(await audit(connection, checkedPool(pool), options), systemTime(connection));
    },
    quarantine: quarantineWithOldFields(queueMessages(connection, 'quarantine')),
    deadReports: deadReportsWithOldFields(deadReports(connection)),
    deadLetters: deadLettersWithOldFields(deadLetters(connection)),
    tasks: (pool, options) => scanTasks(connection, checkedPool(pool), { onDamaged: options?.onDamaged }),

    ...historyCalls(connection),

    close() {
      connection.dynamo.destroy();
      connection.sqs.destroy();
    },
  };
  return withPoollessCalls(connection, { ...calls, ...toldCalls(connection, calls) });
}

function historyCalls(connection: Connection): PooledHistoryCalls {
  return {
    setService: async (spec, options) => setService(connection, await withOwnedSettings(connection, spec), options),
    services: (options) => readServices(connection, options),
    async removeService(pool, service) {
      return removeService(connection, checkedServiceRef(pool, service));
    },
    async scaleService(pool, service, away) {
      return scaleService(connection, checkedServiceRef(pool, service), away);
    },
    historyLimit: () => readHistoryLimit(connection),
    setHistoryLimit: (limit) => setHistoryLimit(connection, limit),
    sweep: () => startSweep(connection, { reason: 'request' }),
    sweepRecord: (sweepId) => readSweep(connection, sweepId),
    waitForSweep: (sweepId, options) => waitForSweep(connection, sweepId, options),
    taskHistory: async (pool, slot) => taskHistory(connection, checkedPool(pool), slot),
  };
}
