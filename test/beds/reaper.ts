import { SendMessageCommand, type SendMessageCommandInput, SQSClient } from '@aws-sdk/client-sqs';
import { DeleteCommand, DynamoDBDocumentClient, PutCommand, QueryCommand, ScanCommand } from '@aws-sdk/lib-dynamodb';
import type {
  Context,
  DynamoDBBatchResponse,
  DynamoDBRecord,
  DynamoDBStreamEvent,
  SQSBatchResponse,
  SQSEvent,
  SQSRecord,
} from 'aws-lambda';
import { vi } from 'vitest';
import type { ServiceId } from '../../lib/ids.ts';
import type { Service } from '../../lib/model/service.ts';
import type { Task } from '../../lib/model/task.ts';
import type { Item } from '../../lib/store/dynamo.ts';
import { taskItem } from '../../lib/store/records.ts';
import { serviceItem } from '../../lib/store/services.ts';
import { operationOf } from '../doubles/faulty-client.ts';
import { PROD, taskOf } from '../support/builders.ts';
import { keepEnvironment } from '../support/environment.ts';
import { sqsRecordOf, startBerthBed } from './berth.ts';

/** A request to DynamoDB: the operation, such as `Query` or `BatchGetItem`, and its input. */
export interface DynamoRequest {
  readonly name: string;
  readonly input: Readonly<Record<string, unknown>>;
}

export type ReaperBed = Awaited<ReturnType<typeof startReaperBed>>;

/** The task reaper and the task sweeper as they are deployed, with their own tables and queues. The test invokes them. */
export async function startReaperBed() {
  const bed = await startBerthBed();
  await bed.berth.registerPool({ pool: PROD });
  const { client, tables } = bed.database;
  // Assigned and not stubbed, since stubs are removed before each test: the SDK reads its endpoints when it first needs
  // them.
  const restoreEnvironment = keepEnvironment();
  Object.assign(process.env, bed.env);
  vi.resetModules();
  const reaper: { handler: (event: DynamoDBStreamEvent, context: Context) => Promise<DynamoDBBatchResponse> } =
    await import('../../functions/task-reaper/handler.ts');
  const sweeper: { handler: (event: SQSEvent, context: Context) => Promise<SQSBatchResponse> } = await import(
    '../../functions/task-sweeper/handler.ts'
  );
  const contextOf = (remainingMs: number) => ({ getRemainingTimeInMillis: () => remainingMs }) as Context;
  const putItem = async (item: Item) => {
    await client.send(new PutCommand({ TableName: tables.tasks, Item: item }));
  };
  let services = 0;
  return {
    bed,
    reap: (records: readonly DynamoDBRecord[], remainingMs = 60_000) =>
      reaper.handler({ Records: [...records] }, contextOf(remainingMs)),
    sweep: (records: readonly SQSRecord[], remainingMs = 60_000) =>
      sweeper.handler({ Records: [...records] }, contextOf(remainingMs)),
    /** Sets a service whose slots keep `limit` old tasks each. Answers its id. */
    async newService(limit = 1): Promise<string> {
      const serviceId = `s${services++}` as ServiceId;
      const service: Service = {
        pool: PROD,
        serviceId,
        mode: 'replicated',
        restartMaxAttempts: 0,
        jobIteration: 0,
        historyLimit: limit,
      };
      await client.send(new PutCommand({ TableName: tables.services, Item: serviceItem(service) }));
      return serviceId;
    },
    async put(...tasks: readonly Task[]) {
      for (const task of tasks) await putItem(taskItem(task) as Item);
    },
    /** Stores an item that need not be a valid task. */
    putItem,
    /** Deletes every task. */
    async clear() {
      const { Items = [] } = await client.send(new ScanCommand({ TableName: tables.tasks }));
      for (const { slotKey, taskId } of Items) {
        await client.send(new DeleteCommand({ TableName: tables.tasks, Key: { slotKey, taskId } as never }));
      }
    },
    /** Ids of the tasks that are stored under `slotKey`, in order. */
    async tasksOf(slotKey: string) {
      const { Items = [] } = await client.send(
        new QueryCommand({
          TableName: tables.tasks,
          KeyConditionExpression: 'slotKey = :slotKey',
          ExpressionAttributeValues: { ':slotKey': slotKey },
        }),
      );
      return Items.map((item) => String(item.taskId));
    },
    received: bed.received,
    async stop() {
      restoreEnvironment();
      await bed.stop();
    },
  };
}

/** Old tasks of a slot that have released what they held, the oldest first. */
export function oldTasks(serviceId: string, slot: number, count: number, state: Partial<Task> = {}): Task[] {
  return Array.from({ length: count }, (_, at) => {
    const ended = { state: 'failed', desiredState: 'shutdown', released: true } as const;
    const task = taskOf(`${serviceId}-${slot}-t${at}`, { serviceId, slot }, { ...ended, ...state });
    return { ...task, appliedAt: (task.appliedAt + at) as Task['appliedAt'] };
  });
}

let sequence = 0;
/** A change of a task as Lambda delivers it, with a higher sequence number than those before it. */
export function changeOf(slotKey: string, { phase = 'old', at = Date.now() / 1000 } = {}): DynamoDBRecord {
  return {
    eventID: `e${sequence++}`,
    eventName: 'MODIFY',
    dynamodb: {
      Keys: { slotKey: { S: slotKey }, taskId: { S: 't' } },
      NewImage: { phase: { S: phase } },
      // Too long for a number of JavaScript, like the real ones.
      SequenceNumber: `4421584500000000017450439${String(sequence).padStart(5, '0')}`,
      ApproximateCreationDateTime: at,
    },
  };
}

/** A message of the sweep queue as Lambda delivers it, received for the n-th time. */
export function messageOf(body: unknown, receives = 1): SQSRecord {
  return sqsRecordOf(body, { ApproximateReceiveCount: String(receives) });
}

/**
 * Records the requests to DynamoDB of every client until the test ends, when all spies are removed. `fails` answers the
 * error with which a request is rejected; undefined lets it pass.
 */
export function noteRequests(fails: (request: DynamoRequest) => Error | undefined = () => undefined): DynamoRequest[] {
  const requests: DynamoRequest[] = [];
  const send = DynamoDBDocumentClient.prototype.send as (
    this: DynamoDBDocumentClient,
    ...args: unknown[]
  ) => Promise<unknown>;
  vi.spyOn(DynamoDBDocumentClient.prototype, 'send').mockImplementation(function (
    this: DynamoDBDocumentClient,
    ...args: unknown[]
  ) {
    const command = args[0] as Pick<DynamoRequest, 'input'>;
    const request = { name: operationOf(command), input: command.input };
    requests.push(request);
    const failure = fails(request);
    return (failure ? Promise.reject(failure) : send.apply(this, args)) as never;
  });
  return requests;
}

/** Records every message that clients send to queues until the test ends. */
export function noteMessages(): SendMessageCommandInput[] {
  const sent: SendMessageCommandInput[] = [];
  const send = SQSClient.prototype.send as (this: SQSClient, ...args: unknown[]) => Promise<unknown>;
  vi.spyOn(SQSClient.prototype, 'send').mockImplementation(function (this: SQSClient, ...args: unknown[]) {
    if (args[0] instanceof SendMessageCommand) sent.push(args[0].input);
    return send.apply(this, args) as never;
  });
  return sent;
}

/** The error by which DynamoDB says that there were too many requests. */
export function throttled(): Error {
  return Object.assign(new Error('too much'), { name: 'ProvisionedThroughputExceededException' });
}

/** True if the request is the query of slot `slotKey`. */
export function isQueryOf({ name, input }: DynamoRequest, slotKey: string): boolean {
  return name === 'Query' && JSON.stringify(input.ExpressionAttributeValues).includes(JSON.stringify(slotKey));
}
