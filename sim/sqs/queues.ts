import { randomUUID } from 'node:crypto';
import { type Clock, type EpochMs, systemClock } from '../clock.ts';
import { Journal, type JournalEntry } from './journal.ts';
import { Queue, type Received, type SendRequest, type Sent } from './queue.ts';
import type { QueueChange } from './queue-change.ts';
import { attributesFromSettings, type QueueSettings, settingsFromAttributes } from './queue-settings.ts';
import { checkRedrive, takesFrom } from './redrive.ts';
import { SqsError } from './sqs-error.ts';

export interface QueuesOptions {
  readonly region: string;
  readonly account: string;
  /** File that keeps the queues over a restart. Default: the queues are in memory only. */
  readonly journalFile?: string | undefined;
  readonly clock?: Clock;
  /** Creates message ids and receipt handles. Default: random UUIDs. */
  readonly newId?: () => string;
}

export interface ReceiveRequest {
  readonly max: number;
  readonly visibilitySeconds?: number | undefined;
  readonly waitSeconds?: number | undefined;
  /** Ends the wait when the receiver has gone. Messages delivered to it would be in flight for nobody. */
  readonly signal?: AbortSignal | undefined;
}

interface Waiter {
  readonly max: number;
  readonly visibilitySeconds: number;
  readonly answer: (received: Received[]) => void;
}

interface Entry {
  readonly queue: Queue;
  /** Waiting receives, in the order of arrival. */
  readonly waiters: Set<Waiter>;
  timer?: NodeJS.Timeout | undefined;
}

/** All queues of an account and region. Adds dead letters, waiting receives and the journal to the single queues. */
export class Queues {
  readonly region: string;
  readonly account: string;
  /** Settles with the reason if the journal cannot be written. The queues refuse all work from then on. */
  readonly failed: Promise<Error>;
  readonly #clock: Clock;
  readonly #newId: () => string;
  readonly #journal: Journal | undefined;
  readonly #entries = new Map<string, Entry>();
  #latest = 0 as EpochMs;
  /** Changes by the present operation. */
  #changes: JournalEntry[] = [];
  #failure: Error | undefined;
  #onFailure: (reason: Error) => void = () => undefined;

  private constructor(options: QueuesOptions) {
    this.region = options.region;
    this.account = options.account;
    this.#clock = options.clock ?? systemClock;
    this.#newId = options.newId ?? randomUUID;
    this.#journal = options.journalFile === undefined ? undefined : new Journal(options.journalFile);
    this.failed = new Promise((resolve) => {
      this.#onFailure = resolve;
    });
  }

  /**
   * Opens the queues of the journal. Messages that were in flight stay so until their visibility time-out has passed, as on
   * AWS, where a queue does not notice that a receiver has ended.
   *
   * @throws Error when the journal is damaged
   */
  static async open(options: QueuesOptions): Promise<Queues> {
    const queues = new Queues(options);
    if (queues.#journal !== undefined) {
      for await (const entry of queues.#journal.read()) queues.#restore(entry);
      queues.#journal.start(queues.#snapshot());
    }
    return queues;
  }

  /**
   * Creates a queue. Does nothing if it exists with the same attributes.
   *
   * @throws SqsError QueueNameExists, InvalidParameterValue
   * @throws QueueAttributeError
   */
  create(name: string, attributes: Readonly<Record<string, string>>): void {
    const settings = settingsFromAttributes(name, attributes);
    const existing = this.#entries.get(name);
    if (existing === undefined) this.#set(name, settings);
    else if (JSON.stringify(attributesFromSettings(settings)) !== JSON.stringify(this.attributes(name))) {
      throw new SqsError('QueueNameExists', `queue ${name} exists with other attributes; set them instead`);
    }
  }

  /** Sets `attributes` and leaves all others as they are. */
  setAttributes(name: string, attributes: Readonly<Record<string, string>>): void {
    this.#set(name, settingsFromAttributes(name, { ...this.attributes(name), ...attributes }));
  }

  attributes(name: string): Record<string, string> {
    return attributesFromSettings(this.#entry(name).queue.settings);
  }

  settings(name: string): QueueSettings {
    return this.#entry(name).queue.settings;
  }

  names(): string[] {
    return [...this.#entries.keys()];
  }

  arn(name: string): string {
    return `arn:aws:sqs:${this.region}:${this.account}:${name}`;
  }

  counts(name: string): { visible: number; inFlight: number; delayed: number } {
    const { queue } = this.#entry(name);
    return this.#commit(() => queue.counts(this.#latest));
  }

  send(name: string, request: SendRequest): Sent {
    return this.#change(name, (queue, now) => queue.send(request, now));
  }

  /** Receives messages. If there are none, it waits up to `waitSeconds` for some. */
  receive(name: string, request: ReceiveRequest): Promise<Received[]> {
    const entry = this.#entry(name);
    const { settings } = entry.queue;
    const visibilitySeconds = request.visibilitySeconds ?? settings.VisibilityTimeout;
    const waitMs = (request.waitSeconds ?? settings.ReceiveMessageWaitTimeSeconds) * 1000;
    const received = this.#receive(name, request.max, visibilitySeconds);
    if (received.length > 0 || waitMs === 0 || request.signal?.aborted) return Promise.resolve(received);
    return new Promise((resolve) => {
      const answer = (messages: Received[]) => {
        clearTimeout(timer);
        request.signal?.removeEventListener('abort', none);
        entry.waiters.delete(waiter);
        resolve(messages);
      };
      const none = () => answer([]);
      const waiter: Waiter = { max: request.max, visibilitySeconds, answer };
      const timer = setTimeout(none, waitMs);
      request.signal?.addEventListener('abort', none);
      entry.waiters.add(waiter);
      this.#wake(name);
    });
  }

  delete(name: string, receiptHandle: string): 'done' | 'expired' | 'invalid' {
    return this.#change(name, (queue, now) => queue.delete(receiptHandle, now));
  }

  changeVisibility(name: string, receiptHandle: string, seconds: number): ReturnType<Queue['changeVisibility']> {
    return this.#change(name, (queue, now) => queue.changeVisibility(receiptHandle, seconds, now));
  }

  purge(name: string): void {
    this.#change(name, (queue) => queue.purge());
  }

  /** Answers the waiting receives of a queue with no messages. */
  endWaits(name: string): void {
    for (const waiter of [...this.#entry(name).waiters]) waiter.answer([]);
  }

  /** Ends all waiting receives and closes the journal. */
  close(): void {
    for (const [name, entry] of this.#entries) {
      clearTimeout(entry.timer);
      this.endWaits(name);
    }
    this.#journal?.close();
  }

  #receive(name: string, max: number, visibilitySeconds: number): Received[] {
    const { received, redrivenTo } = this.#commit(() => {
      const { queue } = this.#entry(name);
      const { RedrivePolicy: redrive } = queue.settings;
      const redrivenTo = redrive === undefined ? undefined : nameOfArn(redrive.deadLetterTargetArn);
      const target = redrivenTo === undefined ? undefined : this.#entry(redrivenTo).queue;
      const redrives = target !== undefined && takesFrom(target.settings, queue.arn);
      const { received, deadLettered } = queue.receive(max, visibilitySeconds, this.#latest, redrives);
      for (const message of deadLettered) target?.addDeadLetter(message, queue.arn, this.#latest);
      return { received, redrivenTo: deadLettered.length > 0 ? redrivenTo : undefined };
    });
    if (redrivenTo !== undefined) this.#wake(redrivenTo);
    return received;
  }

  #change<T>(name: string, operation: (queue: Queue, now: EpochMs) => T): T {
    const entry = this.#entry(name);
    const result = this.#commit(() => operation(entry.queue, this.#latest));
    this.#wake(name);
    return result;
  }

  /** Runs an operation at one point of time and writes its changes to the journal as one line. */
  #commit<T>(operation: () => T): T {
    // The queues now hold more than the journal, so a repeated send would pass as a duplicate of a message that is not stored.
    if (this.#failure !== undefined) throw this.#failure;
    // The system's clock may be set back, but a queue's time must not go backwards.
    this.#latest = Math.max(this.#latest, this.#clock()) as EpochMs;
    const result = operation();
    const changes = this.#changes;
    this.#changes = [];
    try {
      if (changes.length > 0) this.#journal?.append(changes);
    } catch (error) {
      this.#failure = error as Error;
      this.#onFailure(this.#failure);
      throw error;
    }
    return result;
  }

  /** Answers waiting receives for which there are messages, and runs again when the next message becomes visible. */
  #wake(name: string): void {
    const entry = this.#entry(name);
    clearTimeout(entry.timer);
    for (const waiter of entry.waiters) {
      const received = this.#receive(name, waiter.max, waiter.visibilitySeconds);
      if (received.length === 0) break;
      waiter.answer(received);
    }
    if (entry.waiters.size === 0) return;
    const next = entry.queue.nextVisibleAt(this.#latest);
    if (next !== undefined) entry.timer = setTimeout(() => this.#wakeByTimer(name), Math.max(1, next - this.#latest));
  }

  #wakeByTimer(name: string): void {
    try {
      this.#wake(name);
    } catch (error) {
      // A timer has no caller, and `failed` has reported this error.
      if (error !== this.#failure) throw error;
    }
  }

  #set(name: string, settings: QueueSettings): void {
    const { RedrivePolicy: redrive } = settings;
    if (redrive !== undefined) {
      const target = this.#entries.get(nameOfArn(redrive.deadLetterTargetArn));
      checkRedrive(this.arn(name), settings, redrive, target?.queue.settings);
    }
    this.#commit(() => {
      const entry = this.#entries.get(name);
      if (entry === undefined) this.#entries.set(name, this.#newEntry(name, settings));
      else entry.queue.settings = settings;
      this.#changes.push({ queue: name, change: { kind: 'attributes', attributes: attributesFromSettings(settings) } });
    });
  }

  #newEntry(name: string, settings: QueueSettings): Entry {
    const record = (change: QueueChange) => this.#changes.push({ queue: name, change });
    return { queue: new Queue(this.arn(name), settings, this.#newId, record), waiters: new Set() };
  }

  #entry(name: string): Entry {
    const entry = this.#entries.get(name);
    if (entry === undefined) {
      throw new SqsError('QueueDoesNotExist', `there is no queue ${name}; there are: ${this.names().join(', ')}`);
    }
    return entry;
  }

  #restore({ queue: name, change }: JournalEntry): void {
    if (change.kind !== 'attributes') {
      this.#entry(name).queue.restore(change);
      return;
    }
    const settings = settingsFromAttributes(name, change.attributes);
    const entry = this.#entries.get(name);
    if (entry === undefined) this.#entries.set(name, this.#newEntry(name, settings));
    else entry.queue.settings = settings;
  }

  *#snapshot(): Iterable<JournalEntry> {
    const now = this.#clock();
    for (const [queue, entry] of this.#entries) {
      yield { queue, change: { kind: 'attributes', attributes: attributesFromSettings(entry.queue.settings) } };
      for (const change of entry.queue.snapshot(now)) yield { queue, change };
    }
  }
}

function nameOfArn(arn: string): string {
  return arn.slice(arn.lastIndexOf(':') + 1);
}
