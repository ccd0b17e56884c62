import { BugError } from '../errors.ts';

/** The format of the items that this release reads and writes (docs/reference/early-releases.md). */
export const FORMAT = 2;

/** Key in the Pools table of the format record. No pool's name begins with a `#`. */
export const FORMAT_KEY = '#format';

/** Thrown, before anything is written, when the tables have a format that this release does not work on. */
export class FormatError extends BugError {
  static override readonly brand = 'FormatError';
  override readonly name = 'FormatError';
  /** The format of the tables, as it is stored. */
  readonly format: unknown;

  constructor(format: unknown) {
    const advice = isEarlier(format)
      ? 'run berth migrate, or run it again if it was interrupted (docs/reference/early-releases.md)'
      : 'use the release that is deployed, or a later one';
    super(`the tables have format ${JSON.stringify(format)}, and this Berth requires format ${FORMAT}: ${advice}`);
    this.format = format;
  }
}

/** True for a format that `berth migrate` takes to the present one. */
export function isEarlier(format: unknown): boolean {
  return Number.isInteger(format) && Number(format) >= 1 && Number(format) < FORMAT;
}

/**
 * Throws FormatError if the format record, or a pool's item, names another format. A migration copies the format to each
 * pool's item, because workers, agents and the node scaler may read no other item of that table.
 */
export function checkFormatOf({ format = FORMAT }: Readonly<Record<string, unknown>>): void {
  if (format !== FORMAT) throw new FormatError(format);
}

/** Infers an account's storage format from its attributes, for tables without a format record. */
export function formatOfAccount(item: Readonly<Record<string, unknown>>): number {
  return item.incarnation === undefined && item.capacity !== undefined ? 1 : FORMAT;
}

/**
 * Infers a task's storage format, for tables without a format record. Since format 2, a slot key begins with its pool.
 */
export function formatOfTask({ pool, serviceId, slotKey }: Readonly<Record<string, unknown>>): number {
  if (typeof pool !== 'string' || typeof slotKey !== 'string') return FORMAT;
  const name = serviceId ?? '';
  const begins = (start: string) => slotKey.startsWith(`${start}#`) || slotKey.startsWith(`${start}@`);
  const isPresent = name === '' ? begins(pool) : begins(`${pool}#${name}`) && slotKey !== `${pool}#${name}`;
  return !isPresent && begins(String(name)) ? 1 : FORMAT;
}
