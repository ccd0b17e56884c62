import { SQSClient } from '@aws-sdk/client-sqs';
import type { Clock } from '../lib/time.ts';
import type { AccessControl } from '../sim/iam/access-control.ts';
import { Queues } from '../sim/sqs/queues.ts';
import { startSqsServer } from '../sim/sqs/server.ts';
import type { Cleanup } from './cleanup.ts';
import { type CreatedQueue, createQueues } from './create-queues.ts';
import { checkEndpoint } from './foreign-endpoint.ts';
import { CREDENTIALS } from './local-environment.ts';
import { migrateJournal } from './migrate-journal.ts';
import { declaredQueues } from './template/queues.ts';
import type { Resources } from './template/scope.ts';

export interface SqsOptions {
  /** URL of an SQS that runs already. Default: the engine starts one. */
  readonly endpoint?: string | undefined;
  /** File that keeps the messages. Default: in memory. */
  readonly journalFile?: string | undefined;
  readonly preferredPort?: number | undefined;
  readonly clock: Clock;
  readonly access: AccessControl;
}

export interface Sqs {
  readonly url: string;
  readonly client: SQSClient;
  readonly queues: readonly CreatedQueue[];
  /** Answers the waiting receives of a queue with no messages. Has no effect if the engine did not start the SQS. */
  readonly endWaits: (queueName: string) => void;
  /** Settles with the reason if the engine's own queues cannot be stored. */
  readonly failed: Promise<Error>;
}

/** A function that starts SQS at its first call, and answers the same one from then on. */
export function sqsOnDemand(resources: Resources, options: SqsOptions, cleanup: Cleanup): () => Promise<Sqs> {
  let started: Promise<Sqs> | undefined;
  return () => {
    started ??= startSqs(resources, options, cleanup);
    return started;
  };
}

/** Starts SQS, or uses the one at `endpoint`, and creates the queues of the template. Defines their URLs. */
async function startSqs(resources: Resources, options: SqsOptions, cleanup: Cleanup): Promise<Sqs> {
  const declared = declaredQueues(resources);
  const { url, endWaits, failed } =
    options.endpoint === undefined
      ? await startOwn(resources, options, cleanup)
      : {
          url: checkEndpoint('AWS_ENDPOINT_URL_SQS', options.endpoint),
          endWaits: () => undefined,
          failed: new Promise<Error>(() => undefined),
        };
  const client = new SQSClient({
    endpoint: url,
    region: resources.place.region,
    credentials: CREDENTIALS,
    useFipsEndpoint: false,
    useDualstackEndpoint: false,
  });
  cleanup.add(() => client.destroy());
  const queues = await createQueues(client, declared);
  for (const { declared: resource, name } of declared) {
    resources.define(resource, { ref: queues.find((queue) => queue.name === name)?.url, attributes: {} });
  }
  return { url, client, queues, endWaits, failed };
}

async function startOwn(
  resources: Resources,
  { journalFile, preferredPort, clock, access }: SqsOptions,
  cleanup: Cleanup,
) {
  if (journalFile !== undefined) await migrateJournal(journalFile);
  const queues = await Queues.open({ ...resources.place, journalFile, clock });
  cleanup.add(() => queues.close());
  const server = await startSqsServer(queues, access, preferredPort);
  cleanup.add(() => server.close());
  return { url: server.url, endWaits: (name: string) => queues.endWaits(name), failed: queues.failed };
}
