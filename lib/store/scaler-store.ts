import type { ConditionalCheckFailedException } from '@aws-sdk/client-dynamodb';
import { type DynamoDBDocumentClient, GetCommand, UpdateCommand, type UpdateCommandInput } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { CallError, ConflictError, PermanentError, RetryError, type StoreError } from '../errors.ts';
import type { Memories } from '../node-scaler/state/memory.ts';
import type { Announcement, Ledger } from '../node-scaler/state/observation.ts';
import type { Lease, LeaseRequest, LeaseStore, LedgerStore, TickNotes } from '../node-scaler/state/ports.ts';
import { clip } from '../schema.ts';
import { PROVIDER_CALLS, SCALER } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import {
  announcementSet,
  announcementsIn,
  type MachineDigests,
  type ScalerTable,
  storeMachines,
  updateExpression,
} from './announcement-store.ts';
import { failedItem, type Item } from './dynamo.ts';
import { orStoreError, storeError } from './errors.ts';
import { scalerKey } from './keys.ts';
import { assertLedgerFits, ledgerBytes, ledgerFromItem, ledgerItem, NO_LEDGER } from './ledger-item.ts';
import { packMemories, unpackMemories } from './memory-item.ts';
import type { TableNames } from './tables.ts';

/** The one item that holds a cluster's node scaler state, so that a single write takes the lease and returns it all. */
interface ClusterItem extends ScalerTable {
  readonly cluster: string;
}

/** Placeholders of the attributes beside the key. */
const NAMES = { '#holder': 'holder', '#until': 'until', '#last': 'lastTick', '#ledgers': 'ledgers' } as const;

export interface ScalerStore extends LeaseStore {
  /** The stored state of a cluster, read without taking its lease. */
  read(cluster: string): Promise<StoredClusterState>;
}

export interface StoredClusterState {
  /** The scale-ups and removals in progress, by GameServerNode. */
  readonly ledgers: ReadonlyMap<string, Ledger>;
  /** Each GameServerNode's other state between ticks. Undefined if no tick has stored any. */
  readonly memories?: Memories | undefined;
  /** The time for which the latest tick was scheduled; undefined if there was none. */
  readonly lastTick?: EpochMs | undefined;
  /** A failure of the latest tick that no status shows; undefined if there was none. */
  readonly problem?: string | undefined;
  /** AWS's notices of instance interruptions and terminations; undefined if there are none. */
  readonly announcements?: readonly Announcement[] | undefined;
  /** When the cluster's EventBridge forwarding rule last delivered a heartbeat; undefined if it never did. */
  readonly forwardedAt?: EpochMs | undefined;
}

/** Leases and ledgers in DynamoDB. */
export function scalerStore(
  dynamo: DynamoDBDocumentClient,
  tables: Pick<TableNames, 'scaler'>,
  signal?: AbortSignal,
): ScalerStore {
  const itemOf = (cluster: string): ClusterItem => ({ dynamo, table: tables.scaler, cluster, signal });
  return {
    async begin(request) {
      const clusterItem = itemOf(request.cluster);
      const outcome = await update(clusterItem, takeLease(request));
      if (outcome.ok) return { kind: 'begun', lease: new StoredLease(clusterItem, request.holder, outcome.item) };
      const { scheduledAt } = request;
      return { kind: scheduledAt !== undefined && Number(outcome.item.lastTick) >= scheduledAt ? 'past' : 'held' };
    },

    async read(cluster) {
      const key = { pool: scalerKey(cluster) };
      const command = new GetCommand({ TableName: tables.scaler, Key: key, ConsistentRead: true });
      const { Item } = await orStoreError(dynamo.send(command, abortable(signal)));
      if (Item === undefined) return { ledgers: new Map() };
      return {
        ledgers: readableLedgers(ledgersIn(Item)),
        memories: Item.memories && unpackMemories(Item.memories),
        lastTick: timeIn(Item.lastTick),
        problem: typeof Item.problem === 'string' ? Item.problem : undefined,
        announcements: Item.announced && announcementsIn(Item),
        forwardedAt: timeIn(Item.forwardedAt),
      };
    },
  };
}

function timeIn(value: unknown): EpochMs | undefined {
  return typeof value === 'number' ? (value as EpochMs) : undefined;
}

type Change = Pick<
  UpdateCommandInput,
  'UpdateExpression' | 'ConditionExpression' | 'ExpressionAttributeNames' | 'ReturnValues'
> & { readonly values: Readonly<Record<string, unknown>> };

/**
 * Takes the lease if it is free or expired, and if the tick is later than the last one. It also succeeds if this run
 * already has the lease, as when the SDK retries after a lost response. A tick for an event needs only a free lease.
 *
 * A stored time that is malformed or far in the future is ignored, because it would block scaling for ever.
 */
function takeLease({ scheduledAt, holder, now, until }: LeaseRequest): Change {
  const take = 'SET #holder = :holder, #until = :until, #ledgers = if_not_exists(#ledgers, :none)';
  const isFree =
    'attribute_not_exists(#holder) OR NOT attribute_type(#until, :number) OR #until <= :now OR #until > :far';
  const far = now + SCALER.farAheadSeconds * 1000;
  const values = { ':holder': holder, ':until': until, ':now': now, ':none': {}, ':number': 'N', ':far': far };
  if (scheduledAt === undefined) {
    const { '#last': _, ...ExpressionAttributeNames } = NAMES;
    const ConditionExpression = `${isFree} OR #holder = :holder`;
    return { UpdateExpression: take, ConditionExpression, ExpressionAttributeNames, values, ReturnValues: 'ALL_NEW' };
  }
  const isLater = 'NOT attribute_type(#last, :number) OR #last < :tick OR #last > :far';
  return {
    UpdateExpression: `${take}, #last = :tick`,
    ConditionExpression: `((${isFree}) AND (${isLater})) OR (#holder = :holder AND #last = :tick)`,
    ExpressionAttributeNames: NAMES,
    values: { ...values, ':tick': scheduledAt },
    ReturnValues: 'ALL_NEW',
  };
}

/**
 * `ok`: whether the condition held. `item`: the new item if the request asked for it, or the item for which the
 * condition failed.
 */
type UpdateOutcome = { readonly ok: boolean; readonly item: Item };

async function update(
  { dynamo, table, cluster, signal }: ClusterItem,
  { values, ...change }: Change,
): Promise<UpdateOutcome> {
  const command = new UpdateCommand({
    TableName: table,
    Key: { pool: scalerKey(cluster) },
    ExpressionAttributeValues: values,
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    ...change,
  });
  try {
    const { Attributes = {} } = await dynamo.send(command, abortable(signal));
    return { ok: true, item: Attributes };
  } catch (error) {
    const failure = storeError(error);
    if (!(failure instanceof ConflictError)) throw failure;
    return { ok: false, item: failedItem(error as ConditionalCheckFailedException) ?? {} };
  }
}

/** Returns the stored ledgers by GameServerNode, or undefined if the whole attribute is malformed. */
function ledgersIn({ ledgers = {} }: Item): ReadonlyMap<string, Item> | undefined {
  const isMap = typeof ledgers === 'object' && ledgers !== null && Object.getPrototypeOf(ledgers) === Object.prototype;
  return isMap ? new Map(Object.entries(ledgers as Record<string, Item>)) : undefined;
}

function readableLedgers(stored: ReadonlyMap<string, Item> = new Map()): ReadonlyMap<string, Ledger> {
  return new Map(
    [...stored].flatMap(([object, item]): [string, Ledger][] => {
      const ledger = ledgerFromItem(item);
      return ledger === undefined ? [] : [[object, ledger]];
    }),
  );
}

class StoredLease implements Lease {
  readonly ledgers: ReadonlyMap<string, Ledger>;
  readonly announcements: readonly Announcement[];
  readonly lastTick: EpochMs | undefined;
  readonly memories: Memories;
  readonly #digests: MachineDigests;
  readonly #clusterItem: ClusterItem;
  readonly #holder: string;
  /** The ledgers as stored, including those that this run has written. */
  readonly #stored: Map<string, Item>;
  readonly #isUnreadable: boolean;

  constructor(clusterItem: ClusterItem, holder: string, item: Item) {
    const stored = ledgersIn(item);
    this.announcements = announcementsIn(item);
    this.memories = unpackMemories(item.memories);
    this.lastTick = timeIn(item.lastTick);
    this.#digests = (item.machineDigests ?? {}) as MachineDigests;
    this.#clusterItem = clusterItem;
    this.#holder = holder;
    this.#stored = new Map(stored);
    this.#isUnreadable = stored === undefined;
    this.ledgers = readableLedgers(stored);
  }

  ledgerOf(object: string): LedgerStore {
    return { read: async () => this.#read(object), write: (next) => this.#write(object, next) };
  }

  #read(object: string): Ledger {
    const stored = this.#stored.get(object);
    const ledger = stored === undefined ? NO_LEDGER : ledgerFromItem(stored);
    if (ledger !== undefined && !this.#isUnreadable) return ledger;
    const message = `the ledger of ${object} is malformed; check the ledgers of the item ${scalerKey(this.#clusterItem.cluster)} in the table ${this.#clusterItem.table}, and delete it once no action is in progress`;
    throw new CallError('rejected', 'LedgerMalformed', message);
  }

  /**
   * Writes a ledger on the condition that this run still has the lease. A run that was paused past its lease fails
   * here.
   */
  async #write(object: string, next: Ledger): Promise<Ledger> {
    const written: Ledger = { ...next, version: next.version + 1 };
    const item = ledgerItem(written);
    assertLedgerFits(object, item, this.#bytesOfOtherLedgers(object));
    const unchanged =
      next.version === 0
        ? { condition: 'attribute_not_exists(#ledgers.#object)', names: {}, values: {} }
        : {
            condition: '#ledgers.#object.#version = :version',
            names: { '#version': 'version' },
            values: { ':version': next.version },
          };
    const outcome = await orCallError(
      update(this.#clusterItem, {
        UpdateExpression: 'SET #ledgers.#object = :next',
        ConditionExpression: `#holder = :holder AND ${unchanged.condition}`,
        ExpressionAttributeNames: {
          '#holder': NAMES['#holder'],
          '#ledgers': NAMES['#ledgers'],
          '#object': object,
          ...unchanged.names,
        },
        values: { ':next': item, ':holder': this.#holder, ...unchanged.values },
      }),
    );
    if (!outcome.ok) this.#assertAlreadyWritten(object, written, outcome.item);
    this.#stored.set(object, item);
    return written;
  }

  /**
   * Handles a failed write condition. If the new version is stored under our lease, the SDK has retried a successful
   * write after a lost response, and all is well. Otherwise this throws.
   */
  #assertAlreadyWritten(object: string, written: Ledger, storedItem: Item): void {
    const { cluster } = this.#clusterItem;
    if (storedItem.holder !== this.#holder) {
      throw new CallError(
        'conflict',
        'LeaseLost',
        `another run has taken over ${cluster}: this one was paused too long`,
      );
    }
    if (ledgersIn(storedItem)?.get(object)?.version === written.version) return;
    throw new CallError(
      'conflict',
      'LedgerConflict',
      `the ledger of ${object} in ${cluster} was changed by somebody else`,
    );
  }

  #bytesOfOtherLedgers(object: string): number {
    const others = [...this.#stored].filter(([name]) => name !== object);
    return others.reduce((sum, [name, item]) => sum + ledgerBytes(name, item), 0);
  }

  async end(ledgersToDelete: readonly string[], notes: TickNotes = {}): Promise<readonly Announcement[]> {
    // Without the signal, since the lease must be released even when the run's time is over. If another run has it by
    // now, nothing is left to release.
    const item = { ...this.#clusterItem, signal: undefined };
    const storing = notes.machines && storeMachines(item, item.cluster, notes.machines, this.#digests);
    // Release the lease even if this fails. The hashes then stay unchanged, so the next tick writes the lists again.
    const stored = await storing?.then(
      (digests) => ({ digests }),
      (error: Error) => ({ problem: `the instances of the node groups could not be stored: ${error.message}` }),
    );
    const released = await update(item, releaseLease(this.#holder, ledgersToDelete, { ...notes, ...stored }));
    const seen = announcementSet(this.announcements);
    const members = released.item.announced instanceof Set ? [...released.item.announced] : [];
    return announcementsIn({ announced: new Set(members.filter((member) => !seen.has(member))) });
  }
}

function releaseLease(
  holder: string,
  ledgersToDelete: readonly string[],
  { problem: ofTick, over = [], digests, memories }: TickNotes & { readonly digests?: MachineDigests | undefined },
): Change {
  const clauses = { SET: [] as string[], REMOVE: ['#holder', '#until'], DELETE: [] as string[] };
  const names: Record<string, string> = { '#holder': NAMES['#holder'], '#until': NAMES['#until'] };
  const values: Record<string, unknown> = { ':holder': holder };
  const set = (name: string, value: unknown) => {
    clauses.SET.push(`${name} = :${name}`);
    values[`:${name}`] = value;
  };
  for (const [at, object] of ledgersToDelete.entries()) {
    clauses.REMOVE.push(`#ledgers.#gone${at}`);
    names['#ledgers'] = NAMES['#ledgers'];
    names[`#gone${at}`] = object;
  }
  const packed = memories && packMemories(memories);
  if (packed !== undefined) set('memories', packed.bytes);
  const problem = ofTick ?? packed?.problem;
  if (problem === undefined) clauses.REMOVE.push('problem');
  else set('problem', clip(problem, 2 * PROVIDER_CALLS.messageLength));
  if (digests !== undefined) set('machineDigests', digests);
  if (over.length > 0) {
    clauses.DELETE.push('announced :over');
    values[':over'] = announcementSet(over);
  }
  return {
    UpdateExpression: updateExpression(clauses),
    ConditionExpression: '#holder = :holder',
    ExpressionAttributeNames: names,
    values,
    ReturnValues: 'ALL_NEW',
  };
}

/**
 * Awaits `request` and throws its errors as CallErrors, as the ports of the scaler do. A bug passes through unchanged.
 */
async function orCallError<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    throw callError(error as StoreError);
  }
}

/** Exceptions by which DynamoDB says that it did nothing because there were too many requests. */
const THROTTLED = new Set([
  'ProvisionedThroughputExceededException',
  'ThrottlingException',
  'RequestLimitExceeded',
  'LimitExceededException',
]);

function callError(error: StoreError): Error {
  const code = (error.cause as { name?: string } | undefined)?.name ?? error.name;
  const { message } = error;
  if (error instanceof RetryError) {
    return new CallError(THROTTLED.has(code) ? 'throttled' : 'unknown', code, message, { cause: error });
  }
  if (error instanceof PermanentError) return new CallError('rejected', code, message, { cause: error });
  if (code === 'AccessDeniedException') return new CallError('denied', code, message, { cause: error });
  return error;
}
