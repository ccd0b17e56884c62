import { PLATFORM } from '../../lib/settings/settings.ts';

/** Bytes of the event of one invocation. Source: AWS Lambda Developer Guide, "Lambda quotas". */
const EVENT_BYTES = 6 * 1024 * 1024;

export interface Message {
  readonly id: string;
  readonly group: string;
  readonly body: string;
  readonly sentAt: number;
  receives: number;
  /** Its group gets no delivery before this time. */
  hiddenUntil: number;
}

/** A FIFO queue as Lambda reads it. Times are milliseconds of any clock. */
export class FifoQueue {
  readonly #groups = new Map<string, Message[]>();
  readonly #inFlight = new Map<string, Message>();
  readonly #sent = new Set<string>();

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  /** Drops a message whose id was sent before. Throws if it is too long. */
  send(message: Pick<Message, 'id' | 'group' | 'body' | 'sentAt'>): void {
    const bytes = Buffer.byteLength(message.body);
    if (bytes > PLATFORM.messageBytes) throw new Error(`SQS rejects a message of ${bytes} bytes`);
    if (this.#sent.has(message.id)) return;
    this.#sent.add(message.id);
    const group = this.#groups.get(message.group) ?? [];
    group.push({ ...message, receives: 0, hiddenUntil: 0 });
    this.#groups.set(message.group, group);
  }

  /** The next batch: as many messages of one group as there are, then those of others. A group is in one batch at a time. */
  receive(size: number, now: number, visibilityMs: number): Message[] {
    const batch: Message[] = [];
    let bytes = 0;
    for (const messages of this.#groups.values()) {
      const [first] = messages;
      if (!first || this.#inFlight.has(first.id) || first.hiddenUntil > now) continue;
      for (const message of messages) {
        bytes += Buffer.byteLength(JSON.stringify(message.body));
        if (batch.length === size || bytes > EVENT_BYTES) return batch;
        message.receives++;
        message.hiddenUntil = now + visibilityMs;
        this.#inFlight.set(message.id, message);
        batch.push(message);
      }
    }
    return batch;
  }

  hide(id: string, until: number): void {
    const message = this.#inFlight.get(id);
    if (message) message.hiddenUntil = until;
  }

  /** Deletes the messages of a batch, except those that failed. */
  settle(batch: readonly Message[], failed: ReadonlySet<string>): void {
    for (const { id, group } of batch) {
      this.#inFlight.delete(id);
      if (failed.has(id)) continue;
      const left = (this.#groups.get(group) ?? []).filter((message) => message.id !== id);
      // A group that was served goes to the end of the line.
      this.#groups.delete(group);
      if (left.length > 0) this.#groups.set(group, left);
    }
  }
}
