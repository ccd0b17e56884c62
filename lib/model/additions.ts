/**
 * The key for stored attributes that a newer Berth has added and this version does not know. They are written back
 * unchanged. It is a symbol, so that a spread copies them and JSON omits them.
 */
const UNKNOWN_ATTRIBUTES = Symbol('additions');

type Fields = Record<string, unknown> & { [UNKNOWN_ATTRIBUTES]?: Readonly<Record<string, unknown>> };

function hasFields(value: unknown): value is Fields {
  return Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]';
}

/**
 * Attaches the unknown attributes of `item`, at any depth, to `parsed`, so that a write preserves them. `isDerived`
 * excludes attributes that the writer recomputes. Each enclosing object is marked too, so that a write can skip the
 * rest.
 */
export function withUnknownAttributes<T extends object>(
  parsed: T,
  item: object,
  isDerived: (name: string) => boolean = () => false,
): T {
  let changed: Fields | undefined;
  const unknown: [string, unknown][] = [];
  for (const name of Object.keys(item)) {
    const stored = (item as Fields)[name];
    const known = (parsed as Fields)[name];
    if (known === stored || isDerived(name)) continue;
    if (!Object.hasOwn(parsed, name)) unknown.push([name, stored]);
    if (!hasFields(known) || !hasFields(stored)) continue;
    const inner = withUnknownAttributes(known, stored);
    if (inner !== known) changed = Object.assign(changed ?? copyOf(parsed), { [name]: inner });
  }
  if (!changed && unknown.length === 0) return parsed;
  return Object.assign(changed ?? copyOf(parsed), { [UNKNOWN_ATTRIBUTES]: Object.fromEntries(unknown) }) as T;
}

function copyOf(value: object): Fields {
  return (Array.isArray(value) ? [...value] : { ...value }) as Fields;
}

/** Returns the unknown stored attributes of `before`. Spread them into the object that replaces it. */
export function unknownAttributesOf(before: object | undefined): object {
  const additions = (before as Fields | undefined)?.[UNKNOWN_ATTRIBUTES];
  return additions ? { [UNKNOWN_ATTRIBUTES]: additions } : {};
}

/** Turns the preserved unknown attributes of `value` back into ordinary ones, for writing it to DynamoDB. */
export function restoreUnknownAttributes<T extends object>(value: T): T {
  const additions = (value as Fields)[UNKNOWN_ATTRIBUTES];
  if (!additions) return value;
  const restore = (inner: unknown): unknown => (hasFields(inner) ? restoreUnknownAttributes(inner) : inner);
  if (Array.isArray(value)) return value.map(restore) as T;
  const known = Object.entries(value).map(([name, inner]) => [name, restore(inner)]);
  return { ...additions, ...Object.fromEntries(known) };
}
