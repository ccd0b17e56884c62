import { SendMessageCommand, type SQSClient } from '@aws-sdk/client-sqs';
import {
  type DynamoDBDocumentClient,
  GetCommand,
  PutCommand,
  QueryCommand,
  ScanCommand,
  type ScanCommandOutput,
} from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import { abortable } from '../aws/requests.ts';
import { BugError, ConflictError } from '../errors.ts';
import { restoreUnknownAttributes, withUnknownAttributes } from '../model/additions.ts';
import { placeOfSlot, type SlotKey } from '../model/task.ts';
import { SWEEP_REASONS, type SweepPageInput, type SweepRecord } from '../task-reaper/sweep.ts';
import type { SweepStore } from '../task-reaper/sweep-page.ts';
import type { Item } from './dynamo.ts';
import { orStoreError, storeError } from './errors.ts';
import { SERVICE_PARTITIONS, servicePartition, sweepKey } from './keys.ts';
import { pagesOf } from './pages.ts';
import { endRemoval, readRemovals } from './service-removal.ts';
import { readSlotTasks, SLOT_TASK_ATTRIBUTES } from './slot-item.ts';
import { fromItem, storedMs, storedSeconds } from './stored.ts';
import { BY_SERVICE_INDEX, type TableNames } from './tables.ts';

const recordSchema = z.object({
  sweepId: z.string(),
  reason: z.enum(SWEEP_REASONS),
  pool: z.optional(z.string()),
  sweptService: z.optional(z.string()),
  startedAt: storedMs,
  page: z.int(),
  finishedAt: z.optional(storedMs),
  incomplete: z.optional(z.boolean()),
  unknownSlots: z.int(),
  unknownServices: z.array(z.string()),
  expiresAt: storedSeconds,
  slots: z.int(),
  tasks: z.int(),
  deleted: z.int(),
  marked: z.int(),
  conflicts: z.int(),
  malformed: z.int(),
  failed: z.int(),
});

/** A sweep's record as an item of the Services table, where `serviceId` is the key of every item. */
function sweepItem({ serviceId, ...record }: SweepRecord): Item {
  return {
    serviceId: sweepKey(record.sweepId),
    ...restoreUnknownAttributes(record),
    unknownServices: [...record.unknownServices],
    ...(serviceId === undefined ? {} : { sweptService: serviceId }),
  };
}

export function sweepFromItem(item: Item): SweepRecord {
  const stored = fromItem(recordSchema, item, `sweep ${String(item.sweepId)}`, BugError);
  const { sweptService, ...record } = withUnknownAttributes(stored, item, (name) => name === 'serviceId');
  return { ...record, ...(sweptService === undefined ? {} : { serviceId: sweptService }) };
}

/** Sends a page of a sweep to the sweep queue. It can be received after `delaySeconds`. */
export async function sendPage(
  sqs: SQSClient,
  queueUrl: string,
  page: SweepPageInput,
  { delaySeconds = 0, signal }: { readonly delaySeconds?: number; readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  await sqs.send(
    new SendMessageCommand({ QueueUrl: queueUrl, MessageBody: JSON.stringify(page), DelaySeconds: delaySeconds }),
    abortable(signal),
  );
}

export interface SweepConnection {
  readonly dynamo: DynamoDBDocumentClient;
  readonly tables: Pick<TableNames, 'tasks' | 'services' | 'pools'>;
  readonly sqs: SQSClient;
  readonly queueUrl: string;
  readonly signal?: AbortSignal | undefined;
}

/** Sweeps in DynamoDB and SQS. Services are read by the slot store. */
export function sweepStore(connection: SweepConnection): Omit<SweepStore, 'readServices'> {
  const { dynamo, tables, sqs, queueUrl, signal } = connection;
  const options = abortable(signal);
  return {
    async readTable(cursor, limit) {
      const names = Object.fromEntries(SLOT_TASK_ATTRIBUTES.map((name) => [`#${name}`, name]));
      const command = new ScanCommand({
        TableName: tables.tasks,
        Limit: limit,
        ProjectionExpression: Object.keys(names).join(', '),
        ExpressionAttributeNames: names,
        ExclusiveStartKey: startOf(cursor),
      });
      const page: ScanCommandOutput = await orStoreError(dynamo.send(command, options));
      return { ...readSlotTasks(page.Items), next: cursorOf(page.LastEvaluatedKey) };
    },

    async readServiceSlots({ pool, serviceId }, cursor, limit) {
      let { partition, start } = (startOf(cursor) ?? { partition: 0 }) as {
        partition: number;
        start?: Item | undefined;
      };
      const keys: string[] = [];
      while (partition < SERVICE_PARTITIONS && keys.length < limit) {
        const query = {
          TableName: tables.tasks,
          IndexName: BY_SERVICE_INDEX,
          KeyConditionExpression: '#service = :service',
          ExpressionAttributeNames: { '#service': 'poolService' },
          ExpressionAttributeValues: { ':service': servicePartition(pool, serviceId, partition) },
        };
        const read = (ExclusiveStartKey: Item | undefined, Limit: number) =>
          orStoreError(dynamo.send(new QueryCommand({ ...query, Limit, ExclusiveStartKey }), options));
        for await (const page of pagesOf(read, { start, most: limit - keys.length })) {
          keys.push(...(page.Items ?? []).map((item) => String(item.slotKey)));
          start = page.LastEvaluatedKey;
        }
        if (start === undefined) partition++;
      }
      const slotKeys = [...new Set(keys)].filter((key): key is SlotKey => placeOfSlot(key) !== undefined);
      return { slotKeys, next: partition < SERVICE_PARTITIONS ? cursorOf({ partition, start }) : undefined };
    },

    async readSweep(sweepId) {
      const key = { serviceId: sweepKey(sweepId) };
      const command = new GetCommand({ TableName: tables.services, Key: key, ConsistentRead: true });
      const { Item } = await orStoreError(dynamo.send(command, options));
      return Item && sweepFromItem(Item);
    },

    async writeSweep(record) {
      const before = record.page - 1;
      const command = new PutCommand({
        TableName: tables.services,
        Item: sweepItem(record),
        ConditionExpression: before === 0 ? 'attribute_not_exists(#page)' : '#page = :before',
        ExpressionAttributeNames: { '#page': 'page' },
        ExpressionAttributeValues: before === 0 ? undefined : { ':before': before },
      });
      try {
        await dynamo.send(command, options);
        return true;
      } catch (error) {
        const failure = storeError(error);
        if (failure instanceof ConflictError) return false;
        throw failure;
      }
    },

    readRemovals: (unique) => readRemovals(connection, unique),

    endRemoval: (service, sweepId, now) => endRemoval(connection, service, sweepId, now),

    send: (page, delaySeconds) => orStoreError(sendPage(sqs, queueUrl, page, { delaySeconds, signal })),
  };
}

/** A key of DynamoDB as text. `startOf` turns it back. */
function cursorOf(key: Item | undefined): string | undefined {
  return key && JSON.stringify(key);
}

function startOf(cursor: string | undefined): Item | undefined {
  return cursor === undefined ? undefined : (JSON.parse(cursor) as Item);
}
