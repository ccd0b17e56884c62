import { taskCountOn } from '../../scheduler/placement/demand.ts';
import { wouldStopLast } from '../../scheduler/reconcile/budget.ts';
import {
  findSuspectedNodes,
  type GroupMember,
  isOutdated,
  type ObservedAgentGroup,
  type ObservedPool,
} from '../group.ts';
import { onlyReplicaText, whyServiceCannotMove } from '../health.ts';
import { bySize, type Replicas } from '../load.ts';
import { newMove, type OpenMove } from '../move-state.ts';
import type { Bin, Packing } from '../packing.ts';

/** The code that all kinds of move share, which decides which tasks may move and where they may go. */

export interface PackedPool extends ObservedPool {
  readonly packing: Packing;
  /** Why the tasks of a node stay, although there is a reason to move them. */
  readonly blockers: Map<GroupMember, string>;
}

export interface SourceNode {
  readonly agentGroup: ObservedAgentGroup;
  readonly member: GroupMember;
}

/** A possible move of tasks off a node, with the room that the packing has found for them. */
export interface MoveProposal extends SourceNode {
  readonly move: OpenMove;
  readonly bins: readonly Bin[];
}

export interface MoveRequest extends SourceNode {
  readonly purpose: OpenMove['purpose'];
  readonly leaving: readonly Replicas[];
  accepts(bin: Bin, replicas: Replicas): boolean;
}

/** Reserves room on other nodes for all tasks of the request. If one does not fit, it reserves nothing and returns undefined. */
export function packMove(
  pool: PackedPool,
  { purpose, leaving, accepts, ...source }: MoveRequest,
): MoveProposal | undefined {
  const { packing, now } = pool;
  // Never move a running task to a node on which tasks have failed, although the scheduler retries such a node after a
  // while.
  const suspectedNodes = new Set(findSuspectedNodes(pool).map(({ nodeId }) => nodeId));
  const undo = packing.checkpoint();
  packing.close(source.member.agent.nodeId);
  const placed = leaving.toSorted(bySize).flatMap((replicas) => {
    const bins = packing.move(
      replicas,
      (bin) => isSafeDestination(bin) && !suspectedNodes.has(bin.node.nodeId) && accepts(bin, replicas),
    );
    return bins.map((bin) => ({ serviceId: replicas.definition.serviceId, bin }));
  });
  if (placed.length < leaving.reduce((sum, { count }) => sum + count, 0)) return void undo();
  const plan = placed.map(({ serviceId, bin }) => ({ serviceId, to: bin.node.nodeId }));
  return { ...source, move: newMove(purpose, now, plan), bins: placed.map(({ bin }) => bin) };
}

/** True if all destinations of the move are nodes that accept tasks now, so that it need not wait for a machine. */
export function areDestinationsReady(proposal: MoveProposal | undefined): boolean {
  return proposal?.bins.every(({ kind }) => kind === 'node') === true;
}

/**
 * True if tasks may be moved here. False for a node that has a problem or an open move of its own, and for machines of
 * a new image on which tasks have failed.
 */
export function isSafeDestination({ agentGroup, member }: Bin): boolean {
  if (member?.trouble || member?.move?.is === 'open') return false;
  return !agentGroup?.halt || (member !== undefined && isOutdated(agentGroup, member));
}

/** False if one more replica on this node would put all of a service's two or more replicas there. */
export function keepsReplicasApart({ node }: Bin, { definition: { replicas, serviceId } }: Replicas): boolean {
  return replicas < 2 || taskCountOn(node, serviceId) + 1 < replicas;
}

/**
 * Returns the nodes from which tasks may be moved: ready, not draining, without a recorded move, and in a group that is not
 * paused.
 */
export function findSourceNodes({ groups }: ObservedPool): SourceNode[] {
  return groups.flatMap((agentGroup) =>
    agentGroup.members
      .filter((member) => member.class === 'active' && member.node.ready && !member.move && !agentGroup.spec.paused)
      .map((member) => ({ agentGroup, member })),
  );
}

/**
 * Returns why one of these services should not be moved for an optional reason, such as saving a machine. Undefined if all
 * may move.
 */
export async function whyNotMoved(
  { groups, health }: ObservedPool,
  leaving: readonly Replicas[],
): Promise<string | undefined> {
  const only = leaving.find((replicas) => wouldStopLast(replicas));
  if (only) return onlyReplicaText(only.definition.serviceId);
  for (const { serviceId } of leaving.map(({ definition }) => definition)) {
    const hasFailed = ({ move }: GroupMember): boolean => move?.is === 'called-off' && move.failed === serviceId;
    if (groups.some(({ members }) => members.some(hasFailed))) return `the last move of ${serviceId} has failed`;
    const service = (await health.services()).get(serviceId);
    const busy = service && whyServiceCannotMove(service);
    if (busy) return busy;
    if (service && wouldStopLast(service, service.progress.failing)) return onlyReplicaText(serviceId);
  }
  return undefined;
}
