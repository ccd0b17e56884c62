import { type DynamoDBDocumentClient, PutCommand, QueryCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { ConflictError } from '../errors.ts';
import type { RejectedSlot } from '../model/history.ts';
import { storeError } from './errors.ts';
import { rejectedFromItem, rejectedPartition } from './history-items.ts';
import { allPages } from './pages.ts';

interface HistoryTable {
  readonly dynamo: Pick<DynamoDBDocumentClient, 'send'>;
  readonly table: string;
  readonly signal?: AbortSignal;
}

/**
 * Clears a pool's rejected placements for which `isSettled` is true. Each item keeps its time, so that a redelivery of
 * the rejected plan does not restore it. It takes one request if there is nothing to clear.
 */
export async function settleRejections(
  { dynamo, table: TableName, signal }: HistoryTable,
  pool: string,
  isSettled: (rejected: RejectedSlot) => boolean,
): Promise<void> {
  const query = {
    TableName,
    ConsistentRead: true,
    KeyConditionExpression: '#log = :log',
    ExpressionAttributeNames: { '#log': 'log' },
    ExpressionAttributeValues: { ':log': rejectedPartition(pool) },
  };
  const items = await allPages((ExclusiveStartKey) =>
    dynamo.send(new QueryCommand({ ...query, ExclusiveStartKey }), abortable(signal)),
  );
  for (const item of items) {
    const rejected = rejectedFromItem(item);
    if (!rejected || !isSettled(rejected)) continue;
    const { rejected: _settled, ...Item } = item;
    const put = new PutCommand({
      TableName,
      Item,
      ConditionExpression: '#at = :at',
      ExpressionAttributeNames: { '#at': 'at' },
      ExpressionAttributeValues: { ':at': rejected.at },
    });
    await dynamo.send(put, abortable(signal)).catch((error: unknown) => {
      // The slot was rejected again meanwhile.
      if (!(storeError(error) instanceof ConflictError)) throw error;
    });
  }
}
