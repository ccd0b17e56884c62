import { randomUUID } from 'node:crypto';
import * as http from 'node:http';
import {
  type Attributes,
  type RequestedAction,
  requestedActions,
  tableName,
} from '../../sim/dynamodb/requested-actions.ts';
import type { AccessControl } from '../../sim/iam/access-control.ts';
import { type LoopbackServer, serveOnLoopback } from '../../sim/loopback-server.ts';
import { failedWriteCapacity } from './failed-writes.ts';
import type { Follower } from './follower.ts';
import { OpenTransactions } from './open-transactions.ts';
import { type PartitionLimits, PartitionThroughput, type TableCapacity } from './partition-throughput.ts';
import { type Answer, type Rejection, rejectedRequest } from './rejected-requests.ts';
import { TableKeys } from './table-keys.ts';
import { bodyOf, Upstream } from './upstream.ts';
import { addUsage, errorOf, type MeterReading, NO_USAGE, type OperationUsage, usageOf } from './usage.ts';

export interface MeterOptions {
  /** Default: no tables are known. Then no partition is throttled, and failed writes count a unit for each item. */
  readonly tables?: TableKeys;
  /** Default: everybody may do everything. */
  readonly access?: AccessControl;
  /** Default: those of AWS. */
  readonly partitionLimits?: PartitionLimits | undefined;
  /** Answers eventually consistent reads. Default: they see all writes. */
  readonly follower?: Follower | undefined;
  /** Called after a request that may have changed the table. */
  readonly onWrite?: (table: string) => void;
}

interface Request {
  readonly operation: string;
  readonly input: Attributes;
  /** Undefined for operations that read and write no items. */
  readonly actions: readonly RequestedAction[] | undefined;
}

/**
 * A proxy in front of DynamoDB. It counts the requests of each consumer, which has a port of its own. And it does what the
 * local database does not do: it rejects what the sender's role may not do and writes that conflict with a transaction,
 * throttles busy partitions, and lets eventually consistent reads miss the latest writes.
 */
export class Meter {
  readonly #database: Upstream;
  readonly #tables: TableKeys;
  readonly #access: AccessControl | undefined;
  readonly #throughput: PartitionThroughput;
  readonly #transactions: OpenTransactions;
  readonly #follower: Follower | undefined;
  readonly #onWrite: MeterOptions['onWrite'];
  readonly #consumers = new Map<string, LoopbackServer>();
  readonly #usage = new Map<string, Map<string, OperationUsage>>();

  /** @param endpoint URL of DynamoDB */
  constructor(endpoint: string, { tables, access, partitionLimits, follower, onWrite }: MeterOptions = {}) {
    this.#database = new Upstream(endpoint);
    this.#tables = tables ?? new TableKeys({ region: '', account: '' }, []);
    this.#access = access;
    this.#throughput = new PartitionThroughput(this.#tables, partitionLimits);
    this.#transactions = new OpenTransactions(this.#tables);
    this.#follower = follower;
    this.#onWrite = onWrite;
  }

  /** The URL at which requests are counted for `consumer`. */
  async endpointFor(consumer: string, preferredPort?: number): Promise<string> {
    const known = this.#consumers.get(consumer);
    if (known !== undefined) return known.url;
    const usage = new Map<string, OperationUsage>();
    const server = http.createServer((request, response) => {
      // The client sees a broken connection, as it would without the proxy.
      this.#serve(request, response, usage).catch(() => response.destroy());
    });
    const running = await serveOnLoopback(server, preferredPort);
    this.#consumers.set(consumer, running);
    this.#usage.set(consumer, usage);
    return running.url;
  }

  /** The usage since the start, as a copy that does not change any more. `usageBetween` compares two readings. */
  read(): MeterReading {
    return Object.fromEntries([...this.#usage].map(([consumer, usage]) => [consumer, Object.fromEntries(usage)]));
  }

  async close(): Promise<void> {
    await Promise.all([...this.#consumers.values()].map((server) => server.close()));
    this.#database.close();
  }

  async #serve(
    request: http.IncomingMessage,
    response: http.ServerResponse,
    usage: Map<string, OperationUsage>,
  ): Promise<void> {
    const gone = new AbortController();
    response.on('close', () => response.writableEnded || gone.abort());
    const body = await bodyOf(request);
    const { authorization } = request.headers;
    const operation = String(request.headers['x-amz-target'] ?? '').replace(/^.*\./, '');
    const input = parse(body);
    const asked = { operation, input, actions: requestedActions(operation, input) };
    const { method, url: path, headers } = request;
    const send: Send = async (database, changed) => {
      const forwarded = changed === undefined ? body : JSON.stringify(changed);
      const answer = await database.send({ method, path, headers, body: forwarded, signal: gone.signal });
      return { status: answer.status, body: parse(answer.body), text: answer.body };
    };
    const denial = this.#denialOf(authorization, asked);
    const answer = denial === undefined ? await this.#answer(asked, send) : accessDenied(denial);
    const used = usageOf(operation, answer.status, input, answer.body);
    const counted = answer.status === 200 ? used : { ...used, writeUnits: await this.#chargeFailure(asked, answer) };
    usage.set(operation, addUsage(usage.get(operation) ?? NO_USAGE, counted));
    const text = answer.text ?? JSON.stringify(asAsked(input, answer.body));
    response.writeHead(answer.status, {
      'content-type': 'application/x-amz-json-1.0',
      'content-length': Buffer.byteLength(text),
      'x-amzn-requestid': randomUUID(),
    });
    response.end(text);
  }

  #denialOf(authorization: string | undefined, { operation, input }: Request): string | undefined {
    const partitionKeyOf = (table: string, index: string | undefined) => this.#tables.partitionKeyOf(table, index);
    return this.#access?.denial({ authorization, service: 'dynamodb', operation, input }, { partitionKeyOf });
  }

  /** Sends as much of the request to the database as DynamoDB would carry out, and charges it. */
  async #answer(request: Request, send: Send): Promise<Answer> {
    const { operation, input, actions } = request;
    if (actions === undefined) return await send(this.#database, undefined);
    const rejections = this.#rejectionsOf(operation, actions);
    const isRejected = rejections.some((one) => one !== undefined);
    const rest = isRejected ? rejectedRequest(operation, input, rejections) : undefined;
    if (rest !== undefined && 'status' in rest) return rest;

    const carriedOut = actions.filter((_, at) => rejections[at] === undefined);
    const database = this.#follower !== undefined && isEventual(request) ? this.#follower.database : this.#database;
    // The units are needed with all details, even if the client does not ask for them.
    const isDetailed = input.ReturnConsumedCapacity === 'INDEXES';
    const changed = { ...(rest?.input ?? input), ReturnConsumedCapacity: 'INDEXES' };
    try {
      const answer = await this.#transactions.during(operation, carriedOut, () =>
        send(database, isDetailed && rest === undefined ? undefined : changed),
      );
      if (answer.status !== 200) return answer;
      this.#throughput.charge(carriedOut, [answer.body.ConsumedCapacity ?? []].flat() as TableCapacity[]);
      if ((isDetailed || input.ReturnConsumedCapacity === 'TOTAL') && rest === undefined) return answer;
      return { status: 200, body: rest?.complete(answer.body) ?? answer.body };
    } finally {
      // Also after a broken connection, since the write may have taken effect.
      for (const { name, table, attributes } of carriedOut) {
        if (READS.has(name)) continue;
        this.#follower?.follow(tableName(table), [attributes]);
        this.#onWrite?.(tableName(table));
      }
    }
  }

  #rejectionsOf(operation: string, actions: readonly RequestedAction[]): (Rejection | undefined)[] {
    const conflicts = this.#transactions.conflicts(operation, actions);
    return this.#throughput.throttled(actions).map((reason, at) => {
      if (reason !== undefined) return { code: 'ThrottlingError', reason };
      return conflicts[at] ? { code: 'TransactionConflict' } : undefined;
    });
  }

  /** Charges a write that failed by a condition, and returns its units. */
  async #chargeFailure({ actions = [] }: Request, { body }: Answer): Promise<number> {
    const at = { database: this.#database, tables: this.#tables };
    const capacity = await failedWriteCapacity(errorOf(body) ?? '', actions, at);
    this.#throughput.charge(actions, capacity);
    return capacity.reduce((sum, { Table }) => sum + (Table?.CapacityUnits ?? 0), 0);
  }
}

/** Sends the request to a database, with another body if there is one. */
type Send = (database: Upstream, changed: Attributes | undefined) => Promise<Answer>;

/** Actions that change no item. */
const READS: ReadonlySet<string> = new Set([
  'BatchGetItem',
  'ConditionCheckItem',
  'GetItem',
  'PartiQLSelect',
  'Query',
  'Scan',
]);

/** True if the answer may miss the latest writes. */
function isEventual({ operation, input }: Request): boolean {
  if (operation === 'BatchGetItem') {
    const tables = Object.values((input.RequestItems ?? {}) as Record<string, Attributes>);
    return tables.every(({ ConsistentRead }) => ConsistentRead !== true);
  }
  return ['GetItem', 'Query', 'Scan'].includes(operation) && input.ConsistentRead !== true;
}

function accessDenied(message: string): Answer {
  return { status: 400, body: { __type: 'com.amazon.coral.service#AccessDeniedException', Message: message } };
}

/** The answer without units that the client did not ask for. */
function asAsked({ ReturnConsumedCapacity = 'NONE' }: Attributes, answer: Attributes): Attributes {
  if (ReturnConsumedCapacity !== 'NONE') return answer;
  const { ConsumedCapacity: _, ...rest } = answer;
  return rest;
}

function parse(body: Buffer): Attributes {
  try {
    return JSON.parse(body.toString()) as Attributes;
  } catch {
    return {};
  }
}
