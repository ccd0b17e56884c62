import { setTimeout as delay } from 'node:timers/promises';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { type Positions, type StreamPage, StreamReader } from '../dynamodb/stream-reader.ts';
import type { FunctionRunner } from '../functions/function-runner.ts';
import type { DeclaredMapping } from '../template/event-source-mappings.ts';
import { templateError } from '../template/scope.ts';
import { type StreamMapping, streamMapping } from '../template/stream-mappings.ts';
import { batchOutcome } from './batch-response.ts';
import { EventSource, type EventSourceContext, functionOf, type MappingArns, queueOf } from './event-source.ts';
import { type DropCondition, onFailureMessage } from './on-failure.ts';
import type { BatchPart } from './stream-batch.ts';
import { laneOf, type StreamRecord, streamRecord, TTL_IDENTITY } from './stream-event.ts';
import { type LaneHost, type LaneOutcome, StreamLane } from './stream-lane.ts';
import { ShardProgress } from './stream-progress.ts';

/** Milliseconds between reads of an empty stream. The pause doubles up to the cap, which is Lambda's rate. */
const POLL_MS = 10;
const POLL_CAP_MS = 250;
/** Reads in a row that are left out while the engine sees no write. They would be most of the work of an idle engine. */
const MOST_SKIPPED = 10;
/** Milliseconds between checks by `idle`. */
const IDLE_POLL_MS = 10;
const RETRY_MS = 1_000;
/** Limit of records that are read but not done. */
const READ_AHEAD = 20_000;

interface ShardWork {
  readonly progress: ShardProgress;
  readonly lanes: readonly StreamLane[];
}

/**
 * Invokes a function with the changes of a table that pass its filters, as Lambda's event source mapping does. In each lane of
 * a shard one batch runs at a time. A failed batch is retried, in halves if the mapping says so, until it succeeds or is
 * dropped. Later records of the lane wait for that.
 *
 * Reads go to the database directly, because on AWS they are free, and are not metered.
 */
export class StreamEventSource extends EventSource {
  readonly functionName: string;
  readonly source: string;
  override readonly mapping: MappingArns;
  /** Key of its checkpoints. */
  readonly #id: string;
  readonly #mapping: StreamMapping;
  readonly #table: string;
  readonly #keys: readonly string[];
  /** The positions at which an earlier engine stopped. */
  readonly #positions: Positions;
  readonly #function: FunctionRunner;
  readonly #reader: StreamReader;
  readonly #onFailureUrl: string | undefined;
  readonly #shards = new Map<string, ShardWork>();
  /** Number of waiting callers of `idle`. */
  #hurried = 0;
  /** Milliseconds between the last read and the next. */
  #rest = POLL_MS;
  /** The number of writes before the last read, if that found nothing. */
  #quiet: { readonly writes: number; skipped: number } | undefined;
  /** Ends the wait between two reads. */
  #readNow: () => void = () => undefined;

  /** @throws TemplateError */
  constructor(declaredMapping: DeclaredMapping, context: EventSourceContext) {
    super(context);
    const { streams, resources, checkpoints } = context;
    const { declared, sourceArn, functionName } = declaredMapping;
    const table = streams.tables.find(({ streamArn }) => streamArn === sourceArn);
    if (table === undefined) throw templateError(declared, `no table of the template has the stream ${sourceArn}`);
    this.#id = `${declared.stack.name}/${declared.logicalId}`;
    this.#mapping = streamMapping(resources, declaredMapping);
    this.#table = table.name;
    this.#keys = table.keys;
    this.#positions = checkpoints.positions(this.#id, sourceArn) ?? {};
    this.#function = functionOf(context, declared, functionName);
    this.#reader = new StreamReader(streams.client, sourceArn, this.#positions);
    const { onFailureArn } = this.#mapping;
    this.#onFailureUrl = onFailureArn && queueOf(context, declared, onFailureArn).url;
    this.mapping = { sourceArn, functionArn: this.#function.definition.arn, onFailureArn };
    this.functionName = this.#function.definition.name;
    this.source = `stream ${table.name}`;
  }

  async idle(): Promise<void> {
    this.#hurried += 1;
    try {
      for (;;) {
        if (this.#isEmpty()) {
          if ((await this.#isAtEnd()) && this.#isEmpty()) return;
          this.#readNow();
        }
        this.#wake();
        await delay(IDLE_POLL_MS);
      }
    } finally {
      this.#hurried -= 1;
    }
  }

  protected async step(): Promise<void> {
    const isFull = this.#lanes().reduce((sum, lane) => sum + lane.length, 0) >= READ_AHEAD;
    const read = isFull ? 0 : await this.#readIfChanged();
    this.#wake();
    this.#rest = read === 0 ? Math.min(this.#rest * 2, POLL_CAP_MS) : POLL_MS;
    if (read > 0 || this.paused) return;
    const resting = new AbortController();
    this.#readNow = () => resting.abort();
    await delay(this.#rest, undefined, { signal: resting.signal }).catch(() => undefined);
  }

  protected override interrupt(): void {
    this.#readNow();
    this.#rest = POLL_MS;
  }

  protected settled(): Promise<unknown> {
    return Promise.all(this.#lanes().map((lane) => lane.settled()));
  }

  async #readIfChanged(): Promise<number> {
    const writes = this.context.streams.writesTo(this.#table);
    if (this.#hurried === 0 && this.#quiet?.writes === writes && this.#quiet.skipped < MOST_SKIPPED) {
      this.#quiet.skipped += 1;
      return 0;
    }
    const read = await this.#read();
    this.#quiet = read === 0 ? { writes, skipped: 0 } : undefined;
    return read;
  }

  /** Reads the next records and returns their number. */
  async #read(): Promise<number> {
    try {
      const pages = await this.context.streams.read(() => this.#reader.read());
      for (const page of pages) this.#take(page);
      for (const { error } of pages) if (error !== undefined) throw error;
      return pages.reduce((sum, { records }) => sum + records.length, 0);
    } catch (error) {
      this.report(`cannot read the ${this.source}: ${(error as Error).message}`);
      await this.wait(RETRY_MS);
      return 0;
    }
  }

  #take({ shardId, records }: StreamPage): void {
    const { filters, sourceArn, parallelizationFactor } = this.#mapping;
    const { progress, lanes } = this.#shard(shardId);
    const passed: [StreamRecord, StreamLane][] = [];
    for (const raw of records) {
      const seen = streamRecord(raw, sourceArn, this.context.resources.place.region);
      const { SequenceNumber } = seen.dynamodb;
      const isExpiry = this.context.streams.isExpiry(sourceArn, SequenceNumber);
      const record = isExpiry ? { ...seen, userIdentity: TTL_IDENTITY } : seen;
      this.tally.PolledEventCount += 1;
      progress.read(SequenceNumber);
      if (filters.length > 0 && !filters.some((passes) => passes(record))) {
        this.tally.FilteredOutEventCount += 1;
        progress.done(SequenceNumber);
        continue;
      }
      const lane = lanes[laneOf(record, this.#keys, parallelizationFactor)];
      if (lane !== undefined) passed.push([record, lane]);
    }
    for (const [record, lane] of passed) lane.add(record);
    if (records.length > passed.length) this.#saveProgress();
  }

  #shard(shardId: string): ShardWork {
    const known = this.#shards.get(shardId);
    if (known !== undefined) return known;
    const progress = new ShardProgress(this.#positions[shardId] ?? null);
    const host = this.#hostOf(shardId, progress);
    const lanes = Array.from(
      { length: this.#mapping.parallelizationFactor },
      () => new StreamLane(this.#mapping, host),
    );
    const work = { progress, lanes };
    this.#shards.set(shardId, work);
    return work;
  }

  #hostOf(shardId: string, progress: ShardProgress): LaneHost {
    return {
      now: () => this.context.clock(),
      paused: () => this.paused,
      abandoned: () => this.abandoned,
      hurried: () => this.#hurried > 0,
      invoke: (records) => this.#invoke(records),
      backOff: (retry) => this.backOff(retry),
      handled: (records) => {
        for (const { dynamodb } of records) progress.done(dynamodb.SequenceNumber);
        if (records.length > 0) this.#saveProgress();
      },
      drop: (part, condition, functionError) => this.#drop(shardId, part, condition, functionError),
    };
  }

  async #invoke(records: readonly StreamRecord[]): Promise<LaneOutcome> {
    const result = await this.#function.invoke({ Records: records });
    if (result.status === 'rejected') return 'throttled';
    this.tally.invocations += 1;
    this.tally.InvokedEventCount += records.length;
    const numbers = records.map(({ dynamodb }) => dynamodb.SequenceNumber);
    const { failed, problem } = batchOutcome(result, numbers);
    if (failed.size === 0) return { ok: true };
    // Lambda continues at the failed record with the lowest sequence number.
    const first = numbers.findIndex((number) => failed.has(number));
    this.tally.FailedInvokeEventCount += records.length - first;
    if (problem !== undefined) this.report(`batch of ${records.length} changes failed: ${problem}`);
    return { ok: false, first, functionError: result.status === 'failed' };
  }

  async #drop(
    shardId: string,
    { records, invocations }: BatchPart<StreamRecord>,
    condition: DropCondition,
    functionError: boolean,
  ): Promise<void> {
    this.tally.DroppedEventCount += records.length;
    this.report(`${records.length} changes are dropped after ${invocations} invocations: ${condition}`);
    if (this.#onFailureUrl === undefined) return;
    const functionArn = this.#function.definition.arn;
    const dropped = { condition, records, shardId, functionArn, invocations, functionError };
    const body = JSON.stringify(onFailureMessage(dropped, this.context.clock()));
    try {
      await this.context.sqs.client.send(new SendMessageCommand({ QueueUrl: this.#onFailureUrl, MessageBody: body }));
      this.tally.OnFailureDestinationDeliveredEventCount += records.length;
    } catch (error) {
      this.report(`${this.#mapping.onFailureArn} was not notified of them: ${(error as Error).message}`);
    }
  }

  #saveProgress(): void {
    const positions = [...this.#shards].map(([shardId, { progress }]) => [shardId, progress.position]);
    const all = { ...this.#positions, ...Object.fromEntries(positions) };
    this.context.checkpoints.save(this.#id, this.#mapping.sourceArn, all);
  }

  #lanes(): StreamLane[] {
    return [...this.#shards.values()].flatMap(({ lanes }) => lanes);
  }

  #wake(): void {
    for (const lane of this.#lanes()) lane.wake();
  }

  #isEmpty(): boolean {
    return this.#lanes().every((lane) => lane.isEmpty);
  }

  async #isAtEnd(): Promise<boolean> {
    // A shard that cannot be read now may have records.
    return await this.#reader.isAtEnd().catch(() => false);
  }
}
