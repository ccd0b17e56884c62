import { RACES } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import {
  type Account,
  type CommitAllocation,
  type ReleasedHolding,
  type ResourceChange,
  withResourceChange,
} from './account.ts';
import { claimsWithout, holderHash } from './claims.ts';
import { findFitFailure, sumResources } from './fit.ts';
import { holdingOf } from './holding.ts';
import type { DecidedPlan, Pool } from './pool.ts';
import { amountOf } from './resources.ts';
import type { Task } from './task.ts';

/**
 * Workers that plan concurrently may ask for the same capacity, and all but one are rejected. That is not the node's
 * fault, so its account records recent allocations, and a rejection that they explain is not counted. The record is
 * bounded. If it has a gap, a race is assumed until the worker has a newer snapshot.
 */

type RecentAllocations = Pick<Account, 'taken' | 'forgotten'>;

/** Adds the allocations of a change, in the commit `index`, to an account's recent allocations. */
export function withRecentAllocation(
  { taken: earlier = [], forgotten = 0 }: RecentAllocations,
  { gives, takes }: ResourceChange,
  { index, now }: { readonly index: number; readonly now: EpochMs },
): RecentAllocations {
  if (takes.length === 0) return earlier.length > 0 ? { taken: earlier, forgotten } : {};
  const sameCommit = earlier.find((taken) => taken.index === index);
  const released = sumResources(gives.map(({ resources }) => resources));
  const amounts = [...sumResources([sameCommit?.amounts ?? {}, ...takes.map(({ resources }) => resources)])]
    .map(([name, amount]) => [name, amount - (released.get(name) ?? 0)] as const)
    .filter(([, amount]) => amount > 0 && Number.isSafeInteger(amount));
  const entry: CommitAllocation = {
    ...sameCommit,
    index,
    at: now,
    amounts: Object.fromEntries(amounts.slice(0, RACES.names)),
  };
  const all = withHolders([...earlier.filter((one) => one !== sameCommit), entry], { gives, takes });
  const taken = trimAllocations(all, now);
  return { taken, forgotten: Math.max(forgotten, all.findLast((one) => !taken.includes(one))?.index ?? 0) };
}

/**
 * Adds the tasks that get claims to the last of `commits`. A claim that passes from one task to the next was never free, so
 * its new holder belongs to the commit of the old one.
 */
function withHolders(
  commits: readonly CommitAllocation[],
  { gives, takes }: ResourceChange,
): readonly CommitAllocation[] {
  const claims = takes.flatMap((take) => take.claims);
  if (claims.length === 0) return commits;
  const previousHolders = new Map(
    gives.flatMap((give) => give.claims.map(({ key, holder }) => [key, holderHash(holder)])),
  );
  return commits.map((commit) => {
    const { holders = [] } = commit;
    const own = claims.filter(({ key }) => {
      const previousHolder = previousHolders.get(key);
      return previousHolder === undefined ? commit === commits.at(-1) : holders.includes(previousHolder);
    });
    if (own.length === 0) return commit;
    const all = new Set([...holders, ...own.map(({ holder }) => holderHash(holder))]);
    return { ...commit, holders: [...all].slice(0, RACES.holders) };
  });
}

/** True if a commit's entry has reached its size limit, and so may omit some allocations. */
function isFull({ amounts, holders = [] }: CommitAllocation): boolean {
  return holders.length >= RACES.holders || Object.keys(amounts).length >= RACES.names;
}

/** Trims the recent allocations. The oldest two entries are kept longest, as they reveal a worker's stale snapshot. */
function trimAllocations(list: readonly CommitAllocation[], now: EpochMs): readonly CommitAllocation[] {
  const lastOld = list.findLastIndex(({ at }) => at < now - RACES.keptSeconds * 1000);
  const kept = list.slice(Math.max(0, lastOld));
  return kept.length > RACES.commits ? [...kept.slice(0, 2), ...kept.slice(2 - RACES.commits)] : kept;
}

/**
 * Returns the pool's `delayed` range after a multi-transaction plan finishes. An earlier range is extended while plans
 * based on the stale snapshots of that time may still be queued.
 */
export function delayedRangeAfter({ delayed }: Pool, open: DecidedPlan, now: EpochMs): Pool['delayed'] {
  const excusedMs = RACES.excusedSeconds * 1000;
  if (now - open.openedAt <= excusedMs / 2) return delayed;
  const from = delayed && open.receivedAt <= delayed.endedAt + excusedMs ? delayed.from : open.index;
  return { from, to: open.index, endedAt: now };
}

/** A plan that was rejected. */
interface RejectedPlan {
  readonly snapshotIndex: number;
  readonly sentAt: EpochMs;
  /** The tasks that the plan stops or preempts on the node. */
  readonly stops: readonly Task[];
}

/**
 * True if a plan was rejected only because a competing plan was faster: `resourceChange` would fit `account` without
 * the commits after `snapshotIndex`, and none of those had been visible for longer than `RACES.excusedSeconds` when the
 * worker sent its plan.
 */
export function isLostRace(
  account: Account,
  resourceChange: ResourceChange,
  { snapshotIndex, sentAt, stops }: RejectedPlan,
  { delayed }: Pool,
): boolean {
  const { taken = [], forgotten = 0 } = account;
  const missed = taken.filter(({ index }) => index > snapshotIndex);
  if (snapshotIndex === 0 || missed.length === 0) return false;
  const oldest = sentAt - RACES.excusedSeconds * 1000;
  const visibleAt = ({ index, at }: CommitAllocation): EpochMs =>
    delayed && delayed.from <= index && index <= delayed.to ? delayed.endedAt : at;
  if (missed.some((commit) => visibleAt(commit) < oldest)) return false;
  const takenByOthers = forgotten > snapshotIndex || missed.some(isFull) ? heldByAll(account) : heldBy(account, missed);
  // If a competing commit stopped the same task and reused its resources, they are not recorded in `taken`.
  const seenAt = Math.max(oldest, taken.findLast(({ index }) => index <= snapshotIndex)?.at ?? 0);
  const reusedHoldings = stops
    .filter(
      ({ released, desiredAt = 0 }) => released && (desiredAt > seenAt || missed.some(({ at }) => at === desiredAt)),
    )
    .map(holdingOf);
  const reusedClaims = reusedHoldings.flatMap(({ claims }) => claims);
  const takes = resourceChange.takes.map((take) => ({ ...take, claims: claimsWithout(take.claims, reusedClaims) }));
  const { free, ...before } = withResourceChange(account, { gives: [takenByOthers, ...reusedHoldings], takes: [] });
  // Cap the free amounts at the capacity, because an allocation that was released since is added back twice.
  const capped = Object.entries(free).map(([name, left]) => [name, Math.min(left, amountOf(account.capacity, name))]);
  return findFitFailure({ ...before, free: Object.fromEntries(capped) }, { ...resourceChange, takes }) === undefined;
}

/** Everything that the tasks of a node can hold, as if one task held it. */
function heldByAll({ capacity, claims, sharers }: Account): ReleasedHolding {
  return {
    resources: capacity,
    claims: [
      ...[...claims].map(([key, holder]) => ({ key, holder, mode: 'exclusive' as const })),
      ...[...sharers].flatMap(([key, all]) => [...all].map((holder) => ({ key, holder, mode: 'shared' as const }))),
    ],
  };
}

/** Returns the resources and claims that `commits` allocated on the node. */
function heldBy(account: Account, commits: readonly CommitAllocation[]): ReleasedHolding {
  const winners = new Set(commits.flatMap(({ holders = [] }) => holders));
  return {
    resources: Object.fromEntries(sumResources(commits.map(({ amounts }) => amounts))),
    claims: heldByAll(account).claims.filter(({ holder }) => winners.has(holderHash(holder))),
  };
}
