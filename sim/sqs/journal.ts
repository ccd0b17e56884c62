import { closeSync, createReadStream, existsSync, openSync, renameSync, writeSync } from 'node:fs';
import type { QueueChange } from './queue-change.ts';

export interface JournalEntry {
  readonly queue: string;
  readonly change: QueueChange | { readonly kind: 'attributes'; readonly attributes: Readonly<Record<string, string>> };
}

/**
 * A file with all changes of the queues. Each operation is one line, a JSON list of entries, so an operation on two queues
 * (a dead letter) is recorded as a whole or not at all. The operating system has the line before the operation is answered,
 * so it survives any end of this process, but not a power cut.
 */
export class Journal {
  readonly #file: string;
  #descriptor: number | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /**
   * The entries of earlier runs, in order. An incomplete last line is skipped, because its operation was never answered.
   *
   * @throws Error naming the file and the line that cannot be read
   */
  async *read(): AsyncGenerator<JournalEntry> {
    if (!existsSync(this.#file)) return;
    let number = 0;
    let unreadable: number | undefined;
    for await (const line of journalLines(this.#file)) {
      number += 1;
      if (unreadable !== undefined) throw this.#damaged(unreadable);
      const entries = parseLine(line);
      if (entries === undefined) unreadable = number;
      else yield* entries;
    }
  }

  /** Replaces the file by `entries` and keeps it open for `append`. */
  start(entries: Iterable<JournalEntry>): void {
    const fresh = `${this.#file}.new`;
    this.#descriptor = openSync(fresh, 'w');
    for (const entry of entries) this.append([entry]);
    renameSync(fresh, this.#file);
  }

  /** @throws Error if the line cannot be written. A part of it may be in the file then, so no other line may follow */
  append(entries: readonly JournalEntry[]): void {
    if (this.#descriptor === undefined) throw new Error(`the journal ${this.#file} is not open`);
    const line = Buffer.from(`${JSON.stringify(entries)}\n`);
    try {
      for (let written = 0; written < line.length; ) written += writeSync(this.#descriptor, line, written);
    } catch (cause) {
      throw new Error(
        `${this.#file} cannot be written: ${(cause as Error).message}. Make room on its disk, and start again`,
        { cause },
      );
    }
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #damaged(line: number): Error {
    return new Error(
      `${this.#file}:${line}: not a list of changes in JSON; the file is damaged. ` +
        'Move it away to start with empty queues, or use another data directory',
    );
  }
}

function parseLine(line: string): JournalEntry[] | undefined {
  try {
    const entries = JSON.parse(line) as unknown;
    return Array.isArray(entries) ? entries : undefined;
  } catch {
    return undefined;
  }
}

/** The lines of a journal. `node:readline` would also end one at U+2028 or U+2029, which JSON leaves unescaped in a message. */
export async function* journalLines(file: string): AsyncGenerator<string> {
  let rest = '';
  for await (const chunk of createReadStream(file, 'utf8') as AsyncIterable<string>) {
    const lines = chunk.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    yield* lines;
  }
  if (rest !== '') yield rest;
}
