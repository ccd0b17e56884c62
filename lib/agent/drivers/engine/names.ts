import { sha256 } from '../../../hash.ts';
import type { ServiceName } from '../../../model/service-names.ts';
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
  readonly isInDns: boolean;
}

/** `remote` has the addresses of other nodes. A name leads there only if no task of the stack serves it on this node. */
export function hostLinesOf(self: Peer, peers: readonly Peer[], remote: readonly ServiceName[] = []): string[] {
  const holders = new Map<string, Map<Peer, readonly string[]>>();
  for (const peer of peers) {
    for (const { name, aliases, addresses } of peer.networks) {
      if (addresses.length === 0 || !self.networks.some((own) => own.name === name)) continue;
      for (const alias of aliases) {
        const ofAlias = holders.get(alias) ?? new Map<Peer, readonly string[]>();
        if (!ofAlias.has(peer)) holders.set(alias, ofAlias.set(peer, addresses));
      }
    }
  }
  const elsewhere = addressesElsewhere(self, remote);
  const named = [...new Set([...holders.keys(), ...elsewhere.keys()])].map((alias) => {
    const all = holders.get(alias) ?? new Map<Peer, readonly string[]>();
    const isHere = all.has(self) || [...all.keys()].some(({ isServing, stack }) => isServing && stack === self.stack);
    const nodes = isHere ? undefined : elsewhere.get(alias);
    if (nodes) return [alias, inOwnOrder(self, [...nodes])] as const;
    const addresses = answering(self, alias, [...all.keys()]).flatMap((peer) => all.get(peer) ?? []);
    return [alias, addresses] as const;
  });
  return [[self.hostname, self.networks.flatMap(({ addresses }) => addresses)] as const, ...named]
    .filter(([name]) => /^[\w.-]+$/.test(name))
    .flatMap(([name, addresses]) => addresses.map((address) => `${address}\t${name}`));
}

/** The tasks that the hosts file of `self` lists for a name. None leaves the name to DNS. */
function answering(self: Peer, alias: string, holders: readonly Peer[]): Peer[] {
  const serving = holders.filter(({ isServing }) => isServing);
  // A health check may call its own service by name.
  if (serving.length === 0) return holders.filter((peer) => peer === self);
  // Docker's DNS also answers to the hostname of a container, whatever its aliases are.
  const isDnsRight = ({ isServing, isInDns, hostname }: Peer): boolean =>
    isServing ? isInDns : !isInDns && hostname.toLowerCase() !== alias.toLowerCase();
  if (holders.every(isDnsRight)) return [];
  return inOwnOrder(self, serving);
}

/** The addresses by name, of the services that share a stack and a network with `self`. */
function addressesElsewhere(self: Peer, remote: readonly ServiceName[]): Map<string, Set<string>> {
  const byAlias = new Map<string, Set<string>>();
  for (const { stack, networks, addresses } of remote) {
    if (stack !== self.stack || addresses.length === 0) continue;
    const shared = networks.filter(({ name }) => self.networks.some((own) => own.name === name));
    for (const alias of shared.flatMap(aliasesOn)) {
      if (alias !== self.hostname) byAlias.set(alias, new Set([...(byAlias.get(alias) ?? []), ...addresses]));
    }
  }
  return byAlias;
}

/** Most programs take the first address, so each container gets an order of its own. */
function inOwnOrder<T>(self: Peer, all: readonly T[]): T[] {
  const first = sha256(self.name).readUInt32BE() % all.length;
  return [...all.slice(first), ...all.slice(0, first)];
}
