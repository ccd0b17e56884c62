import * as z from 'zod/mini';
import { PermanentError } from '../errors.ts';
import type { EpochMs, EpochSeconds } from '../time.ts';
import type { Item } from './dynamo.ts';

/** Times in items. They were validated before they were stored, so here it is enough that they are safe integers. */
export const storedMs = z.custom<EpochMs>((value) => Number.isSafeInteger(value));
export const storedSeconds = z.custom<EpochSeconds>((value) => Number.isSafeInteger(value));

const compiledSchemas = new WeakMap<z.ZodMiniType, z.ZodMiniType>();

/** A compiled schema validates in a quarter of the time. Each is compiled at its first use, because a command needs few. */
function compiled<S extends z.ZodMiniType>(schema: S): S {
  if (!compiledSchemas.has(schema)) compiledSchemas.set(schema, z.compile(schema));
  return compiledSchemas.get(schema) as S;
}

/** Like `safeParse`, but attributes that the schema does not know are left out, also where it is strict. */
export function parseStored<S extends z.ZodMiniType>(schema: S, item: unknown): z.util.SafeParseResult<z.output<S>> {
  const outcome = compiled(schema).safeParse(item);
  const unknown = outcome.error?.issues.filter((issue) => issue.code === 'unrecognized_keys') ?? [];
  if (unknown.length === 0) return outcome;
  return schema.safeParse(unknown.reduce((left, { path, keys }) => without(left, path, keys), item));
}

function without(value: unknown, [next, ...rest]: readonly PropertyKey[], keys: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((inner, at) => (at === next ? without(inner, rest, keys) : inner));
  const entries = Object.entries(value as object).filter(([name]) => next !== undefined || !keys.includes(name));
  return Object.fromEntries(entries.map(([name, inner]) => [name, name === next ? without(inner, rest, keys) : inner]));
}

/**
 * Parses `item` by `schema`, ignoring unknown attributes. If it does not match, throws a `Failure` that names `what`.
 * By default that is a PermanentError, so that a message that needs the item is quarantined.
 */
export function fromItem<S extends z.ZodMiniType>(
  schema: S,
  item: Readonly<Item>,
  what: string,
  Failure: new (message: string) => Error = PermanentError,
): z.output<S> {
  const outcome = parseStored(schema, item);
  if (outcome.success) return outcome.data;
  throw new Failure(`the stored ${what} is malformed: ${z.prettifyError(outcome.error)}`);
}
