import { type Account, type Holding, withResourceChange } from './account.ts';
import { type ClaimKey, FREE, holderName, isCoreOrDevice, isPort, portOf, portsOverlap } from './claims.ts';
import { claimsIn, claimsOnVolume, type PoolVolume } from './pool-volume.ts';
import { amountOf, checkOrder } from './resources.ts';

/** One difference between the account of a node and what its tasks hold. */
export interface Drift {
  /** The entry that differs: `free.cpu`, `claims.port/10.0.0.5/8080`, `sharers.volume/data`. */
  readonly at: string;
  readonly stored: string;
  readonly expected: string;
  /** True if writing the account again repairs it. False if two tasks hold what only one may hold. */
  readonly mendable: boolean;
}

/**
 * Every difference between `account` and `holdings`, which is what the unreleased tasks of its node hold. Both must
 * have been read at the same moment. Capacity, cores and devices are listed by the node, so they are taken from the
 * account.
 */
export function driftOf(account: Account, holdings: readonly Holding[]): Drift[] {
  const drifts = [
    ...driftOfAmounts(account, holdings),
    ...driftOfClaims(account, holdings),
    ...driftOfSharers(account, holdings),
    ...overlappingPorts(holdings),
  ];
  return withTaskIds(drifts, holdings);
}

/** Every difference between a pool volume and `holdings`, which is what the unreleased tasks of its pool hold. */
export function driftOfVolume(volume: PoolVolume, holdings: readonly Holding[]): Drift[] {
  const own = holdings.map((holding) => ({ ...holding, claims: claimsOnVolume(volume.source, [holding]) }));
  const stored = claimsIn(volume);
  return withTaskIds([...driftOfClaims(stored, own), ...driftOfSharers(stored, own)], own);
}

/** Replaces holder tokens with task ids in the messages, unless `stored` and `expected` would then look equal. */
function withTaskIds(drifts: readonly Drift[], holdings: readonly Holding[]): Drift[] {
  const ids = new Map(holdings.map(({ taskId, claims }) => [claims[0]?.holder, taskId]));
  const shown = (text: string) => text.replace(/\S+#[\w-]+/g, (holder) => ids.get(holder) ?? holderName(holder));
  return drifts.map((drift) => {
    const [stored, expected] = [shown(drift.stored), shown(drift.expected)];
    return stored === expected ? drift : { ...drift, stored, expected };
  });
}

/** Finds port claims that conflict despite different keys, such as port 80 on one address and on every address. */
function overlappingPorts(holdings: readonly Holding[]): Drift[] {
  const ports = [...claimantsOf(holdings)]
    .filter(([key]) => isPort(key))
    .map(([key, [holder]]) => ({ key, holder, port: portOf(key) }));
  return ports.flatMap(({ key, holder, port }) => {
    const other = ports.find((one) => portsOverlap(one.port, port) && one.key < key);
    if (!other) return [];
    const expected = `nobody while ${other.holder} holds ${other.key}: stop one of them`;
    return [{ at: `claims.${key}`, stored: holder, expected, mendable: false }];
  });
}

/**
 * Rebuilds an account's usage from what its tasks hold. If two tasks have the same claim, the current holder keeps it.
 */
export function repairedAccount(account: Account, holdings: readonly Holding[]): Account {
  const claims = new Map<ClaimKey, string>();
  for (const key of account.claims.keys()) if (isCoreOrDevice(key)) claims.set(key, FREE);
  const empty: Account = { ...account, free: account.capacity, claims, sharers: new Map() };
  const image = withResourceChange(empty, { gives: [], takes: holdings });
  const mendedClaims = new Map(image.claims);
  for (const [key, claimants] of claimantsOf(holdings)) {
    mendedClaims.set(key, expectedHolder(account.claims.get(key), claimants));
  }
  return { ...image, claims: mendedClaims, version: account.version + 1 };
}

/** True if `holdings` use exactly the amounts that `account` says are used, the number of tasks included. */
export function usageMatchesTasks(account: Account, holdings: readonly Holding[]): boolean {
  return driftOfAmounts(account, holdings).length === 0;
}

function driftOfAmounts({ capacity, free }: Account, holdings: readonly Holding[]): Drift[] {
  const used = new Map<string, number>();
  for (const { resources } of holdings) {
    for (const [name, amount] of Object.entries(resources)) used.set(name, (used.get(name) ?? 0) + amount);
  }
  const names = new Set([...Object.keys(capacity), ...Object.keys(free), ...used.keys()]);
  return checkOrder(names).flatMap((name) => {
    const stored = amountOf(free, name);
    const expected = amountOf(capacity, name) - (used.get(name) ?? 0);
    return stored === expected
      ? []
      : [{ at: `free.${name}`, stored: String(stored), expected: String(expected), mendable: true }];
  });
}

/** The tasks that claim each thing exclusively. More than one means that something went wrong. */
function claimantsOf(holdings: readonly Holding[]): Map<ClaimKey, [string, ...string[]]> {
  const claimants = new Map<ClaimKey, [string, ...string[]]>();
  for (const { claims } of holdings) {
    for (const { key, mode, holder } of claims) {
      if (mode !== 'exclusive') continue;
      const exclusiveHolders = claimants.get(key);
      if (!exclusiveHolders) claimants.set(key, [holder]);
      else if (!exclusiveHolders.includes(holder)) exclusiveHolders.push(holder);
    }
  }
  return claimants;
}

/**
 * The task that should hold a thing: the one that is stored if it is among `claimants`, otherwise the first of them.
 */
function expectedHolder(stored: string | undefined, claimants: readonly [string, ...string[]]): string {
  return claimants.find((task) => task === stored) ?? claimants[0];
}

function driftOfClaims({ claims }: Pick<Account, 'claims'>, holdings: readonly Holding[]): Drift[] {
  const claimants = claimantsOf(holdings);
  const keys = new Set([...claims.keys(), ...claimants.keys()]);
  return [...keys].sort().flatMap((key): Drift[] => {
    const at = `claims.${key}`;
    const stored = claims.get(key);
    const exclusiveHolders = claimants.get(key);
    const shown = stored === undefined || stored === FREE ? 'nobody' : stored;
    if (exclusiveHolders === undefined) {
      return shown === 'nobody' ? [] : [{ at, stored: shown, expected: 'nobody', mendable: true }];
    }
    if (exclusiveHolders.length > 1) {
      return [
        { at, stored: shown, expected: `one of ${exclusiveHolders.join(', ')}: stop the others`, mendable: false },
      ];
    }
    return stored === exclusiveHolders[0] ? [] : [{ at, stored: shown, expected: exclusiveHolders[0], mendable: true }];
  });
}

function driftOfSharers(
  { sharers, claims }: Pick<Account, 'claims' | 'sharers'>,
  holdings: readonly Holding[],
): Drift[] {
  const expected = new Map<ClaimKey, Set<string>>();
  for (const { claims: held } of holdings) {
    for (const { key, mode, holder } of held) {
      if (mode !== 'exclusive') expected.set(key, (expected.get(key) ?? new Set()).add(holder));
    }
  }
  const exclusiveHolders = claimantsOf(holdings);
  return [...new Set([...sharers.keys(), ...expected.keys()])].sort().flatMap((key): Drift[] => {
    const stored = formatHolders(sharers.get(key));
    const wanted = formatHolders(expected.get(key));
    const at = `sharers.${key}`;
    const writer = isPort(key) ? undefined : exclusiveHolders.get(key)?.[0];
    if (writer !== undefined && expected.has(key)) {
      const beside = `${wanted} or the single writer ${writer}: stop the others`;
      return [{ at, stored: `${stored} beside ${claims.get(key) ?? 'nobody'}`, expected: beside, mendable: false }];
    }
    return stored === wanted ? [] : [{ at, stored, expected: wanted, mendable: true }];
  });
}

function formatHolders(tasks: Iterable<string> | undefined): string {
  return [...(tasks ?? [])].sort().join(', ') || 'nobody';
}
