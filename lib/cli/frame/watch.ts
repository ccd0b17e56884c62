import { type Command, InvalidArgumentError, Option } from 'commander';
import { pause } from '../../client/pause.ts';
import { oneLine, printable } from '../../schema.ts';
import { isoTime, systemClock } from '../../time.ts';
import { failureOf } from './failure.ts';
import { EXIT, type Io } from './io.ts';
import { secondsOption } from './options.ts';

export interface WatchOptions {
  readonly json?: true;
  readonly watch?: true;
  readonly interval?: number;
}

/** Seconds from the end of one reading to the next. */
const INTERVAL = { least: 1, byDefault: 5, most: 3_600 };

export function addWatchOptions(command: Command): void {
  const interval = new Option(
    '--interval <duration>',
    `refresh interval for --watch, 1s to 1h (default: ${INTERVAL.byDefault}s)`,
  );
  command
    .option('-w, --watch', 'refresh the output when it changes, until Ctrl-C; with --json, print one document per line')
    .addOption(interval.argParser(intervalOption).implies({ watch: true }));
}

function intervalOption(value: string): number {
  const seconds = secondsOption(value);
  if (seconds >= INTERVAL.least && seconds <= INTERVAL.most) return seconds;
  throw new InvalidArgumentError('A duration from 1s to 1h is expected.');
}

/** Runs a command once, with these outputs. */
export type Reading = (io: Io, print: (value: unknown, text: () => string) => void) => Promise<unknown>;

interface Shown {
  readonly text: string;
  /** Equal for two readings between which only time has passed. */
  readonly state: string;
}

/** Repeats `reading` until the process ends or `io.signal` aborts. Wrong input is thrown, unless it has been read before. */
export async function watch(io: Io, { json, interval = INTERVAL.byDefault }: WatchOptions, reading: Reading) {
  const { clock = systemClock, sleep = pause } = io;
  const screen = json ? undefined : io.screen;
  let last: (Shown & { readonly at: string }) | undefined;
  let lastNotes = '';
  let hasFailed = false;
  while (!io.signal?.aborted) {
    const before = last;
    const at = isoTime(clock()).replace(/\.\d+/, '');
    let notes = '';
    const err = (text: string): void => {
      notes += text;
    };
    try {
      await reading({ ...io, err, terminal: undefined }, (value, text) => {
        last = { at, text: json ? JSON.stringify(value) : text(), state: stateOf(value) };
      });
      if (hasFailed && !screen) io.err('berth: reading works again\n');
      hasFailed = false;
    } catch (error) {
      const { status, message } = failureOf(error);
      if (status === EXIT.badInput && last === undefined) throw error;
      hasFailed = true;
      notes = `berth: ${oneLine(message, 1_000)}; trying again every ${interval} s\n`;
    }
    if (screen) {
      const head = `Every ${interval} s, until Ctrl-C. ${last ? `Last read at ${last.at}.` : 'Not read yet.'}`;
      redraw(screen, `${head}\n${notes}\n${last?.text ?? ''}`);
    } else {
      if (notes !== lastNotes && notes !== '') io.err(notes);
      if (last && last.state !== before?.state) io.out(json ? `${last.text}\n` : `--- ${at}\n${last.text}\n`);
    }
    lastNotes = notes;
    await sleep(interval * 1000, io.signal).catch(() => undefined);
  }
}

/** Fields that tell of the reading, or that grow with the clock. */
const OF_THE_READING = new Set(['readAt', 'readUnits', 'marksLeft']);
/** An age in a message, as `ageText` writes it. */
const AGE = /\b\d+ (s|min|h|d)\b/g;

export function stateOf(value: unknown): string {
  // The `at` of a whole answer is the time of its reading. Further down it is that of an event.
  function lasting(this: unknown, name: string, field: unknown): unknown {
    if (OF_THE_READING.has(name) || (name === 'at' && this === value)) return undefined;
    if (typeof field !== 'object' || field === null || Array.isArray(field) || field === value) return field;
    // DynamoDB returns the keys of a map in any order.
    return Object.fromEntries(Object.entries(field).sort(([a], [b]) => (a < b ? -1 : 1)));
  }
  return JSON.stringify(value, lasting).replace(AGE, '');
}

/** Cuts `text` to the height of the screen, since problems stand first and must not scroll away. */
function redraw(screen: NonNullable<Io['screen']>, text: string): void {
  const lines = printable(text).split('\n');
  let room = (screen.rows || Number.POSITIVE_INFINITY) - 2;
  const fitting = lines.filter((line) => {
    room -= Math.max(1, Math.ceil(line.length / (screen.columns || Number.POSITIVE_INFINITY)));
    return room >= 0;
  });
  const rest = lines.length - fitting.length;
  screen.write(`\x1b[H\x1b[J${[...fitting, ...(rest > 0 ? [`(${rest} more lines)`] : [])].join('\n')}\n`);
}
