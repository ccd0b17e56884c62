import type { NodeSpec } from './node.ts';

/** Who can set a node's labels and reserved ports. If two set the same label, the later one in this list wins. */
const OWNERS = ['agent', 'scaler', 'operator'] as const;
export type Owner = (typeof OWNERS)[number];

/** The labels and reserved ports of one owner, or of all together. */
export type Share = Pick<NodeSpec, 'labels' | 'reservedPorts' | 'addresses'>;
export type Shares = { readonly [owner in Owner]?: Share | undefined };

/** Records who set each of a node's labels and reserved ports. */
export interface Owners {
  /** The profile revision that this record describes. Older clients write a new revision without updating it. */
  readonly revision: number;
  /** The sole owner of all labels and ports, or the labels and ports of each owner. */
  readonly of: Owner | Shares;
}

export const NO_SHARE: Share = { labels: {}, reservedPorts: '', addresses: [] };

/** True for the labels by which the node scaler knows its nodes and their machines. */
export function isScalerLabel(name: string): boolean {
  return /^berth\/(registered-by|node-uid|instance|machine|drained-by-cordon)$/.test(name);
}

/**
 * Attributes all labels and ports to `owner`, except that the node scaler owns the labels of a node that it registered.
 */
export function splitByOwner({ labels, reservedPorts, addresses }: Share, owner: Owner): Shares {
  if (owner === 'scaler' || !Object.hasOwn(labels, 'berth/registered-by')) {
    return { [owner]: { labels, reservedPorts, addresses } };
  }
  return { scaler: { ...NO_SHARE, labels }, [owner]: { labels: {}, reservedPorts, addresses } };
}

/**
 * Returns a node's labels and ports by owner. Without a record, the agent owns them, or the scaler its nodes' labels.
 */
export function sharesOf(
  profile: (Share & { readonly revision: number; readonly owners?: Owners }) | undefined,
): Shares {
  if (!profile) return {};
  const of = profile.owners?.revision === profile.revision ? profile.owners.of : 'agent';
  if (!isMap(of)) return splitByOwner(sanitized(profile), OWNERS.includes(of) ? of : 'agent');
  return Object.fromEntries(
    Object.entries(of).map(([owner, share]) => [owner, sanitized(isMap(share) ? share : NO_SHARE)]),
  );
}

/** Replaces malformed fields with empty ones, so that the next registration repairs the profile. */
function sanitized({ labels, reservedPorts, addresses }: Share): Share {
  return {
    labels: isMap(labels) ? labels : {},
    reservedPorts: typeof reservedPorts === 'string' ? reservedPorts : '',
    addresses: Array.isArray(addresses) ? addresses.filter(isMap) : [],
  };
}

function isMap<T>(value: T): value is T & object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Converts labels and ports by owner to their stored form, for the profile `revision`. */
export function ownersOf(shares: Shares, revision: number): Owners {
  const [only, second] = OWNERS.filter((owner) => hasAnything(shares[owner]));
  return { revision, of: second ? shares : (only ?? 'agent') };
}

function hasAnything({ labels, reservedPorts, addresses }: Share = NO_SHARE): boolean {
  return Object.keys(labels).length > 0 || reservedPorts !== '' || addresses.length > 0;
}

/** The labels and reserved ports of all owners together. */
export function mergeShares(shares: Shares): Share {
  const all = OWNERS.flatMap((owner) => shares[owner] ?? []);
  const addresses: Share['addresses'] = [];
  for (const share of all) {
    const ofOthers = addresses.map(({ ip }) => ip);
    for (const address of share.addresses) {
      const at = ofOthers.indexOf(address.ip);
      const reservedPorts = joinPortRanges([addresses[at]?.reservedPorts, address.reservedPorts]);
      if (at < 0) addresses.push(address);
      else if (reservedPorts !== '') addresses[at] = { ip: address.ip, reservedPorts };
    }
  }
  return {
    labels: Object.fromEntries(all.flatMap(({ labels }) => Object.entries(labels))),
    reservedPorts: joinPortRanges(all.map(({ reservedPorts }) => reservedPorts)),
    addresses,
  };
}

function joinPortRanges(ranges: readonly (string | undefined)[]): string {
  return [...new Set(ranges.filter((text) => text?.trim()))].join(',');
}
