import { checkedServices } from '../../lib/client/services/spec.ts';
import { readCompose } from '../../lib/compose/read.ts';
import type { Bed } from './bed.ts';
import type { Setup } from './world.ts';

/** Compose files for the scheduler's bed. */

type Services = Readonly<Record<string, { readonly volumes?: readonly string[]; readonly [key: string]: unknown }>>;

export const CAPACITY = { cpu: 4_000, memory: 4_096 };

export function nodesOf4GiB(count: number): Setup {
  return {
    nodes: Object.fromEntries(Array.from({ length: count }, (_, at) => [`n${at + 1}`, { capacity: CAPACITY }])),
  };
}

/** A service of a file, which reserves `mib` of memory. */
export function service(image: string, mib = 0, more: Services[string] = {}): Services[string] {
  return { image, restart: 'always', ...(mib > 0 && { mem_reservation: `${mib}m` }), ...more };
}

/** Defines the services of a stack, or `only` some of them, as a stage of `apply` does. Their volumes need no declaration. */
export function defineStack(
  bed: Bed,
  name: string,
  services: Services,
  { top = {}, only = Object.keys(services) } = {},
) {
  const mounts = Object.values(services).flatMap(({ volumes = [] }) => volumes);
  const volumes = Object.fromEntries(mounts.map((mount) => [mount.split(':')[0], {}]));
  const bytes = Buffer.from(JSON.stringify({ name, services, volumes, ...top }));
  const file = readCompose(bytes, { name: 'compose.yaml', directory: '/nonexistent', env: {} });
  for (const { template, ...policy } of checkedServices(file.services)) {
    if (only.some((one) => policy.serviceId === `${name}_${one}`))
      bed.define(policy.serviceId, { colocation: undefined, ...policy, ...template });
  }
}

/** The nodes with live tasks of these services, without repeats. */
export function nodesOf(bed: Bed, ...services: string[]): string[] {
  return [...new Set(services.flatMap((name) => bed.where(name)))].sort();
}

export function conditionsOf(bed: Bed): string[] {
  return [...new Set([...bed.definitions.keys()].map((name) => bed.status(name).condition))];
}
