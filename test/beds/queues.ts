import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { QUEUE_IDS, type QueueName, queuePhysicalName } from '../../lib/store/tables.ts';
import { type Clock, systemClock } from '../../lib/time.ts';
import { Queues } from '../../sim/sqs/queues.ts';
import { startSqsServer } from '../../sim/sqs/server.ts';

export interface TestQueues {
  readonly endpoint: string;
  readonly urls: { readonly [name in QueueName]: string };
  /** Undefined if the queues are those of a running service. */
  readonly local?: Queues;
  stop(): Promise<void>;
}

const FIFO = { FifoQueue: 'true', DeduplicationScope: 'messageGroup', FifoThroughputLimit: 'perMessageGroupId' };

/** Every queue of Berth, in this process or in the running service that `npm run truth` names in the environment. */
export async function startQueues(account: string, prefix?: string, clock: Clock = systemClock): Promise<TestQueues> {
  const running = process.env.AWS_ENDPOINT_URL_SQS;
  return running === undefined ? simulatedQueues(prefix, clock) : queuesOf(running, account, prefix);
}

async function simulatedQueues(prefix: string | undefined, clock: Clock): Promise<TestQueues> {
  const local = await Queues.open({ region: 'us-east-1', account: '000000000000', clock });
  // The queues are in this process: a poll that finds nothing proves that there is nothing, so that none needs to wait.
  const receive = local.receive.bind(local);
  local.receive = (name, request) => receive(name, { ...request, waitSeconds: 0 });
  const server = await startSqsServer(local);
  const urls = await eachQueue(prefix, async (name, attributes) => {
    local.create(name, attributes);
    return `${server.url}/${local.account}/${name}`;
  });
  const stop = async () => {
    await server.close();
    local.close();
  };
  return { endpoint: server.url, urls, local, stop };
}

async function queuesOf(endpoint: string, account: string, prefix?: string): Promise<TestQueues> {
  const credentials = { accessKeyId: account, secretAccessKey: 'test' };
  const client = new SQSClient({ endpoint, region: 'us-east-1', credentials });
  const urls = await eachQueue(prefix, async (QueueName, Attributes) => {
    const { QueueUrl = '' } = await client.send(new CreateQueueCommand({ QueueName, Attributes }));
    return QueueUrl;
  });
  return { endpoint, urls, stop: async () => client.destroy() };
}

/** Creates each queue, and answers the URLs. */
async function eachQueue(
  prefix: string | undefined,
  create: (name: string, attributes: Record<string, string>) => Promise<string>,
) {
  const made = Object.entries(QUEUE_IDS).map(async ([name, { suffix }]) => {
    return [
      name,
      await create(
        prefix ? queuePhysicalName(prefix, name as QueueName) : suffix,
        suffix.endsWith('.fifo') ? FIFO : {},
      ),
    ];
  });
  return Object.fromEntries(await Promise.all(made)) as TestQueues['urls'];
}
