import type { NodeId, TaskId } from '../ids.ts';
import { BOUNDS } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import { unknownAttributesOf } from './additions.ts';
import { ANY_ADDRESS, readAddress } from './address.ts';
import { type AgentRecord, withoutSilence } from './agent.ts';
import {
  type Claim,
  type ClaimKey,
  claimEntryBytes,
  coreKey,
  deviceKey,
  FREE,
  isCoreOrDevice,
  isPort,
  type Port,
  portKey,
  portOf,
  portsOverlap,
  type Sharers,
} from './claims.ts';
import { type Eligibility, machineOf, type NodeSpec, type NodeStatus } from './node.ts';
import { countPorts, inRanges, mergeRanges, type PortRanges, parsePortRanges } from './ports.ts';
import type { Relocation } from './relocation.ts';
import { amountOf, type Resources, TASKS_RESOURCE, UNLIMITED_TASKS } from './resources.ts';

/**
 * The account of a node: its capacity, what is free, and which task holds which claim. It has everything that a
 * decision about a placement needs. It is one item, and every placement writes it, so the database itself rejects what
 * does not fit (invariant "No overcommit").
 */
export interface Account {
  readonly nodeId: NodeId;
  /**
   * A random id that is kept when the node registers again, but changes if the node is removed first. Versions are
   * comparable only within one incarnation.
   */
  readonly incarnation: string;
  /** The identity of the node's machine (`machineOf`), if a registration has named it. */
  readonly machine?: string | undefined;
  readonly status: NodeStatus;
  readonly eligibility: Eligibility;
  readonly drain: boolean;
  /** The slots that the node scaler wants moved. While this is set, even a drain moves no others. */
  readonly relocations?: readonly Relocation[] | undefined;
  /** When an ineligible node becomes eligible again by itself. Undefined: only an operator can make it eligible. */
  readonly eligibleAt?: EpochMs | undefined;
  /**
   * The agent's identity and missed heartbeats, and when each field was last set. A node without an agent has it too.
   */
  readonly agent?: AgentRecord | undefined;
  /**
   * The account's `version` when an operator last set the eligibility. A plan decided before that does not override it.
   */
  readonly eligibilitySet?: number | undefined;
  /** The amounts that tasks may use, including the number of tasks. */
  readonly capacity: Resources;
  /** Capacity minus what the node's tasks hold. Negative if the capacity was lowered below their usage. */
  readonly free: Resources;
  /**
   * The task that holds each core, device, port or volume exclusively. An unused core or device has the value `FREE`.
   */
  readonly claims: ReadonlyMap<ClaimKey, string>;
  /** Tasks that share a volume, and tasks that use a port with `ignoreCollision`, whether or not it has a holder. */
  readonly sharers: ReadonlyMap<ClaimKey, Sharers>;
  /**
   * Keys that nobody may claim: reserved ports, unhealthy devices, and cores and devices that the node no longer lists
   * but a task still holds.
   */
  readonly withdrawn: ReadonlySet<ClaimKey>;
  /** Reserved ports as ranges, if there are too many for a key each. By address; `*` stands for every address. */
  readonly reservedRanges: ReadonlyMap<string, PortRanges>;
  /**
   * Revision of the node's profile that belongs to this account. A reader that knows this revision need not read the
   * profile again.
   */
  readonly profile: number;
  /** Increased by every write. A write that is based on a copy is conditional on the version of the copy. */
  readonly version: number;
  /** The pool's index at the last commit that changed the account. */
  readonly index: number;
  /**
   * What the latest commits allocated on this node, oldest first. It shows whether a rejected plan only lost a race.
   */
  readonly taken?: readonly CommitAllocation[] | undefined;
  /** The index of the latest commit that may be missing from `taken`. */
  readonly forgotten?: number | undefined;
}

/** What one commit allocated on a node. */
export interface CommitAllocation {
  readonly index: number;
  readonly at: EpochMs;
  /** The resources that the commit allocated, minus those that it released. */
  readonly amounts: Resources;
  /** The tasks that got a core, device, port or volume in the commit, as `holderHash` values. */
  readonly holders?: readonly string[] | undefined;
}

/** True if nothing has written the node's account between two reads of it. */
export function isSameVersion(account: Account, other: Account | undefined): boolean {
  return account.version === other?.version && account.incarnation === other.incarnation;
}

/** True if new tasks may be placed on the node. The stored attribute `schedulable` has this value. */
export function isSchedulable({
  status,
  eligibility,
  drain,
}: Pick<Account, 'status' | 'eligibility' | 'drain'>): boolean {
  return status === 'ready' && eligibility === 'eligible' && !drain;
}

/** `account` as it is at `now`: eligible again if its `eligibleAt` has come. */
export function accountAt(account: Account, now: EpochMs): Account {
  if (account.eligibleAt === undefined || account.eligibleAt > now) return account;
  const { eligibleAt: _passed, ...rest } = account;
  return { ...rest, eligibility: 'eligible' };
}

/** Makes `account` ineligible until `eligibleAt`, or until an operator changes it if that is undefined. */
export function madeIneligible(account: Account, eligibleAt: EpochMs | undefined): Account {
  return { ...account, eligibility: 'ineligible', ...(eligibleAt === undefined ? {} : { eligibleAt }) };
}

/** True if the node reserves `port`, for any protocol. Tasks can then claim it only with `ignoreCollision`. */
export function isReserved({ withdrawn, reservedRanges }: Account, port: Port): boolean {
  return (
    [...withdrawn].some((key) => isPort(key) && portsOverlap(portOf(key), port)) ||
    [...reservedRanges].some(
      ([address, ranges]) => inRanges(ranges, port.number) && portsOverlap({ ...port, address }, port),
    )
  );
}

/** Reserved ports by address; `*` stands for every address. */
function reservedPortsByAddress(spec: NodeSpec): Map<string, PortRanges> {
  const byAddress = new Map<string, PortRanges>();
  const add = (address: string, text: string) => {
    const ranges = mergeRanges([...(byAddress.get(address) ?? []), ...(parsePortRanges(text) ?? [])]);
    if (ranges.length > 0) byAddress.set(address, ranges);
  };
  add(ANY_ADDRESS, spec.reservedPorts);
  for (const { ip, reservedPorts } of spec.addresses) add(readAddress(ip) ?? ip, reservedPorts ?? '');
  return byAddress;
}

/**
 * Builds a node's account from its registration. If the node exists, `before` is its current account, and its tasks
 * keep what they hold. A new node gets `incarnation`, which must be unique if the account is to be stored.
 */
export function accountOf(spec: NodeSpec, before?: Account, incarnation = 'unstored'): Account {
  const capacity: Resources = { ...spec.capacity, [TASKS_RESOURCE]: spec.maxTasks ?? UNLIMITED_TASKS };
  const free = freeAfterCapacityChange(capacity, before);

  const coreAndDeviceKeys = new Set<ClaimKey>([
    ...spec.cores.map(coreKey),
    ...spec.devices.map(({ id }) => deviceKey(id)),
  ]);
  const claims = new Map<ClaimKey, string>();
  const withdrawn = new Set<ClaimKey>();
  for (const key of coreAndDeviceKeys) claims.set(key, FREE);
  for (const [key, holder] of before?.claims ?? []) {
    if (holder === FREE) continue;
    claims.set(key, holder);
    if (isCoreOrDevice(key) && !coreAndDeviceKeys.has(key)) withdrawn.add(key);
  }
  for (const { id, healthy } of spec.devices) if (!healthy) withdrawn.add(deviceKey(id));

  const reserved = reservedPortsByAddress(spec);
  const storesRanges =
    [...reserved.values()].reduce((sum, ranges) => sum + countPorts(ranges), 0) > BOUNDS.reservedPortClaims;
  if (!storesRanges) {
    for (const [address, ranges] of reserved) {
      for (const [from, to] of ranges) for (let port = from; port <= to; port++) withdrawn.add(portKey(address, port));
    }
  }

  // An agent that registers its node again does not set the eligibility. A node that is ineligible for a limited time
  // must then keep the end of that time.
  const eligibleAt = spec.eligibility === undefined ? before?.eligibleAt : undefined;
  const agent = before && withoutSilence(before).agent;
  return {
    ...unknownAttributesOf(before),
    nodeId: spec.nodeId,
    incarnation: before?.incarnation ?? incarnation,
    machine: machineOf(spec) ?? before?.machine,
    status: spec.status ?? 'ready',
    eligibility: spec.eligibility ?? before?.eligibility ?? 'eligible',
    drain: spec.drain ?? before?.drain ?? false,
    ...(eligibleAt === undefined ? {} : { eligibleAt }),
    ...(before?.eligibilitySet === undefined ? {} : { eligibilitySet: before.eligibilitySet }),
    ...(before?.relocations && { relocations: before.relocations }),
    agent: spec.sender === undefined ? agent : { ...agent, sender: spec.sender },
    capacity,
    free,
    claims,
    sharers: before?.sharers ?? new Map(),
    withdrawn,
    reservedRanges: storesRanges ? reserved : new Map(),
    profile: (before?.profile ?? 0) + 1,
    version: (before?.version ?? 0) + 1,
    index: before?.index ?? 0,
    ...(before?.taken && { taken: before.taken, forgotten: before.forgotten }),
  };
}

/** Recomputes a node's free resources for a new `capacity`. They are negative if its tasks use more than that. */
function freeAfterCapacityChange(capacity: Resources, before: Account | undefined): Resources {
  const free: Record<string, number> = {};
  const names = new Set([...Object.keys(capacity), ...Object.keys(before?.free ?? {})]);
  for (const name of names) {
    const used = before ? amountOf(before.capacity, name) - amountOf(before.free, name) : 0;
    const left = amountOf(capacity, name) - used;
    if (Object.hasOwn(capacity, name) || left !== 0) free[name] = left;
  }
  return free;
}

/** Returns `account` with a new resource capacity, keeping its limit on the number of tasks. */
export function withCapacity(account: Account, amounts: Resources): Account {
  const capacity = { ...amounts, [TASKS_RESOURCE]: amountOf(account.capacity, TASKS_RESOURCE) };
  return { ...account, capacity, free: freeAfterCapacityChange(capacity, account) };
}

/** What a change releases (`gives`) and allocates (`takes`) on a node. */
export interface ResourceChange {
  readonly gives: readonly Holding[];
  readonly takes: readonly Holding[];
}

/** The resources and claims that a task holds on its node, or asks for. */
export interface Holding {
  readonly taskId: TaskId;
  readonly resources: Resources;
  readonly claims: readonly Claim[];
}

/** The fields of a `Holding` that are needed to release it. */
export interface ReleasedHolding extends Pick<Holding, 'resources'> {
  readonly claims: readonly Pick<Claim, 'key' | 'mode' | 'holder'>[];
}

/**
 * Bytes that the port and volume claims of `holding` take in the account of their node
 * (`BOUNDS.namedClaimBytesPerNode`).
 */
export function claimBytesOf({ claims }: Holding): number {
  const entries = new Map(claims.map(({ key, mode, holder }) => [`${mode} ${key}`, claimEntryBytes(key, holder)]));
  return [...entries.values()].reduce((sum, bytes) => sum + bytes, 0);
}

/** Bytes that the port and volume claims of all tasks take in `account`. */
export function claimBytesIn({ claims, sharers }: Account): number {
  let bytes = 0;
  for (const [key, holder] of claims) bytes += claimEntryBytes(key, holder);
  for (const [key, tasks] of sharers) for (const task of tasks) bytes += claimEntryBytes(key, task);
  return bytes;
}

/**
 * Applies a change to `account`, releases first. Nothing is checked: the caller has decided already, or repairs the
 * account.
 */
export function withResourceChange(
  account: Account,
  { gives, takes }: Pick<ResourceChange, 'takes'> & { readonly gives: readonly ReleasedHolding[] },
): Account {
  const free: Record<string, number> = { ...account.free };
  const claims = new Map(account.claims);
  const sharers = new Map<ClaimKey, Sharers>(account.sharers);
  const addToFree = (resources: Resources, sign: 1 | -1) => {
    for (const [name, amount] of Object.entries(resources)) {
      const left = (Object.hasOwn(free, name) ? (free[name] ?? 0) : 0) + sign * amount;
      // Drop a resource that the node does not have and nobody uses any more. Otherwise the item would grow with every
      // name that was ever used.
      if (left === 0 && !Object.hasOwn(account.capacity, name)) delete free[name];
      else free[name] = left;
    }
  };
  for (const { resources, claims: held } of gives) {
    addToFree(resources, 1);
    for (const { key, mode, holder } of held) {
      if (mode !== 'exclusive') {
        const left = new Set([...(sharers.get(key) ?? [])].filter((sharer) => sharer !== holder));
        if (left.size > 0) sharers.set(key, left);
        else sharers.delete(key);
      } else if (claims.get(key) === holder) {
        if (isCoreOrDevice(key)) claims.set(key, FREE);
        else claims.delete(key);
      }
    }
  }
  for (const { resources, claims: asked } of takes) {
    addToFree(resources, -1);
    for (const { key, mode, holder } of asked) {
      if (mode === 'exclusive') claims.set(key, holder);
      else sharers.set(key, new Set([...(sharers.get(key) ?? []), holder]));
    }
  }
  return { ...account, free, claims, sharers };
}
