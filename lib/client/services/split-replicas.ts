import type { PoolName } from '../../ids.ts';
import { nodesWithCopy } from '../../model/volume-copies.ts';
import type { Connection } from '../connection.ts';
import { type Mounts, readMounts } from '../volumes/mounts.ts';
import { asksForSeveralNodes, remainingColocations, volumesOf } from './colocation.ts';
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

/** False if a service has other data or calls a server, because its replicas stay with those. */
function isHeldOnlyByVolumesApart(service: Service, services: readonly Service[]): boolean {
  const { colocation, callsGroup, replicas } = service;
  if (!colocation || colocation.spreads || callsGroup) return false;
  const apart = services.filter((one) => one.colocation?.spreads && one.replicas > 1 && one.replicas <= replicas);
  const names = volumesOf(service);
  return names.length > 0 && apart.some((one) => names.every((name) => volumesOf(one).includes(name)));
}

/** True if a member of its group has several copies of its volume. Those of a proxy may be empty, and do not count. */
function isSplit(service: Service, services: readonly Service[], { live, volumes }: Mounts<Service>): boolean {
  // The release may give a member or a volume a new name, so the group as it runs counts too.
  const members = [...services, ...live].filter(
    (one) =>
      !asksForSeveralNodes(one) && service.colocation?.services.some((id) => one.colocation?.services.includes(id)),
  );
  const inFile = services.flatMap(volumesOf);
  const isCandidate = (name: string): boolean => volumesOf(service).includes(name) || !inFile.includes(name);
  return members.some((member) =>
    volumes
      .filter(({ name }) => isCandidate(name) && volumesOf(member).includes(name))
      .map((volume) => ({ ...volume, uses: volume.uses.filter(({ serviceId }) => serviceId === member.serviceId) }))
      .some((volume) => nodesWithCopy(volume).length > 1),
  );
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
