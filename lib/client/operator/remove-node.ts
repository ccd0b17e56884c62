import { TransactWriteCommand, type TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import { BerthError } from '../../errors.ts';
import type { NodeId, PoolName, TaskId } from '../../ids.ts';
import { type Account, isSameVersion, madeIneligible, withResourceChange } from '../../model/account.ts';
import { withoutSilence } from '../../model/agent.ts';
import { REMOVAL_TEXT } from '../../model/eligibility-events.ts';
import { heldOf } from '../../model/held.ts';
import { holdingOf } from '../../model/holding.ts';
import type { Task } from '../../model/task.ts';
import { needsCleanupWithNode, orphanedTask } from '../../model/task-report.ts';
import { isTerminal } from '../../model/task-states.ts';
import { APPLIER } from '../../settings/settings.ts';
import { heartbeatKey } from '../../store/account-item.ts';
import { nodeHistoryKey } from '../../store/keys.ts';
import { machineKey, machineRelease } from '../../store/machine-item.ts';
import { nodeTombstoneWrite } from '../../store/registration.ts';
import { volumeReleases } from '../../store/volume-item.ts';
import { accountUnchanged, accountWrite, taskWrite } from '../../store/writes.ts';
import type { EpochMs } from '../../time.ts';
import type { NodeConnection } from '../connection.ts';
import { pause } from '../pause.ts';
import { isOn, readTasks, scanTasks, tasksOfNode } from '../stored/node-tasks.ts';
import { NodeNotFoundError, readNode } from '../stored/nodes.ts';
import { poolShards, readPool } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { batchGet } from '../stored/table-reads.ts';
import { systemTime } from '../system-time.ts';
import { writeNode } from './change-node.ts';
import { indexMove, PlanOpenError } from './closed-pool.ts';
import { wakeWorkers } from './pools.ts';

/** Thrown when a node cannot be removed because tasks hold something of it. */
export class NodeHoldsTasksError extends BerthError {
  static override readonly brand = 'NodeHoldsTasksError';
  override readonly name = 'NodeHoldsTasksError';
  readonly nodeId: NodeId;
  /** The tasks that are known. One that was placed just now may be missing. */
  readonly taskIds: readonly TaskId[];

  constructor(nodeId: NodeId, tasks: number, taskIds: readonly TaskId[]) {
    const named = taskIds.slice(0, NAMED).join(', ');
    const more = tasks > Math.min(taskIds.length, NAMED) && named !== '' ? ', …' : '';
    super(
      `node ${nodeId} is held by ${tasks} task${tasks === 1 ? '' : 's'}${named && ` (${named}${more})`}; stop them or let them end, or remove it with force, which orphans them`,
    );
    this.nodeId = nodeId;
    this.taskIds = taskIds;
  }
}

/** Tasks that the message names. */
const NAMED = 10;

export interface RemoveNodeOptions {
  /** Orphans the tasks on the node instead of rejecting the removal. Default false. */
  readonly force?: boolean;
  /** Milliseconds that a removal without `force` waits for an open plan of the pool to end. Default 30,000. */
  readonly waitMs?: number;
  /** Called with the number of tasks that were orphaned so far. */
  readonly onProgress?: (orphaned: number) => void;
}

/** Thrown when a node was to be removed as the caller knows it, and somebody else has registered it meanwhile. */
export class NodeRegisteredAnewError extends BerthError {
  static override readonly brand = 'NodeRegisteredAnewError';
  override readonly name = 'NodeRegisteredAnewError';

  constructor(nodeId: NodeId) {
    super(`node ${nodeId} was registered by somebody else in the meantime, and was not removed`);
  }
}

/** For a caller that decides by what it has read before. */
interface AsSeen {
  /** The revision that the node's profile must have; with another one the node is not removed. Default: any. */
  readonly revision?: number;
}

/** The node that a call has found. A later node of its name is left alone, with its tasks. */
interface RemovedNode {
  readonly pool: PoolName;
  readonly node: NodeId;
  readonly incarnation: string | undefined;
}

/** Tasks and pool volumes per transaction. */
const GROUP = 50;
/**
 * Reads of the index, which lags. After that, the whole table is read for the tasks that the node's account still
 * lists.
 */
const INDEX_READS = 5;
const READ_PAUSE_MS = 200;

/**
 * Removes a node and returns how many tasks were orphaned. Without `force` the removal is rejected while tasks hold
 * something of the node. With `force` the node is first taken out of service, so that nothing is placed on it
 * meanwhile. Then its tasks are orphaned page by page, and the account is deleted last: after a crash, another call
 * continues. Throws PoolNotFoundError, NodeNotFoundError, NodeHoldsTasksError, NodeRegisteredAnewError, and without
 * `force` PlanOpenError.
 */
export async function removeNode(
  connection: NodeConnection,
  pool: PoolName,
  node: NodeId,
  { force = false, onProgress = () => undefined, revision }: RemoveNodeOptions & AsSeen = {},
): Promise<number> {
  await poolShards(connection, pool);
  connection.rejectionsTable();
  const there = force
    ? await takeOut(connection, pool, node, revision)
    : (await readNode(connection, pool, node)).account;
  if (there && isAnothers(there, revision)) throw new NodeRegisteredAnewError(node);
  const removed: RemovedNode = { pool, node, incarnation: there?.incarnation };
  let orphaned = 0;
  const orphanAll = async (tasks: AsyncIterable<Task[]>): Promise<number> => {
    let changed = 0;
    for await (const page of tasks) {
      for (const group of groupsOf(page.filter(needsCleanupWithNode))) {
        const written = await orphan(connection, removed, group);
        changed += written.length;
        orphaned += written.filter(({ state, released }) => !isTerminal(state) || !released).length;
        onProgress(orphaned);
      }
    }
    return changed;
  };
  const deleteSeen = async (empty?: Account): Promise<'deleted' | 'held'> => {
    const outcome = await deleteNode(connection, removed, { revision, empty, force });
    if (outcome === 'open') throw new PlanOpenError(pool);
    if (outcome === 'anothers') throw new NodeRegisteredAnewError(node);
    return outcome;
  };
  if (there && force) {
    for (let read = 1; (await deleteSeen()) !== 'deleted'; read++) {
      if ((await orphanAll(tasksOfNode(connection, pool, node))) > 0) {
        read = 0;
      } else if (read < INDEX_READS) {
        await (connection.sleep ?? pause)(READ_PAUSE_MS * read);
      } else {
        const { account } = await readNode(connection, pool, node);
        const found = await orphanAll(pagesOf(scanTasks(connection, pool, { node, onDamaged: () => undefined })));
        // The whole table has no task of this node that can be read, so nobody holds what this version of the account lists.
        if (account && found === 0 && (await deleteSeen(account)) === 'deleted') break;
      }
    }
  } else if (there && (await deleteSeen()) === 'held') {
    throw await holdsTasks(connection, pool, node);
  }
  await wakeWorkers(connection, pool, [node]);
  // These tasks had released what they held, but had not reported their end. Nobody will report it any more.
  await orphanAll(tasksOfNode(connection, pool, node));
  await orphanAll(tasksOfNode(connection, pool, node, { partition: nodeHistoryKey }));
  if (!there && orphaned === 0) throw new NodeNotFoundError(pool, node);
  return orphaned;
}

function isAnothers({ profile }: Account, revision: number | undefined): boolean {
  return revision !== undefined && profile !== revision;
}

/**
 * Takes a node out of service, if it exists: it becomes down, and also ineligible in case its agent says that it is
 * ready. A node that somebody else has registered is left as it is.
 */
async function takeOut(
  connection: NodeConnection,
  pool: PoolName,
  node: NodeId,
  revision: number | undefined,
): Promise<Account | undefined> {
  return retrying(async () => {
    const stored = await readNode(connection, pool, node);
    const { account } = stored;
    if (!account || isAnothers(account, revision)) return account;
    if (account.status === 'down' && account.eligibility === 'ineligible' && !account.eligibleAt) {
      return account;
    }
    const { eligibleAt: _dropped, ...rest } = madeIneligible(withoutSilence(account), undefined);
    const image: Account = { ...rest, status: 'down', version: account.version + 1 };
    const event = { at: systemTime(connection), message: REMOVAL_TEXT };
    await writeNode(connection, stored, image, event);
    return image;
  });
}

/** Orphans tasks in one transaction. Returns the tasks that it changed, as they were before. */
async function orphan(
  connection: NodeConnection,
  { pool, node, incarnation }: RemovedNode,
  tasks: readonly Task[],
): Promise<readonly Task[]> {
  const { dynamo, tables } = connection;
  let current: readonly Task[] | undefined = tasks;
  return retrying(async () => {
    const left = (current ?? (await readTasks(connection, tasks))).filter(
      (task) => needsCleanupWithNode(task) && isOn(task, pool, node),
    );
    current = undefined;
    if (left.length === 0) return [];
    const { account, accountKey } = await readNode(connection, pool, node);
    if (account && account.incarnation !== incarnation) return [];
    const now = systemTime(connection);
    const writes = left.map((task): TransactWriteItem => {
      const image = orphanedTask(task, now, `node ${node} was removed`);
      return taskWrite(tables.tasks, task, { before: task.version, image });
    });
    const gives = left.filter(({ released }) => !released).map(holdingOf);
    writes.push(...volumeReleases(tables.pools, pool, gives));
    if (account) {
      const image = { ...withResourceChange(account, { gives, takes: [] }), version: account.version + 1 };
      writes.push(accountWrite(tables.nodes, accountKey, { kind: 'known', image }));
    }
    await dynamo.send(new TransactWriteCommand({ TransactItems: writes }));
    return left;
  });
}

/**
 * Deletes a node if nothing of it is held, or if its account is still `empty`, which lists only what
 * nobody holds.
 */
async function deleteNode(
  connection: NodeConnection,
  { pool, node, incarnation }: RemovedNode,
  {
    revision,
    empty,
    force,
  }: { readonly revision: number | undefined; readonly empty: Account | undefined; readonly force: boolean },
): Promise<'deleted' | 'held' | 'anothers' | 'open'> {
  const { dynamo, tables } = connection;
  return retrying(async () => {
    const { account, accountKey, profileKey } = await readNode(connection, pool, node);
    if (!account) return 'deleted';
    if (isAnothers(account, revision) || account.incarnation !== incarnation) return 'anothers';
    if (heldOf(account) && !isSameVersion(account, empty)) return 'held';
    if (!force && (await readPool(connection, pool)).open) return 'open';
    const writes: TransactWriteItem[] = [
      { Delete: { TableName: tables.nodes, Key: accountKey, ...accountUnchanged(account) } },
      { Delete: { TableName: tables.nodes, Key: profileKey } },
      { Delete: { TableName: tables.nodes, Key: heartbeatKey(pool, await poolShards(connection, pool), node) } },
      // A node that is registered later under the same name begins without these rejections.
      { Delete: { TableName: connection.rejectionsTable(), Key: { pool, nodeId: node } } },
      indexMove(tables.pools, pool, { force }),
    ];
    const reportedAt = account.agent?.last?.at ?? 0;
    // Only the node scaler names a revision, and agents do not register its nodes.
    if (revision === undefined) {
      const removedAt = Math.max(systemTime(connection), reportedAt) as EpochMs;
      writes.push(nodeTombstoneWrite(connection.rejectionsTable(), pool, node, removedAt));
    }
    if (account.machine !== undefined) {
      const [stored] = await batchGet(connection, tables.nodes, [machineKey(account.machine)]);
      writes.push(machineRelease(tables.nodes, account.machine, node, stored));
    }
    await dynamo.send(new TransactWriteCommand({ TransactItems: writes }));
    return 'deleted';
  });
}

async function holdsTasks(connection: NodeConnection, pool: PoolName, node: NodeId): Promise<NodeHoldsTasksError> {
  const { account } = await readNode(connection, pool, node);
  const held = account && heldOf(account);
  const taskIds: TaskId[] = [];
  for await (const page of tasksOfNode(connection, pool, node)) {
    for (const { taskId, released } of page) if (!released) taskIds.push(taskId);
  }
  return new NodeHoldsTasksError(node, Math.max(held?.tasks ?? 0, taskIds.length), taskIds.sort());
}

/** Groups of tasks that fit into one transaction beside the account. */
function groupsOf(tasks: readonly Task[]): Task[][] {
  const groups: Task[][] = [];
  let bytes = 0;
  let actions = 0;
  for (const task of tasks) {
    const size = Buffer.byteLength(JSON.stringify(task));
    const last = groups.at(-1);
    const own = 1 + task.volumes.filter(({ scope }) => scope === 'pool').length;
    if (last && actions + own <= GROUP && bytes + size <= APPLIER.commitBytes) {
      last.push(task);
      bytes += size;
      actions += own;
    } else {
      groups.push([task]);
      bytes = size;
      actions = own;
    }
  }
  return groups;
}

async function* pagesOf(tasks: AsyncIterable<Task>): AsyncGenerator<Task[]> {
  let page: Task[] = [];
  for await (const task of tasks) {
    page.push(task);
    if (page.length < GROUP) continue;
    yield page;
    page = [];
  }
  if (page.length > 0) yield page;
}
