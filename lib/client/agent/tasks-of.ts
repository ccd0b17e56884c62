import { GetCommand } from '@aws-sdk/lib-dynamodb';
import { PermanentError } from '../../errors.ts';
import type { NodeId, PoolName } from '../../ids.ts';
import type { Account } from '../../model/account.ts';
import { usageMatchesTasks } from '../../model/drift.ts';
import { holdingOf } from '../../model/holding.ts';
import { isLive, type Task } from '../../model/task.ts';
import { isAssigned, isTerminal } from '../../model/task-states.ts';
import { accountFromItem, accountKey } from '../../store/account-item.ts';
import { taskKeysOn } from '../../store/node-reads.ts';
import type { Connection } from '../connection.ts';
import { type DamagedTask, isOn, type StoredTaskKey, tasksIn } from '../stored/node-tasks.ts';
import { NodeNotFoundError } from '../stored/nodes.ts';
import { poolShards } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { batchGet } from '../stored/table-reads.ts';

/** The work of a node. It is plain JSON, so an agent can keep it over a restart. */
export interface AgentTasks {
  /**
   * The version of the node for which `run` is complete. Undefined if the index lags or the node changed meanwhile: the
   * tasks that are listed are right all the same, and the next call reads again.
   */
  readonly version: string | undefined;
  /** Tasks that are wanted and have not ended. Their `state` may lag behind the agent's own reports. */
  readonly run: readonly Task[];
  /** Tasks whose desired state is `shutdown` or `remove`. Report `shutdown` for each, also if it never started. */
  readonly stop: readonly Task[];
  /**
   * Tasks of `since`, as they were there, that have ended or were deleted; each is listed once. If the agent still runs
   * one, it was orphaned, and its resources may be given to other tasks.
   */
  readonly ended: readonly Task[];
  /** Tasks that cannot be read, if there are any. One that `since` has stays in `run` or `stop` as it was there. */
  readonly damaged?: readonly DamagedTask[];
  /** When `version` was first seen, and when the tasks were last read for it, by the caller's clock. */
  readonly read?: { readonly first: number; readonly last: number };
}

export interface TasksOfOptions {
  /** The last answer. Its tasks are read by their keys, so that a lagging index cannot hide their stop. */
  readonly since?: AgentTasks | undefined;
  /** Ends the call, which throws the reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A stopped task that has released its resources leaves no trace in the account, so nothing shows that the index still
 * lacks it. The index is therefore asked again for the same version, after pauses that double within these bounds.
 */
const AGAIN_MS = { least: 5_000, most: 300_000 } as const;

function isFresh({ read }: AgentTasks, now: number): boolean {
  if (!read || now < read.last) return false;
  return now - read.last < Math.min(Math.max(read.last - read.first, AGAIN_MS.least), AGAIN_MS.most);
}

export async function tasksOf(
  connection: Connection,
  pool: PoolName,
  node: NodeId,
  { since, signal }: TasksOfOptions = {},
): Promise<AgentTasks> {
  try {
    return await readTasksOf(signal ? endedBy(connection, signal) : connection, pool, node, since);
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
}

/** `connection` with requests that `signal` cancels, and that are not tried again afterwards. */
function endedBy(connection: Connection, abortSignal: AbortSignal): Connection {
  const send = (command: never): Promise<unknown> =>
    connection.dynamo.send(command, { abortSignal }).catch((error: unknown) => {
      throw abortSignal.aborted ? new PermanentError('the call was cancelled', { cause: error }) : error;
    });
  return { ...connection, dynamo: Object.assign(Object.create(connection.dynamo), { send }) };
}

async function readTasksOf(
  connection: Connection,
  pool: PoolName,
  node: NodeId,
  since: AgentTasks | undefined,
): Promise<AgentTasks> {
  const account = await readAccount(connection, pool, node);
  const version = versionOf(account);
  const now = connection.clock();
  const same = since?.version === version ? since : undefined;
  if (same && isFresh(same, now)) return { ...same, ended: [] };

  const known = [...(since?.run ?? []), ...(since?.stop ?? [])];
  const listed = await retrying(() => taskKeysOn(connection, pool, node));
  const keys = new Map([...known, ...listed].map((key) => [nameOf(key), { slotKey: key.slotKey, taskId: key.taskId }]));
  const items = await batchGet(connection, connection.tables.tasks, [...keys.values()]);
  // A damaged task stays as the agent knows it, and does not keep the others from running.
  const damaged: DamagedTask[] = [];
  const tasks = tasksIn(items, (task) => damaged.push(task))
    .concat(known.filter((task) => damaged.some((one) => nameOf(one) === nameOf(task))))
    .filter((task) => isOn(task, pool, node))
    .sort((a, b) => a.createdAt - b.createdAt || (nameOf(a) < nameOf(b) ? -1 : 1));

  const holdings = tasks.filter(({ released }) => !released).map(holdingOf);
  const complete =
    usageMatchesTasks(account, holdings) && versionOf(await readAccount(connection, pool, node)) === version;
  const open = tasks.filter(({ state }) => isAssigned(state) && !isTerminal(state));
  const openNames = new Set(open.map(nameOf));
  return {
    version: complete ? version : undefined,
    run: open.filter(isLive),
    stop: open.filter((task) => !isLive(task)),
    ended: known.filter((task) => !openNames.has(nameOf(task))),
    ...(damaged.length > 0 ? { damaged } : {}),
    read: { first: Math.min(same?.read?.first ?? now, now), last: now },
  };
}

/** The incarnation is part of it, because a node that is removed and registered again counts from 1 again. */
function versionOf({ incarnation, version }: Account): string {
  return `${incarnation}.${version}`;
}

function nameOf({ slotKey, taskId }: StoredTaskKey): string {
  return `${slotKey} ${taskId}`;
}

async function readAccount(connection: Connection, pool: PoolName, node: NodeId): Promise<Account> {
  const Key = accountKey(pool, await poolShards(connection, pool, node), node);
  const input = { TableName: connection.tables.nodes, Key, ConsistentRead: true };
  const { Item } = await retrying(() => connection.dynamo.send(new GetCommand(input)));
  if (!Item) throw new NodeNotFoundError(pool, node);
  return accountFromItem(Item);
}
