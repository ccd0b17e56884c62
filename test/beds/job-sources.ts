import { UpdateTableCommand } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreamsClient } from '@aws-sdk/client-dynamodb-streams';
import { configOf } from '../../lib/client/connection.ts';
import type { QueueName, TableName } from '../../lib/store/tables.ts';
import { StreamReader } from '../../local/dynamodb/stream-reader.ts';
import { type StreamRecord, streamRecord } from '../../local/event-sources/stream-event.ts';
import { compileFilterPattern } from '../../local/template/filter-pattern.ts';
import type { Received } from '../../sim/sqs/queue.ts';
import type { BerthBed } from './berth.ts';

const STREAMED = ['tasks', 'nodes', 'scheduler'] as const satisfies readonly TableName[];
type Streamed = (typeof STREAMED)[number];

/** Gives what waits to its job. False if nothing has waited. */
export type Delivery = () => Promise<boolean>;

export type JobSources = Awaited<ReturnType<typeof openJobSources>>;

/** The streams and queues of a bed, which deliver only when they are called. */
export async function openJobSources(bed: BerthBed) {
  const { localQueues: queues } = bed;
  if (!queues) throw new Error('the queues must be in this process, so that they follow the clock of the bed');
  const client = new DynamoDBStreamsClient(configOf(bed.env, bed.database.url));
  const listeners: { readonly table: Streamed; readonly hear: (record: StreamRecord) => void }[] = [];
  const streams = await Promise.all(
    STREAMED.map(async (table) => {
      const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } as const;
      const update = new UpdateTableCommand({ TableName: bed.database.tables[table], StreamSpecification });
      const arn = (await bed.database.client.send(update)).TableDescription?.LatestStreamArn ?? '';
      return { table, arn, reader: new StreamReader(client, arn, {}) };
    }),
  );
  const nameOf = (queue: QueueName): string => bed.queues[queue].replace(/.*\//, '');
  return {
    /** Reads the next page of each stream. False if all were empty. */
    async readStreams(): Promise<boolean> {
      let hasRead = false;
      const reads = streams.map(async ({ table, arn, reader }) => {
        for (const { records, error } of await reader.read()) {
          if (error) throw error;
          hasRead ||= records.length > 0;
          const heard = records.map((record) => streamRecord(record, arn, 'us-east-1'));
          for (const listener of listeners) if (listener.table === table) heard.forEach(listener.hear);
        }
      });
      await Promise.all(reads);
      return hasRead;
    },
    /** Delivers the records that pass one of the filters, once `readStreams` has read them. */
    stream(table: Streamed, patterns: readonly object[], job: (records: StreamRecord[]) => Promise<unknown>): Delivery {
      const filters = patterns.map((pattern) => compileFilterPattern(JSON.stringify(pattern)));
      const waiting: StreamRecord[] = [];
      listeners.push({ table, hear: (record) => filters.some((passes) => passes(record)) && waiting.push(record) });
      return async () => {
        if (waiting.length === 0) return false;
        await job(waiting.splice(0));
        return true;
      };
    },
    /** Delivers one batch. The messages whose ids the job answers stay in the queue. */
    queue(queue: QueueName, job: (batch: Received[]) => Promise<readonly string[]>): Delivery {
      return async () => {
        const batch = await queues.receive(nameOf(queue), { max: 10 });
        if (batch.length === 0) return false;
        const failed = await job(batch);
        for (const { message, receiptHandle } of batch) {
          if (!failed.includes(message.messageId)) queues.delete(nameOf(queue), receiptHandle);
        }
        return true;
      };
    },
    close: (): void => client.destroy(),
  };
}
