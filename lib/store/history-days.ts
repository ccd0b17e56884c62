import { type DynamoDBDocumentClient, QueryCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { EVENTS } from '../settings/stored-events.ts';
import { EVENTS_PARTITION, eventFromItem } from './history-items.ts';

/** Reads the event retention in days from the newest event, because only the functions have that setting. */
export async function readKeptDays(
  dynamo: Pick<DynamoDBDocumentClient, 'send'>,
  TableName: string,
  signal: AbortSignal,
): Promise<number> {
  const newest = new QueryCommand({
    TableName,
    KeyConditionExpression: '#log = :log',
    ExpressionAttributeNames: { '#log': 'log' },
    ExpressionAttributeValues: { ':log': EVENTS_PARTITION },
    ScanIndexForward: false,
    Limit: 1,
  });
  const [item] = (await dynamo.send(newest, abortable(signal))).Items ?? [];
  return (item && eventFromItem(item)?.days) ?? EVENTS.days;
}
