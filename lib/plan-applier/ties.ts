import { groupBy } from '../group-by.ts';
import type { Plan } from '../model/plan.ts';
import { poolVolumesOf } from '../model/pool-volume.ts';
import { changesTasks, type Decision, type NodeOperations, type Operation, type TransactionTie } from './decision.ts';
import { splitPlanByNode } from './evaluate-node.ts';
import { nodeOperationsOf } from './evaluate-plan.ts';
import type { Allocation, ResourceRelease } from './links.ts';
import { type Move, movesIn, nodesIn, orderMoves, resourceChangeOfMove } from './moves.ts';
import type { WorkingState } from './working-state.ts';

/** The transaction actions that are reserved for the lane's cursor and the pool's item. */
export const RESERVED_ACTIONS = 2;

/**
 * Marks the operations that should share a transaction, because a multi-transaction plan can be interrupted for
 * minutes. These are each stop with its replacement, and the whole of a small plan that is all-at-once or both stops
 * and places tasks. `state` is the state before the plan.
 */
export function withTransactionTies(state: WorkingState, plan: Plan, decision: Decision, maxActions: number): Decision {
  const taskGroups = decision.groups.filter(changesTasks);
  const operations = taskGroups.flatMap((group) => group.operations);
  if (!plan.allAtOnce && (operations.every(isAllocation) || !operations.some(isAllocation))) return decision;
  const committed = new Set(operations.map(operationKey));
  const isCommitted = ({ operation }: ResourceRelease | Allocation): boolean => committed.has(operationKey(operation));
  const parts = splitPlanByNode(state, plan);
  const wholePlan: Move = {
    releases: parts.flatMap(({ releases }) => releases).filter(isCommitted),
    takes: parts.flatMap(({ takes }) => takes).filter(isCommitted),
  };
  const fitsTransaction = (move: Move): boolean => countActions(move) <= maxActions - RESERVED_ACTIONS;
  const groups = regroupByMoves(state, taskGroups, wholePlan, fitsTransaction);
  const counts = decision.groups.filter((group) => !changesTasks(group));
  return { ...decision, groups: [...(fitsTransaction(wholePlan) ? tiedTogether(groups, 'plan') : groups), ...counts] };
}

/**
 * Reorders operations: first the other releases that a move may need, then the moves (stops with their replacements),
 * then the rest.
 */
function regroupByMoves(
  state: WorkingState,
  groups: readonly NodeOperations[],
  wholePlan: Move,
  fitsTransaction: (move: Move) => boolean,
): NodeOperations[] {
  const moves = movesIn(wholePlan);
  const moving = new Set(moves.flatMap(({ releases, takes }) => [...releases, ...takes]));
  const targets = nodesIn(moves.flatMap(({ takes }) => takes));
  const isNeeded = ({ order, holding }: ResourceRelease) =>
    targets.has(order.nodeId) || (moves.length > 0 && holding?.claims.some(({ poolVolume }) => poolVolume));
  const freed = wholePlan.releases.filter((release) => !moving.has(release) && isNeeded(release));
  const regrouped = new Set([...moving, ...freed].map(({ operation }) => operationKey(operation)));
  return [
    ...groupsByNode(state, freed),
    ...orderMoves(state, moves, freed, fitsTransaction).flatMap((move) =>
      tiedTogether(groupsOfMove(state, move), 'move'),
    ),
    ...groups
      .map((group) => ({
        ...group,
        operations: group.operations.filter((operation) => !regrouped.has(operationKey(operation))),
      }))
      .filter(changesTasks),
  ];
}

/**
 * Lists a move's operations with all releases before all allocations, so that an oversized move can be split anywhere.
 */
function groupsOfMove(state: WorkingState, { releases, takes }: Move): NodeOperations[] {
  const isOnFirstTarget = ({ order }: ResourceRelease): boolean => order.nodeId === takes[0]?.order.nodeId;
  const elsewhere = releases.filter((release) => !isOnFirstTarget(release));
  return [...groupsByNode(state, elsewhere), ...groupsByNode(state, [...releases.filter(isOnFirstTarget), ...takes])];
}

function groupsByNode(state: WorkingState, entries: readonly (ResourceRelease | Allocation)[]): NodeOperations[] {
  return [...groupBy(entries, ({ order }) => order.nodeId)].map(([nodeId, own]) =>
    nodeOperationsOf(state, nodeId, own),
  );
}

function tiedTogether(groups: readonly NodeOperations[], tie: TransactionTie): NodeOperations[] {
  return groups.map((group, at) => (at < groups.length - 1 ? { tie, ...group } : group));
}

/** Splits `groups` into runs. Neighbours stay in one run if they are joined by one of `ties`. */
export function splitWhereUntied<G extends NodeOperations>(
  ties: readonly TransactionTie[],
  groups: readonly G[],
): G[][] {
  const pieces: G[][] = [];
  for (const [at, group] of groups.entries()) {
    const tie = groups[at - 1]?.tie;
    if (tie && ties.includes(tie)) pieces.at(-1)?.push(group);
    else pieces.push([group]);
  }
  return pieces;
}

/** Counts the transaction actions that a move needs: one for each task, node account and pool volume. */
function countActions(move: Move): number {
  const entries = [...move.releases, ...move.takes];
  return (
    new Set(entries.map(({ order }) => order)).size +
    nodesIn(entries).size +
    poolVolumesOf(resourceChangeOfMove(move)).length
  );
}

function isAllocation(operation: Operation): boolean {
  return operation.do === 'place' || operation.do === 'update';
}

function operationKey(operation: Operation): string {
  return operation.do === 'count' ? operation.do : `${operation.do} ${operation.entry}`;
}
