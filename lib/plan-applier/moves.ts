import { groupBy } from '../group-by.ts';
import type { NodeId } from '../ids.ts';
import { type Account, type ResourceChange, withResourceChange } from '../model/account.ts';
import { findFitFailure } from '../model/fit.ts';
import {
  findVolumeFitFailure,
  freeVolume,
  type PoolVolume,
  poolVolumesOf,
  volumeAfterChange,
} from '../model/pool-volume.ts';
import { slotNameOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import { type Allocation, holdingsOf, type ResourceRelease, successorOf } from './links.ts';
import { bytesIn, type WorkingState } from './working-state.ts';

/** Tasks that are stopped or preempted, with their successors. The two halves of an update in place are a move too. */
export interface Move {
  readonly releases: readonly ResourceRelease[];
  readonly takes: readonly Allocation[];
}

/**
 * Groups stops and preemptions with their replacements: the placement in the same slot, or the one that `replacedBy` or
 * `preemptedBy` names.
 */
export function movesIn({ releases, takes }: Move): Move[] {
  const slotOfTask = new Map(takes.map(({ order }) => [order.taskId, slotNameOf(order)]));
  const filledSlots = new Set(takes.map(({ order }) => slotNameOf(order)));
  const mergedSlots = new Map<string, string>();
  const rootOf = (slot: string): string => {
    let root = slot;
    while (mergedSlots.has(root)) root = mergedSlots.get(root) as string;
    return root;
  };
  const successorSlotOf = ({ order }: ResourceRelease): string => {
    const successor = successorOf(order);
    return rootOf((successor && slotOfTask.get(successor)) ?? slotNameOf(order));
  };
  // A task can have two replacements, one for its resources and one for its slot. Both belong to the same move.
  for (const release of releases) {
    const [own, served] = [rootOf(slotNameOf(release.order)), successorSlotOf(release)];
    if (own !== served && filledSlots.has(own)) mergedSlots.set(own, served);
  }
  const bySlot = groupBy(releases, successorSlotOf);
  return [...groupBy(takes, ({ order }) => rootOf(slotNameOf(order)))]
    .map(([slot, own]) => ({ releases: bySlot.get(slot) ?? [], takes: own }))
    .filter((move) => move.releases.length > 0);
}

/**
 * Orders moves so that the capacity that each needs is already free, starting after the releases in `freed`. Moves that
 * wait for each other, as in a swap, are merged. If the merged move exceeds a transaction, the cycle is broken: one
 * move releases its resources first, and allocates after the others.
 */
export function orderMoves(
  state: WorkingState,
  moves: readonly Move[],
  freed: readonly ResourceRelease[],
  fitsTransaction: (move: Move) => boolean,
): Move[] {
  const capacity = new CapacitySimulation(state, moves);
  capacity.apply({ releases: freed, takes: [] });
  const ownerOf = new Map(moves.flatMap((move) => move.releases.map((release) => [release, move] as const)));
  const unvisited = new Set(moves);
  const ordered: Move[] = [];
  const write = (move: Move): void => {
    capacity.apply(move);
    ordered.push(move);
  };
  for (const first of unvisited) {
    // Each move of the path waits for the one after it.
    const path = [first];
    for (let move = path.pop(); move; move = path.pop()) {
      unvisited.delete(move);
      const awaited = capacity.releasesNeededBy(move);
      const cycleStart =
        awaited.size === 0 ? -1 : path.findLastIndex(({ releases }) => releases.some((one) => awaited.has(one)));
      const [next] = awaited;
      if (!next) write(move);
      else if (cycleStart < 0) path.push(move, ownerOf.get(next) as Move);
      else {
        const merged = joinMoves([...path.slice(cycleStart), move]);
        const head = path[cycleStart] as Move;
        if (fitsTransaction(merged) && capacity.bytesOf(merged) <= APPLIER.commitBytes)
          path.splice(cycleStart, path.length, merged);
        else {
          write({ ...head, takes: [] });
          path[cycleStart] = { ...head, releases: [] };
          path.push(move);
        }
      }
    }
  }
  return ordered;
}

function joinMoves(moves: readonly Move[]): Move {
  return { releases: moves.flatMap(({ releases }) => releases), takes: moves.flatMap(({ takes }) => takes) };
}

/** Returns what a move releases and allocates on `node`, or on all nodes if none is given. */
export function resourceChangeOfMove({ releases, takes }: Move, node?: NodeId): ResourceChange {
  const isOnNode = ({ order }: ResourceRelease | Allocation): boolean => node === undefined || order.nodeId === node;
  return { gives: holdingsOf(releases.filter(isOnNode)), takes: holdingsOf(takes.filter(isOnNode)) };
}

export function nodesIn(entries: readonly (ResourceRelease | Allocation)[]): Set<NodeId> {
  return new Set(entries.map(({ order }) => order.nodeId));
}

/** Simulates node accounts and pool volumes while moves are applied one after another. */
class CapacitySimulation {
  readonly #state: WorkingState;
  readonly #accounts = new Map<NodeId, Account | undefined>();
  readonly #volumes = new Map<string, PoolVolume>();
  /** The releases that are still to come. */
  readonly #pendingReleases: Set<ResourceRelease>;

  constructor(state: WorkingState, moves: readonly Move[]) {
    const { releases, takes } = joinMoves(moves);
    this.#state = state;
    this.#pendingReleases = new Set(releases.filter(({ holding }) => holding));
    for (const node of nodesIn(takes)) this.#accounts.set(node, state.node(node).account);
  }

  apply(move: Move): void {
    for (const release of move.releases) this.#pendingReleases.delete(release);
    for (const node of nodesIn([...move.releases, ...move.takes])) {
      const account = this.#accounts.get(node);
      if (account) this.#accounts.set(node, withResourceChange(account, resourceChangeOfMove(move, node)));
    }
    const resourceChange = resourceChangeOfMove(move);
    for (const source of poolVolumesOf(resourceChange)) {
      this.#volumes.set(source, volumeAfterChange(this.#volumeOf(source), resourceChange));
    }
  }

  /**
   * Returns the pending releases of other moves that would free the first resource that `move` lacks. Empty if it fits.
   */
  releasesNeededBy(move: Move): Set<ResourceRelease> {
    const others = (): ResourceRelease[] =>
      [...this.#pendingReleases].filter((release) => !move.releases.includes(release));
    for (const node of nodesIn(move.takes)) {
      const account = this.#accounts.get(node);
      const fitFailure = account && findFitFailure(account, resourceChangeOfMove(move, node));
      if (!fitFailure) continue;
      const releasesOnNode = others().filter(({ order }) => order.nodeId === node);
      const relevantReleases = releasesOnNode.filter(({ holding }) =>
        fitFailure.holder
          ? holding?.claims.some(({ holder }) => holder === fitFailure.holder)
          : holding?.resources[fitFailure.code],
      );
      if (releasesOnNode.length > 0) return new Set(relevantReleases.length > 0 ? relevantReleases : releasesOnNode);
    }
    const resourceChange = resourceChangeOfMove(move);
    const conflictingVolumes = poolVolumesOf(resourceChange).filter((source) =>
      findVolumeFitFailure(this.#volumeOf(source), resourceChange),
    );
    const holdsBusyVolume = ({ holding }: ResourceRelease) =>
      holding?.claims.some(({ poolVolume = '' }) => conflictingVolumes.includes(poolVolume));
    return new Set(conflictingVolumes.length > 0 ? others().filter(holdsBusyVolume) : []);
  }

  /** Estimates the size of a move's transaction: each item before and after the write, plus 25% for growth. */
  bytesOf(move: Move): number {
    const entries = [...move.releases, ...move.takes];
    const accounts = [...nodesIn(entries)].map((node) => this.#accounts.get(node) ?? this.#state.node(node).account);
    const volumes = poolVolumesOf(resourceChangeOfMove(move)).map((source) => this.#volumeOf(source));
    return 2.5 * bytesIn([accounts, volumes, entries.map(({ task, order }) => task ?? order)]);
  }

  #volumeOf(source: string): PoolVolume {
    return this.#volumes.get(source) ?? this.#state.get('volume', source) ?? freeVolume(source);
  }
}
