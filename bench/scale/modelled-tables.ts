import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CreateTableCommandInput, KeySchemaElement } from '@aws-sdk/client-dynamodb';
import { DEFAULT_PREFIX, TABLES, type TableName, tablePhysicalName } from '../../lib/store/tables.ts';
import { type DynamoDb, startDynoxide } from '../../local/dynamodb/dynoxide.ts';
import { failedWriteCapacity } from '../../local/dynamodb/failed-writes.ts';
import { OpenTransactions } from '../../local/dynamodb/open-transactions.ts';
import {
  PARTITION_LIMITS,
  PartitionThroughput,
  type TableCapacity,
} from '../../local/dynamodb/partition-throughput.ts';
import { type Answer, type Rejection, rejectedRequest } from '../../local/dynamodb/rejected-requests.ts';
import { TableKeys } from '../../local/dynamodb/table-keys.ts';
import { OWN_HEADERS, Upstream } from '../../local/dynamodb/upstream.ts';
import { errorOf } from '../../local/dynamodb/usage.ts';
import { type Attributes, type RequestedAction, requestedActions } from '../../sim/dynamodb/requested-actions.ts';
import { PLAIN_MS, transactionMs } from '../virtual-time.ts';
import type { ProcessClock } from './process-clock.ts';

const NAMES = Object.keys(TABLES) as TableName[];

/**
 * Berth's tables with the latencies of AWS, the limit of each partition key in tables and indexes, and conflicts with
 * transactions that are under way. The items are in a local DynamoDB, whose time and CPU do not count.
 */
export class ModelledTables {
  /** The environment variables that name the tables. */
  readonly env: Readonly<Record<string, string>> = Object.fromEntries(
    NAMES.map((name) => [TABLES[name].env, tablePhysicalName(DEFAULT_PREFIX, name)]),
  );
  /** Requests that were throttled, by the table or index whose partition key was busy. */
  readonly throttled = new Map<string, number>();
  /** Write units that were charged, by table, without those of its indexes. */
  readonly writeUnits = new Map<string, number>();
  readonly #clock: ProcessClock;
  readonly #server: DynamoDb;
  readonly #database: Upstream;
  readonly #keys = new TableKeys({ region: 'us-east-1', account: '000000000000' }, NAMES.map(creationOf));
  readonly #transactions = new OpenTransactions(this.#keys);
  readonly #throughput: PartitionThroughput;

  static async start(clock: ProcessClock): Promise<ModelledTables> {
    const tables = new ModelledTables(clock, await startDynoxide(mkdtempSync(join(tmpdir(), 'berth-scale-'))));
    for (const name of NAMES) await tables.#database.call('CreateTable', creationOf(name));
    return tables;
  }

  private constructor(clock: ProcessClock, server: DynamoDb) {
    this.#clock = clock;
    this.#server = server;
    this.#database = new Upstream(server.url);
    this.#throughput = new PartitionThroughput(this.#keys, { ...PARTITION_LIMITS, now: () => clock.now });
  }

  async stop(): Promise<void> {
    this.#database.close();
    await this.#server.stop();
  }

  /** Answers a request when its latency has passed. It takes effect halfway. */
  async answer(operation: string, input: Attributes): Promise<Answer> {
    const actions = requestedActions(operation, input) ?? [];
    const ms = operation.startsWith('Transact') ? transactionMs(actions.length) : PLAIN_MS;
    const rejections = this.#rejectionsOf(operation, actions);
    const rest = rejections.some(Boolean) ? rejectedRequest(operation, input, rejections) : undefined;
    if (rest && 'status' in rest) return this.#clock.sleep(ms).then(() => rest);
    const taken = actions.filter((_, at) => rejections[at] === undefined);
    return this.#transactions.during(operation, taken, async () => {
      const answer = await this.#clock.perform(ms / 2, () => this.#carryOut(operation, rest?.input ?? input, taken));
      await this.#clock.sleep(ms / 2);
      return rest && answer.status === 200 ? { status: 200, body: rest.complete(answer.body) } : answer;
    });
  }

  /** The number of stored tasks. Counting takes no time and no capacity. */
  countTasks(): Promise<number> {
    return this.#clock.perform(0, async () => {
      const scan = { TableName: tablePhysicalName(DEFAULT_PREFIX, 'tasks'), Select: 'COUNT' };
      let count = 0;
      let ExclusiveStartKey: unknown;
      do {
        type Page = { readonly Count: number; readonly LastEvaluatedKey?: unknown };
        const page = await this.#database.call<Page>('Scan', { ...scan, ExclusiveStartKey });
        count += page.Count;
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey);
      return count;
    });
  }

  #rejectionsOf(operation: string, actions: readonly RequestedAction[]): (Rejection | undefined)[] {
    const conflicts = this.#transactions.conflicts(operation, actions);
    const reasons = this.#throughput.throttled(actions);
    for (const name of new Set(reasons.flatMap((reason) => reason?.resource.replace(/^.*?\//, '') ?? []))) {
      this.throttled.set(name, (this.throttled.get(name) ?? 0) + 1);
    }
    return reasons.map((reason, at) => {
      if (reason) return { code: 'ThrottlingError', reason };
      return conflicts[at] ? { code: 'TransactionConflict' } : undefined;
    });
  }

  async #carryOut(operation: string, input: Attributes, actions: readonly RequestedAction[]): Promise<Answer> {
    const { status, body: text } = await this.#database.send({
      headers: { ...OWN_HEADERS, 'x-amz-target': `DynamoDB_20120810.${operation}` },
      body: JSON.stringify({ ...input, ReturnConsumedCapacity: 'INDEXES' }),
    });
    const { ConsumedCapacity = [], ...body } = JSON.parse(text.toString()) as Attributes;
    const consumed =
      status === 200
        ? ([ConsumedCapacity].flat() as TableCapacity[])
        : await failedWriteCapacity(errorOf(body) ?? '', actions, { database: this.#database, tables: this.#keys });
    this.#throughput.charge(actions, consumed);
    for (const { TableName = '', Table } of /Write|Put|Update|Delete/.test(operation) ? consumed : []) {
      this.writeUnits.set(TableName, (this.writeUnits.get(TableName) ?? 0) + (Table?.CapacityUnits ?? 0));
    }
    return { status, body };
  }
}

/** Without streams, which nobody reads here. */
function creationOf(name: TableName): CreateTableCommandInput {
  const table = TABLES[name];
  const schemaOf = (keys: { readonly partitionKey: string; readonly sortKey?: string }): KeySchemaElement[] => [
    { AttributeName: keys.partitionKey, KeyType: 'HASH' },
    ...(keys.sortKey ? [{ AttributeName: keys.sortKey, KeyType: 'RANGE' as const }] : []),
  ];
  const attributes = new Set([table, ...table.indexes].flatMap(schemaOf).map(({ AttributeName }) => AttributeName));
  const indexes = table.indexes.map((index) => ({
    IndexName: index.name,
    KeySchema: schemaOf(index),
    Projection: { ProjectionType: 'KEYS_ONLY' as const },
  }));
  return {
    TableName: tablePhysicalName(DEFAULT_PREFIX, name),
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: schemaOf(table),
    AttributeDefinitions: [...attributes].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
    GlobalSecondaryIndexes: indexes.length > 0 ? indexes : undefined,
  };
}
