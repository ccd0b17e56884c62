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

/**
 * True if all that keeps the replicas together is volumes that they share with a service that spreads, such as a proxy.
 * Replicas that have other volumes or call a server stay with those.
 */
function isHeldOnlyByVolumesApart(service: Service, services: readonly Service[]): boolean {
  const { colocation, callsGroup, replicas } = service;
  if (!colocation || colocation.spreads || callsGroup) return false;
  const apart = services.filter((one) => one.colocation?.spreads && one.replicas > 1 && one.replicas <= replicas);
  const names = volumesOf(service);
  return names.length > 0 && apart.some((one) => names.every((name) => volumesOf(one).includes(name)));
}

/**
 * True if the service, or another in its group, has used the service's volume on more than one node. Services that need
 * several nodes anyway, such as proxies, do not count, because their further copies may be empty.
 */
function isSplit(service: Service, services: readonly Service[], { live, volumes }: Mounts<Service>): boolean {
  // The release may rename a service or a volume, so the running services count too, and so do volumes that leave the file.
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

/** Marks a service as spreading, and updates its group, whose node then needs room for only its first replica. */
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
