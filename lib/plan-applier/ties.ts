import { groupBy } from '../group-by.ts';
import type { Plan } from '../model/plan.ts';
import { poolVolumesOf } from '../model/pool-volume.ts';
import { changesTasks, type Decision, type Group, type Operation, type Tie } from './decision.ts';
import { partsOf } from './evaluate-node.ts';
import { groupOf } from './evaluate-plan.ts';
import type { Release, Take } from './links.ts';
import { exchangeIn, type Move, movesIn, nodesIn, orderMoves } from './moves.ts';
import type { WorkingState } from './working-state.ts';

/** The transaction actions that are reserved for the lane's cursor and the pool's item. */
export const PART_OVERHEAD = 2;

/**
 * Marks the operations that should share a transaction, because a multi-transaction plan can be interrupted for
 * minutes. These are each stop with its replacement, and the whole of a small plan that is all-at-once or both stops
 * and places tasks. `state` is the state before the plan.
 */
export function withTies(state: WorkingState, plan: Plan, decision: Decision, allowance: number): Decision {
  const writing = decision.groups.filter(changesTasks);
  const operations = writing.flatMap((group) => group.operations);
  if (!plan.allAtOnce && (operations.every(isTake) || !operations.some(isTake))) return decision;
  const committed = new Set(operations.map(nameOf));
  const isCommitted = ({ operation }: Release | Take): boolean => committed.has(nameOf(operation));
  const parts = partsOf(state, plan);
  const whole: Move = {
    releases: parts.flatMap(({ releases }) => releases).filter(isCommitted),
    takes: parts.flatMap(({ takes }) => takes).filter(isCommitted),
  };
  const isSmall = (move: Move): boolean => actionsOf(move) <= allowance - PART_OVERHEAD;
  const groups = regroupByMoves(state, writing, whole, isSmall);
  const counts = decision.groups.filter((group) => !changesTasks(group));
  return { ...decision, groups: [...(isSmall(whole) ? tied(groups, 'plan') : groups), ...counts] };
}

/**
 * Reorders operations: first the other releases that a move may need, then the moves (stops with their replacements),
 * then the rest.
 */
function regroupByMoves(
  state: WorkingState,
  groups: readonly Group[],
  whole: Move,
  isSmall: (move: Move) => boolean,
): Group[] {
  const moves = movesIn(whole);
  const moving = new Set(moves.flatMap(({ releases, takes }) => [...releases, ...takes]));
  const targets = nodesIn(moves.flatMap(({ takes }) => takes));
  const isNeeded = ({ order, holding }: Release) =>
    targets.has(order.nodeId) || (moves.length > 0 && holding?.claims.some(({ poolVolume }) => poolVolume));
  const freed = whole.releases.filter((release) => !moving.has(release) && isNeeded(release));
  const gone = new Set([...moving, ...freed].map(({ operation }) => nameOf(operation)));
  return [
    ...groupsByNode(state, freed),
    ...orderMoves(state, moves, freed, isSmall).flatMap((move) => tied(groupsOfMove(state, move), 'move')),
    ...groups
      .map((group) => ({ ...group, operations: group.operations.filter((operation) => !gone.has(nameOf(operation))) }))
      .filter(changesTasks),
  ];
}

/**
 * Lists a move's operations with all releases before all allocations, so that an oversized move can be split anywhere.
 */
function groupsOfMove(state: WorkingState, { releases, takes }: Move): Group[] {
  const isOnFirstTarget = ({ order }: Release): boolean => order.nodeId === takes[0]?.order.nodeId;
  const elsewhere = releases.filter((release) => !isOnFirstTarget(release));
  return [...groupsByNode(state, elsewhere), ...groupsByNode(state, [...releases.filter(isOnFirstTarget), ...takes])];
}

function groupsByNode(state: WorkingState, entries: readonly (Release | Take)[]): Group[] {
  return [...groupBy(entries, ({ order }) => order.nodeId)].map(([nodeId, own]) => groupOf(state, nodeId, own));
}

function tied(groups: readonly Group[], tie: Tie): Group[] {
  return groups.map((group, at) => (at < groups.length - 1 ? { tie, ...group } : group));
}

/** Splits `groups` into runs. Neighbours stay in one run if they are joined by one of `ties`. */
export function cutOutside<G extends Group>(ties: readonly Tie[], groups: readonly G[]): G[][] {
  const pieces: G[][] = [];
  for (const [at, group] of groups.entries()) {
    const tie = groups[at - 1]?.tie;
    if (tie && ties.includes(tie)) pieces.at(-1)?.push(group);
    else pieces.push([group]);
  }
  return pieces;
}

/** Counts the transaction actions that a move needs: one for each task, node account and pool volume. */
function actionsOf(move: Move): number {
  const entries = [...move.releases, ...move.takes];
  return (
    new Set(entries.map(({ order }) => order)).size + nodesIn(entries).size + poolVolumesOf(exchangeIn(move)).length
  );
}

function isTake(operation: Operation): boolean {
  return operation.do === 'place' || operation.do === 'update';
}

function nameOf(operation: Operation): string {
  return operation.do === 'count' ? operation.do : `${operation.do} ${operation.entry}`;
}
