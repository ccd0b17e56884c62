import { type Account, type CommitAllocation, claimBytesOf, type Holding, type ResourceChange } from './account.ts';
import { type ClaimKey, isPort, portOf, portsOverlap } from './claims.ts';
import { sumResources } from './fit.ts';

/**
 * A change to a node's account that can be written without reading it, because DynamoDB conditions check that it fits.
 * If one fails, DynamoDB returns the account, and the plans are evaluated again. Tasks are identified by `holderOf`.
 *
 * A condition cannot compare IP addresses. So it accepts a port only if its number is unused on every address and
 * protocol, and otherwise the returned account decides.
 */
export interface ConditionalChange {
  /** Required state of the node: registered, ready (for updates in place), or schedulable (for new tasks). */
  readonly demand: RequiredNodeState;
  /** Total amount taken of each resource; negative if more is released. */
  readonly net: ReadonlyMap<string, number>;
  /** How much of each resource must be free beforehand: the peak of the running total that ends at `net`. */
  readonly need: ReadonlyMap<string, number>;
  /**
   * Like `net` and `need`, for the bytes that port and volume claims occupy in the item. No `need` if none are added.
   */
  readonly named: { readonly net: number; readonly need?: number };
  readonly claims: ReadonlyMap<ClaimKey, ConditionalClaim>;
  /** The tasks that start to share a volume or a port. Such a volume must have no exclusive holder. */
  readonly joins: ReadonlyMap<ClaimKey, ReadonlySet<string>>;
  /** The tasks that stop sharing a volume or a port. For a port, a condition checks that they did share it. */
  readonly leaves: ReadonlyMap<ClaimKey, ReadonlySet<string>>;
  /** The new value of the account's `taken`, which lists its recent allocations. */
  readonly taken?: readonly CommitAllocation[] | undefined;
  /** The last commit that `taken` lacks. If it is undefined, `taken` lacks all earlier commits. */
  readonly forgotten?: number | undefined;
  /**
   * Set when a committed multi-transaction plan is written: its commit index, and the account's required incarnation.
   */
  readonly decided?: { readonly index: number; readonly incarnation: string };
}

export type RequiredNodeState = 'there' | 'ready' | 'schedulable';

export type ConditionalClaim =
  /** The claim must be free and unshared, and `task` holds it afterwards. */
  | { readonly op: 'take'; readonly task: string }
  /** `task` must hold the claim, which is free afterwards. */
  | { readonly op: 'release'; readonly task: string }
  /** The claim passes from the task `from` to `task`. It must not be shared. */
  | { readonly op: 'pass'; readonly from: string; readonly task: string };

/**
 * The maximum numbers of claims and resources in one conditional update. A DynamoDB expression is limited to 4 KB, and
 * a claim's condition takes up to 150 characters.
 */
const MAX_CLAIMS = 20;
const MAX_RESOURCES = 24;

const NO_CHANGE: ConditionalChange = {
  demand: 'there',
  net: new Map(),
  need: new Map(),
  named: { net: 0 },
  claims: new Map(),
  joins: new Map(),
  leaves: new Map(),
};

type SharedClaimChanges = Pick<ConditionalChange, 'joins' | 'leaves'>;

const STRICTNESS: Readonly<Record<RequiredNodeState, number>> = { there: 0, ready: 1, schedulable: 2 };

/**
 * Adds `resourceChange` to `change`. Undefined if conditions cannot express the result, so that the account must be read: two
 * claims on one thing, more names than an expression holds, or an amount past the safe integers.
 */
export function addResourceChange(
  change: ConditionalChange | undefined,
  resourceChange: ResourceChange,
  demand: RequiredNodeState,
): ConditionalChange | undefined {
  const before = change ?? NO_CHANGE;
  const amounts = conditionalAmounts(before, resourceChange);
  const claims = conditionalClaims(before.claims, resourceChange);
  const shares = conditionalShares(before, resourceChange);
  if (!amounts || !claims || !shares) return undefined;
  // Conditions cannot express the order if one thing is both shared and held alone in the same change.
  for (const key of claims.keys()) if (shares.joins.has(key) || shares.leaves.has(key)) return undefined;
  if (claims.size + countSharedClaimConditions(shares) > MAX_CLAIMS || amounts.net.size > MAX_RESOURCES)
    return undefined;
  if (hasOverlappingPorts([...claims.keys(), ...shares.joins.keys(), ...shares.leaves.keys()])) return undefined;
  return {
    demand: STRICTNESS[demand] > STRICTNESS[before.demand] ? demand : before.demand,
    ...amounts,
    named: conditionalClaimBytes(before.named, resourceChange),
    claims,
    ...shares,
  };
}

/**
 * Drops the conditions on capacity and node state from `change`, for a committed plan that can no longer be rejected.
 * Undefined if no condition can check its ports. `account` is the account after the change.
 */
export function withoutFitConditions(change: ConditionalChange, account: Account): ConditionalChange | undefined {
  if (account.reservedRanges.size > 0 && [...change.claims.keys()].some(isPort)) return undefined;
  const { index, incarnation } = account;
  return {
    ...change,
    demand: 'there',
    need: NO_CHANGE.need,
    named: { net: change.named.net },
    decided: { index, incarnation },
  };
}

function hasOverlappingPorts(keys: readonly ClaimKey[]): boolean {
  const ports = keys.filter(isPort).map(portOf);
  return ports.some((port, at) => ports.slice(0, at).some((earlier) => portsOverlap(earlier, port)));
}

function conditionalAmounts(
  before: ConditionalChange,
  { gives, takes }: ResourceChange,
): Pick<ConditionalChange, 'net' | 'need'> | undefined {
  const net = new Map(before.net);
  const need = new Map(before.need);
  for (const [name, amount] of sumResources(gives.map(({ resources }) => resources)))
    net.set(name, (net.get(name) ?? 0) - amount);
  for (const [name, amount] of sumResources(takes.map(({ resources }) => resources))) {
    const total = (net.get(name) ?? 0) + amount;
    net.set(name, total);
    need.set(name, Math.max(need.get(name) ?? total, total));
  }
  const safe = [...net.values(), ...need.values()].every(Number.isSafeInteger);
  return safe ? { net, need } : undefined;
}

function conditionalClaimBytes(
  before: ConditionalChange['named'],
  { gives, takes }: ResourceChange,
): ConditionalChange['named'] {
  const bytes = (holdings: readonly Holding[]) => holdings.reduce((sum, holding) => sum + claimBytesOf(holding), 0);
  const taken = bytes(takes);
  const net = before.net - bytes(gives) + taken;
  return taken === 0 ? { ...before, net } : { net, need: Math.max(before.need ?? net, net) };
}

/**
 * Adds the exclusive claims of a change to `before`. Undefined if one condition cannot express the result: a claim may
 * change only once, unless it is released and then taken.
 */
function conditionalClaims(
  before: ConditionalChange['claims'],
  { gives, takes }: ResourceChange,
): Map<ClaimKey, ConditionalClaim> | undefined {
  const claims = new Map(before);
  for (const { claims: held } of gives) {
    for (const { key, mode, holder } of held) {
      if (mode !== 'exclusive') continue;
      if (claims.has(key)) return undefined;
      claims.set(key, { op: 'release', task: holder });
    }
  }
  for (const { claims: asked } of takes) {
    for (const { key, mode, holder } of asked) {
      if (mode !== 'exclusive') continue;
      const earlier = claims.get(key);
      if (earlier === undefined) claims.set(key, { op: 'take', task: holder });
      else if (earlier.op === 'release') claims.set(key, { op: 'pass', from: earlier.task, task: holder });
      else return undefined;
    }
  }
  return claims;
}

function conditionalShares(
  before: ConditionalChange,
  { gives, takes }: ResourceChange,
): SharedClaimChanges | undefined {
  const joins = new Map(before.joins);
  const leaves = new Map(before.leaves);
  const add = (map: Map<ClaimKey, ReadonlySet<string>>, key: ClaimKey, task: string) =>
    map.set(key, new Set([...(map.get(key) ?? []), task]));
  for (const { claims } of gives)
    for (const { key, mode, holder } of claims) if (mode !== 'exclusive') add(leaves, key, holder);
  for (const { claims } of takes)
    for (const { key, mode, holder } of claims) if (mode !== 'exclusive') add(joins, key, holder);
  for (const key of joins.keys()) if (leaves.has(key)) return undefined;
  return { joins, leaves };
}

/** Counts the conditions for shared claims: one for each volume or port, but one for each task that leaves a port. */
function countSharedClaimConditions({ joins, leaves }: SharedClaimChanges): number {
  return [...leaves].reduce((sum, [key, tasks]) => sum + (isPort(key) ? tasks.size : 1), joins.size);
}
