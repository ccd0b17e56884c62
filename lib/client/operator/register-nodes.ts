import { TransactWriteCommand, type TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import { BerthError } from '../../errors.ts';
import type { NodeId, PoolName } from '../../ids.ts';
import type { Account } from '../../model/account.ts';
import { machineOf, type NodeSpec, type NodeSpecInput, nodeSpecSchema } from '../../model/node.ts';
import type { Pool } from '../../model/pool.ts';
import { descriptionOf, registeredByOperator, registeredByScaler } from '../../model/registration.ts';
import { parsedWithNulls } from '../../nulls.ts';
import { InvalidInputError, type Problem } from '../../schema.ts';
import { accountFromItem, accountKey, newIncarnation } from '../../store/account-item.ts';
import { failedItem } from '../../store/dynamo.ts';
import { cancellationReasons, storeError } from '../../store/errors.ts';
import { machineConflictsIn, machineWrites } from '../../store/machine-item.ts';
import { profileWrite } from '../../store/registration.ts';
import { accountWrite } from '../../store/writes.ts';
import { listed } from '../../text.ts';
import type { NodeConnection } from '../connection.ts';
import { readNodes } from '../stored/nodes.ts';
import { readPool } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { systemTime } from '../system-time.ts';
import { wakeWorkers } from './pools.ts';

/** Thrown for nodes whose machines are in another pool. All other nodes of the call are registered. */
export class MachineInOtherPoolError extends BerthError {
  static override readonly brand = 'MachineInOtherPoolError';
  override readonly name = 'MachineInOtherPoolError';
}

/** Nodes per transaction. Each takes two items, and up to two more if its machine changes. */
const GROUP = 25;
/** Transactions that run in parallel. */
const LANES = 4;

/**
 * Registers nodes, or registers them again: a new capacity changes free resources by the difference, and tasks keep
 * what they hold. All nodes are checked before the first is written; then each is written as a whole or not at all.
 * Safe to run again after a failure. Throws MachineInOtherPoolError.
 */
export async function registerNodes(
  connection: NodeConnection,
  inputs: readonly NodeSpecInput[],
  onProgress?: (done: number, of: number) => void,
): Promise<void> {
  await register(connection, inputs, undefined, onProgress);
}

/**
 * Like `registerNodes`, for the node scaler, which decides by what it has read before. `seen` has the revisions of the profiles
 * that it knows. If a node has another revision, or exists without being in `seen`, somebody else has registered it: it
 * is left as it is. Returns the ids of those nodes.
 */
export async function registerNodesAsSeen(
  connection: NodeConnection,
  inputs: readonly NodeSpecInput[],
  seen: ReadonlyMap<string, number>,
): Promise<NodeId[]> {
  return register(connection, inputs, seen);
}

type Seen = ReadonlyMap<string, number> | undefined;

async function register(
  connection: NodeConnection,
  inputs: readonly NodeSpecInput[],
  seen: Seen,
  onProgress: (done: number, of: number) => void = () => undefined,
): Promise<NodeId[]> {
  const specs = inputs.map((input, at) =>
    parsedWithNulls(nodeSpecSchema, input, inputs.length === 1 ? 'the node' : `node [${at}]`),
  );
  const twice = repeated(specs);
  if (twice.length > 0) throw new InvalidInputError('the list of nodes', twice);
  const pools = new Map<PoolName, Pool>();
  for (const pool of new Set(specs.map((spec) => spec.pool))) pools.set(pool, await readPool(connection, pool));

  const groups: { pool: Pool; specs: NodeSpec[] }[] = [];
  for (const [name, pool] of pools) {
    const own = specs.filter((spec) => spec.pool === name);
    for (let at = 0; at < own.length; at += GROUP) groups.push({ pool, specs: own.slice(at, at + GROUP) });
  }
  let done = 0;
  const left: NodeId[] = [];
  const problems: string[] = [];
  const queue = groups.values();
  const lane = async () => {
    for (const group of queue) {
      const outcome = await registerGroup(connection, group.pool, group.specs, seen);
      left.push(...outcome.left);
      problems.push(...outcome.problems);
      done += group.specs.length;
      onProgress(done, specs.length);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  if (problems.length > 0) throw new MachineInOtherPoolError(listed(problems, 3));
  return left;
}

function repeated(specs: readonly NodeSpec[]): Problem[] {
  const seen = new Set<string>();
  return specs.flatMap(({ pool, nodeId }, at) => {
    const key = `${pool} ${nodeId}`;
    if (seen.has(key)) return [{ path: `[${at}].nodeId`, message: `node ${nodeId} is in the list twice` }];
    seen.add(key);
    return [];
  });
}

/**
 * Writes a group as if none of its nodes existed. The rejection shows those that do, and they are written again on top
 * of their accounts.
 */
async function registerGroup(
  connection: NodeConnection,
  pool: Pool,
  specs: readonly NodeSpec[],
  seen: Seen,
): Promise<{ readonly left: readonly NodeId[]; readonly problems: readonly string[] }> {
  const { dynamo, tables } = connection;
  const accounts = new Map<NodeId, Account>();
  const isAnothers = ({ nodeId }: NodeSpec) => {
    const account = accounts.get(nodeId);
    return seen !== undefined && account !== undefined && account.profile !== seen.get(nodeId);
  };
  const waiting = new Set(specs);
  const problems: string[] = [];
  const writeSome = async () => {
    // Only the node scaler keeps what others have said about a node, so only it needs the profiles.
    const known = seen ? [...waiting].filter((spec) => accounts.has(spec.nodeId) && !isAnothers(spec)) : [];
    const asked = known.map(({ nodeId }) => ({ pool: pool.pool, shards: pool.shards, node: nodeId }));
    const profiles = new Map((await readNodes(connection, asked)).map(({ node, profile }) => [node, profile]));
    const now = systemTime(connection);
    const writes: TransactWriteItem[] = [];
    const positions = new Map<NodeSpec, number>();
    const touched = new Set<string>();
    for (const spec of [...waiting].filter((one) => !isAnothers(one))) {
      const before = accounts.get(spec.nodeId);
      const profile = profiles.get(spec.nodeId);
      const node = { account: before, description: descriptionOf(profile), incarnation: newIncarnation() };
      const { account: image, description } = (seen ? registeredByScaler : registeredByOperator)(node, spec, now);
      // A transaction can write the item of a machine only once, so its other nodes wait for the next one.
      const machines = [before?.machine, image.machine].filter((machine) => machine !== undefined);
      if (machines.some((machine) => touched.has(machine))) continue;
      for (const machine of machines) touched.add(machine);
      positions.set(spec, writes.length);
      writes.push(
        accountWrite(tables.nodes, accountKey(pool.pool, pool.shards, spec.nodeId), { kind: 'known', image }),
        profileWrite(tables.nodes, pool, description, {
          nodeId: spec.nodeId,
          revision: image.profile,
          basedOn: profile?.revision,
          now,
        }),
        ...machineWrites(tables.nodes, pool.pool, { before, after: image }),
      );
    }
    try {
      if (writes.length > 0) await dynamo.send(new TransactWriteCommand({ TransactItems: writes }));
      for (const spec of positions.keys()) waiting.delete(spec);
    } catch (error) {
      learn(error, positions);
      throw storeError(error);
    }
  };
  const learn = (error: unknown, positions: ReadonlyMap<NodeSpec, number>) => {
    const elsewhere = machineConflictsIn(error);
    for (const [spec, at] of positions) {
      const problem = elsewhere.get(machineOf(spec) ?? '');
      if (problem !== undefined) {
        problems.push(`node ${spec.nodeId} was not registered in pool ${pool.pool}: ${problem}`);
        waiting.delete(spec);
      }
      const reason = cancellationReasons(error)?.[at];
      if (reason?.Code !== 'ConditionalCheckFailed') continue;
      const item = failedItem(reason);
      if (item) accounts.set(spec.nodeId, accountFromItem(item));
      else accounts.delete(spec.nodeId);
    }
  };
  while (![...waiting].every(isAnothers)) await retrying(writeSome);
  await wakeWorkers(
    connection,
    pool.pool,
    specs.map(({ nodeId }) => nodeId),
  );
  return { left: [...waiting].map(({ nodeId }) => nodeId), problems };
}
