import { type DynamoDBDocumentClient, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { ConflictError, RetryError } from '../errors.ts';
import { gunzip, gzip } from '../gzip.ts';
import { sha256 } from '../hash.ts';
import { ANNOUNCEMENT_KINDS } from '../node-scaler/plan/announcements.ts';
import type { Announcement } from '../node-scaler/state/observation.ts';
import type { TickNotes } from '../node-scaler/state/ports.ts';
import { SCALER } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import { batchReadTable } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { orStoreError } from './errors.ts';
import { scalerKey, scalerMachinesKey } from './keys.ts';

/**
 * AWS's notices of interruptions and terminations are a set in the cluster's item, so taking or releasing the lease
 * also returns them. The node groups' instance ids are a separate item, read only for such events. Every function
 * throws a StoreError.
 */

export interface ScalerTable {
  readonly dynamo: DynamoDBDocumentClient;
  readonly table: string;
  readonly signal: AbortSignal | undefined;
}

/** Encodes termination notices as a string set, in which a duplicate event adds nothing. */
export function announcementSet(announcements: readonly Announcement[]): Set<string> {
  return new Set(announcements.map(({ instance, kind, at }) => `${instance} ${kind} ${at}`));
}

/** The announcements in the item of a cluster. Malformed ones are left out. */
export function announcementsIn({ announced }: Item): Announcement[] {
  return [...(announced instanceof Set ? announced : [])].flatMap((member) => {
    const [instance = '', text, time] = String(member).split(' ');
    const kind = ANNOUNCEMENT_KINDS.find((known) => known === text);
    const at = Number(time) as EpochMs;
    return kind !== undefined && !Number.isNaN(new Date(at).getTime()) ? [{ instance, kind, at }] : [];
  });
}

/**
 * Stores the termination notices for instances that belong to one of `clusters`, and returns the affected clusters.
 * Notices for other instances cost only one read.
 */
export async function storeAnnouncements(
  { dynamo, table, signal }: ScalerTable,
  clusters: readonly string[],
  announcements: readonly Announcement[],
): Promise<string[]> {
  if (clusters.length === 0 || announcements.length === 0) return [];
  const Keys = clusters.map((cluster) => ({ pool: scalerMachinesKey(cluster) }));
  const items = await batchReadTable({ dynamo, signal }, table, Keys);
  const concerned: string[] = [];
  for (const cluster of clusters) {
    const machines = machinesIn(items.find(({ pool }) => pool === scalerMachinesKey(cluster)) ?? {});
    const own = announcements.filter(({ instance }) => machines.has(instance));
    if (own.length === 0) continue;
    await addAnnouncements({ dynamo, table, signal }, cluster, own);
    concerned.push(cluster);
  }
  return concerned;
}

function machinesIn(item: Item): Set<string> {
  const lists = Object.values(item).filter((value) => value instanceof Uint8Array);
  return new Set(lists.flatMap((list) => gunzip(list, SCALER.baselineBytes).split(' ')));
}

async function addAnnouncements(
  { dynamo, table, signal }: ScalerTable,
  cluster: string,
  own: readonly Announcement[],
): Promise<void> {
  const command = new UpdateCommand({
    TableName: table,
    Key: { pool: scalerKey(cluster) },
    UpdateExpression: 'ADD announced :own',
    // Limit the set, so that the item keeps enough space for the node scaler's ledgers.
    ConditionExpression: 'attribute_not_exists(announced) OR size(announced) <= :room',
    ExpressionAttributeValues: { ':own': announcementSet(own), ':room': SCALER.announcements - own.length },
  });
  try {
    await orStoreError(dynamo.send(command, abortable(signal)));
  } catch (cause) {
    if (!(cause instanceof ConflictError)) throw cause;
    throw new RetryError(
      `cluster ${cluster} has no room for more than ${SCALER.announcements} announced terminations`,
      {
        cause,
      },
    );
  }
}

/** Records that the EventBridge forwarding rule in the cluster's account and region has delivered a heartbeat. */
export async function storeForwardingHeartbeat(
  { dynamo, table, signal }: ScalerTable,
  cluster: string,
  at: EpochMs,
): Promise<void> {
  const command = new UpdateCommand({
    TableName: table,
    Key: { pool: scalerKey(cluster) },
    UpdateExpression: 'SET forwardedAt = :at',
    ExpressionAttributeValues: { ':at': at },
  });
  await orStoreError(dynamo.send(command, abortable(signal)));
}

/** Hashes of the stored instance lists, by GameServerNode. */
export type MachineDigests = Readonly<Record<string, string>>;

/**
 * The maximum number of instance lists in one update, as DynamoDB limits expressions. The next tick writes the rest.
 */
const MAX_LISTS_PER_UPDATE = 100;

/** Writes the lists of instances that differ from `before`. Returns the new digests, or undefined if none differs. */
export async function storeMachines(
  { dynamo, table, signal }: ScalerTable,
  cluster: string,
  machines: NonNullable<TickNotes['machines']>,
  before: MachineDigests,
): Promise<MachineDigests | undefined> {
  const digests = new Map(Object.entries(before));
  const lists = new Map([...digests.keys()].filter((object) => !machines.has(object)).map((object) => [object, '']));
  for (const [object, instances] of machines) {
    if (instances !== undefined) lists.set(object, instances.toSorted().join(' '));
  }
  const changed = [...lists]
    .filter(([object, list]) => digests.get(object) !== digestOf(list))
    .slice(0, MAX_LISTS_PER_UPDATE);
  if (changed.length === 0) return undefined;
  const clauses = { SET: [] as string[], REMOVE: [] as string[] };
  const values: Record<string, Uint8Array> = {};
  for (const [at, [object, list]] of changed.entries()) {
    const digest = digestOf(list);
    if (digest === undefined) {
      digests.delete(object);
      clauses.REMOVE.push(`#o${at}`);
    } else {
      digests.set(object, digest);
      clauses.SET.push(`#o${at} = :o${at}`);
      values[`:o${at}`] = gzip(list);
    }
  }
  const command = new UpdateCommand({
    TableName: table,
    Key: { pool: scalerMachinesKey(cluster) },
    UpdateExpression: updateExpression(clauses),
    ExpressionAttributeNames: Object.fromEntries(changed.map(([object], at) => [`#o${at}`, `of/${object}`])),
    ExpressionAttributeValues: clauses.SET.length === 0 ? undefined : values,
  });
  await orStoreError(dynamo.send(command, abortable(signal)));
  return Object.fromEntries(digests);
}

function digestOf(list: string): string | undefined {
  return list === '' ? undefined : sha256(list).toString('base64url', 0, 9);
}

/** Builds an UpdateExpression from the actions for each keyword, such as SET. Keywords without actions are omitted. */
export function updateExpression(clauses: Readonly<Record<string, readonly string[]>>): string {
  const used = Object.entries(clauses).filter(([, actions]) => actions.length > 0);
  return used.map(([verb, actions]) => `${verb} ${actions.join(', ')}`).join(' ');
}
