import type { Context, SQSBatchResponse, SQSEvent, SQSRecord } from 'aws-lambda';
import { HAND_OVER_MS } from '../virtual-time.ts';
import { FifoQueue, type Message } from './fifo-queue.ts';
import { Host, type ProcessClock } from './process-clock.ts';

/** Memory at which a function has a whole core. Source: AWS Lambda Developer Guide, "Configure Lambda function memory". */
const CORE_MIB = 1_769;

export interface FunctionSettings {
  /** The module that exports `handler`. */
  readonly module: URL;
  readonly memoryMiB: number;
  readonly timeoutSeconds: number;
  readonly visibilitySeconds: number;
  readonly batchSize: number;
  readonly maxConcurrency: number;
}

interface Environment {
  readonly host: Host;
  readonly handler: (event: SQSEvent, context: Partial<Context>) => Promise<SQSBatchResponse>;
}

/** A Lambda function with its FIFO queue. Each environment is a copy of the bundle, and none starts cold. */
export class ModelledFunction {
  readonly queue = new FifoQueue();
  /** When its last invocation returned. */
  returnedAt = 0;
  /** The messages that it has finished, each with the milliseconds since it was sent. */
  readonly finished: { readonly body: string; readonly ms: number }[] = [];
  /** Why an invocation threw or timed out. */
  failure: unknown;
  readonly #clock: ProcessClock;
  readonly #settings: FunctionSettings;
  readonly #all: readonly Environment[];
  readonly #idle: Environment[];

  /** With `countsCpu`, computing takes as long as at the function's share of a core. Its one thread can use no second core. */
  static async load(clock: ProcessClock, settings: FunctionSettings, countsCpu: boolean): Promise<ModelledFunction> {
    const environments: Environment[] = [];
    while (environments.length < settings.maxConcurrency) {
      const { handler } = await import(`${settings.module.href}?environment=${environments.length}`);
      const host = countsCpu ? new Host(Math.min(1, settings.memoryMiB / CORE_MIB)) : new Host();
      environments.push({ handler, host });
    }
    return new ModelledFunction(clock, settings, environments);
  }

  private constructor(clock: ProcessClock, settings: FunctionSettings, environments: readonly Environment[]) {
    this.#clock = clock;
    this.#settings = settings;
    this.#all = environments;
    this.#idle = [...environments];
  }

  /** Milliseconds of CPU that its environments have used on this machine. */
  get cpuMs(): number {
    return this.#all.reduce((sum, { host }) => sum + host.cpuMs, 0);
  }

  /** Hands the waiting messages to the idle environments, the one that was used last first. */
  poll(): void {
    const { batchSize, visibilitySeconds } = this.#settings;
    while (this.#idle.length > 0) {
      const batch = this.queue.receive(batchSize, Date.now(), visibilitySeconds * 1000);
      if (batch.length === 0) return;
      this.#invoke(this.#idle.pop() as Environment, batch).catch((error: unknown) => {
        this.failure ??= error;
      });
    }
  }

  async #invoke(environment: Environment, batch: readonly Message[]): Promise<void> {
    const clock = this.#clock;
    const event = JSON.stringify({ Records: batch.map(recordOf) });
    await clock.sleep(HAND_OVER_MS / 2, environment.host);
    const end = clock.now + this.#settings.timeoutSeconds * 1000;
    const context = { getRemainingTimeInMillis: () => Math.floor(end - clock.now) };
    const { batchItemFailures } = await environment.handler(JSON.parse(event), context);
    await clock.sleep(0, clock.model);
    if (clock.now > end) throw new Error(`${this.#settings.module.pathname} has timed out`);
    this.returnedAt = clock.now;
    await clock.sleep(HAND_OVER_MS / 2);
    const failed = new Set(batchItemFailures.map(({ itemIdentifier }) => itemIdentifier));
    for (const { id, body, sentAt } of batch)
      if (!failed.has(id)) this.finished.push({ body, ms: Date.now() - sentAt });
    this.queue.settle(batch, failed);
    this.#idle.push(environment);
    this.poll();
  }
}

function recordOf({ id, group, body, sentAt, receives }: Message): Partial<SQSRecord> {
  const attributes = {
    MessageGroupId: group,
    SentTimestamp: String(sentAt),
    ApproximateReceiveCount: String(receives),
  } as SQSRecord['attributes'];
  return { messageId: id, receiptHandle: id, body, attributes, eventSourceARN: 'modelled' };
}
