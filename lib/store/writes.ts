import type { TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import type { PoolName } from '../ids.ts';
import type { Account } from '../model/account.ts';
import type { ConditionalChange } from '../model/conditional-update.ts';
import type { NodeEvent } from '../model/profile.ts';
import type { RejectionWindow } from '../model/rejection-window.ts';
import type { Task } from '../model/task.ts';
import type { EpochMs } from '../time.ts';
import { type AccountKey, accountItem } from './account-item.ts';
import { conditionalUpdate } from './account-update.ts';
import { taskItem, windowItem } from './records.ts';
import type { TableNames } from './tables.ts';

/**
 * The transaction actions on nodes and tasks. Each has a condition on the stored item, and all but `versionWrite` ask
 * for the item if the condition fails.
 */

export type NodeWrite =
  /** The account was read. It becomes `image` if it still has the version that was read. */
  | { readonly kind: 'known'; readonly image: Account }
  /** The account is updated whatever its version, if the conditions of `change` hold. */
  | { readonly kind: 'conditional'; readonly change: ConditionalChange };

export interface TaskWrite {
  /** The task's expected stored version, or 0 if it must not exist. */
  readonly before: number;
  /** The task after the commit; undefined: it is deleted. */
  readonly image: Task | undefined;
}

interface EventsWrite {
  /** The expected stored events, which the write's condition checks. */
  readonly before: readonly NodeEvent[];
  readonly events: readonly NodeEvent[];
}

export const RETURN_ITEM_ON_FAILURE = { ReturnValuesOnConditionCheckFailure: 'ALL_OLD' } as const;

/**
 * The condition that an item still has the version `before`; 0 means that it does not exist. `key` is a field of its
 * key.
 */
export function versionCondition(key: string, before: number) {
  return before === 0
    ? { ConditionExpression: 'attribute_not_exists(#key)', ExpressionAttributeNames: { '#key': key } }
    : {
        ConditionExpression: '#version = :before',
        ExpressionAttributeNames: { '#version': 'version' },
        ExpressionAttributeValues: { ':before': before },
      };
}

/** The condition that an account is still the one that was read. Version 0 means that the node has no account. */
export function accountUnchanged({ incarnation, version }: Pick<Account, 'incarnation' | 'version'>) {
  if (version === 0) return versionCondition('nodeId', 0);
  return {
    ConditionExpression: '#version = :before AND #incarnation = :incarnation',
    ExpressionAttributeNames: { '#version': 'version', '#incarnation': 'incarnation' },
    ExpressionAttributeValues: { ':before': version, ':incarnation': incarnation },
  };
}

/** Writes an account: either replaces it if its version is unchanged, or applies a change on conditions. */
export function accountWrite(
  table: TableNames['nodes'],
  key: AccountKey,
  write: NodeWrite,
  index?: number,
): TransactWriteItem {
  if (write.kind === 'known') {
    return {
      Put: {
        TableName: table,
        Item: accountItem(key, write.image),
        ...accountUnchanged({ incarnation: write.image.incarnation, version: write.image.version - 1 }),
        ...RETURN_ITEM_ON_FAILURE,
      },
    };
  }
  const { UpdateExpression, ConditionExpression, names, values } = conditionalUpdate(write.change, index);
  return {
    Update: {
      TableName: table,
      Key: key,
      UpdateExpression,
      ConditionExpression,
      ExpressionAttributeNames: names,
      ExpressionAttributeValues: values,
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** Increments the version of an existing account, and changes nothing else. */
export function versionWrite(table: TableNames['nodes'], key: AccountKey): TransactWriteItem {
  return {
    Update: {
      TableName: table,
      Key: key,
      UpdateExpression: 'ADD #version :one',
      ConditionExpression: 'attribute_exists(#version)',
      ExpressionAttributeNames: { '#version': 'version' },
      ExpressionAttributeValues: { ':one': 1 },
    },
  };
}

/** Writes a task, or deletes it, if it still has the version `before`; 0 means that it does not exist. */
export function taskWrite(
  table: TableNames['tasks'],
  { slotKey, taskId }: Pick<Task, 'slotKey' | 'taskId'>,
  { before, image }: TaskWrite,
): TransactWriteItem {
  const condition = { TableName: table, ...versionCondition('taskId', before), ...RETURN_ITEM_ON_FAILURE };
  if (!image) return { Delete: { Key: { slotKey, taskId }, ...condition } };
  return { Put: { Item: taskItem(image), ...condition } };
}

/**
 * Sets the desired state of a task to `remove`, if the task has not changed. It is deleted once its agent has reported
 * its end.
 */
export function removalWrite(
  table: TableNames['tasks'],
  { slotKey, taskId, version }: Pick<Task, 'slotKey' | 'taskId' | 'version'>,
  now: EpochMs,
): TransactWriteItem {
  return {
    Update: {
      TableName: table,
      Key: { slotKey, taskId },
      // An agent may still run the task, so the phase that tells the task reaper of ended tasks is removed.
      UpdateExpression: 'SET #desired = :remove, #at = :now, #version = :after REMOVE #phase',
      ConditionExpression: '#version = :before',
      ExpressionAttributeNames: {
        '#desired': 'desiredState',
        '#at': 'desiredAt',
        '#version': 'version',
        '#phase': 'phase',
      },
      ExpressionAttributeValues: {
        ':remove': 'remove',
        ':now': now,
        ':before': version,
        ':after': version + 1,
      },
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** Writes the rejections of a node, if no other one was counted since they were read. */
export function windowWrite(
  table: TableNames['rejections'],
  pool: PoolName,
  window: RejectionWindow,
  before: RejectionWindow | undefined,
): TransactWriteItem {
  return {
    Put: {
      TableName: table,
      Item: windowItem(pool, window),
      ...versionCondition('nodeId', before?.version ?? 0),
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}

/** Writes the events of a node, if none was added since they were read. */
export function eventsWrite(
  table: TableNames['nodes'],
  key: AccountKey,
  { before, events }: EventsWrite,
): TransactWriteItem {
  return {
    Update: {
      TableName: table,
      Key: key,
      UpdateExpression: 'SET #events = :events',
      ConditionExpression: '#events = :before',
      ExpressionAttributeNames: { '#events': 'events' },
      ExpressionAttributeValues: { ':events': events, ':before': before },
      ...RETURN_ITEM_ON_FAILURE,
    },
  };
}
