import { createHash, randomUUID } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ChangeMessageVisibilityBatchRequest, SendMessageRequest } from '@aws-sdk/client-sqs';
import type { Evaluation } from '../../lib/scheduler/ports.ts';
import { groupOfEvaluation } from '../../lib/scheduler/triggers.ts';
import { SCHEDULER } from '../../lib/settings/scheduler.ts';
import { APPLIER, PLATFORM, QUEUES } from '../../lib/settings/settings.ts';
import { EVENT_BUS_ENV, QUEUE_ENV } from '../../lib/store/tables.ts';
import type { Answer } from '../../local/dynamodb/rejected-requests.ts';
import { clientEnvironment } from '../../local/local-environment.ts';
import type { Attributes } from '../../sim/dynamodb/requested-actions.ts';
import { HAND_OVER_MS } from '../virtual-time.ts';
import { ModelledFunction } from './modelled-function.ts';
import { interceptRequests, type ModelledResponse, NOWHERE } from './modelled-http.ts';
import { ModelledTables } from './modelled-tables.ts';
import { ProcessClock } from './process-clock.ts';

/** A request to SQS or EventBridge. */
const SEND_MS = HAND_OVER_MS / 2;
/** Time on the virtual clock after which work is given up. */
const PATIENCE_MS = 600_000;

export interface Setup {
  /** The folder of the built functions. */
  readonly bundles: string;
  readonly countsCpu: boolean;
}

/**
 * The bundles of the scheduler and the plan applier with their deployed settings, on a virtual clock. The model answers
 * every request of the AWS SDK in this process, so a deployment needs a process of its own.
 */
export class Deployment {
  readonly clock: ProcessClock;
  readonly tables: ModelledTables;
  readonly applier: ModelledFunction;
  readonly scheduler: ModelledFunction;

  /** Runs `work` on the clock of a new deployment. Clients find it by the environment of the process. */
  static async run<T>({ bundles, countsCpu }: Setup, work: (deployment: Deployment) => Promise<T>): Promise<T> {
    const clock = new ProcessClock();
    const tables = await ModelledTables.start(clock);
    try {
      Object.assign(process.env, clientEnvironment({ dynamodb: NOWHERE, sqs: NOWHERE }, 'us-east-1'), tables.env, {
        ...Object.fromEntries(Object.entries(QUEUE_ENV).map(([queue, name]) => [name, `${NOWHERE}/${queue}`])),
        [EVENT_BUS_ENV]: 'Berth',
        AWS_CONFIG_FILE: devNull,
        AWS_SHARED_CREDENTIALS_FILE: devNull,
        POWERTOOLS_METRICS_NAMESPACE: 'Berth',
      });
      const moduleOf = (name: string): URL => pathToFileURL(join(bundles, name, 'index.mjs'));
      // The plans of one pool are one message group, which only one environment gets at a time.
      const visibilitySeconds = QUEUES.planVisibilitySeconds;
      const applier = { ...APPLIER, module: moduleOf('plan-applier'), maxConcurrency: 1, visibilitySeconds };
      const scheduler = { ...SCHEDULER, module: moduleOf('scheduler'), batchSize: PLATFORM.fifoBatch };
      const deployment = new Deployment(clock, tables, {
        applier: await ModelledFunction.load(clock, applier, countsCpu),
        scheduler: await ModelledFunction.load(clock, scheduler, countsCpu),
      });
      interceptRequests((headers, body) => deployment.#handle(headers, body));
      return await clock.run(() => work(deployment));
    } finally {
      await tables.stop();
    }
  }

  private constructor(
    clock: ProcessClock,
    tables: ModelledTables,
    functions: Pick<Deployment, 'applier' | 'scheduler'>,
  ) {
    this.clock = clock;
    this.tables = tables;
    this.applier = functions.applier;
    this.scheduler = functions.scheduler;
  }

  /** Queues evaluations, as the forwarder does. */
  forward(evaluations: readonly Evaluation[]): void {
    for (const evaluation of evaluations) {
      const message = { id: randomUUID(), group: groupOfEvaluation(evaluation), body: JSON.stringify(evaluation) };
      this.scheduler.queue.send({ ...message, sentAt: Date.now() });
    }
    this.scheduler.poll();
  }

  /** Returns when the queues are empty and exactly `tasks` tasks are stored. Throws if that does not come about. */
  async untilPlaced(tasks: number): Promise<void> {
    const functions = [this.applier, this.scheduler];
    let [stored, countedAt] = [0, -1];
    for (const end = this.clock.now + PATIENCE_MS; this.clock.now < end; ) {
      await this.clock.sleep(100, this.clock.model);
      for (const one of functions) {
        if (one.failure) throw one.failure;
        one.poll();
      }
      if (!functions.every(({ queue }) => queue.isEmpty) || countedAt === this.applier.returnedAt) continue;
      [stored, countedAt] = [await this.tables.countTasks(), this.applier.returnedAt];
      if (stored === tasks) return;
    }
    throw new Error(`${stored} tasks were placed, but ${tasks} were expected: the bench measured something else`);
  }

  async #handle(headers: OutgoingHttpHeaders, body: string | Buffer): Promise<ModelledResponse> {
    const { clock } = this;
    const caller = clock.host;
    await clock.sleep(0, clock.model);
    const [service = '', operation = ''] = String(headers['x-amz-target']).split('.');
    const input = JSON.parse(body.toString()) as Attributes;
    const answer: Answer = service.startsWith('DynamoDB')
      ? await this.tables.answer(operation, input)
      : { status: 200, body: await this.#deliver(operation, input) };
    const bytes = Buffer.from(JSON.stringify(answer.body));
    await clock.sleep(0, caller);
    return { statusCode: answer.status, body: bytes };
  }

  async #deliver(operation: string, input: Attributes): Promise<Attributes> {
    await this.clock.sleep(SEND_MS);
    if (operation === 'PutEvents') {
      return { FailedEntryCount: 0, Entries: (input.Entries as unknown[]).map(() => ({ EventId: randomUUID() })) };
    }
    // Only the status asks, when the queues are empty.
    if (operation === 'GetQueueAttributes') return { Attributes: { ApproximateNumberOfMessages: '0' } };
    const queue = String(input.QueueUrl).slice(NOWHERE.length + 1);
    if (operation === 'SendMessage') return this.#send(queue, input as unknown as SendMessageRequest);
    if (operation === 'SendMessageBatch') {
      const entries = input.Entries as (SendMessageRequest & { readonly Id: string })[];
      return { Successful: entries.map((entry) => ({ Id: entry.Id, ...this.#send(queue, entry) })), Failed: [] };
    }
    if (operation !== 'ChangeMessageVisibilityBatch') throw new Error(`the model knows no request ${operation}`);
    const { Entries = [] } = input as unknown as ChangeMessageVisibilityBatchRequest;
    for (const { ReceiptHandle = '', VisibilityTimeout = 0 } of Entries) {
      this.#readerOf(queue).queue.hide(ReceiptHandle, Date.now() + VisibilityTimeout * 1000);
    }
    return { Successful: Entries.map(({ Id }) => ({ Id })), Failed: [] };
  }

  #send(queue: string, request: SendMessageRequest): Attributes {
    const { MessageBody: body = '', MessageGroupId: group = '', MessageDeduplicationId: id = randomUUID() } = request;
    if (queue === 'schedulerTimers') {
      const ms = (request.DelaySeconds ?? 0) * 1000 + HAND_OVER_MS + SEND_MS;
      void this.clock.sleep(ms).then(() => this.forward([JSON.parse(body)]));
    } else if (queue !== 'sweep') {
      // The sweep that `apply` asks for would find nothing, because no task ends here.
      const reader = this.#readerOf(queue);
      reader.queue.send({ id, group, body, sentAt: Date.now() });
      reader.poll();
    }
    return { MessageId: id, MD5OfMessageBody: createHash('md5').update(body).digest('hex') };
  }

  #readerOf(queue: string): ModelledFunction {
    if (queue === 'plans') return this.applier;
    if (queue === 'evaluations') return this.scheduler;
    throw new Error(`the model has no queue ${queue}`);
  }
}
