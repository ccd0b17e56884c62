import type { PoolName } from '../../ids.ts';
import { nodesWithCopy } from '../../model/volume-copies.ts';
import type { Connection } from '../connection.ts';
import { type Mounts, readMounts } from '../volumes/mounts.ts';
import { remainingColocations, volumesOf } from './colocation.ts';
import type { ScheduledService as Service } from './spec.ts';

/**
 * A release does not gather replicas whose volume is already split, while others that must spread share it. That could not
 * make the data whole, and it would leave proxies without a backend.
 */
export async function withSpreadKept(connection: Connection, pool: PoolName, services: Service[]): Promise<Service[]> {
  const held = services.filter((one) => isHeldOnlyByVolumesApart(one, services));
  const mounts = await readMounts(connection, pool, held);
  const others = services.filter((one) => !held.includes(one));
  return held.filter((one) => isSplit(one, others, mounts)).reduce(withSpreading, services);
}

/** False if a service has other data or calls a server, because its replicas stay with those. */
function isHeldOnlyByVolumesApart(service: Service, services: readonly Service[]): boolean {
  const { colocation, callsGroup, replicas } = service;
  if (!colocation || colocation.spreads || callsGroup) return false;
  const apart = services.filter((one) => one.colocation?.spreads && one.replicas > 1 && one.replicas <= replicas);
  const names = volumesOf(service);
  return names.length > 0 && apart.some((one) => names.every((name) => volumesOf(one).includes(name)));
}

/** A release may rename a volume. A new or renamed service goes by all copies but those of `others`, such as the proxies. */
function isSplit(service: Service, others: readonly Service[], { live, volumes }: Mounts<Service>): boolean {
  const before = live.filter(({ serviceId }) => serviceId === service.serviceId);
  const names = [service, ...before].flatMap(volumesOf);
  return volumes.some((volume) => {
    const own = volume.uses.filter(({ serviceId }) => serviceId === service.serviceId);
    const rest = volume.uses.filter((use) => !others.some(({ serviceId }) => serviceId === use.serviceId));
    return names.includes(volume.name) && nodesWithCopy({ ...volume, uses: own.length > 0 ? own : rest }).length > 1;
  });
}

/** The whole group changes, because it then needs room for only one of those replicas. */
function withSpreading(services: Service[], { serviceId }: Service): Service[] {
  const marked = services.map((one) =>
    one.serviceId === serviceId && one.colocation ? { ...one, colocation: { ...one.colocation, spreads: true } } : one,
  );
  const colocations = remainingColocations(marked.filter((one) => one.colocation?.services.includes(serviceId)));
  return marked.map((one) => {
    const colocation = colocations.get(one);
    return colocation ? { ...one, colocation } : one;
  });
}
