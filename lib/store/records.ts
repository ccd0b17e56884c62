import * as z from 'zod/mini';
import { BugError, PermanentError } from '../errors.ts';
import { gunzip, gzip } from '../gzip.ts';
import { nodeId, type PoolName, planId, poolName, serviceId } from '../ids.ts';
import { restoreUnknownAttributes, withUnknownAttributes } from '../model/additions.ts';
import { type Pool, poolSettingsSchema } from '../model/pool.ts';
import type { NodeEvent } from '../model/profile.ts';
import type { RejectionWindow } from '../model/rejection-window.ts';
import { planResultSchema, type StoredResult } from '../model/result.ts';
import { NO_SERVICE, type Task, taskSchema } from '../model/task.ts';
import { needsCleanupWithNode } from '../model/task-report.ts';
import { isTerminal } from '../model/task-states.ts';
import { RESULTS } from '../settings/settings.ts';
import { phaseOf } from '../task-reaper/phase.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import { checkFormatOf } from './format.ts';
import { nodeHistoryKey, poolNodeKey, servicePartition, servicePartitionOf } from './keys.ts';
import { fromItem, storedMs, storedSeconds } from './stored.ts';

/**
 * Converts tasks, pools and results to and from DynamoDB items, and validates them on reading. A malformed task or
 * result quarantines the message that needs it. A malformed pool blocks its plans until an operator repairs it.
 */

type Item = Readonly<Record<string, unknown>>;

/** A task without a service has no `serviceId`, and is not in the by-service index. */
export function taskItem({ serviceId, ...task }: Task): Item {
  const phase = phaseOf(task);
  const partition = servicePartitionOf(task);
  return {
    ...restoreUnknownAttributes(task),
    ...(serviceId === NO_SERVICE ? {} : { serviceId, poolService: servicePartition(task.pool, serviceId, partition) }),
    poolNode: byNodePartition(task),
    ...(phase === undefined ? {} : { phase }),
  };
}

/** The by-node index is sparse, so that an agent's query does not grow with the history of its node. */
function byNodePartition(task: Omit<Task, 'serviceId'>): string | undefined {
  if (!isTerminal(task.state) || !task.released) return poolNodeKey(task.pool, task.nodeId);
  return needsCleanupWithNode(task) ? nodeHistoryKey(task.pool, task.nodeId) : undefined;
}

/** It reads an item as it is, because copying the item without its derived attributes takes longer than parsing it. */
const storedTaskSchema = z.object({
  ...taskSchema.shape,
  serviceId: z._default(taskSchema.shape.serviceId, NO_SERVICE),
});

/** True for the attributes that `taskItem` computes. */
function isDerivedFromTask(name: string): boolean {
  return name === 'poolNode' || name === 'poolService' || name === 'phase';
}

export function taskFromItem(item: Item): Task {
  return withUnknownAttributes(
    fromItem(storedTaskSchema, item, `task ${String(item.taskId)}`),
    item,
    isDerivedFromTask,
  );
}

const openPlanFields = {
  planId,
  fingerprint: z.string(),
  content: z.string(),
  receivedAt: storedMs,
  openedAt: storedMs,
  tries: z.int(),
};

const openPlanSchema = z.union([
  z.object({ ...openPlanFields, phase: z.literal('undecided') }),
  z.object({
    ...openPlanFields,
    phase: z.literal('decided'),
    decision: z.string(),
    index: z.int(),
    done: z.int(),
    total: z.int(),
  }),
]);

/** One commit's entry in the change log, wherever it is stored. */
export const changesSchema = z.object({
  index: z.int(),
  nodes: z.array(nodeId),
  preempting: z.optional(z.array(planId)),
});

const pageRefSchema = z.optional(z.object({ planId, index: z.int() }));

/** A page of the change log, as the attribute `changes` of a result's item holds it. */
export const changePageSchema = z.object({ pool: poolName, commits: z.array(changesSchema), previous: pageRefSchema });

const poolItemSchema = z.object({
  pool: poolName,
  index: z.int(),
  shards: z.int(),
  settings: poolSettingsSchema,
  countRaces: z.optional(z.boolean()),
  marks: z.optional(z.object({ left: z.number(), at: storedMs })),
  open: z.optional(openPlanSchema),
  recent: z.optional(z.array(changesSchema)),
  log: z.optional(z.object({ page: pageRefSchema, commits: z.int(), reads: z.int() })),
  removedServices: z.optional(z.array(serviceId)),
  crowdedUntil: z.optional(z.int()),
  delayed: z.optional(z.object({ from: z.int(), to: z.int(), endedAt: storedMs })),
});

export function poolFromItem(item: Item): Pool {
  checkFormatOf(item);
  return fromItem(poolItemSchema, item, `pool ${String(item.pool)}`, BugError);
}

const storedResultSchema = z.object({ result: planResultSchema, fingerprint: z.string() });

/**
 * A result is stored as it is under `result`. If it names so many nodes that an item might not hold it, it is
 * compressed. `expiresAt` is the time in epoch seconds after which DynamoDB may delete the item.
 */
export function resultItem({ result, fingerprint, changes }: StoredResult): Item {
  const decidedAt = Date.parse(result.appliedAt) as EpochMs;
  const expiresAt = expiryAfter(decidedAt, RESULTS.retentionSeconds);
  return { planId: result.planId, ...packed(result), fingerprint, changes, expiresAt };
}

/** The result of a plan; undefined while the plan is open. Throws PermanentError if the item is damaged. */
export function resultFromItem(item: Item): StoredResult | undefined {
  const whole = unpacked(item);
  return whole.result === undefined
    ? undefined
    : fromItem(storedResultSchema, whole, `result of plan ${String(item.planId)}`);
}

/**
 * Characters of JSON past which a value is compressed. An item holds 400 KB. Ids and codes repeat, so the result for
 * 5,000 nodes shrinks to a fifth.
 */
const COMPRESS_FROM_LENGTH = 100_000;

function packed(result: StoredResult['result']): Item {
  const json = JSON.stringify(result);
  return json.length < COMPRESS_FROM_LENGTH ? { result } : { resultPacked: gzip(json) };
}

function unpacked(item: Item): Item {
  if (!(item.resultPacked instanceof Uint8Array)) return item;
  try {
    return { ...item, result: JSON.parse(gunzip(item.resultPacked)) };
  } catch (error) {
    throw new PermanentError(`the stored result of plan ${String(item.planId)} is malformed: ${error}`, {
      cause: error,
    });
  }
}

export function windowItem(pool: PoolName, window: RejectionWindow): Item {
  return { pool, ...restoreUnknownAttributes(window) };
}

const windowSchema = z.object({
  nodeId,
  times: z.array(storedMs),
  surplus: z.optional(z.object({ count: z.int(), since: storedMs })),
  codes: z.array(z.object({ code: z.string(), count: z.int() })),
  latest: z.array(
    z.object({
      at: storedMs,
      code: z.string(),
      planId: z.string(),
      evalId: z.optional(z.string()),
      serviceId: z.optional(z.string()),
      holder: z.optional(z.string()),
    }),
  ),
  version: z.int(),
  expiresAt: storedSeconds,
});

export function windowFromItem({ pool: _key, ...item }: Item): RejectionWindow {
  return withUnknownAttributes(fromItem(windowSchema, item, `window of node ${String(item.nodeId)}`), item);
}

const eventsSchema = z.object({ events: z.array(z.object({ at: storedMs, message: z.string() })) });

/** The last events of a node, from its profile. */
export function eventsFromItem(item: Item): readonly NodeEvent[] {
  return fromItem(eventsSchema, item, `profile of node ${String(item.nodeId)}`).events;
}
