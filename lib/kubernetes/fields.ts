import * as z from 'zod/mini';
import type { EpochMs } from '../time.ts';

/** Building blocks for the schemas that parse Kubernetes objects. */

export const text = z.string({ error: 'a string' });
export const bool = z.boolean({ error: 'true or false' });
/** An optional map of strings. The API server omits empty maps, and a custom resource may have null instead. */
export const stringMap = z.nullish(z.record(text, text, { error: 'a map of strings' }));

export const time = z.pipe(
  z.iso.datetime({ offset: true, error: 'an RFC 3339 time' }),
  z.transform((at) => Date.parse(at) as EpochMs),
);

/** Names go into paths of requests, keys of tables and messages, so only names that Kubernetes allows are accepted. */
const NAME = 'a name of 1 to 253 characters that is valid in a path';
export const name = z.string({ error: NAME }).check(z.regex(/^(?!\.{1,2}$)[^\p{C}\p{Z}/%]{1,253}$/u, { error: NAME }));

export const identityFields = { name, uid: text, resourceVersion: text };

export function shape<T extends z.core.$ZodLooseShape>(fields: T) {
  return z.object(fields, { error: 'an object' });
}

export function list<S extends z.ZodMiniType>(item: S) {
  return z.nullish(z.array(item, { error: 'a list' }));
}

/** How objects of one kind are read. */
export interface Shape<T> {
  /** The plural name of the resource, for error messages. */
  readonly kind: string;
  readonly schema: z.ZodMiniType<T, unknown>;
}

export function shapeOf<S extends z.ZodMiniType, T>(
  kind: string,
  schema: S,
  narrow: (value: z.output<S>) => T,
): Shape<T> {
  return { kind, schema: z.pipe(schema, z.transform(narrow)) as unknown as z.ZodMiniType<T, unknown> };
}

/** A time that may be missing. An unreadable one counts as missing, so that the object is still read. */
export function timeOf(at: unknown): EpochMs | undefined {
  const ms = typeof at === 'string' && /^\d{4}-/.test(at) ? Date.parse(at) : Number.NaN;
  return Number.isNaN(ms) ? undefined : (ms as EpochMs);
}

/** A field that is not validated here, because it is parsed later or only for some objects. */
export const unvalidated = z.optional(z.unknown());
