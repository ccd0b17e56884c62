import { plainValue, type RequestedAction, tableName } from '../../sim/dynamodb/requested-actions.ts';
import type { TableKeys } from './table-keys.ts';

/** Capacity units that the items of one partition key carry in a second. */
export interface PartitionLimits {
  readonly readUnits: number;
  readonly writeUnits: number;
  /** Milliseconds of any clock. A test can let time pass by requests. Default: real time. */
  readonly now?: () => number;
}

/** Source: DynamoDB developer guide, "Designing partition keys to distribute your workload". */
export const PARTITION_LIMITS: PartitionLimits = { readUnits: 3000, writeUnits: 1000 };

/** `ThrottlingReason` of the DynamoDB API. */
export interface ThrottlingReason {
  readonly reason: string;
  readonly resource: string;
}

/** `ConsumedCapacity` of an answer for one table, with the details that `INDEXES` asks for. */
export interface TableCapacity {
  readonly TableName?: string;
  readonly Table?: { readonly CapacityUnits?: number };
  readonly GlobalSecondaryIndexes?: Readonly<Record<string, { readonly CapacityUnits?: number }>>;
}

interface Partition {
  readonly table: string;
  readonly index: string | undefined;
  readonly value: string;
  readonly kind: 'Read' | 'Write';
}

const READS: ReadonlySet<string> = new Set(['BatchGetItem', 'GetItem', 'PartiQLSelect', 'Query', 'Scan']);

/** Number of partitions after which those that are idle again are forgotten. */
const MANY = 10_000;

/**
 * Counts the units of each partition key, in tables and in indexes. A partition takes requests until it has used up one
 * second's units, and again as soon as some have come back. The cost of a request is known only after it, so requests that
 * run at the same time may go beyond the limit, for which later ones wait.
 */
export class PartitionThroughput {
  readonly #tables: TableKeys;
  readonly #limits: PartitionLimits;
  readonly #now: () => number;
  /** By partition: the time in milliseconds at which all its units are back. */
  readonly #wholeAt = new Map<string, number>();

  constructor(tables: TableKeys, limits: PartitionLimits = PARTITION_LIMITS) {
    this.#tables = tables;
    this.#limits = limits;
    this.#now = limits.now ?? (() => performance.now());
  }

  /** For each action the reason why it is throttled now; undefined if it is not. */
  throttled(actions: readonly RequestedAction[]): (ThrottlingReason | undefined)[] {
    const now = this.#now();
    return actions.map((action) => {
      const busy = this.#partitionsOf(action).find((one) => (this.#wholeAt.get(idOf(one)) ?? 0) - now >= 1000);
      if (busy === undefined) return undefined;
      const reason = `${busy.index === undefined ? 'Table' : 'Index'}${busy.kind}KeyRangeThroughputExceeded`;
      return { reason, resource: this.#tables.arnOf(busy.table, busy.index) };
    });
  }

  /** Charges the actions of a request. Its units are known by table and index, and are spread evenly over the actions. */
  charge(actions: readonly RequestedAction[], consumed: readonly TableCapacity[]): void {
    const now = this.#now();
    const partitions = actions.flatMap((action) => this.#partitionsOf(action));
    for (const { TableName = '', Table, GlobalSecondaryIndexes = {} } of consumed) {
      const units = new Map([[undefined as string | undefined, Table?.CapacityUnits ?? 0]]);
      for (const [index, { CapacityUnits = 0 }] of Object.entries(GlobalSecondaryIndexes))
        units.set(index, CapacityUnits);
      for (const [index, sum] of units) {
        const charged = partitions.filter((one) => one.table === tableName(TableName) && one.index === index);
        for (const partition of charged) this.#use(partition, sum / charged.length, now);
      }
    }
    if (this.#wholeAt.size > MANY) {
      for (const [id, wholeAt] of this.#wholeAt) if (wholeAt <= now) this.#wholeAt.delete(id);
    }
  }

  #use(partition: Partition, units: number, now: number): void {
    const limit = partition.kind === 'Read' ? this.#limits.readUnits : this.#limits.writeUnits;
    const id = idOf(partition);
    this.#wholeAt.set(id, Math.max(this.#wholeAt.get(id) ?? 0, now) + (units / limit) * 1000);
  }

  /** The partitions that an action uses, as far as the request names them. A put also writes to the indexes of its item. */
  #partitionsOf({ name, table: nameOrArn, index, attributes, isItem }: RequestedAction): Partition[] {
    const table = tableName(nameOrArn);
    const kind = READS.has(name) ? 'Read' : 'Write';
    const places = isItem ? [undefined, ...this.#tables.indexesOf(table)] : [index];
    return places.flatMap((place) => {
      const value = attributes[this.#tables.partitionKeyOf(table, place) ?? ''];
      return value === undefined ? [] : [{ table, index: place, value: plainValue(value), kind }];
    });
  }
}

function idOf({ table, index = '', value, kind }: Partition): string {
  return JSON.stringify([kind, table, index, value]);
}
