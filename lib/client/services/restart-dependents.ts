import { isStoreError } from '../../errors.ts';
import type { PoolName } from '../../ids.ts';
import { isWell, type ServiceStatus } from '../../model/service-status.ts';
import type { ServiceRef } from '../../model/task.ts';
import { ofService } from '../changes/subjects.ts';
import { withChangeEvent } from '../changes/tell.ts';
import type { Connection } from '../connection.ts';
import { checkedPool, checkedService, checkedServiceRef } from '../names.ts';
import { passOver } from '../passed-over.ts';
import { reading } from '../stored/definitions.ts';
import type { Scheduled } from './apply.ts';
import { type Dependent, restartOrder } from './dependent-restarts.ts';
import { oweRestart, restartService } from './scale-and-rollback.ts';
import { serviceStatuses, waitForServices } from './status.ts';

/** Honours `restart: true` of `depends_on` when a service gets new tasks outside of an ordered release. */

export interface RestartDependentsOptions {
  /** Milliseconds for the whole call, after which it throws ServiceTimeoutError. Default: no limit. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (
    progress:
      | { readonly kind: 'status'; readonly status: ServiceStatus }
      | { readonly kind: 'restart'; readonly serviceId: string },
  ) => void;
}

export interface RestartedDependents {
  /** The service, and then each dependent that was restarted. */
  readonly services: readonly ServiceStatus[];
  /** Dependents whose own update has failed, or that depend on a service that is not running. */
  readonly notRestarted: readonly string[];
}

export async function restartDependents(
  client: Scheduled,
  { pool, serviceId }: ServiceRef,
  { timeoutMs = Number.POSITIVE_INFINITY, signal, onProgress }: RestartDependentsOptions = {},
): Promise<RestartedDependents> {
  const deadline = client.connection.elapsed() + timeoutMs;
  const follow = (name: string): Promise<ServiceStatus[]> =>
    waitForServices(client, pool, [checkedService(name)], {
      timeoutMs: Math.max(0, Math.round(deadline - client.connection.elapsed())),
      onProgress: (status) => onProgress?.({ kind: 'status', status }),
      ...(signal && { signal }),
    });
  const due = new Set(await markDependents(client.connection, pool, [serviceId]));
  const services = await follow(serviceId);
  for (const dependent of due) {
    const isHeld = [...due].some((first) => dependent.restartsAfter?.includes(first.serviceId));
    if (isHeld || !(await canRestart(client, pool, dependent))) continue;
    signal?.throwIfAborted();
    await restartDependent(client.connection, checkedServiceRef(pool, dependent.serviceId));
    due.delete(dependent);
    onProgress?.({ kind: 'restart', serviceId: dependent.serviceId });
    services.push(...(await follow(dependent.serviceId)));
  }
  return { services, notRestarted: [...due].map((one) => one.serviceId) };
}

/** Restarts a service, with an event that says why. Returns its new template. */
export function restartDependent(connection: Connection, ref: ServiceRef): Promise<string> {
  const { pool, serviceId } = ref;
  return withChangeEvent(
    connection,
    () => restartService(connection, ref),
    () => ofService(pool, serviceId, 'restart', `restarted ${serviceId} after a service that it depends on`),
  );
}

/** Returns the services to restart after `moved`, in order. The next `apply` restarts those that nobody else has. */
export async function oweRestarts(
  { connection }: Pick<Scheduled, 'connection'>,
  pool: string,
  moved: readonly string[],
): Promise<Dependent[]> {
  if (moved.length === 0) return [];
  try {
    return await markDependents(connection, checkedPool(pool), moved);
  } catch (error) {
    if (!isStoreError(error)) throw error;
    passOver(connection, `services that depend on ${moved.join(', ')} may need a restart`)(error);
    return [];
  }
}

async function markDependents(connection: Connection, pool: PoolName, moved: readonly string[]): Promise<Dependent[]> {
  const defined = await reading(connection, (items) => items.readDefinitions(pool));
  const due = restartOrder(
    moved,
    defined.filter(({ removed }) => !removed),
  );
  for (const { serviceId } of due) await oweRestart(connection, checkedServiceRef(pool, serviceId));
  return due;
}

/** nginx does not start while one of its names has no address, and a restart would hide that its own update has failed. */
async function canRestart(
  client: Scheduled,
  pool: PoolName,
  { serviceId, restartsAfter = [] }: Dependent,
): Promise<boolean> {
  const statuses = new Map<string, ServiceStatus>(
    (await serviceStatuses(client, pool, [serviceId, ...restartsAfter])).map((one) => [one.serviceId, one]),
  );
  const own = statuses.get(serviceId);
  if (!own || own.condition === 'paused' || own.condition === 'rolled-back') return false;
  return restartsAfter.every((name) => {
    const server = statuses.get(name);
    return (
      server && server.desired > 0 && (isWell(server) || (server.condition === 'rolled-back' && server.running > 0))
    );
  });
}
