import { mayBeCordoned } from '../../node-scaler/plan/scale-down.ts';
import type { Finding } from '../../node-scaler/state/actions.ts';
import { hasLasted } from '../../node-scaler/state/annotations.ts';
import { taskCountOn } from '../../scheduler/placement/demand.ts';
import { wouldStopLast } from '../../scheduler/reconcile/budget.ts';
import { keyOfNode } from '../../scheduler/state/slot-keys.ts';
import { activeNodesOf, type GroupMember, isOutdated, type ObservedAgentGroup, retryAdvice } from '../group.ts';
import { isHealthy, whyServiceCannotMove } from '../health.ts';
import type { Replicas } from '../load.ts';
import { readRunningReplicas } from '../moves/as-running.ts';
import {
  findSourceNodes,
  keepsReplicasApart,
  type MoveProposal,
  type PackedPool,
  packMove,
  type SourceNode,
} from '../moves/proposal.ts';
import type { Bin } from '../packing.ts';

/** Replaces machines that run an earlier image or agent version. */

export const OUTDATED_REASON = 'it runs an earlier image or version';
/** The maximum number of outdated nodes whose tasks one tick tries to place elsewhere. */
const MAX_CANDIDATES_PER_TICK = 50;

/**
 * Chooses the next outdated node to replace, and reserves room for its tasks. Nodes with the only replica of a service come
 * last.
 */
export async function proposeReplacement(pool: PackedPool): Promise<MoveProposal | undefined> {
  const { groups, packing, health, blockers } = pool;
  const replacing = groups.filter(mayReplace);
  const risk = ({ load }: GroupMember): number => Number(load.services.some((replicas) => wouldStopLast(replicas)));
  const waiting = findSourceNodes(pool)
    .filter(
      ({ agentGroup, member }) =>
        replacing.includes(agentGroup) && isOutdated(agentGroup, member) && mayBeCordoned(member),
    )
    .sort(
      ({ member: a }, { member: b }) =>
        risk(a) - risk(b) || a.load.tasks - b.load.tasks || (a.node.name < b.node.name ? -1 : 1),
    );
  let tried = 0;
  for (const { agentGroup, member } of waiting) {
    const { agent } = member;
    const here = [...(await health.services()).values()].filter(
      (service) => taskCountOn(agent, service.definition.serviceId) > 0,
    );
    const [busy] = here.flatMap(
      (service) => (service.definition.mode === 'replicated' && whyServiceCannotMove(service)) || [],
    );
    if (busy) blockers.set(member, busy);
    if (busy || packing.isUsed(member) || tried++ >= MAX_CANDIDATES_PER_TICK) continue;
    const proposal = packTasks(pool, { agentGroup, member }, await readRunningReplicas(pool, member));
    if (!proposal) continue;
    const globals = here
      .filter((service) => service.definition.mode === 'global' && isHealthy(service, keyOfNode(agent.nodeId)))
      .map(({ definition: { serviceId, template } }) => ({ serviceId, template }));
    return { ...proposal, move: { ...proposal.move, globals } };
  }
  return undefined;
}

/**
 * Reserves room for the tasks of an outdated node. If possible, it avoids nodes that will be replaced too, and does not put
 * all replicas of a service on one node.
 */
function packTasks(pool: PackedPool, source: SourceNode, leaving: readonly Replicas[]): MoveProposal | undefined {
  const willNotBeReplaced = ({ agentGroup, member }: Bin): boolean =>
    !agentGroup || !member || !isOutdated(agentGroup, member) || !mayBeCordoned(member);
  const isBest = (bin: Bin, replicas: Replicas): boolean =>
    willNotBeReplaced(bin) && (replicas.count >= replicas.definition.replicas || keepsReplicasApart(bin, replicas));
  const request = { ...source, purpose: 'replace', leaving } as const;
  const proposal =
    packMove(pool, { ...request, accepts: isBest }) ?? packMove(pool, { ...request, accepts: () => true });
  const unfit =
    !proposal && leaving.find((replicas) => pool.packing.whyNoLaunch(source.agentGroup, replicas)?.outcome === 'unfit');
  if (unfit)
    pool.blockers.set(
      source.member,
      `no other node or new machine could run the tasks of ${unfit.definition.serviceId}`,
    );
  return proposal;
}

function mayReplace(agentGroup: ObservedAgentGroup): boolean {
  const { group, floor, pool, spec, stored } = agentGroup;
  const hasRoom = group.desired < group.max || activeNodesOf(agentGroup).length + pool.pending > floor;
  // After a deployment that has failed half way, every new machine may be outdated too.
  const startsOutdated = agentGroup.members.some(
    (member) =>
      member.node.ready &&
      isOutdated(agentGroup, member) &&
      hasLasted(stored.declaredAt, spec.joinSeconds, member.node.createdAt),
  );
  return hasRoom && !startsOutdated && !agentGroup.halt;
}

export function haltedReplacementFindings(agentGroup: ObservedAgentGroup): Finding[] {
  if (!agentGroup.halt) return [];
  const message = `Berth has stopped replacing machines with the new image or version, because ${agentGroup.halt.why}. \`berth why SERVICE\` shows the error. Deploy a fix, or ${retryAdvice(agentGroup)}`;
  return [{ reason: 'NewNodesBroken', message }];
}

export function whyStillOutdated({ group, halt }: ObservedAgentGroup, blocker: string | undefined): string {
  if (halt) return `${OUTDATED_REASON}, but tasks have failed on the new one`;
  if (blocker) return `${OUTDATED_REASON}, but ${blocker}`;
  const isFull = group.desired >= group.max;
  return `${OUTDATED_REASON}, and ${isFull ? 'maxNodes leaves no room for its replacement' : 'it is waiting to be replaced'}`;
}
