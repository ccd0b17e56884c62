import { BugError } from '../../errors.ts';
import { oneLine } from '../../schema.ts';
import { TABLES, type TableName, tablePhysicalName } from '../../store/tables.ts';
import { type Connection, NOT_DEPLOYED } from '../connection.ts';
import { isKnownMissing } from '../stored/table-reads.ts';
import type { Unread } from './answers.ts';

/** Finds the parts of a deployment. An environment may name only some of them, and the others follow from those. */

function named(value: string | undefined): string | undefined {
  return value === '' || value === NOT_DEPLOYED ? undefined : value;
}

/** The prefix of the deployment, by the name of one of its tables. */
export function prefixOf({ env = {} }: Pick<Connection, 'env'>): string | undefined {
  const prefixes = (['pools', 'scaler'] as const).map((table) => {
    const [name = '', suffix] = [env[TABLES[table].env], tablePhysicalName('', table)];
    return name.endsWith(suffix) ? name.slice(0, -suffix.length) : undefined;
  });
  return prefixes.find(Boolean);
}

/** The error for a prefix under which no job is deployed. */
export function noDeploymentError(connection: Pick<Connection, 'env'>): BugError {
  return new BugError(
    `there is no deployment ${prefixOf(connection) ?? 'with these names'} in this region and account; check --prefix or the BERTH_* variables, AWS_REGION and the credentials`,
  );
}

/** The name that a table has if it is deployed. */
export function tableOf(connection: Pick<Connection, 'env'>, table: TableName): string | undefined {
  const prefix = prefixOf(connection);
  return named(connection.env?.[TABLES[table].env]) ?? (prefix && tablePhysicalName(prefix, table));
}

/** True if `error`, or one of its causes, has a name that matches. */
export function isCausedBy(error: unknown, name: RegExp): boolean {
  return error instanceof Error && (name.test(error.name) || isCausedBy(error.cause, name));
}

const isMissing = (error: unknown): boolean => isCausedBy(error, /^ResourceNotFound/);

/** What `read` returns; undefined if the deployment lacks the table. */
export async function ifDeployed<T>(
  connection: Connection,
  table: TableName,
  read: (name: string) => Promise<T>,
): Promise<T | undefined> {
  const TableName = tableOf(connection, table);
  if (TableName === undefined) return undefined;
  try {
    return await read(TableName);
  } catch (error) {
    if (isMissing(error)) return undefined;
    if (!isCausedBy(error, /^AccessDenied/)) throw error;
    if (await isKnownMissing(connection, TableName)) return undefined;
    throw error;
  }
}

export type UnreadKind = NonNullable<Unread['kind']>;

/** Collects what could not be read, so that one part does not fail the others. */
export class Parts {
  readonly #unread: Unread[] = [];

  async read<T>(kind: UnreadKind, what: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      this.failed(kind, what, error);
      return undefined;
    }
  }

  failed(kind: UnreadKind, what: string, error: unknown): void {
    const message = error instanceof Error ? error.message || error.name : String(error);
    // The SDK begins its time-outs with the name of its package.
    this.add({ kind, what, reason: oneLine(message.replace(/@smithy\/[\w-]+ - (\[\w+\] )?/, ''), 500) });
  }

  add(unread: Unread): void {
    this.#unread.push(unread);
  }

  get unread(): Unread[] {
    return this.#unread.toSorted((a, b) => byName(a.what, b.what));
  }
}

// It is made at its first use, because that takes about 15 ms.
let names: Intl.Collator | undefined;

/** Orders names as people do: `web#2` before `web#10`. */
export function byName(a: string, b: string): number {
  names ??= new Intl.Collator('en', { numeric: true });
  return names.compare(a, b) || (a < b ? -1 : a > b ? 1 : 0);
}
