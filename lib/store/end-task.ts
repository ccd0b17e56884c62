import {
  type DynamoDBDocumentClient,
  GetCommand,
  TransactWriteCommand,
  type TransactWriteItem,
} from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { type Account, type ResourceChange, withResourceChange } from '../model/account.ts';
import { addResourceChange, type ConditionalChange } from '../model/conditional-update.ts';
import { holdingOf } from '../model/holding.ts';
import type { Task } from '../model/task.ts';
import { type AccountKey, accountFromItem } from './account-item.ts';
import { failedItem, type Item } from './dynamo.ts';
import { cancellationReasons, storeError } from './errors.ts';
import type { TableNames } from './tables.ts';
import { volumeReleases } from './volume-item.ts';
import type { NodeWrite } from './writes.ts';
import { accountWrite, taskWrite } from './writes.ts';

/** The tables to which the end of a task is written. */
export interface TaskTables {
  readonly dynamo: DynamoDBDocumentClient;
  readonly tables: Pick<TableNames, 'nodes' | 'tasks' | 'pools'>;
  readonly signal?: AbortSignal | undefined;
}

/** The node's account. Undefined until it has been read, or returned by a failed condition. */
type KnownAccount = Account | 'missing' | undefined;

/** Tasks of one node that end or are deleted together. */
export interface TaskEnds {
  /** The key of the node's account. */
  readonly key: AccountKey;
  /** Each task's stored version (`before`) and new content (`image`). Without an image, the task is deleted. */
  readonly ends: readonly { readonly before: Task; readonly image: Task | undefined }[];
  /** The account's next version, before the tasks' resources are released. Default: the stored account is updated. */
  readonly account?: Account | undefined;
  /** Further actions of the transaction. */
  readonly beside?: readonly TransactWriteItem[];
}

/**
 * Writes tasks and releases what they still hold, in one transaction. The account's version moves even if they hold
 * nothing, because it tells the node's agent that its tasks have changed. Throws ConflictError if a task, or the account
 * that was given, has changed since it was read.
 */
export async function writeTaskEnds(db: TaskTables, { key, ends, account, beside = [] }: TaskEnds): Promise<void> {
  const { dynamo, tables, signal } = db;
  const unreleased = ends.map(({ before }) => before).filter(({ released }) => !released);
  const tasks = ends.map(({ before, image }) => taskWrite(tables.tasks, before, { before: before.version, image }));
  const resourceChange = { gives: unreleased.map(holdingOf), takes: [] };
  const volumes = unreleased[0] ? volumeReleases(tables.pools, unreleased[0].pool, resourceChange.gives) : [];
  const others = [...tasks, ...volumes, ...beside];
  const change = addResourceChange(undefined, resourceChange, 'there');
  let known: KnownAccount = account || change ? undefined : await readAccount(db, key);
  // The first write may not know the account. If it is rejected, the database returns the account, and the next write
  // uses it. Later writes are rejected only if somebody else writes the account in between.
  for (;;) {
    const release: NodeWrite | undefined = account
      ? { kind: 'known', image: withResourceChange(account, resourceChange) }
      : releaseWriteOf(known, change, resourceChange);
    const writes = release ? [...others, accountWrite(tables.nodes, key, release)] : others;
    try {
      await dynamo.send(new TransactWriteCommand({ TransactItems: writes }), abortable(signal));
      return;
    } catch (error) {
      const reasons = cancellationReasons(error) ?? [];
      const accountReason = reasons[others.length];
      const otherConditionsPassed = reasons.slice(0, others.length).every(({ Code }) => Code === 'None');
      if (account || !otherConditionsPassed || accountReason?.Code !== 'ConditionalCheckFailed')
        throw storeError(error);
      known = accountOrMissing(failedItem(accountReason));
    }
  }
}

/** Chooses the write that releases resources to a node's account. Undefined if the node no longer exists. */
function releaseWriteOf(
  known: KnownAccount,
  change: ConditionalChange | undefined,
  resourceChange: ResourceChange,
): NodeWrite | undefined {
  if (known === 'missing') return undefined;
  if (known)
    return { kind: 'known', image: { ...withResourceChange(known, resourceChange), version: known.version + 1 } };
  return change && { kind: 'conditional', change };
}

async function readAccount({ dynamo, tables, signal }: TaskTables, key: AccountKey): Promise<Account | 'missing'> {
  const { Item } = await dynamo.send(
    new GetCommand({ TableName: tables.nodes, Key: key, ConsistentRead: true }),
    abortable(signal),
  );
  return accountOrMissing(Item);
}

function accountOrMissing(item: Item | undefined): Account | 'missing' {
  return item ? accountFromItem(item) : 'missing';
}
