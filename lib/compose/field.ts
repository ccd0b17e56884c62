import { type Problem, pathText, shown } from '../schema.ts';
import { interpolated, VariableError, type Variables } from './variables.ts';

/** What reading a file has found, and the variables that it goes by. */
export interface Reading {
  readonly problems: Problem[];
  readonly warnings: Problem[];
  readonly variables: Omit<Variables, 'onUnset'>;
}

const UNIT_SECONDS = { h: 3_600, m: 60, s: 1, ms: 1e-3, us: 1e-6, µs: 1e-6, ns: 1e-9 } as const;
const DURATION_PART = /(\d{1,12}(?:\.\d{1,9})?)(h|ms|m|s|us|µs|ns)/g;

/**
 * A value of a Compose file with its place. Each method answers undefined if the value is missing or wrong, and notes what
 * is wrong, so that one reading finds every problem. Variables are filled in only where a value is used.
 */
export class Field {
  readonly value: unknown;
  readonly reading: Reading;
  readonly #path: readonly (string | number)[];

  constructor(value: unknown, reading: Reading, path: readonly (string | number)[] = []) {
    this.value = value ?? undefined;
    this.reading = reading;
    this.#path = path;
  }

  get isThere(): boolean {
    return this.value !== undefined;
  }

  get isMap(): boolean {
    return typeof this.value === 'object' && !Array.isArray(this.value);
  }

  at(key: string | number): Field {
    const isOwn = typeof this.value === 'object' && Object.hasOwn(this.value as object, key);
    return new Field(isOwn ? (this.value as Record<string, unknown>)[key] : undefined, this.reading, [
      ...this.#path,
      key,
    ]);
  }

  refuse(message: string): undefined {
    this.reading.problems.push({ path: pathText(this.#path), message });
  }

  warn(message: string): undefined {
    this.reading.warnings.push({ path: pathText(this.#path), message });
  }

  /** Warns if the value is there. */
  ignore(why: string): void {
    if (this.isThere) this.warn(`is ignored: ${why}`);
  }

  /** Names the value as it is written, so that no variable's value is shown. */
  expected(what: string): undefined {
    return this.refuse(`expected ${what}, ${this.isThere ? `got ${shown(this.value)}` : 'it is missing'}`);
  }

  /** This field, which must be there. */
  required(): this {
    if (!this.isThere) this.refuse('is missing');
    return this;
  }

  /** Its names and values, in the order of the file. */
  entries(): [string, Field][] {
    if (this.isThere && !this.isMap) this.refuse('expected names with values, as in `name: value`');
    return this.isMap ? Object.keys(this.value as object).map((name) => [name, this.at(name)]) : [];
  }

  /** Its fields of these names. Any other one is refused, except an extension. */
  fields<const K extends string>(...names: readonly K[]): Record<K, Field> {
    for (const [name, field] of this.entries()) {
      if (names.includes(name as K)) continue;
      if (name === 'x-berth') field.ignore('it belongs directly under a service');
      else if (!name.startsWith('x-')) field.refuse('is not supported: take it out, or check its spelling');
    }
    return Object.fromEntries(names.map((name) => [name, this.at(name)])) as Record<K, Field>;
  }

  items(): Field[] {
    if (Array.isArray(this.value)) return this.value.map((_, at) => this.at(at).required());
    if (this.isThere) this.refuse('expected a list, whose entries each begin with "- "');
    return [];
  }

  /** The entries of a list, or the one value that stands for such a list. */
  oneOrMore(): Field[] {
    return this.isThere && !Array.isArray(this.value) ? [this] : this.items();
  }

  text(): string | undefined {
    if (!this.isThere) return undefined;
    if (typeof this.value === 'object')
      return this.expected('a text (put it in quotes if it has ": " or begins with {)');
    try {
      const text = interpolated(String(this.value), this.variables());
      return text.includes('\0') ? this.refuse('has the character U+0000, which no program can be given') : text;
    } catch (error) {
      if (error instanceof VariableError) return this.refuse(error.message);
      throw error;
    }
  }

  variables(): Variables {
    const onUnset = (name: string): void => this.warn(`the variable ${name} is not set, and counts as empty`);
    return { ...this.reading.variables, onUnset };
  }

  texts(): string[] {
    return this.items().flatMap((item) => item.text() ?? []);
  }

  /** The value that `read` makes of its text. `what` describes the texts for which that is not undefined. */
  as<T>(what: string, read: (text: string) => T | undefined): T | undefined {
    const text = this.text();
    return text === undefined ? undefined : (read(text) ?? this.expected(what));
  }

  oneOf<const V extends string>(values: readonly V[]): V | undefined {
    return this.as(`one of ${values.join(', ')}`, (text) => values.find((value) => value === text));
  }

  flag(): boolean | undefined {
    const flagOf = (text: string) =>
      /^(true|yes|on|y)$/i.test(text) ? true : /^(false|no|off|n)$/i.test(text) ? false : undefined;
    return this.as('true or false', flagOf);
  }

  integer(): number | undefined {
    return this.as('a whole number', (text) => (/^\d{1,15}$/.test(text) ? Number(text) : undefined));
  }

  number(): number | undefined {
    return this.as('a number, such as 0.5', (text) =>
      /^(\d{1,15}|\d{0,15}\.\d{1,15})$/.test(text) ? Number(text) : undefined,
    );
  }

  seconds(): number | undefined {
    return this.as('a duration with its unit, such as 500ms, 10s or 1m30s', (text) => {
      if (text === '0') return 0;
      if (text === '' || text.replace(DURATION_PART, '') !== '') return undefined;
      const parts = [...text.matchAll(DURATION_PART)];
      const sum = parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_SECONDS[unit as 's'], 0);
      return Math.round(sum * 1_000) / 1_000;
    });
  }

  bytes(): number | undefined {
    return this.as('a size, such as 512M or 2G', bytesIn);
  }

  /** The permissions of a file. As in Compose, `0440` and "440" are octal, and a bare 288 is not. */
  fileMode(): number | undefined {
    if (typeof this.value === 'number') return this.integer();
    const octal = (text: string) =>
      /^(0o?)?[0-7]{1,4}$/.test(text) ? Number.parseInt(text.replace('o', ''), 8) : undefined;
    return this.as('permissions, such as 0440', octal);
  }

  /** `NAME=value` in a list, or `NAME: value`. A name that stands alone has the value undefined. */
  pairs(): [string, string | undefined][] {
    if (!Array.isArray(this.value)) return this.entries().map(([name, field]) => [name, field.text()]);
    return this.texts().map((text) => {
      const at = text.indexOf('=');
      return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
    });
  }
}

/** Every unit is a power of 1,024, as in Docker. */
export function bytesIn(text: string): number | undefined {
  const [, count, unit = ''] = /^(\d{1,15}(?:\.\d{1,9})?) ?(?:([kmgt])i?)?b?$/i.exec(text) ?? [];
  return count === undefined
    ? undefined
    : Math.ceil(Number(count) * 1_024 ** ['', ...'kmgt'].indexOf(unit.toLowerCase()));
}

/** `fields` without those that are undefined, so that the defaults of a schema apply. */
export function given<T extends object>(fields: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never;
}
