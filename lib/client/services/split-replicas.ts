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
  return held.filter((one) => isSplit(one, services, mounts)).reduce(withSpreading, services);
}

/** False if a service has other data, or if its group has a member that it may call, because its replicas stay with those. */
function isHeldOnlyByVolumesApart(service: Service, services: readonly Service[]): boolean {
  if (service.replicas < 2 || !service.colocation || service.colocation.spreads) return false;
  const group = groupOf(service, services);
  const apart = group.filter(({ replicas, colocation }) => replicas > 1 && colocation?.spreads).flatMap(volumesOf);
  const isApart = (name: string): boolean => apart.includes(name);
  return volumesOf(service).every(isApart) && group.every((member) => volumesOf(member).some(isApart));
}

/** A release may rename the volume or the service. The copies of the file's other services may be empty ones of a proxy. */
function isSplit(service: Service, services: readonly Service[], { live, volumes }: Mounts<Service>): boolean {
  const names = [service, ...live.filter(({ serviceId }) => serviceId === service.serviceId)].flatMap(volumesOf);
  const others = new Set(services.filter((one) => one !== service).map(({ serviceId }) => serviceId));
  return volumes.some(
    (volume) =>
      names.includes(volume.name) &&
      nodesWithCopy({ ...volume, uses: volume.uses.filter(({ serviceId }) => !others.has(serviceId)) }).length > 1,
  );
}

function groupOf({ serviceId }: Service, services: readonly Service[]): Service[] {
  return services.filter(({ colocation }) => colocation?.services.includes(serviceId));
}

/** The whole group changes, because it then needs room for only one of those replicas. */
function withSpreading(services: Service[], service: Service): Service[] {
  const marked = services.map((one) =>
    one.serviceId === service.serviceId && one.colocation
      ? { ...one, colocation: { ...one.colocation, spreads: true } }
      : one,
  );
  const colocations = remainingColocations(groupOf(service, marked));
  return marked.map((one) => {
    const colocation = colocations.get(one);
    return colocation ? { ...one, colocation } : one;
  });
}
