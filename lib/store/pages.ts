import { type DynamoDBDocumentClient, QueryCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import type { Item } from './dynamo.ts';
import { orStoreError } from './errors.ts';

interface Page {
  readonly Items?: Item[] | undefined;
  readonly ScannedCount?: number | undefined;
  readonly LastEvaluatedKey?: Item | undefined;
}

interface PageOptions {
  /** Runs one request, and may repeat it if it fails. By default it runs once, and its error is thrown unchanged. */
  readonly attempt?: <T>(request: () => Promise<T>) => Promise<T>;
  /** No further page is read once DynamoDB has evaluated this many items, including those that a filter drops. */
  readonly most?: number;
  /** The key after which the first page begins. */
  readonly start?: Item | undefined;
}

/**
 * The pages of a query or scan. A page is read only when the caller asks for it, and may be empty although more follow.
 * `request` reads the page that begins after `start`. `left` is the rest of `most`, which it can pass on as `Limit`.
 */
export async function* pagesOf<P extends Page>(
  request: (start: Item | undefined, left: number) => Promise<P>,
  { attempt = (once) => once(), most = Number.POSITIVE_INFINITY, start }: PageOptions = {},
): AsyncGenerator<P> {
  let [after, left] = [start, most];
  do {
    const page = await attempt(() => request(after, left));
    after = page.LastEvaluatedKey;
    left -= page.ScannedCount ?? page.Items?.length ?? 0;
    yield page;
  } while (after && left > 0);
}

/** The items of all pages of a query or scan. `page` reads the one that begins after `start`. Throws a StoreError. */
export async function allPages(page: (start: Item | undefined) => Promise<Page>): Promise<Item[]> {
  const items: Item[] = [];
  for await (const { Items = [] } of pagesOf((start) => orStoreError(page(start)))) {
    for (const item of Items) items.push(item);
  }
  return items;
}

/** All items of one partition, by a consistent query. */
export function queryPartition(
  { dynamo, signal }: { readonly dynamo: DynamoDBDocumentClient; readonly signal?: AbortSignal | undefined },
  table: string,
  [key, value]: readonly [key: string, value: string],
): Promise<Item[]> {
  return allPages((start) => {
    const query = new QueryCommand({
      TableName: table,
      KeyConditionExpression: '#key = :value',
      ExpressionAttributeNames: { '#key': key },
      ExpressionAttributeValues: { ':value': value },
      ConsistentRead: true,
      ExclusiveStartKey: start,
      ReturnConsumedCapacity: 'INDEXES',
    });
    return dynamo.send(query, abortable(signal));
  });
}
