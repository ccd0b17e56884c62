/** The rules of "Versions" in docs/protocol.md, for two JSON Schemas. */

export interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly [keyword: string]: unknown;
}

/** `input`: others write it, so it may only accept more. `output`: others read it, so it may only get more attributes. */
export type Direction = 'input' | 'output';

/** Keywords that promise nothing. */
export const NOTES: ReadonlySet<string> = new Set(['$schema', '$id', 'title', 'description']);

/** The paths at which `now` breaks a program that was written for `promised`. */
export function breaks(promised: Schema, now: Schema | undefined, io: Direction, path = ''): string[] {
  if (now === undefined) return [path];
  if (io === 'input' && Array.isArray(now.anyOf) && !promised.anyOf) {
    const { anyOf, ...shared } = now;
    return anyOf.some((one: Schema) => breaks(promised, { ...shared, ...one }, io).length === 0)
      ? []
      : [`${path}: anyOf`];
  }
  const keywords = [...new Set([...Object.keys(promised), ...Object.keys(now)])].filter((name) => !NOTES.has(name));
  return keywords.flatMap((keyword) => {
    const [before, after] = [promised[keyword], now[keyword]];
    if (keyword === 'properties') {
      const properties = Object.entries(promised.properties ?? {});
      return properties.flatMap(([name, inner]) => breaks(inner, now.properties?.[name], io, `${path}/${name}`));
    }
    if (keyword !== 'default' && isSchema(before) && isSchema(after))
      return breaks(before, after, io, `${path}/${keyword}`);
    return isKept(keyword, before, after, io) ? [] : [`${path}: ${keyword}`];
  });
}

function isKept(keyword: string, before: unknown, after: unknown, io: Direction): boolean {
  if (JSON.stringify(before) === JSON.stringify(after)) return true;
  if (keyword === 'default') return false;
  // Every value that passes `narrow` must pass `wide`.
  const [narrow, wide] = io === 'input' ? [before, after] : [after, before];
  if (wide === undefined) return true;
  if (narrow === undefined) return false;
  if (keyword === 'required') return listOf(wide).every((name) => listOf(narrow).includes(name));
  if (keyword === 'enum') return listOf(narrow).every((value) => listOf(wide).includes(value));
  if (keyword === 'anyOf' || keyword === 'oneOf') {
    const fits = (a: Schema, b: Schema) => (io === 'input' ? breaks(a, b, io) : breaks(b, a, io)).length === 0;
    return (narrow as Schema[]).every((one) => (wide as Schema[]).some((other) => fits(one, other)));
  }
  if (keyword.startsWith('max')) return Number(wide) >= Number(narrow);
  return keyword.startsWith('min') && Number(wide) <= Number(narrow);
}

const isSchema = (value: unknown): value is Schema =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const listOf = (value: unknown) => value as readonly unknown[];
