import { DeleteMessageCommand, ReceiveMessageCommand } from '@aws-sdk/client-sqs';
import type { SQSRecord } from 'aws-lambda';
import { berthOver } from '../../lib/client/berth.ts';
import { type Connection, openConnection } from '../../lib/client/connection.ts';
import type { PoolName } from '../../lib/ids.ts';
import { applyPlans, resumePool } from '../../lib/plan-applier/apply-plans.ts';
import { readMessage } from '../../lib/plan-applier/plan-message.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import { QUEUE_ENV, type QueueName } from '../../lib/store/tables.ts';
import { type EpochMs, type Sleep, systemClock } from '../../lib/time.ts';
import { invocationAt } from '../support/plans.ts';
import { startDatabase } from './database.ts';
import { startQueues } from './queues.ts';
import { reporterOver } from './reporter.ts';

export type BerthBed = Awaited<ReturnType<typeof startBerthBed>>;

/**
 * Berth without its functions: it has its own tables and queues, and applies plans when a test says so. With `sleep`, the
 * client pauses by it, and the queues follow the bed's clock. `startRunningBerth` adds the jobs in that way.
 */
export async function startBerthBed(prefix?: string, sleep?: Sleep) {
  const database = await startDatabase(prefix);
  /** The time of the client's clock. It begins with the system's time, and a test moves it by assignment. */
  const bed = { now: Date.now() as EpochMs };
  const clock = () => bed.now;
  const started = await startQueues(database.env.AWS_ACCESS_KEY_ID, prefix, sleep ? clock : systemClock);
  const { endpoint, urls: queues, local: localQueues, stop: stopQueues } = started;
  const names = Object.keys(QUEUE_ENV) as QueueName[];
  const env: Readonly<Record<string, string>> = {
    ...database.env,
    AWS_ENDPOINT_URL_SQS: endpoint,
    ...Object.fromEntries(names.map((name) => [QUEUE_ENV[name], queues[name]])),
  };
  const connection = openConnection({ env, clock, sleep });
  const berth = berthOver(connection);
  return Object.assign(bed, {
    env,
    database,
    queues,
    localQueues,
    sqs: connection.sqs,
    connection,
    berth,
    ...reporterOver(connection),
    /** Receives the messages of a queue: their bodies, and their attributes by name. */
    async received(queue: QueueName): Promise<{ body: string; attributes: Record<string, string | undefined> }[]> {
      const { Messages = [] } = await connection.sqs.send(
        new ReceiveMessageCommand({
          QueueUrl: queues[queue],
          MaxNumberOfMessages: 10,
          MessageAttributeNames: ['All'],
        }),
      );
      return Messages.map(({ Body = '', MessageAttributes = {} }) => {
        const attributes = Object.entries(MessageAttributes).map(([name, { StringValue }]) => [name, StringValue]);
        return { body: Body, attributes: Object.fromEntries(attributes) };
      });
    },
    /** Applies the plans that wait in the queue, as the function does. Answers how many there were. */
    applyWaiting: () => applyWaiting(connection, queues.plans),
    async stop() {
      berth.close();
      await stopQueues();
      await database.stop();
    },
  });
}

async function applyWaiting(connection: Connection, QueueUrl: string): Promise<number> {
  const { sqs, dynamo, tables, clock } = connection;
  const receive = new ReceiveMessageCommand({
    QueueUrl,
    MaxNumberOfMessages: 10,
    MessageSystemAttributeNames: ['MessageGroupId'],
  });
  for (let applied = 0; ; ) {
    const { Messages = [] } = await sqs.send(receive);
    if (Messages.length === 0) return applied;
    for (const { Body = '', Attributes, ReceiptHandle } of Messages) {
      const group = Attributes?.MessageGroupId as PoolName;
      const { deliveries, unusable } = readMessage({ body: Body, group, sentAt: clock() });
      if (unusable !== undefined) throw new Error(`not a plan: ${unusable}`);
      const store = planStore(dynamo, { ...tables, rejections: connection.rejectionsTable() });
      const context = { store, ...invocationAt(clock()) };
      const { left, error } = await (deliveries.length > 0
        ? applyPlans(deliveries, context)
        : resumePool(group, context));
      if (left.length > 0) throw error ?? new Error('a plan was left');
      await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));
      applied++;
    }
  }
}

let messages = 0;
/** A message of a queue as Lambda passes it to a function. */
export function sqsRecordOf(body: unknown, attributes: Partial<SQSRecord['attributes']> = {}): SQSRecord {
  messages++;
  const SentTimestamp = '1772366400000';
  return {
    messageId: `m${messages}`,
    receiptHandle: `handle-${messages}`,
    body: typeof body === 'string' ? body : JSON.stringify(body),
    attributes: {
      SentTimestamp,
      ApproximateReceiveCount: '1',
      SenderId: 's',
      ApproximateFirstReceiveTimestamp: SentTimestamp,
      ...attributes,
    },
    messageAttributes: {},
    md5OfBody: '',
    eventSource: 'aws:sqs',
    eventSourceARN: 'arn:aws:sqs:us-east-1:000000000000:berth',
    awsRegion: 'us-east-1',
  };
}
