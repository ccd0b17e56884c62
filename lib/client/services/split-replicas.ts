import type { PoolName } from '../../ids.ts';
import { nodesWithCopy } from '../../model/volume-copies.ts';
import type { Connection } from '../connection.ts';
import { type Mounts, readMounts, sharableVolumesOf } from '../volumes/mounts.ts';
import { remainingColocations } from './colocation.ts';
import type { ScheduledService as Service } from './spec.ts';

/**
 * A release does not gather replicas that already spread over several copies of a volume, while others that must spread share
 * it. That could not make the data whole, and after the loss of a node it would leave a proxy without a backend.
 */
export async function withSpreadKept(connection: Connection, pool: PoolName, services: Service[]): Promise<Service[]> {
  const several = services.filter(({ replicas, colocation }) => replicas > 1 && colocation);
  const apart = new Set(several.filter(({ colocation }) => colocation?.spreads).flatMap(sharableVolumesOf));
  const gathering = several.filter(
    (one) => !one.colocation?.spreads && sharableVolumesOf(one).some((name) => apart.has(name)),
  );
  const mounts = await readMounts(connection, pool, gathering);
  return gathering.filter((one) => isSplit(one, mounts)).reduce(withSpreading, services);
}

/** Any of its volumes counts, because a release may give one a new name. */
function isSplit({ serviceId }: Service, { live, volumes }: Mounts<Service>): boolean {
  const isOwn = (one: { readonly serviceId: string }): boolean => one.serviceId === serviceId;
  if (!live.find(isOwn)?.colocation?.spreads) return false;
  return volumes.some((volume) => nodesWithCopy({ ...volume, uses: volume.uses.filter(isOwn) }).length > 1);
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
