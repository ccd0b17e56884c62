import { BOUNDS } from '../settings/settings.ts';
import {
  type Account,
  claimBytesIn,
  claimBytesOf,
  isReserved,
  type ResourceChange,
  withResourceChange,
} from './account.ts';
import { type Claim, type ClaimKey, FREE, holderName, isPort, type Port, portOf, portsOverlap } from './claims.ts';
import { heldText } from './held-text.ts';
import type { RejectionCode, ResourceCode } from './rejection-codes.ts';
import { amountOf, checkOrder, type Resources, TASKS_RESOURCE } from './resources.ts';

/** The reason why something does not fit a node. */
export interface FitFailure {
  readonly code: RejectionCode;
  readonly message: string;
  /** The task that holds what was asked for (`holderOf`), if the reason is a claim of a task. */
  readonly holder?: string | undefined;
  /** The name of what `holder` holds, such as a port. */
  readonly claim?: string | undefined;
  /** True if the plan itself is wrong: it claims one thing twice, or misspells a resource. The node is not blamed. */
  readonly ownFault?: boolean | undefined;
}

/**
 * The first reason why `resourceChange` does not fit `account`, or undefined if it fits. Releases are applied before the
 * check. The rules are checked in this order: cores claimed twice, cpu, cores that the node does not list, memory,
 * disk, the other resources by name, the number of tasks, room for the names of ports and volumes, ports, devices,
 * volumes. Only what is asked for is checked: a node whose capacity was lowered below its use still accepts tasks that
 * need none of that resource.
 */
export function findFitFailure(account: Account, resourceChange: ResourceChange): FitFailure | undefined {
  const after =
    resourceChange.gives.length > 0 ? withResourceChange(account, { gives: resourceChange.gives, takes: [] }) : account;
  const asked = resourceChange.takes.flatMap(({ claims }) => claims);
  const ofKind = (kind: Claim['kind']) => asked.filter((claim) => claim.kind === kind);
  const amounts = sumResources(resourceChange.takes.map(({ resources }) => resources));
  const others = checkOrder(amounts.keys()).filter((name) => name !== 'cpu');
  return (
    coreClaimedTwice(after, ofKind('core')) ??
    resourceShortage(after, 'cpu', amounts) ??
    coreNotListed(after, ofKind('core')) ??
    others.map((name) => resourceShortage(after, name, amounts)).find((fitFailure) => fitFailure !== undefined) ??
    claimBytesExceeded(after, resourceChange.takes) ??
    portCollision(after, ofKind('port')) ??
    deviceUnavailable(after, ofKind('device')) ??
    deviceOversubscribed(after, ofKind('device')) ??
    volumeConflict(after, ofKind('volume'))
  );
}

/** Adds up amounts by name. Amounts of zero are left out. */
export function sumResources(amounts: readonly Resources[]): Map<string, number> {
  const sums = new Map<string, number>();
  for (const resources of amounts) {
    for (const [name, amount] of Object.entries(resources)) {
      if (amount > 0) sums.set(name, (sums.get(name) ?? 0) + amount);
    }
  }
  return sums;
}

function resourceShortage(
  account: Account,
  name: string,
  amounts: ReadonlyMap<string, number>,
): FitFailure | undefined {
  const asked = amounts.get(name) ?? 0;
  const left = amountOf(account.free, name);
  if (asked === 0 || asked <= left) return undefined;
  const capacity = amountOf(account.capacity, name);
  if (name === TASKS_RESOURCE) {
    return { code: 'max-tasks', message: `${asked} more tasks asked for, ${left} of at most ${capacity} are left` };
  }
  const message = `${asked} of ${name} asked for, ${left} of ${capacity} free`;
  const intendedName = capacity === 0 ? otherSpelling(account, name) : undefined;
  const code = name as ResourceCode;
  if (intendedName === undefined) return { code, message };
  return {
    code,
    message: `${message}; the node has ${intendedName}, and case counts: write ${intendedName}`,
    ownFault: true,
  };
}

/** The resource of the node that differs from `name` only in case. */
function otherSpelling({ capacity }: Account, name: string): string | undefined {
  const lower = name.toLowerCase();
  return Object.keys(capacity).find(
    (other) => other !== name && other.toLowerCase() === lower && other !== TASKS_RESOURCE,
  );
}

/**
 * Checks that the port and volume claims fit the node's DynamoDB item (`BOUNDS.namedClaimBytesPerNode`). If they do
 * not, the rejection code is `max-tasks`.
 */
function claimBytesExceeded(account: Account, takes: ResourceChange['takes']): FitFailure | undefined {
  const asked = takes.reduce((sum, holding) => sum + claimBytesOf(holding), 0);
  if (asked === 0) return undefined;
  const maxBytes = BOUNDS.namedClaimBytesPerNode;
  const left = maxBytes - claimBytesIn(account);
  if (asked <= left) return undefined;
  const message = `the ports and volumes asked for take ${asked} bytes to write down, ${left} of ${maxBytes} are left on the node`;
  return { code: TASKS_RESOURCE, message };
}

/**
 * The first claim of `asked` on something that already has a holder: in the account, or through an earlier entry of
 * `asked`.
 */
function claimedTwice(account: Account, asked: readonly Claim[]): Collision | undefined {
  const taken = new Map<ClaimKey, string>();
  for (const claim of asked) {
    const holder = taken.get(claim.key) ?? account.claims.get(claim.key) ?? FREE;
    if (holder !== FREE) return { claim, holder };
    taken.set(claim.key, claim.holder);
  }
  return undefined;
}

/** A requested claim, and the task that already holds it. */
interface Collision {
  readonly claim: Claim;
  readonly holder: string;
}

function collision(code: RejectionCode, { claim, holder }: Collision, asked: readonly Claim[]): FitFailure {
  return {
    code,
    message: heldText(claim.name, holderName(holder)),
    holder,
    claim: claim.name,
    ownFault: asked.some((other) => other.holder === holder),
  };
}

function coreClaimedTwice(account: Account, cores: readonly Claim[]): FitFailure | undefined {
  const twice = claimedTwice(account, cores);
  return twice && collision('cores', twice, cores);
}

function coreNotListed(account: Account, cores: readonly Claim[]): FitFailure | undefined {
  const claim = cores.find(({ key }) => !account.claims.has(key) || account.withdrawn.has(key));
  return claim && { code: 'cores', message: `${claim.name} is not among the cores that the node lists` };
}

/**
 * A claim collides with an earlier claim on a port that overlaps it, unless the later one has `ignoreCollision`. A task that is
 * accepted like this also holds the port, and keeps it when the other task leaves. A reserved port counts as held.
 */
function portCollision(account: Account, ports: readonly Claim[]): FitFailure | undefined {
  if (ports.length === 0) return undefined;
  const byNumber = new Map<number, { readonly port: Port; readonly holder: string }[]>();
  const hold = (port: Port, holder: string) => {
    const known = byNumber.get(port.number);
    if (known) known.push({ port, holder });
    else byNumber.set(port.number, [{ port, holder }]);
  };
  for (const [key, holder] of account.claims) if (isPort(key)) hold(portOf(key), holder);
  for (const [key, [sharer]] of account.sharers) if (isPort(key) && sharer) hold(portOf(key), sharer);
  for (const claim of ports) {
    const port = portOf(claim.key);
    if (claim.mode === 'exclusive') {
      const holder = byNumber.get(port.number)?.find((held) => portsOverlap(held.port, port))?.holder;
      if (holder !== undefined) return collision('port-collision', { claim, holder }, ports);
      if (isReserved(account, port))
        return { code: 'port-collision', message: `${claim.name} is reserved by the node` };
    }
    hold(port, claim.holder);
  }
  return undefined;
}

function deviceUnavailable(account: Account, devices: readonly Claim[]): FitFailure | undefined {
  for (const { key, name } of devices) {
    if (!account.claims.has(key)) return { code: 'device-unavailable', message: `${name} is not listed by the node` };
    if (account.withdrawn.has(key))
      return { code: 'device-unavailable', message: `${name} is unhealthy, or no longer listed by the node` };
  }
  return undefined;
}

function deviceOversubscribed(account: Account, devices: readonly Claim[]): FitFailure | undefined {
  const twice = claimedTwice(account, devices);
  return twice && collision('device-oversubscribed', twice, devices);
}

/** A single-writer claim excludes every other claim on its volume, whatever the mode. */
export function volumeConflict(
  account: Pick<Account, 'claims' | 'sharers'>,
  volumes: readonly Claim[],
): FitFailure | undefined {
  if (volumes.length === 0) return undefined;
  const writers = new Map<ClaimKey, string>();
  const sharers = new Map<ClaimKey, string>();
  for (const { key, mode } of volumes) {
    const writer = account.claims.get(key);
    if (writer !== undefined) writers.set(key, writer);
    if (mode === 'exclusive') for (const task of account.sharers.get(key) ?? []) sharers.set(key, task);
  }
  for (const claim of volumes) {
    const holder = writers.get(claim.key) ?? (claim.mode === 'exclusive' ? sharers.get(claim.key) : undefined);
    if (holder !== undefined) {
      const fitFailure = collision('volume-conflict', { claim, holder }, volumes);
      return { ...fitFailure, message: `${fitFailure.message}, and one of the two claims it as single-writer` };
    }
    (claim.mode === 'exclusive' ? writers : sharers).set(claim.key, claim.holder);
  }
  return undefined;
}
