import { TransactWriteCommand } from '@aws-sdk/lib-dynamodb';
import { isId, type NodeId, type PoolName, type TaskId } from '../../ids.ts';
import { type Account, type Holding, isSameVersion } from '../../model/account.ts';
import { type Drift, driftOf, repairedAccount } from '../../model/drift.ts';
import { holdingOf } from '../../model/holding.ts';
import type { OpenPlan, Pool } from '../../model/pool.ts';
import type { Task } from '../../model/task.ts';
import { accountFromItem } from '../../store/account-item.ts';
import { unlessDamaged } from '../../store/node-reads.ts';
import { listed } from '../../text.ts';
import type { Connection } from '../connection.ts';
import { type DamagedTask, isOn, readTasks, type StoredTaskKey, scanTasks, tasksOfNode } from '../stored/node-tasks.ts';
import { readAccounts, readNode } from '../stored/nodes.ts';
import { queryAccounts } from '../stored/pool-nodes.ts';
import { readPool } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { systemTime } from '../system-time.ts';
import { auditVolumes, readVolumes, type VolumeDrift } from './audit-volumes.ts';
import { nodeWrites } from './change-node.ts';
import { indexMove } from './closed-pool.ts';
import { wakeWorkers } from './pools.ts';
import { unprotectedTables } from './protection.ts';

export interface AuditOptions {
  /** Writes accounts that drifted anew, from what their tasks hold. Default false. */
  readonly mend?: boolean;
  /** Called with the number of tasks that were read so far. */
  readonly onProgress?: (tasks: number) => void;
}

/** A node whose account does not match what its tasks hold. */
export interface NodeDrift {
  readonly nodeId: NodeId;
  readonly drift: readonly Drift[];
  /** True if the account was written anew. False if nobody asked for that, if a plan was open, or if the node changed. */
  readonly mended: boolean;
}

export interface AuditReport {
  readonly pool: PoolName;
  /** Numbers of nodes that were checked, and of their unreleased tasks. */
  readonly nodes: number;
  readonly tasks: number;
  readonly drifts: readonly NodeDrift[];
  /**
   * Nodes that look wrong but changed during every read, so that nothing can be said about them. Audit again when less
   * is going on.
   */
  readonly unsettled: readonly NodeId[];
  /** Unreleased tasks whose node is not registered. They hold nothing, but count as if they did. */
  readonly homeless: readonly { readonly taskId: TaskId; readonly nodeId: NodeId }[];
  /**
   * Tasks that cannot be read. Nobody knows what they hold, so their nodes are not checked, and pool volumes are not
   * mended.
   */
  readonly damagedTasks: readonly DamagedTask[];
  /** Nodes whose accounts cannot be read. */
  readonly damagedNodes: readonly NodeId[];
  /** Pool volumes whose items do not match the claims of tasks. */
  readonly volumes: readonly VolumeDrift[];
  /** Resources of which the tasks of a node use more than it has, which a lowered capacity can cause. `free` is negative. */
  readonly overcommitted: readonly { readonly nodeId: NodeId; readonly resource: string; readonly free: number }[];
  /** The plan that was open when the audit ended. Nothing is mended while a plan is open. */
  readonly openPlan: OpenPlan | undefined;
  /** Names of tables that a single command could delete. With `"deletionProtection": true` in `berth.json` it is empty. */
  readonly unprotectedTables: readonly string[];
}

/** Reads of all tasks after which the audit gives up on a node that changes during each of them. */
const FULL_READS = 4;
/** Reads of a single node's tasks. Changes of the node interfere with them less often than with reads of all tasks. */
const NODE_READS = 3;
/** Drifted values that the event of a mended node names. */
const NAMED = 3;
/** Milliseconds between two reads: a transaction that is being applied shows on some items earlier than on others. */
const PAUSE_MS = 100;

/** The result of one read of all tasks, by node. */
interface TaskRead {
  readonly holdings: Map<NodeId, Holding[]>;
  readonly keys: Map<NodeId, StoredTaskKey[]>;
  readonly damaged: DamagedTask[];
  tasks: number;
}

/**
 * Adds up what the unreleased tasks of each node hold, and compares it with the node's account.
 * Safe beside a running applier: an account and its tasks are not read at the same moment. So a node has drifted only
 * if two reads of all tasks say so, and if its account was the same before and after both. Every change of what a task
 * holds changes the account. Reads all accounts and all tasks once, and the tasks again if something reads wrong.
 * Throws PoolNotFoundError.
 */
export async function audit(
  connection: Connection,
  name: PoolName,
  { mend = false, onProgress = () => undefined }: AuditOptions = {},
): Promise<AuditReport> {
  const pool = await readPool(connection, name);
  const accounts = new Map<NodeId, Account>();
  const damagedNodes: NodeId[] = [];
  for (const item of (await queryAccounts(connection, pool)).items) {
    const account = unlessDamaged(accountFromItem, item);
    if (account) accounts.set(account.nodeId, account);
    else damagedNodes.push(item.nodeId);
  }
  const volumes = await readVolumes(connection, name);
  const first = await readAllTasks(connection, name, onProgress);
  for (const node of damagedNodes) first.keys.delete(node);
  const suspects = [...accounts.values()].filter((account) => isWrong(account, first));
  const confirmed = new Map<NodeId, { account: Account; holdings: readonly Holding[] }>();
  /** The version of each account for which a read of all tasks has shown a drift. */
  const seen = new Map<NodeId, Account>();
  let open = new Map(suspects.map((account) => [account.nodeId, account]));
  let read = first;
  for (let reads = 1; open.size > 0; reads++) {
    const after = await readAccounts(connection, name, pool.shards, open.keys());
    for (const [node, before] of open) {
      const account = after.get(node);
      const holdings = read.holdings.get(node) ?? [];
      if (!account || mayBeOn(read, node)) {
        open.delete(node);
      } else if (!isSameVersion(account, before)) {
        seen.delete(node);
        if (await isFineOnCloserRead(connection, pool, node, read)) open.delete(node);
      } else if (driftOf(account, holdings).length === 0) {
        open.delete(node);
      } else if (isSameVersion(account, seen.get(node))) {
        confirmed.set(node, { account, holdings });
        open.delete(node);
      } else {
        seen.set(node, account);
      }
    }
    if (open.size === 0 || reads === FULL_READS) break;
    await connection.sleep(PAUSE_MS);
    open = await readAccounts(connection, name, pool.shards, open.keys());
    read = await readAllTasks(connection, name, onProgress, open);
  }

  const drifts: NodeDrift[] = [];
  for (const [nodeId, { account, holdings }] of confirmed) {
    const drift = driftOf(account, holdings);
    accounts.set(nodeId, repairedAccount(account, holdings));
    drifts.push({ nodeId, drift, mended: mend && (await mendNode(connection, name, { account, holdings, drift })) });
  }
  const allOf = ({ holdings }: TaskRead) => [...holdings.values()].flat();
  const readAgain = async () => allOf(await readAllTasks(connection, name, onProgress));
  return {
    pool: name,
    nodes: accounts.size,
    tasks: first.tasks,
    drifts,
    unsettled: [...open.keys()].sort(),
    homeless: await homelessOf(connection, pool, accounts, first),
    volumes: await auditVolumes(connection, name, {
      before: volumes,
      holdings: allOf(first),
      readAgain,
      mend: mend && first.damaged.length === 0,
    }),
    damagedTasks: first.damaged,
    damagedNodes: damagedNodes.sort(),
    overcommitted: [...accounts.values()].flatMap(overcommitsOf),
    openPlan: (await readPool(connection, name)).open,
    unprotectedTables: await unprotectedTables(connection),
  };
}

/** Reads all tasks of the pool, and keeps what the tasks of `nodes` hold, or of all nodes. */
async function readAllTasks(
  connection: Connection,
  pool: PoolName,
  onProgress: (tasks: number) => void,
  nodes?: ReadonlyMap<NodeId, unknown>,
): Promise<TaskRead> {
  const found: TaskRead = { holdings: new Map(), keys: new Map(), damaged: [], tasks: 0 };
  let count = 0;
  for await (const task of scanTasks(connection, pool, { onDamaged: (one) => found.damaged.push(one) })) {
    onProgress(++count);
    if (task.released || nodes?.has(task.nodeId) === false) continue;
    found.tasks++;
    append(found.holdings, task.nodeId, holdingOf(task));
    append(found.keys, task.nodeId, { slotKey: task.slotKey, taskId: task.taskId });
  }
  return found;
}

function append<T>(map: Map<NodeId, T[]>, node: NodeId, value: T): void {
  const list = map.get(node);
  if (list) list.push(value);
  else map.set(node, [value]);
}

function overcommitsOf({ nodeId, free }: Account): AuditReport['overcommitted'] {
  return Object.entries(free).flatMap(([resource, left]) => (left < 0 ? [{ nodeId, resource, free: left }] : []));
}

/** True if a task that cannot be read may hold something of `node`. Mending its account would give that away twice. */
function mayBeOn({ damaged }: TaskRead, node: NodeId): boolean {
  return damaged.some(({ nodeId }) => !isId(nodeId) || nodeId === node);
}

function isWrong(account: Account, { holdings }: TaskRead): boolean {
  return driftOf(account, holdings.get(account.nodeId) ?? []).length > 0;
}

/**
 * True if the node's account matches its tasks after all. The tasks are found by the index, which lags, so some may be
 * missing: a match proves something, a mismatch proves nothing.
 */
async function isFineOnCloserRead(
  connection: Connection,
  { pool, shards }: Pool,
  node: NodeId,
  read: TaskRead,
): Promise<boolean> {
  for (let reads = 0; reads < NODE_READS; reads++) {
    const before = (await readAccounts(connection, pool, shards, [node])).get(node);
    const tasks = new Map<string, Task>();
    for await (const page of tasksOfNode(connection, pool, node)) {
      for (const task of page) tasks.set(`${task.slotKey} ${task.taskId}`, task);
    }
    const missing = (read.keys.get(node) ?? []).filter(({ slotKey, taskId }) => !tasks.has(`${slotKey} ${taskId}`));
    for (const task of await readTasks(connection, missing)) {
      if (isOn(task, pool, node)) tasks.set(`${task.slotKey} ${task.taskId}`, task);
    }
    const after = (await readAccounts(connection, pool, shards, [node])).get(node);
    if (!before || !after) return true;
    const holdings = [...tasks.values()].filter(({ released }) => !released).map(holdingOf);
    if (isSameVersion(before, after) && driftOf(after, holdings).length === 0) return true;
    await connection.sleep(PAUSE_MS);
  }
  return false;
}

interface DriftedNode {
  readonly account: Account;
  readonly holdings: readonly Holding[];
  readonly drift: readonly Drift[];
}

/** Writes an account anew, unless it has changed since it was read. Returns true if it was written. */
async function mendNode(
  connection: Connection,
  pool: PoolName,
  { account, holdings, drift }: DriftedNode,
): Promise<boolean> {
  if (!drift.some(({ mendable }) => mendable)) return false;
  const about = drift.filter(({ mendable }) => mendable).map(({ at }) => at);
  const message = `account corrected: ${listed(about, NAMED)}`;
  return retrying(async () => {
    const stored = await readNode(connection, pool, account.nodeId);
    if (!isSameVersion(account, stored.account) || (await readPool(connection, pool)).open) return false;
    const writes = nodeWrites(connection, stored, repairedAccount(account, holdings), {
      at: systemTime(connection),
      message,
    });
    await connection.dynamo.send(
      new TransactWriteCommand({ TransactItems: [...writes, indexMove(connection.tables.pools, pool)] }),
    );
    await wakeWorkers(connection, pool, [account.nodeId]);
    return true;
  });
}

/** Unreleased tasks of nodes that did not exist when the audit began, and do not exist now. */
async function homelessOf(
  connection: Connection,
  { pool, shards }: Pool,
  accounts: ReadonlyMap<NodeId, Account>,
  { keys }: TaskRead,
): Promise<AuditReport['homeless']> {
  const strange = [...keys.keys()].filter((node) => !accounts.has(node));
  if (strange.length === 0) return [];
  const there = await readAccounts(connection, pool, shards, strange);
  const left = strange.filter((node) => !there.has(node)).flatMap((node) => keys.get(node) ?? []);
  const tasks = await readTasks(connection, left);
  return tasks
    .filter(({ released, nodeId }) => !released && keys.has(nodeId) && !there.has(nodeId) && !accounts.has(nodeId))
    .map(({ taskId, nodeId }) => ({ taskId, nodeId }))
    .sort((a, b) => (a.taskId < b.taskId ? -1 : 1));
}
