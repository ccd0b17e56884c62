import * as z from 'zod/mini';
import { restoreUnknownAttributes, withUnknownAttributes } from '../model/additions.ts';
import { historyLimit, type Service, serviceSpecSchema } from '../model/service.ts';
import { type ServiceKey, serviceKeyOf } from '../model/task.ts';
import { clip } from '../schema.ts';
import type { Malformed, RetentionSettings } from '../task-reaper/reap-slots.ts';
import type { EpochMs } from '../time.ts';
import type { Item } from './dynamo.ts';
import { CLUSTER_KEY } from './keys.ts';
import { parseStored, storedMs, storedSeconds } from './stored.ts';

/** Converts services, and the deployment-wide history limit, to and from DynamoDB items. */

const serviceSchema = z.object({
  ...serviceSpecSchema.shape,
  removedAt: z.optional(storedMs),
  removalId: z.optional(z.string()),
  clearedAt: z.optional(storedMs),
  expiresAt: z.optional(storedSeconds),
});
const clusterSchema = z.object({ historyLimit: z.optional(historyLimit) });

/** The history limit to use if the stored default is malformed. Keeping too much is safer than losing history. */
const KEEP_ALL = -1;

/** The key attribute `serviceId` holds `pool#service`. */
export function serviceItem(service: Service): Item {
  return { ...restoreUnknownAttributes(service), serviceId: serviceKeyOf(service) };
}

/** The service in `item`, or the problem with it. */
export function readServiceItem(item: Item): Service | Malformed {
  const key = String(item.serviceId);
  const [pool, serviceId] = key.split('#');
  return read(
    serviceSchema,
    { ...item, pool, serviceId },
    `service ${key}`,
    `its slots keep their whole history; set it again: berth service set ${serviceId} --pool ${pool}`,
  );
}

/**
 * How many old tasks a slot keeps if its service sets no limit; undefined means the default. A malformed record keeps
 * all.
 */
export function clusterLimitFromItem(item: Item): number | undefined {
  const found = readClusterItem(item);
  return 'problem' in found ? KEEP_ALL : found.historyLimit;
}

/** The cluster's settings, or the problem with them. */
export function readClusterItem(item: Item): z.output<typeof clusterSchema> | Malformed {
  const effect = 'slots keep their whole history where no service says otherwise; set it again: berth service default';
  return read(clusterSchema, item, 'settings of the cluster', effect);
}

/**
 * The services and the cluster's settings that items of the Services table show. A malformed record is reported and its
 * service keeps its whole history; other slots are still reaped.
 */
export function retentionSettingsOf(items: readonly Item[]): RetentionSettings {
  const services = new Map<ServiceKey, Service | 'removed' | 'malformed'>();
  const cleared = new Map<ServiceKey, EpochMs>();
  const malformed: Malformed[] = [];
  let clusterLimit: number | undefined;
  for (const item of items) {
    if (item.serviceId === CLUSTER_KEY) {
      const found = readClusterItem(item);
      if ('problem' in found) malformed.push(found);
      clusterLimit = clusterLimitFromItem(item);
    } else {
      const found = readServiceItem(item);
      if ('problem' in found) {
        malformed.push(found);
        services.set(item.serviceId, 'malformed');
        continue;
      }
      services.set(item.serviceId, found.removedAt === undefined ? found : 'removed');
      if (found.clearedAt !== undefined) cleared.set(item.serviceId, found.clearedAt);
    }
  }
  return { services, cleared, clusterLimit, malformed };
}

function read<S extends z.ZodMiniType<object>>(
  schema: S,
  item: Item,
  what: string,
  effect: string,
): z.output<S> | Malformed {
  const outcome = parseStored(schema, item);
  if (outcome.success) return withUnknownAttributes(outcome.data, item, (name) => name === 'serviceId');
  const key = clip(what, 300);
  return { key, problem: clip(`the record is invalid, so ${effect}. ${z.prettifyError(outcome.error)}`, 400) };
}
