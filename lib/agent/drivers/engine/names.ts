import { sha256 } from '../../../hash.ts';
import { ALL_TASKS, type ServiceName, withSwarmNames } from '../../../model/service-names.ts';
import { aliasesOn } from '../container-words.ts';

/**
 * Decides what the services' names mean in each container. Docker's DNS cannot add or withdraw the name of a running
 * container, so each container has a hosts file, which wins over DNS, with the names that DNS would get wrong.
 */

/** A task whose container exists. */
export interface Peer {
  readonly name: string;
  readonly stack?: string | undefined;
  readonly hostname: string;
  /** `addresses` is empty unless the container runs. */
  readonly networks: readonly { name: string; aliases: readonly string[]; addresses: readonly string[] }[];
  /** True from its first good health check, or its start if the service asks for that, until it is told to stop. */
  readonly isServing: boolean;
  /** True if it has served and was told to stop, until its stop signal. Its name leads to it only for lack of another task. */
  readonly isLeaving?: boolean;
  readonly isInDns: boolean;
  /** Aliases that DNS lacks all the same, because an earlier agent has created the container. */
  readonly laterAliases?: readonly string[];
  /** The ports on which it listens, such as `80/tcp`. Without any, the clients on its node call no other node. */
  readonly ports?: readonly string[] | undefined;
}

export interface Place {
  /** The address of this node. */
  readonly address?: string | undefined;
  /** True if other nodes use the same Docker, whose DNS then knows tasks that are no peers. */
  readonly sharesDns?: boolean;
}

/** A connection to it fails at once. One to a loopback address or to 0.0.0.0 would reach the client itself. */
const NOWHERE = '255.255.255.255';

/**
 * `remote` has the services of the pool. A name of the container's own stack never leads to another stack. Most programs
 * take the first address, so each container and each `turn` begins with another.
 */
export function hostLinesOf(
  self: Peer,
  peers: readonly Peer[],
  remote: readonly ServiceName[] = [],
  { turn = 0, ...place }: Place & { readonly turn?: number } = {},
): string[] {
  const first = sha256(self.name).readUInt32BE() + turn;
  const [holders, elsewhere] = [peersByName(self, peers), servicesElsewhere(self, remote)];
  const neighbours = peers.filter(({ networks }) => networks.some(({ name }) => isOn(self, name)));
  const named = [...new Set([...holders.keys(), ...elsewhere.keys()])].map((alias) => {
    const addressesOf = (peer: Peer): readonly string[] => holders.get(alias)?.get(peer) ?? [];
    const [near, far] = [[...(holders.get(alias)?.keys() ?? [])], elsewhere.get(alias) ?? []];
    const isOwnName = [...near, ...far].some(({ stack }) => stack === self.stack);
    const counts = ({ stack }: Pick<Peer, 'stack'>): boolean => !isOwnName || stack === self.stack;
    const here = near.filter((peer) => counts(peer) && addressesOf(peer).length > 0);
    const serving = here.filter(({ isServing }) => isServing);
    const isList = alias.startsWith(ALL_TASKS);
    const there = far.filter((one) => counts(one) && (isList || (!here.includes(self) && canStandIn(one, serving))));
    const all = [...new Set(there.flatMap(({ addresses }) => addresses))];
    // The agent knows sooner than the scheduler what serves on its own node.
    const nodes = all.filter((address) => address !== place.address);
    if (nodes.length > 0) {
      const local = serving.flatMap(addressesOf);
      const order = rotate([...local, ...nodes], first);
      if (isList || local.length === 0 || local.includes(order[0] as string)) return [alias, order] as const;
      // glibc moves an address of the client's own subnet to the front, so the local task is listed by its node's address.
      return [
        alias,
        [...order.filter((one) => nodes.includes(one)), ...all.filter((one) => one === place.address)],
      ] as const;
    }
    const isContested = neighbours.some(
      (peer) => !counts(peer) && (hasHostname(peer, alias) || (peer.isInDns && near.includes(peer))),
    );
    if (isContested && here.length === 0 && !place.sharesDns && !hasHostname(self, alias))
      return [alias, [NOWHERE]] as const;
    return [alias, rotate(answering(self, alias, here, isContested), first).flatMap(addressesOf)] as const;
  });
  return [[self.hostname, self.networks.flatMap(({ addresses }) => addresses)] as const, ...named]
    .filter(([name]) => /^[\w.-]+$/.test(name))
    .flatMap(([name, addresses]) => addresses.map((address) => `${address}\t${name}`));
}

/** True if every call that one of the `local` tasks accepts is also accepted at the addresses of `service`. */
function canStandIn(service: ServiceName, local: readonly Peer[]): boolean {
  return local.every(({ ports = [] }) => ports.length > 0 && ports.every((port) => service.ports?.includes(port)));
}

function isOn({ networks }: Peer, network: string): boolean {
  return networks.some(({ name }) => name === network);
}

/** Docker's DNS also answers to the hostname of a container, whatever its aliases are. */
function hasHostname({ hostname }: Peer, name: string): boolean {
  return hostname.toLowerCase() === name.toLowerCase();
}

/** The tasks that share a network with `self`, with their addresses on it, by each of their names. */
function peersByName(self: Peer, peers: readonly Peer[]): Map<string, Map<Peer, readonly string[]>> {
  const byAlias = new Map<string, Map<Peer, readonly string[]>>();
  for (const peer of peers) {
    for (const { aliases, addresses } of peer.networks.filter(({ name }) => isOn(self, name))) {
      for (const alias of aliases) {
        const holders = byAlias.get(alias) ?? new Map<Peer, readonly string[]>();
        if (!holders.get(peer)?.length) byAlias.set(alias, holders.set(peer, addresses));
      }
    }
  }
  return byAlias;
}

/** The tasks that the hosts file of `self` lists for a name. None leaves the name to DNS. It `isContested` if DNS has it for another stack. */
function answering(self: Peer, alias: string, holders: readonly Peer[], isContested: boolean): readonly Peer[] {
  const serving = holders.filter(({ isServing }) => isServing);
  if (isContested) {
    if (serving.length > 0) return serving;
    // A task that is not ready does less harm than the database of another stack.
    return holders.includes(self) ? [self] : holders;
  }
  // A health check may call its own service by name.
  if (serving.length === 0) return holders.filter((peer) => peer === self || (peer.isLeaving && !peer.isInDns));
  const isDnsRight = (peer: Peer): boolean =>
    peer.isServing ? peer.isInDns && !peer.laterAliases?.includes(alias) : !peer.isInDns && !hasHostname(peer, alias);
  return holders.every(isDnsRight) ? [] : serving;
}

/** The services that share a network with `self`, by each of their names. */
function servicesElsewhere(self: Peer, remote: readonly ServiceName[]): Map<string, ServiceName[]> {
  const byAlias = new Map<string, ServiceName[]>();
  for (const service of remote) {
    const networks = withSwarmNames(service.serviceId, service.networks);
    const shared = networks.filter(({ name }) => isOn(self, name));
    for (const alias of shared.flatMap(aliasesOn)) {
      if (alias !== self.hostname) byAlias.set(alias, [...(byAlias.get(alias) ?? []), service]);
    }
  }
  return byAlias;
}

function rotate<T>(all: readonly T[], steps: number): T[] {
  const first = steps % all.length;
  return [...all.slice(first), ...all.slice(0, first)];
}
