import * as z from 'zod/mini';
import { serviceId } from '../ids.ts';
import { addressText, readAddress } from './address.ts';
import type { Template } from './template.ts';

/**
 * A service's DNS name resolves to other nodes only if it publishes a port whose host and container numbers are equal.
 * A client can then use the same port with a node's address as with a container's.
 */

/** The maximum number of addresses for one service name. It bounds the item's size and the slots read to build it. */
export const MAX_ADDRESSES_PER_NAME = 16;

/** The service discovery record that agents read for one service. */
export const serviceNameSchema = z.object({
  serviceId,
  stack: z.string(),
  networks: z.array(z.object({ name: z.string(), aliases: z.array(z.string()) })),
  /** The addresses of the nodes on which the service has a serving task, sorted. */
  addresses: z.array(addressText),
  /**
   * Only if `addresses` is empty: the addresses of stopped tasks that serve while their replacements' images are
   * pulled.
   */
  leaving: z.optional(z.array(addressText)),
  /** The ports, such as `80/tcp`, that lead to the service at each of these addresses. */
  ports: z.optional(z.array(z.string())),
  /**
   * True if other nodes cannot reach the service by name. It is listed so that its names never resolve to another
   * stack.
   */
  isLocal: z.optional(z.boolean()),
});
export type ServiceName = z.output<typeof serviceNameSchema>;

/**
 * The stack of a container from a Compose file, whose id is `STACK_NAME` and whose first alias is `NAME`. Agents cannot
 * read definitions, so they and the scheduler both go by this. Undefined for other services.
 */
export function stackOfService(id: string, { networks }: Pick<Template, 'networks'>): string | undefined {
  const name = networks[0]?.aliases[0];
  return name !== undefined && id.endsWith(`_${name}`) ? id.slice(0, -name.length - 1) || undefined : undefined;
}

/** The prefix of a DNS name that resolves to all tasks of a service, and not only to the nearest. */
export const ALL_TASKS = 'tasks.';

/**
 * Adds Swarm's extra DNS aliases, such as `tasks.NAME`. They are not stored, as that would change the template's hash.
 */
export function withSwarmNames(id: string, networks: Template['networks']): Template['networks'] {
  if (stackOfService(id, { networks }) === undefined) return networks;
  const further = [id, `${ALL_TASKS}${networks[0]?.aliases[0]}`, `${ALL_TASKS}${id}`];
  return networks.map(({ name, aliases }) => ({ name, aliases: [...new Set([...aliases, ...further])] }));
}

export function isLoopback(address: string): boolean {
  return /^(127\.|::1$)/.test(readAddress(address) ?? '');
}

/** True if other nodes can reach the port under the number that it has in the container. */
export function isPublishedOnSamePort({ published, target, hostIp = '' }: Template['ports'][number]): boolean {
  return published === target && !isLoopback(hostIp);
}

export function portName({ target, protocol }: Pick<Template['ports'][number], 'target' | 'protocol'>): string {
  return `${target}/${protocol}`;
}
