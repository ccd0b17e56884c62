import * as z from 'zod/mini';
import { BerthError } from './errors.ts';
import { RESULTS } from './settings/settings.ts';
import type { EpochMs } from './time.ts';

/** Building blocks that the schemas of plans, nodes, pools and tasks share. */

/** A problem with one value of an input: where it is, what was expected and what was found. */
export interface Problem {
  /** Path of the value: `placements[3].resources.cpu`; empty for the whole input. */
  readonly path: string;
  readonly message: string;
}

const QUANTITY = 'a whole number from 0 to 9007199254740991';

/**
 * An amount of a resource. Only non-negative safe integers are allowed, because DynamoDB, JSON and JavaScript all store
 * these exactly.
 */
export const quantity = quantityOr(() => undefined);

/** A quantity, for which `expected` may say more exactly what was expected in place of a wrong value. */
export function quantityOr(expected: (issue: z.core.$ZodRawIssue) => string | undefined) {
  const error = (issue: unknown) => expected(issue as z.core.$ZodRawIssue) ?? QUANTITY;
  return z.number({ error }).check(z.int({ error }), z.gte(0, { error }), z.lte(Number.MAX_SAFE_INTEGER, { error }));
}

/** A whole number from `min` to `max`, both included. An option such as `--window 2d` needs the `unit` in its error. */
export function integer(min: number, max: number, unit?: 'seconds' | 'milliseconds') {
  const expected = `a whole number${unit ? ` of ${unit}` : ''} from ${min} to ${max}`;
  return z
    .number({ error: expected })
    .check(z.int({ error: expected }), z.gte(min, { error: expected }), z.lte(max, { error: expected }));
}

/**
 * Half of a surrogate pair. A text that contains one cannot be encoded as UTF-8, so DynamoDB would return another text.
 */
const LONE_SURROGATES = /\p{Cs}/gu;
const NO_LONE_SURROGATE = /^\P{Cs}*$/u;

/**
 * The options of a check of a length. By itself zod measures anything that has a `length`, and throws a TypeError at
 * `{"length": {"toString": 1}}`. One such message would fail its whole batch.
 */
export function lengthRule(error: string) {
  return { error, when: ({ value }: { readonly value: unknown }) => typeof value === 'string' || Array.isArray(value) };
}

/** A text of `min` to `max` characters. A character is a code point, as in JSON Schema. */
export function text(min: number, max: number, example?: string) {
  const expected = `a string of ${min} to ${max} characters${example === undefined ? '' : `, such as ${example}`}`;
  return z.string({ error: expected }).check(
    z.minLength(min, lengthRule(expected)),
    z.maxLength(max, lengthRule(expected)),
    z.regex(NO_LONE_SURROGATE, {
      error: 'a string of valid Unicode characters, without lone surrogates (U+D800 to U+DFFF)',
    }),
  );
}

/** An object with these fields. Unknown fields are rejected. */
export function objectOf<T extends z.core.$ZodLooseShape>(shape: T) {
  return z.strictObject(shape, { error: ({ code }) => (code === 'invalid_type' ? 'an object' : undefined) });
}

/** An object with at most `max` names, each of which matches `name`. `expected` describes it in messages. */
export function recordOf<V extends z.ZodMiniType>(
  name: z.ZodMiniType<string, string>,
  value: V,
  max: number,
  expected: string,
) {
  const record = z.record(name, value, { error: expected }).register(z.globalRegistry, { maxProperties: max });
  // zod checks every entry before it counts them, and drops `__proto__` silently. So both are checked beforehand.
  const guard = z.transform((input: unknown, { issues }) => {
    if (typeof input !== 'object' || input === null) return input;
    if (Object.hasOwn(input, '__proto__')) {
      issues.push({ code: 'custom', path: ['__proto__'], input, message: 'this name cannot be used: remove it' });
    }
    const count = Object.keys(input).length;
    if (count > max) issues.push({ code: 'custom', input, message: `expected at most ${max} names, got ${count}` });
    return input;
  });
  return z.pipe(guard, record) as unknown as z.ZodMiniType<Record<string, z.output<V>>, Record<string, z.input<V>>>;
}

const TIME = 'a time in milliseconds since 1970';

/** A time in milliseconds since 1970, at most the latest that a Date can hold. */
export const epochMs = z
  .number({ error: TIME })
  .check(
    z.int({ error: TIME }),
    z.gte(0, { error: TIME }),
    z.lte(8_640_000_000_000_000, { error: TIME }),
  ) as unknown as z.ZodMiniType<EpochMs, number>;

export function oneOf<const V extends readonly [string, ...string[]]>(values: V) {
  return z.enum(values, { error: `one of ${values.join(', ')}` });
}

/** A list of at most `max` values that match `item`. */
export function listOf<S extends z.ZodMiniType>(item: S, max: number) {
  return z.array(item, { error: 'a list' }).check(z.maxLength(max, lengthRule(`at most ${max} entries`)));
}

export const flag = z.boolean({ error: 'true or false' });

/** Joins the parts of a path: `placements[3].resources.cpu`. */
export function pathText(parts: readonly PropertyKey[]): string {
  let path = '';
  for (const part of parts) {
    if (typeof part === 'number') path += `[${part}]`;
    else path += path === '' ? clip(String(part), 80) : `.${clip(String(part), 80)}`;
  }
  return path;
}

/**
 * Cuts `text` to `length` UTF-16 units, so that a message never carries an input of a megabyte. Lone surrogates are
 * replaced, including one that the cut leaves, because texts are stored as UTF-8.
 */
export function clip(text: string, length: number): string {
  const cut = text.length <= length ? text : `${text.slice(0, length - 1)}…`;
  return cut.replace(LONE_SURROGATES, '\uFFFD');
}

/** Characters that a terminal interprets: control characters, and those that change the direction of writing. */
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/**
 * `text` as one line of at most `length` UTF-16 units that is safe to show in a terminal and in a log. Line breaks and
 * tabs become blanks, other control characters U+FFFD. Use it for every text that comes from outside Berth.
 */
export function oneLine(text: string, length: number): string {
  return clip(text, length).replace(CONTROL, (one) => (/\s/.test(one) ? ' ' : '\uFFFD'));
}

/** `text` with every control character except line breaks and tabs escaped as in JSON. A JSON text keeps its value. */
export function printable(text: string): string {
  return text.replace(CONTROL, (one) =>
    one === '\n' || one === '\t' ? one : `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Describes an unexpected value in a message: short values as they are, lists and objects by their kind. */
export function shown(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (typeof value === 'string') return JSON.stringify(clip(value, 60));
  if (typeof value === 'number' || typeof value === 'boolean' || value === null) return String(value);
  if (Array.isArray(value)) return `a list of ${value.length}`;
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

function valueAt(input: unknown, path: readonly PropertyKey[]): unknown {
  let value: unknown = input;
  for (const part of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, part)) return undefined;
    value = (value as Record<PropertyKey, unknown>)[part];
  }
  return value;
}

/**
 * The problems that a schema found with `input`, each with its path, what was expected and what was found; as many as
 * `boundedProblems` keeps. `at` is the path of `input` itself. A text at a path for which `isSecret` is true is not
 * shown.
 */
export function problemsOf(
  error: z.core.$ZodError,
  input: unknown,
  at: readonly PropertyKey[] = [],
  isSecret?: (path: string) => boolean,
): Problem[] {
  return boundedProblems(problemsIn(error, input, at, isSecret));
}

function* problemsIn(
  error: z.core.$ZodError,
  input: unknown,
  at: readonly PropertyKey[],
  isSecret: ((path: string) => boolean) | undefined,
): Generator<Problem> {
  let last: Problem | undefined;
  for (const issue of error.issues) {
    const path = pathText([...at, ...issue.path]);
    if (issue.code === 'unrecognized_keys') {
      for (const key of issue.keys) {
        yield {
          path: pathText([...at, ...issue.path, key]),
          message: 'unknown field: remove it, or check its spelling',
        };
      }
    } else if (issue.code === 'invalid_key') {
      yield { path, message: `name expected to be ${issue.issues[0]?.message ?? issue.message}` };
    } else if (issue.code === 'custom') {
      yield { path, message: issue.message };
    } else {
      const value = valueAt(input, issue.path);
      const got = value === undefined ? 'it is missing' : `got ${shown(value)}`;
      const isHidden = typeof value === 'string' && isSecret?.(path);
      const message = `expected ${issue.message}${isHidden ? '' : `, ${got}`}`;
      // One value may break several rules with the same message: a number that is neither whole nor small enough.
      if (path !== last?.path || message !== last.message) yield { path, message };
      last = { path, message };
    }
  }
}

/** The first `RESULTS.maxProblems` of `problems`, and a note if there are more. */
export function boundedProblems(problems: Iterable<Problem>): Problem[] {
  const kept: Problem[] = [];
  for (const { path, message } of problems) {
    if (kept.length === RESULTS.maxProblems) {
      kept.push({ path: '', message: `and more: only the first ${RESULTS.maxProblems} problems are listed` });
      break;
    }
    kept.push({ path: clip(path, RESULTS.maxMessageLength), message: clip(message, RESULTS.maxMessageLength) });
  }
  return kept;
}

/** Thrown when the input of a caller does not match its schema. Names every problem with its path. */
export class InvalidInputError extends BerthError {
  static override readonly brand = 'InvalidInputError';
  override readonly name = 'InvalidInputError';
  readonly problems: readonly Problem[];

  constructor(what: string, problems: readonly Problem[]) {
    super(
      `${what} is invalid: ${problems.map(({ path, message }) => (path === '' ? message : `${path}: ${message}`)).join('; ')}`,
    );
    this.problems = problems;
  }
}

/** Parses `input` with `schema`. Throws an InvalidInputError that calls the input `what`. */
export function parsed<S extends z.ZodMiniType>(schema: S, input: unknown, what: string): z.output<S> {
  const outcome = schema.safeParse(input);
  if (outcome.success) return outcome.data;
  throw new InvalidInputError(what, problemsOf(outcome.error, input));
}
