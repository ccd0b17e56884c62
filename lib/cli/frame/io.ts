import type { SingleBar } from 'cli-progress';
import { BerthError } from '../../errors.ts';
import { BadInputError } from '../../input/bytes.ts';
import { printable } from '../../schema.ts';
import type { Clock, Sleep } from '../../time.ts';

/** The parts of its process that the command uses. */
export interface Io {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  readonly input: AsyncIterable<Uint8Array | string>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The terminal that shows progress and questions; undefined if nobody watches. */
  readonly terminal?: NodeJS.WritableStream | undefined;
  /** The terminal that `out` writes to, in which `--watch` redraws; undefined for a pipe or a file. */
  readonly screen?: { write(text: string): unknown; readonly rows?: number; readonly columns?: number } | undefined;
  /** Ends `--watch`. A process needs none: Ctrl-C ends it. */
  readonly signal?: AbortSignal | undefined;
  /** The clock and the pause of a test, as `connect` takes them. A process needs neither. */
  readonly clock?: Clock | undefined;
  readonly sleep?: Sleep | undefined;
}

/** `io` that escapes control characters in what it prints: names and messages come from others and may hold them. */
export function readableIo(io: Io): Io {
  return { ...io, out: (text) => io.out(printable(text)), err: (text) => io.err(printable(text)) };
}

/** Exit statuses, as listed in docs/reference/commands.md. */
export const EXIT = {
  done: 0,
  /** It failed: what is named does not exist, its state does not allow it, or AWS could not be reached. */
  failed: 1,
  /** The command line, a file or the environment is wrong; nothing was sent. */
  badInput: 2,
  /** It was done, and the answer is no: a plan not applied in full, an account that drifted, a message that stays. */
  no: 3,
} as const;
export type ExitStatus = (typeof EXIT)[keyof typeof EXIT];

export { BadInputError };

/** Thrown when something that was named does not exist. The message says where it may be, or how to list all. */
export class NotThereError extends BerthError {
  static override readonly brand = 'NotThereError';
  override readonly name = 'NotThereError';
}

/**
 * True if the next line of the input says yes to `question`. Throws BadInputError if there is no terminal, since nobody
 * could answer.
 */
export async function confirmed({ terminal, err, input }: Io, question: string): Promise<boolean> {
  if (!terminal) throw new BadInputError(`cannot ask "${question}?" without a terminal; add --yes to confirm it`);
  err(`${question}? [y/N] `);
  let answer = '';
  for await (const chunk of input) {
    answer += String(chunk);
    if (answer.includes('\n')) break;
  }
  return /^\s*y(es)?\s*(\n|$)/i.test(answer);
}

/** A line on the terminal that shows progress. */
export interface ProgressOutput {
  at(value: number, of?: number): void;
  end(): void;
}

/** Shows progress on the terminal, if there is one. `done` names what is counted: `tasks read`. */
export async function showProgress({ terminal }: Io, done: string): Promise<ProgressOutput> {
  if (!terminal) return { at: () => undefined, end: () => undefined };
  const { default: progress } = await import('cli-progress');
  const bar: SingleBar = new progress.SingleBar({
    stream: terminal,
    hideCursor: true,
    clearOnComplete: true,
    stopOnComplete: false,
    format: (_options, { value, total }) => (total > 0 ? `${value} of ${total} ${done}` : `${value} ${done}`),
  });
  bar.start(0, 0);
  return {
    at(value, of = 0) {
      bar.setTotal(of);
      bar.update(value);
    },
    end: () => bar.stop(),
  };
}
