import type { PartialPlan, PlannedAction } from '../state/actions.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import type { GroupNodes, PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { isInShrinkStep } from '../state/steps.ts';
import { nodesBeingRemoved } from './drain.ts';
import { hasPodsLeft, inUncordonOrder } from './node-order.ts';
import { cordonWasRejectedIn, rotationReasonOf } from './scale-down.ts';
import { mayBeUncordoned } from './scale-up.ts';
import type { NodesToUncordon } from './step-review.ts';

/**
 * Cancels the drains that began under a lower target, once the group's range (`replicas` to `maxReplicas`) has room for
 * their nodes. Every tick asks again, so it does not matter whether the group was paused, or a node on hold, when the
 * range began.
 */

/** The cordon reason that `asChosenByRange` writes. It is stored on nodes, so the text must not change. */
const CHOSEN_BY_RANGE = 'the group has more nodes than its pods need';

function cordonReasonOf({ node }: PoolNode): string | undefined {
  return node.annotations[NODE_ANNOTATIONS.cordonedFor];
}

/** The nodes that match `isWanted`, drain only because the group was above its target, and could stay. */
export function nodesDrainingForSize(
  state: PoolState,
  pool: GroupNodes,
  isWanted: (poolNode: PoolNode) => boolean,
): PoolNode[] {
  const isRejected = cordonWasRejectedIn(state);
  const hasToGo = (poolNode: PoolNode): boolean =>
    ![undefined, CHOSEN_BY_RANGE].includes(cordonReasonOf(poolNode)) ||
    poolNode.node.ineligible ||
    rotationReasonOf(poolNode, state) !== undefined;
  // `mayBeUncordoned` comes last, because it can read all Pending pods for each node.
  return nodesBeingRemoved(pool)
    .filter((one) => isWanted(one) && !isInShrinkStep(one.node) && !hasToGo(one) && !isRejected(one))
    .filter((one) => mayBeUncordoned(one, state));
}

/** The draining nodes with pods that come back to a group whose maximum leaves `room` for more nodes. */
export function nodesToTakeBack(state: PoolState, pool: GroupNodes, room: number): NodesToUncordon {
  if (room <= 0) return new Map();
  const isWanted = (poolNode: PoolNode): boolean =>
    hasPodsLeft(poolNode) && cordonReasonOf(poolNode) !== CHOSEN_BY_RANGE;
  const nodes = inUncordonOrder(nodesDrainingForSize(state, pool, isWanted), pool, state.snapshot).slice(0, room);
  return new Map(nodes.map((one) => [one, 'it still has pods, and maxReplicas leaves room for it']));
}

/**
 * Marks the nodes with pods that a range cordons while it is below its maximum, such as one with a rebalance
 * recommendation in place of an empty one. Without the mark, the next tick would take them back.
 */
export function asChosenByRange(down: PartialPlan): PartialPlan {
  const marked = (action: PlannedAction): PlannedAction =>
    action.kind === 'cordon' && hasPodsLeft(action.node) ? { ...action, why: action.why ?? CHOSEN_BY_RANGE } : action;
  return { ...down, planned: down.planned.map(marked) };
}
