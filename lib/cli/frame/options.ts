import { type Command, InvalidArgumentError, Option } from 'commander';
import { hasOption, innerCommand } from './command-tree.ts';
import { BadInputError } from './io.ts';

/** The grammar that the options of all commands share. docs/reference/files.md describes it. */

/** Parses a whole number. Its range is checked later, by the schema of the setting. */
export function wholeNumberOption(value: string): number {
  if (!/^\d{1,15}$/.test(value)) throw new InvalidArgumentError('A whole number is expected.');
  return Number(value);
}

const UNIT_SECONDS = [86_400, 3_600, 60, 1];
const DURATION = new RegExp(`^${[...'dhms'].map((unit) => `(?:(\\d{1,9}(?:\\.\\d{1,3})?)${unit} ?)?`).join('')}$`);

/** The whole seconds of `90s`, `1h30m`, `1.5h` or `2d`. Undefined for anything else, a number without a unit included. */
export function secondsOfDuration(text: string): number | undefined {
  const counts = text === '' ? undefined : DURATION.exec(text)?.slice(1);
  const ms = counts?.reduce(
    (sum, count = '0', at) => sum + Math.round(Number(count) * 1000) * (UNIT_SECONDS[at] ?? 0),
    0,
  );
  return ms !== undefined && ms % 1000 === 0 ? ms / 1000 : undefined;
}

/** The error for a text that `secondsOfDuration` cannot read. */
export function durationError(text: string): InvalidArgumentError {
  const lacksUnit = /\d$/.test(text) && DURATION.test(`${text}s`);
  const problem = lacksUnit ? 'A unit is missing. A duration is expected' : 'A duration in whole seconds is expected';
  return new InvalidArgumentError(`${problem}, such as 30s, 10m, 1h30m or 2d.`);
}

/** Parses a duration into seconds. A number without a unit is seconds. */
export function secondsOption(value: string): number {
  const seconds = /^\d{1,15}$/.test(value) ? Number(value) : secondsOfDuration(value);
  if (seconds === undefined) throw durationError(value);
  return seconds;
}

/** The options that may be given several times. */
const REPEATABLE = new WeakSet<Option>();

/** An option whose values add up, if it is given several times. */
export function repeatable<T>(option: Option, parse: (value: string, earlier: T | undefined) => T): Option {
  REPEATABLE.add(option);
  return option.argParser(parse);
}

/** `-f, --file`, whose value is the list of all files that it names. */
export function fileOption(description: string): Option {
  const option = new Option('-f, --file <file>', `${description}; - for standard input; may be repeated`);
  return repeatable<string[]>(option, (file, earlier = []) => [...earlier, file]);
}

export interface FileOptions {
  readonly file?: readonly string[];
}

/** The files of a command that takes them as arguments or with `-f`. Both at once would leave their order open. */
export function filesOf(named: readonly string[], { file = [] }: FileOptions): readonly string[] {
  if (named.length > 0 && file.length > 0)
    throw new BadInputError('specify either all files with --file, or all as arguments');
  if (named.length + file.length > 0) return [...named, ...file];
  throw new BadInputError('a file is required: specify it with -f, --file <file>, or use - for standard input');
}

/** Makes two different values of one option an error. By itself commander takes the last one and drops the other. */
export function rejectRepeats(command: Command): void {
  for (const option of command.options) {
    if (!(option.required || option.optional) || REPEATABLE.has(option)) continue;
    let earlier: string | undefined;
    command.on(`option:${option.name()}`, (value: string) => {
      if (earlier !== undefined && earlier !== value) {
        command.error(
          `error: option '${option.flags}' is given twice, as '${earlier}' and '${value}': specify it only once`,
        );
      }
      earlier = value;
    });
  }
}

/** The options that say where a command works and how it prints, with the number of values that each takes. */
const GLOBAL: ReadonlyMap<string, number> = new Map([
  ['--json', 0],
  ['-o', 1],
  ['-ojson', 0],
  ['-otable', 0],
  ['--output', 1],
  ['--pool', 1],
  ['--prefix', 1],
  ['--cluster', 1],
  ['--kubeconfig', 1],
  ['--context', 1],
]);

/** `argv` with the global options that stand before the name of the command moved behind it, where they are defined. */
export function withGlobalsMoved(program: Command, argv: readonly string[]): string[] {
  const [names, moved, rest]: [string[], string[], string[]] = [[], [], [...argv]];
  for (let command: Command | undefined = program; command !== undefined && command.commands.length > 0; ) {
    const [word = ''] = rest;
    const values = GLOBAL.get(word.replace(/=.*/s, ''));
    if (values !== undefined) {
      moved.push(...rest.splice(0, word.includes('=') ? 1 : 1 + values));
      continue;
    }
    const isRunnable = hasOption(command, '--json');
    command = innerCommand(command, word);
    // Without a command they mean nothing. The help or the error that follows is about the command.
    if (command === undefined) return [...names, ...(isRunnable ? moved : []), ...rest];
    names.push(...rest.splice(0, 1));
  }
  return [...names, ...moved, ...rest];
}
