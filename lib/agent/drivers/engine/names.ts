import { sha256 } from '../../../hash.ts';
import { ALL_TASKS, type ServiceName, withSwarmNames } from '../../../model/service-names.ts';
import { aliasesOn } from '../container-words.ts';

/**
 * Decides to which addresses service names resolve in each container. Docker's DNS cannot add or remove an alias of a
 * running container, so each container has a hosts file that overrides the names that DNS would get wrong.
 */

/** A container task on this node, with what name resolution needs to know about it. */
export interface Peer {
  readonly name: string;
  readonly stack?: string | undefined;
  readonly hostname: string;
  /** `addresses` is empty unless the container runs. */
  readonly networks: readonly { name: string; aliases: readonly string[]; addresses: readonly string[] }[];
  /**
   * True if the task should get requests: from its first successful health check, or its start if it need not wait for one,
   * until it is told to stop.
   */
  readonly isServing: boolean;
  /**
   * True if the task was told to stop, but has not had its stop signal yet. Its service's name resolves to it only if there
   * is no other task.
   */
  readonly isLeaving?: boolean;
  readonly isInDns: boolean;
  /** Aliases that are missing from Docker's DNS, because an older agent created the container without them. */
  readonly aliasesMissingFromDns?: readonly string[];
  /**
   * The ports that the task listens on, such as `80/tcp`. If none are known, local clients of its service are not sent to
   * other nodes.
   */
  readonly ports?: readonly string[] | undefined;
}

export interface NodeNetworking {
  /** The address of this node. */
  readonly address?: string | undefined;
  /** True if other agents use the same Docker daemon, whose DNS then also resolves to their tasks. */
  readonly sharesDns?: boolean;
}

/** An address to which connections fail at once. A loopback address or 0.0.0.0 would reach the client itself. */
const UNREACHABLE_ADDRESS = '255.255.255.255';

/**
 * Returns the lines of the hosts file of the container `self`. `remote` lists the pool's services. A name that the
 * container's own stack uses never resolves to another stack. Most programs use the first address, so the order varies by
 * container and by `turn`.
 */
export function hostLinesOf(
  self: Peer,
  peers: readonly Peer[],
  remote: readonly ServiceName[] = [],
  { turn = 0, ...place }: NodeNetworking & { readonly turn?: number } = {},
): string[] {
  const first = sha256(self.name).readUInt32BE() + turn;
  const [holders, elsewhere] = [peersByName(self, peers), servicesElsewhere(self, remote)];
  const neighbours = peers.filter(({ networks }) => networks.some(({ name }) => isOnNetwork(self, name)));
  const named = [...new Set([...holders.keys(), ...elsewhere.keys()])].map((alias) => {
    const addressesOf = (peer: Peer): readonly string[] => holders.get(alias)?.get(peer) ?? [];
    const [localPeers, remoteServices] = [[...(holders.get(alias)?.keys() ?? [])], elsewhere.get(alias) ?? []];
    const isOwnName = [...localPeers, ...remoteServices].some(({ stack }) => stack === self.stack);
    const isInScope = ({ stack }: Pick<Peer, 'stack'>): boolean => !isOwnName || stack === self.stack;
    const localCandidates = localPeers.filter((peer) => isInScope(peer) && addressesOf(peer).length > 0);
    const serving = localCandidates.filter(({ isServing }) => isServing);
    const listsAllTasks = alias.startsWith(ALL_TASKS);
    const remoteCandidates = remoteServices.filter(
      (service) =>
        isInScope(service) &&
        (listsAllTasks || (!localCandidates.includes(self) && publishesAllPortsOf(service, serving))),
    );
    const all = [...new Set(remoteCandidates.flatMap(({ addresses }) => addresses))];
    // Drop this node from the scheduler's list, because the agent has newer information about its own tasks.
    const nodes = all.filter((address) => address !== place.address);
    if (nodes.length > 0) {
      const local = serving.flatMap(addressesOf);
      const order = rotate([...local, ...nodes], first);
      if (listsAllTasks || local.length === 0 || local.includes(order[0] as string)) return [alias, order] as const;
      // glibc moves an address of the client's own subnet to the front, so the local task is listed by its node's address.
      return [
        alias,
        [...order.filter((address) => nodes.includes(address)), ...all.filter((address) => address === place.address)],
      ] as const;
    }
    const isUsedByOtherStack = neighbours.some(
      (peer) => !isInScope(peer) && (hasHostname(peer, alias) || (peer.isInDns && localPeers.includes(peer))),
    );
    if (isUsedByOtherStack && localCandidates.length === 0 && !place.sharesDns && !hasHostname(self, alias))
      return [alias, [UNREACHABLE_ADDRESS]] as const;
    return [
      alias,
      rotate(localTasksToList(self, alias, localCandidates, isUsedByOtherStack), first).flatMap(addressesOf),
    ] as const;
  });
  return [[self.hostname, self.networks.flatMap(({ addresses }) => addresses)] as const, ...named]
    .filter(([name]) => /^[\w.-]+$/.test(name))
    .flatMap(([name, addresses]) => addresses.map((address) => `${address}\t${name}`));
}

/** True if `service` publishes every port that the `local` tasks listen on, so that other nodes can serve the same requests. */
function publishesAllPortsOf(service: ServiceName, local: readonly Peer[]): boolean {
  return local.every(({ ports = [] }) => ports.length > 0 && ports.every((port) => service.ports?.includes(port)));
}

function isOnNetwork({ networks }: Peer, network: string): boolean {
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
    for (const { aliases, addresses } of peer.networks.filter(({ name }) => isOnNetwork(self, name))) {
      for (const alias of aliases) {
        const holders = byAlias.get(alias) ?? new Map<Peer, readonly string[]>();
        if (!holders.get(peer)?.length) byAlias.set(alias, holders.set(peer, addresses));
      }
    }
  }
  return byAlias;
}

/**
 * Returns the local tasks that the hosts file of `self` lists for a name. An empty result leaves the name to Docker's DNS.
 * `isUsedByOtherStack` is true if DNS would also resolve it to another stack.
 */
function localTasksToList(
  self: Peer,
  alias: string,
  holders: readonly Peer[],
  isUsedByOtherStack: boolean,
): readonly Peer[] {
  const serving = holders.filter(({ isServing }) => isServing);
  if (isUsedByOtherStack) {
    if (serving.length > 0) return serving;
    // List tasks that are not ready, because that does less harm than letting DNS resolve to another stack's database.
    return holders.includes(self) ? [self] : holders;
  }
  // A health check may call its own service by name.
  if (serving.length === 0) return holders.filter((peer) => peer === self || (peer.isLeaving && !peer.isInDns));
  const isDnsRight = (peer: Peer): boolean =>
    peer.isServing
      ? peer.isInDns && !peer.aliasesMissingFromDns?.includes(alias)
      : !peer.isInDns && !hasHostname(peer, alias);
  return holders.every(isDnsRight) ? [] : serving;
}

/** The services that share a network with `self`, by each of their names. */
function servicesElsewhere(self: Peer, remote: readonly ServiceName[]): Map<string, ServiceName[]> {
  const byAlias = new Map<string, ServiceName[]>();
  for (const service of remote) {
    const networks = withSwarmNames(service.serviceId, service.networks);
    const shared = networks.filter(({ name }) => isOnNetwork(self, name));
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
