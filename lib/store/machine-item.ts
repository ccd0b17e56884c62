import type { TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import type { NodeId, PoolName } from '../ids.ts';
import type { Account } from '../model/account.ts';
import { failedItem, type Item } from './dynamo.ts';
import { cancellationReasons } from './errors.ts';
import { machinePartition } from './keys.ts';

/**
 * The key of the item that binds a machine to one pool. It holds the `pool` and the machine's `nodes`, if it has any.
 */

export function machineKey(machine: string): Item {
  return { poolShard: machinePartition(machine), nodeId: '#' };
}

interface Registration {
  readonly before: Account | undefined;
  readonly after: Account;
  /** True if the machine may have no other node in this pool either. An agent must not offer its machine twice. */
  readonly alone?: boolean;
}

/**
 * Builds the writes that bind a registered node to its machine; none if that is unchanged. They fail if the machine is
 * in another pool, which `machineConflictsIn` then explains.
 */
export function machineWrites(
  table: string,
  pool: PoolName,
  { before, after, alone = false }: Registration,
): TransactWriteItem[] {
  const { machine, nodeId } = after;
  if (machine === undefined || machine === before?.machine) return [];
  const claim: TransactWriteItem = {
    Update: {
      TableName: table,
      Key: machineKey(machine),
      UpdateExpression: 'SET #pool = :pool ADD #nodes :node',
      ConditionExpression: `attribute_not_exists(#nodes) OR #pool = :pool${alone ? ' AND #nodes = :node' : ''}`,
      ExpressionAttributeNames: { '#pool': 'pool', '#nodes': 'nodes' },
      ExpressionAttributeValues: { ':pool': pool, ':node': new Set([nodeId]) },
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    },
  };
  return before?.machine === undefined ? [claim] : [claim, machineRelease(table, before.machine, nodeId)];
}

/** Takes a node off its machine. If `stored`, the machine's item, shows no other node, the item is deleted. */
export function machineRelease(table: string, machine: string, node: NodeId, stored?: Item): TransactWriteItem {
  const common = {
    TableName: table,
    Key: machineKey(machine),
    ExpressionAttributeNames: { '#nodes': 'nodes' },
    ExpressionAttributeValues: { ':node': new Set([node]) },
  };
  return stored?.nodes?.size === 1 && stored.nodes.has(node)
    ? { Delete: { ...common, ConditionExpression: '#nodes = :node' } }
    : { Update: { ...common, UpdateExpression: 'DELETE #nodes :node' } };
}

/**
 * Extracts from a cancelled transaction the machines that are already registered, each with a message that says where.
 */
export function machineConflictsIn(error: unknown): Map<string, string> {
  const prefix = machinePartition('');
  const found = new Map<string, string>();
  for (const reason of cancellationReasons(error) ?? []) {
    const item = failedItem(reason);
    if (!item?.poolShard?.startsWith(prefix)) continue;
    const machine = item.poolShard.slice(prefix.length);
    const [node] = item.nodes;
    found.set(machine, `machine ${machine} is node ${node} of pool ${item.pool}; remove it there first`);
  }
  return found;
}
