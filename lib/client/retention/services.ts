import { GetCommand, PutCommand, TransactWriteCommand } from '@aws-sdk/lib-dynamodb';
import { ulid } from 'ulid';
import { RetryError } from '../../errors.ts';
import { restoreUnknownAttributes, unknownAttributesOf } from '../../model/additions.ts';
import { isExerciseService } from '../../model/exercise-pool.ts';
import {
  effectiveLimit,
  historyLimit,
  isJob,
  type Service,
  type ServiceSpec,
  type ServiceSpecInput,
  serviceSpecSchema,
} from '../../model/service.ts';
import { type ServiceRef, serviceKeyOf } from '../../model/task.ts';
import { parsedWithNulls } from '../../nulls.ts';
import { parsed } from '../../schema.ts';
import { SWEEPER } from '../../settings/settings.ts';
import type { Item } from '../../store/dynamo.ts';
import { CLUSTER_KEY } from '../../store/keys.ts';
import { restorePoolCommand } from '../../store/removed-pool.ts';
import { removedServicesWrite, resumedSweepId } from '../../store/service-removal.ts';
import { clusterLimitFromItem, readClusterItem, readServiceItem, serviceItem } from '../../store/services.ts';
import { sendPage } from '../../store/sweep-store.ts';
import type { Malformed } from '../../task-reaper/reap-slots.ts';
import { type SlotRange, type SweepPageInput, slotRanges } from '../../task-reaper/sweep.ts';
import { expiryAfter } from '../../time.ts';
import type { Connection } from '../connection.ts';
import { markRemoved } from '../stored/definitions.ts';
import { getPool, poolShards, readPool } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';
import { scanned } from '../stored/table-reads.ts';
import { systemTime } from '../system-time.ts';
import { refuseIfScheduled } from './unread-definition.ts';

/** The outcome of setting a service or the cluster's limit. */
export interface LimitChange<T> {
  readonly set: T;
  /** The sweep that brings slots to a lower limit. Undefined if no slot can lose anything by the change. */
  readonly sweepId: string | undefined;
}

/**
 * The service as it is set. Undefined if it never was, or if its record cannot be read and must be set anew. A removed
 * service has `removedAt`.
 */
export async function readService(connection: Connection, ref: ServiceRef): Promise<Service | undefined> {
  const item = await readRecord(connection, serviceKeyOf(ref));
  return item && serviceIn(item);
}

/** Reads an item of the Services table: a service, the cluster's settings or the record of a sweep. */
export async function readRecord({ dynamo, servicesTable }: Connection, key: string): Promise<Item | undefined> {
  const command = new GetCommand({
    TableName: servicesTable(),
    Key: { serviceId: key },
    ConsistentRead: true,
  });
  const { Item } = await retrying(() => dynamo.send(command));
  return Item;
}

function serviceIn(item: Item): Service | undefined {
  const found = readServiceItem(item);
  return 'problem' in found ? undefined : found;
}

export interface ServicesOptions {
  /** Called for each malformed record, including that of the cluster's limit. Such records are left out. */
  readonly onMalformed?: (record: Malformed) => void;
}

/** Every service that is set, by name, including those that were removed recently. */
export async function readServices(
  connection: Connection,
  { onMalformed = () => undefined }: ServicesOptions = {},
): Promise<Service[]> {
  const services: Service[] = [];
  for await (const item of scanned(connection, { TableName: connection.servicesTable() })) {
    // The table also holds items that belong to the cluster, under keys with a `#`.
    const isService = !String(item.serviceId).startsWith('#');
    if (!isService && item.serviceId !== CLUSTER_KEY) continue;
    const found = isService ? readServiceItem(item) : readClusterItem(item);
    if ('problem' in found) onMalformed(found);
    else if (isService) services.push(found as Service);
  }
  // The doctor's exercise leaves nothing to be seen.
  const shown = services.filter((service) => service.removedAt === undefined || !isExerciseService(service));
  return shown.sort((a, b) => (serviceKeyOf(a) < serviceKeyOf(b) ? -1 : 1));
}

export interface SetServiceOptions {
  /** Milliseconds to wait for the end of a removal of the service. Default 300,000. */
  readonly waitMs?: number;
  /** Called once if the call begins to wait. */
  readonly onWait?: () => void;
}

const REMOVAL_WAIT_MS = 300_000;

/**
 * Sets a service, in place of its earlier settings. Slots that may now keep too much are swept. The same settings again
 * begin another sweep, so that a call that was interrupted can be repeated. There is no sweep only if all slots may
 * certainly keep as much as before.
 */
export async function setService(
  connection: Connection,
  input: ServiceSpecInput,
  options: SetServiceOptions = {},
): Promise<LimitChange<ServiceSpec>> {
  const spec = parsedWithNulls(serviceSpecSchema, input, 'the service');
  const clusterLimit = await readHistoryLimit(connection);
  const replaced = await replaceService(connection, spec, options);
  // A removal of the pool that ran between the read and the write has not seen this service.
  if (!(await retrying(() => getPool(connection, spec.pool)))) {
    await retrying(() => connection.dynamo.send(restorePoolCommand(connection.tables, spec.pool)));
  }
  const before = replaced && serviceIn(replaced);
  const sweeps = before === undefined || mayKeepLess(spec, before, clusterLimit);
  const sweepId = sweeps
    ? await startSweep(connection, { reason: 'limit', pool: spec.pool, serviceId: spec.serviceId })
    : undefined;
  return { set: spec, sweepId };
}

/**
 * Writes a service once no removal of it is under way, and returns the record that it replaced. The sweep of a removal goes
 * by that record: replacing it earlier would leave tasks running that were to be stopped.
 */
async function replaceService(
  connection: Connection,
  spec: ServiceSpec,
  { waitMs = REMOVAL_WAIT_MS, onWait = () => undefined }: SetServiceOptions,
): Promise<Item | undefined> {
  const deadline = connection.elapsed() + waitMs;
  let isResumed = false;
  for (let waits = 0; ; waits++) {
    const before = await readRecord(connection, serviceKeyOf(spec));
    const { removedServices = [] } = await readPool(connection, spec.pool);
    if (!removedServices.includes(spec.serviceId)) {
      const item = serviceItem({ ...unknownAttributesOf(before && serviceIn(before)), ...spec });
      const written = await putUnlessRemoved(connection, item, before?.removalId);
      if (written) return written.replaced;
    } else if (!isResumed) {
      isResumed = true;
      onWait();
      // Whoever began the removal may have been killed before it sent the sweep.
      const { pool, serviceId } = spec;
      await startSweep(connection, { reason: 'service-removed', pool, serviceId }, resumedSweepId(before, ulid()));
    }
    if (connection.elapsed() >= deadline) {
      throw new RetryError(
        `service ${spec.serviceId} of pool ${spec.pool} is still being removed after ${waitMs} ms, and was not set; try again when the sweep of its removal has finished`,
      );
    }
    await connection.sleep(Math.min(1_000, 50 * 2 ** waits));
  }
}

/** Undefined if the service was removed once more since its record had the removal `ended`, or none. */
function putUnlessRemoved(
  { dynamo, servicesTable }: Connection,
  item: Item,
  ended: string | undefined,
): Promise<{ readonly replaced: Item | undefined } | undefined> {
  const command = new PutCommand({
    TableName: servicesTable(),
    Item: item,
    ConditionExpression: 'attribute_not_exists(removalId) OR removalId = :ended',
    ExpressionAttributeValues: { ':ended': ended ?? '' },
    ReturnValues: 'ALL_OLD',
  });
  return retrying(async () => {
    try {
      return { replaced: (await dynamo.send(command)).Attributes };
    } catch (error) {
      if (error instanceof Error && error.name === 'ConditionalCheckFailedException') return undefined;
      throw error;
    }
  });
}

/** True if slots that keep to the limit of `before` may keep too much by `spec`. */
function mayKeepLess(spec: ServiceSpec, before: Service, clusterLimit: number | undefined): boolean {
  const keeps = effectiveLimit(spec, clusterLimit);
  if (spec.historyLimits || spec.ttlSecondsAfterFinished !== undefined) return true;
  if (keeps === Number.POSITIVE_INFINITY) return false;
  if (before.historyLimits || before.removedAt !== undefined || keeps <= effectiveLimit(before, clusterLimit))
    return true;
  // Complete tasks of the earlier iteration counted as progress, which no limit touches. Now they are history.
  return spec.mode !== before.mode || (isJob(spec.mode) && spec.jobIteration !== before.jobIteration);
}

/**
 * Removes a service. All its tasks are deleted, including history; those that an agent may still run are deleted once
 * it has reported their end. Returns the id of the sweep that does this. Removing a removed service begins another
 * sweep. The pool lists the service until that sweep has ended, and rejects placements for it.
 */
export async function removeService(connection: Connection, ref: ServiceRef): Promise<string> {
  const before = await readService(connection, ref);
  await poolShards(connection, ref.pool);
  await markRemoved(connection, ref, (denial) => refuseIfScheduled(connection, ref, denial));
  const now = systemTime(connection);
  const removalId = ulid();
  const service: Service = {
    // The service may never have been set. These values decide nothing: its tasks themselves say what can be deleted.
    ...(before ?? { ...ref, mode: 'replicated', restartMaxAttempts: 0, jobIteration: 0 }),
    removedAt: now,
    removalId,
    clearedAt: undefined,
    expiresAt: expiryAfter(now, SWEEPER.removedServiceSeconds),
  };
  const listed = await retrying(async () => {
    const pool = await readPool(connection, ref.pool);
    const names = [...new Set([...(pool.removedServices ?? []), ref.serviceId])];
    if (names.join(' ').length > SWEEPER.removedNamesBytes) return false;
    const TransactItems = [
      removedServicesWrite(connection.tables.pools, pool, names),
      { Put: { TableName: connection.servicesTable(), Item: serviceItem(service) } },
    ];
    await connection.dynamo.send(new TransactWriteCommand({ TransactItems }));
    return true;
  });
  if (!listed) {
    throw new RetryError(
      `pool ${ref.pool} is removing too many services at once, so ${ref.serviceId} was not removed; try again when their sweeps have finished`,
    );
  }
  return startSweep(connection, { reason: 'service-removed', ...ref }, removalId);
}

/** Deletes all tasks of these slots, including history. Returns the id of the sweep that does this. */
export async function scaleService(
  connection: Connection,
  ref: ServiceRef,
  input: readonly (readonly [number, number])[],
): Promise<string> {
  const slots = parsed(slotRanges, input, 'the slots that are scaled away') as SlotRange[];
  await poolShards(connection, ref.pool);
  return startSweep(connection, { reason: 'scaled-away', ...ref, slots });
}

/** How many old tasks a slot keeps if its service sets no limit. */
export async function readHistoryLimit(connection: Connection): Promise<number | undefined> {
  const item = await readRecord(connection, CLUSTER_KEY);
  return item && clusterLimitFromItem(item);
}

/** Sets the cluster's limit; null restores the default. All slots are swept, unless the new limit is higher. */
export async function setHistoryLimit(
  connection: Connection,
  input: number | null,
): Promise<LimitChange<number | undefined>> {
  const limit = input === null ? undefined : parsed(historyLimit, input, 'the history limit');
  const earlier = await readRecord(connection, CLUSTER_KEY);
  const additions = restoreUnknownAttributes(unknownAttributesOf(earlier && readClusterItem(earlier)));
  const replaced = await put(connection, { ...additions, serviceId: CLUSTER_KEY, historyLimit: limit });
  const before = replaced && clusterLimitFromItem(replaced);
  const kept = (of: number | undefined) => effectiveLimit({ historyLimit: of, restartMaxAttempts: 0 }, undefined);
  const more = kept(limit) > kept(before) || kept(limit) === Number.POSITIVE_INFINITY;
  return { set: limit, sweepId: more ? undefined : await startSweep(connection, { reason: 'limit' }) };
}

/**
 * Writes a record and returns the one that it replaced at that moment. An earlier read would not do: of two callers
 * that set a limit at once, both could believe that they had raised it.
 */
async function put({ dynamo, servicesTable }: Connection, item: Item): Promise<Item | undefined> {
  const command = new PutCommand({
    TableName: servicesTable(),
    Item: item,
    ReturnValues: 'ALL_OLD',
  });
  const { Attributes } = await retrying(() => dynamo.send(command));
  return Attributes;
}

/** Sends the first page of a sweep. Returns the sweep's id. */
export async function startSweep(
  { sqs, queueUrl }: Connection,
  what: Pick<SweepPageInput, 'reason' | 'pool' | 'serviceId' | 'slots'>,
  sweepId = ulid(),
): Promise<string> {
  const page: SweepPageInput = { apiVersion: 'berth/v1', kind: 'SweepPage', sweepId, ...what };
  await retrying(() => sendPage(sqs, queueUrl('sweep'), page));
  return sweepId;
}
