import type { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import {
  BugError,
  CallError,
  type CallErrorKind,
  ConflictError,
  isStoreError,
  PermanentError,
  RetryError,
  type StoreError,
} from '../../errors.ts';
import type { NodeId, PoolName } from '../../ids.ts';
import { type Account, accountAt } from '../../model/account.ts';
import type { HistoryEvent } from '../../model/history.ts';
import { historyEvent } from '../../model/history-event.ts';
import { sharesOf } from '../../model/owners.ts';
import type { Profile } from '../../model/profile.ts';
import { TASKS_RESOURCE } from '../../model/resources.ts';
import { isTerminal } from '../../model/task-states.ts';
import type { RegisteredNode } from '../../node-scaler/state/observation.ts';
import type { NodeRegistry } from '../../node-scaler/state/ports.ts';
import { InvalidInputError } from '../../schema.ts';
import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import type { NodeConnection } from '../connection.ts';
import { PlanOpenError } from '../operator/closed-pool.ts';
import { MachineInOtherPoolError, registerNodesAsSeen } from '../operator/register-nodes.ts';
import { NodeHoldsTasksError, NodeRegisteredAnewError, removeNode } from '../operator/remove-node.ts';
import { tasksOfNode } from '../stored/node-tasks.ts';
import { NodeNotFoundError, readNodes } from '../stored/nodes.ts';
import { allNodes } from '../stored/pool-nodes.ts';
import { PoolNotFoundError, poolsShards, readPool } from '../stored/pools.ts';

/** Called with the event of each node that is marked as down, or as ready again. */
export type OnEvent = (event: HistoryEvent) => void;

/** The cluster whose nodes are registered, and the pools that its settings name. */
export type Registrar = Pick<NodeRegistry, 'cluster' | 'allowedPools'>;

/**
 * The Nodes table as the node scaler of a cluster uses it: it registers, changes and removes nodes in the same way as
 * `berth node`. A call ends after `SCALER.registryCallMs`, or when `signal` is aborted, so that a slow registry does
 * not take the time that machines need. Throws CallErrors; only a bug passes through as it is.
 *
 * Permissions on the tables: Pools GetItem, BatchGetItem, UpdateItem; Nodes BatchGetItem, Query, PutItem, UpdateItem,
 * DeleteItem; Tasks BatchGetItem, Scan, PutItem, and Query of its index by node; Rejections DeleteItem.
 */
export function nodeRegistry(
  connection: NodeConnection,
  registrar: Registrar,
  signal?: AbortSignal,
  onEvent?: OnEvent,
): NodeRegistry {
  const call = <T>(what: (bounded: NodeConnection) => Promise<T>) => answered(connection, signal, what);
  return {
    ...registrar,
    read: (nodes) => call((bounded) => read(bounded, nodes)),
    tasksOn: (pool, node) => call((bounded) => tasksOn(bounded, pool as PoolName, node as NodeId)),
    list: (pool) =>
      call(async (bounded) => {
        const name = pool as PoolName;
        const shards = (await poolsShards(bounded, [name])).get(name);
        const stored = shards === undefined ? [] : await allNodes(bounded, name, shards);
        return registered(stored, bounded.clock()).map(({ node }) => node);
      }),
    register: (nodes) => call((bounded) => register(bounded, nodes, onEvent)),
    remove: (pool, { nodeId, revision }, { force }) =>
      call((bounded) => remove(bounded, pool as PoolName, nodeId as NodeId, { force, revision })),
  };
}

async function register(
  connection: NodeConnection,
  nodes: Parameters<NodeRegistry['register']>[0],
  onEvent: OnEvent | undefined,
): ReturnType<NodeRegistry['register']> {
  const left = await registerNodesAsSeen(
    connection,
    nodes.map(({ spec }) => spec),
    new Map(nodes.flatMap(({ seen }) => (seen ? [[seen.nodeId, seen.revision] as const] : []))),
  );
  for (const { spec, seen } of nodes) {
    const { pool, nodeId, status } = spec;
    if (!seen || seen.status === status || left.some((one) => one === nodeId)) continue;
    const about = { at: connection.clock(), pool, nodeId };
    if (status === 'down') {
      const message = `Node ${nodeId} is down: Kubernetes no longer lists it as a ready node of its group.`;
      onEvent?.(historyEvent({ ...about, kind: 'node-down', level: seen.drain ? 'info' : 'warning', message }));
    } else if (status === 'ready') {
      const message = `Node ${nodeId} is ready in Kubernetes.`;
      onEvent?.(historyEvent({ ...about, kind: 'node-reconnected', level: 'info', message }));
    }
  }
  return left;
}

async function read(
  connection: NodeConnection,
  nodes: ReadonlyMap<string, readonly string[]>,
): Promise<Map<string, Map<string, RegisteredNode>>> {
  const shards = await poolsShards(connection, [...nodes.keys()] as PoolName[]);
  const asked = [...shards].flatMap(([pool, of]) =>
    (nodes.get(pool) ?? []).map((node) => ({ pool, shards: of, node: node as NodeId })),
  );
  const answer = new Map([...shards.keys()].map((pool) => [pool as string, new Map<string, RegisteredNode>()]));
  for (const { pool, node } of registered(await readNodes(connection, asked), connection.clock())) {
    answer.get(pool)?.set(node.nodeId, node);
  }
  return answer;
}

/**
 * The account is read first: once it shows the drain, only tasks that tolerate a drain are still decided for the node. An
 * open plan may have been decided before the drain. If none is open after that, a second read shows all its tasks.
 */
async function tasksOn(connection: NodeConnection, pool: PoolName, node: NodeId): ReturnType<NodeRegistry['tasksOn']> {
  const readNode = async () => (await read(connection, new Map([[pool, [node]]]))).get(pool)?.get(node);
  const first = await readNode();
  if (first === undefined) return undefined;
  const { open } = await readPool(connection, pool);
  const stored = await readNode();
  if (stored === undefined) return undefined;
  let running = 0;
  for await (const page of tasksOfNode(connection, pool, node)) {
    running += page.filter(({ state }) => !isTerminal(state)).length;
  }
  return { drain: first.drain && stored.drain, tasks: Math.max(running, stored.tasks ?? 0), openPlan: open?.planId };
}

/**
 * Leaves out nodes without an account or a profile. The two are read at different moments, so such a node is being
 * registered or removed.
 */
function registered<T extends { readonly account: Account | undefined; readonly profile: Profile | undefined }>(
  stored: readonly T[],
  now: EpochMs,
): (T & { readonly node: RegisteredNode })[] {
  return stored.flatMap((one) => {
    const { account, profile } = one;
    if (!account || !profile) return [];
    const { [TASKS_RESOURCE]: places = 0, ...capacity } = account.capacity;
    const node: RegisteredNode = {
      nodeId: account.nodeId,
      capacity,
      // Its own labels only. Otherwise each tick would find those of others, and register the node again.
      labels: sharesOf(profile).scaler?.labels ?? profile.labels,
      // The status that was registered. Otherwise each tick would make a node ready again whose agent is silent.
      status: account.agent?.silence?.was ?? account.status,
      drain: account.drain,
      tasks: places - (account.free[TASKS_RESOURCE] ?? 0),
      ineligible: accountAt(account, now).eligibility === 'ineligible',
      // The profile's revision, since its labels say who owns the node. If the account is newer already, a change based
      // on this revision is not carried out.
      revision: profile.revision,
    };
    return [{ ...one, node }];
  });
}

async function remove(
  connection: NodeConnection,
  pool: PoolName,
  node: NodeId,
  options: { readonly force: boolean; readonly revision: number },
): Promise<number | 'held' | 'later'> {
  try {
    return await removeNode(connection, pool, node, options);
  } catch (error) {
    if (error instanceof NodeHoldsTasksError) return 'held';
    if (error instanceof PlanOpenError) return 'later';
    if (error instanceof NodeNotFoundError) return 0;
    throw error;
  }
}

/** Runs `what` within the time that a call may take, and throws its errors as CallErrors. */
export async function answered<T>(
  connection: NodeConnection,
  signal: AbortSignal | undefined,
  what: (bounded: NodeConnection) => Promise<T>,
): Promise<T> {
  const limit = AbortSignal.timeout(SCALER.registryCallMs);
  const ends = signal ? AbortSignal.any([signal, limit]) : limit;
  try {
    return await what({ ...connection, dynamo: { send: sendUntil(connection.dynamo, ends) } });
  } catch (error) {
    throw ends.aborted ? timedOut(error) : callError(error);
  }
}

/** A `send` that is cancelled when `ends` is aborted. Errors after that are permanent, so that nobody tries again. */
function sendUntil(dynamo: NodeConnection['dynamo'], ends: AbortSignal): DynamoDBDocumentClient['send'] {
  const send = dynamo.send.bind(dynamo) as (command: unknown, options: object) => Promise<unknown>;
  const until = async (command: unknown, options: object = {}) => {
    try {
      return await send(command, { ...options, abortSignal: ends });
    } catch (error) {
      throw ends.aborted ? new PermanentError('there was no answer in time', { cause: error }) : error;
    }
  };
  return until as DynamoDBDocumentClient['send'];
}

function timedOut(cause: unknown): CallError {
  return new CallError('unknown', 'Timeout', `there was no answer within ${SCALER.registryCallMs} ms`, { cause });
}

/** Translates errors of the registry into CallErrors. Any other error is a bug and is returned unchanged. */
function callError(error: unknown): unknown {
  if (error instanceof NodeRegisteredAnewError) return callErrorOf('conflict', error);
  if (error instanceof MachineInOtherPoolError) return callErrorOf('rejected', error);
  if (error instanceof PoolNotFoundError || error instanceof InvalidInputError) return callErrorOf('rejected', error);
  return isStoreError(error) ? callErrorOf(kindOf(error), error) : error;
}

function kindOf(error: StoreError): CallErrorKind {
  if (error instanceof RetryError) return 'unknown';
  if (error instanceof ConflictError) return 'conflict';
  const isDenied = error.cause instanceof Error && error.cause.name === 'AccessDeniedException';
  return error instanceof BugError && isDenied ? 'denied' : 'rejected';
}

function callErrorOf(kind: CallErrorKind, error: Error): CallError {
  const code = error.cause instanceof Error ? error.cause.name : error.name;
  return new CallError(kind, code, error.message, { cause: error });
}
