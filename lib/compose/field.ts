import { Tagged, untagged } from '../input/tagged.ts';
import { pathText, shown } from '../schema.ts';
import type { Findings, SourceFile } from './findings.ts';
import { asksForNothing, otherKey } from './other-keys.ts';
import { interpolated, VariableError, type Variables } from './variables.ts';

/** What reading the files has found, and the variables that it goes by. */
export interface Reading {
  readonly problems: Findings;
  readonly warnings: Findings;
  readonly variables: Omit<Variables, 'onUnset'>;
}

interface Place {
  readonly file: SourceFile;
  readonly path: readonly (string | number)[];
  /** The entries of a value that was merged from several files. */
  readonly parts?: ReadonlyMap<string | number, Field>;
}

const UNIT_SECONDS = { h: 3_600, m: 60, s: 1, ms: 1e-3, us: 1e-6, µs: 1e-6, ns: 1e-9 } as const;
const DURATION_PART = /(\d{1,12}(?:\.\d{1,9})?)(h|ms|m|s|us|µs|ns)/g;

/**
 * A value of a Compose file with its place. Each method returns undefined if the value is missing or wrong, and notes what
 * is wrong, so that one reading finds every problem. Variables are filled in only where a value is used.
 */
export class Field {
  readonly value: unknown;
  readonly reading: Reading;
  readonly #tag: Tagged['tag'] | undefined;
  readonly #place: Place;

  constructor(value: unknown, reading: Reading, place: Place) {
    this.value = untagged(value) ?? undefined;
    this.reading = reading;
    this.#tag = value instanceof Tagged ? value.tag : undefined;
    this.#place = place;
  }

  /** True if it replaces what earlier files have here. */
  get isOverride(): boolean {
    return this.#tag === '!override';
  }

  get isThere(): boolean {
    return this.value !== undefined;
  }

  get isMap(): boolean {
    return typeof this.value === 'object' && !Array.isArray(this.value);
  }

  at(key: string | number): Field {
    const { file, path, parts } = this.#place;
    const isOwn = typeof this.value === 'object' && Object.hasOwn(this.value as object, key);
    const value = isOwn ? (this.value as Record<string, unknown>)[key] : undefined;
    return parts?.get(key) ?? new Field(value, this.reading, { file, path: [...path, key] });
  }

  /** A field in this place with other entries, each of which keeps its own place. Names with `!reset` stay. */
  withEntries(parts: ReadonlyMap<string, Field>): Field {
    const resets = this.resetNames().map((name) => [name, new Tagged('!reset', null)]);
    const values = [...parts].map(([name, { value }]) => [name, value]);
    return new Field(Object.fromEntries([...resets, ...values]), this.reading, { ...this.#place, parts });
  }

  /** A list in this place, whose entries each keep their own place. */
  withItems(items: readonly Field[]): Field {
    const values = items.map(({ value }) => value);
    return new Field(values, this.reading, { ...this.#place, parts: new Map(items.entries()) });
  }

  /** A field in this place with a text whose variables are already filled in. */
  withText(text: string | undefined): Field {
    return new Field(text?.split('$').join('$$'), this.reading, this.#place);
  }

  /** This field, or a missing one if its text is empty, as that of a variable with an empty default is. */
  unlessEmpty(): Field {
    return typeof this.value === 'string' && this.text() === '' ? this.withText(undefined) : this;
  }

  note(findings: Findings, message: string): undefined {
    if (!findings.hasMore) findings.add({ file: this.#place.file, path: pathText(this.#place.path), message });
  }

  refuse(message: string): undefined {
    if (this.reading.problems.hasMore) return;
    const unset = this.#firstUnsetVariable();
    this.note(
      this.reading.problems,
      unset ? `${message}; the variable ${unset} is not set, and counts as empty` : message,
    );
  }

  /** A file that is refused shows no warnings, so the problem itself must name its likely cause. */
  #firstUnsetVariable(): string | undefined {
    const unset: string[] = [];
    const { get, room } = this.reading.variables;
    try {
      if (typeof this.value === 'string')
        interpolated(this.value, { get, room: { ...room }, onUnset: (name) => unset.push(name) });
    } catch (error) {
      // `text` reports it.
      if (!(error instanceof VariableError)) throw error;
    }
    return unset[0];
  }

  warn(message: string): undefined {
    this.note(this.reading.warnings, message);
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

  /** Its names and values, in the order of the file. Those with `!reset` are left out. */
  entries(): [string, Field][] {
    if (this.isThere && !this.isMap) this.refuse('expected names with values, as in `name: value`');
    return this.#allEntries().filter(([, field]) => field.#tag !== '!reset');
  }

  resetNames(): string[] {
    return this.#allEntries().flatMap(([name, field]) => (field.#tag === '!reset' ? [name] : []));
  }

  #allEntries(): [string, Field][] {
    return this.isMap ? Object.keys(this.value as object).map((name) => [name, this.at(name)]) : [];
  }

  /** Its fields of these names. Any other one is refused or ignored with its reason, except an extension. */
  fields<const K extends string>(...names: readonly K[]): Record<K, Field> {
    for (const [name, field] of this.entries()) {
      if (names.includes(name as K)) continue;
      const other = otherKey(this.#place.path, name);
      if (other?.isIgnored) field.ignore(other.reason);
      else if (other) {
        if (!asksForNothing(name, field.unlessEmpty().value)) field.refuse(`is refused: ${other.reason}`);
      } else if (name === 'x-berth') field.ignore('it belongs directly under a service, or at the top of the file');
      else if (this.#place.path.join() === 'x-berth')
        field.ignore('only `together` belongs here, and the rest under a service');
      else if (!name.startsWith('x-')) field.refuse('is not a known key here: check its spelling and its indentation');
    }
    return Object.fromEntries(names.map((name) => [name, this.at(name)])) as Record<K, Field>;
  }

  items(): Field[] {
    if (Array.isArray(this.value)) {
      const items = this.value.map((_, at) => this.at(at));
      return items.filter((item) => item.#tag !== '!reset').map((item) => item.required());
    }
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
      return this.expected('a string (put it in quotes if it has ": " or begins with {)');
    try {
      const text = interpolated(String(this.value), this.#variables());
      return text.includes('\0')
        ? this.refuse('contains the character U+0000, which cannot be passed to a program')
        : text;
    } catch (error) {
      if (error instanceof VariableError) return this.refuse(error.message);
      throw error;
    }
  }

  #variables(): Variables {
    const adviceFor = (name: string): string =>
      name.startsWith('BERTH_PORT_') ? `: for a shell in the task to fill it in, write $$${name}` : '';
    const onUnset = (name: string): void =>
      this.warn(`the variable ${name} is not set, and counts as empty${adviceFor(name)}`);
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

  /** A whole number, or -1 for no limit. */
  limit(): number | undefined {
    return this.as('a whole number, or -1 for no limit', (text) =>
      /^(-1|\d{1,15})$/.test(text) ? Number(text) : undefined,
    );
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
