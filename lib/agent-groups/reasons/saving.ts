import { sha256 } from '../../hash.ts';
import { mayBeCordoned } from '../../node-scaler/plan/scale-down.ts';
import { wastesGpu } from '../../scheduler/placement/cost.ts';
import { wouldStopLast } from '../../scheduler/reconcile/budget.ts';
import { byCost, isClearlyCheaper } from '../cost.ts';
import {
  activeNodesOf,
  countLaunchingMachines,
  type GroupMember,
  type ObservedAgentGroup,
  type ObservedPool,
} from '../group.ts';
import { hasReservations, type Replicas } from '../load.ts';
import { replicasWithActualSizes } from '../moves/as-running.ts';
import {
  findSourceNodes,
  keepsReplicasApart,
  type MoveProposal,
  type PackedPool,
  packMove,
  type SourceNode,
  whyNotMoved,
} from '../moves/proposal.ts';
import { freeShare } from '../nodes.ts';
import type { Bin } from '../packing.ts';
import { spreadDomainsOf } from './spreading.ts';

/** Consolidation: removes a machine whose tasks fit on the other nodes, or on one smaller machine. */

/** The maximum number of nodes whose tasks one tick tries to place elsewhere. */
const MAX_CANDIDATES_PER_TICK = 10;

/** Returns why a node is not drained for consolidation, even if its tasks would fit elsewhere. */
export function whyNotDrained({ load }: GroupMember): string | undefined {
  if (load.data !== undefined) return `it holds ${load.data}`;
  if (load.jobs > 0) return 'a job is running on it';
  if (load.otherWorkersTasks > 0) return 'tasks of another worker are running on it';
  const unsized = load.services.find((replicas) => !hasReservations(replicas));
  return unsized && `${unsized.definition.serviceId} has no reservations, so it is not known whether it fits elsewhere`;
}

/**
 * Chooses one node to remove, and reserves room for its tasks elsewhere. The health of services is read only if there is
 * such room.
 */
export async function proposeConsolidation(pool: PackedPool): Promise<MoveProposal | undefined> {
  const { packing, blockers } = pool;
  let [tried, knowsHealth] = [0, false];
  for (const source of candidatesOf(pool)) {
    let blocker = knowsHealth ? await whyNotConsolidated(pool, source) : undefined;
    if (!blocker) {
      if (tried++ >= MAX_CANDIDATES_PER_TICK) break;
      const undo = packing.checkpoint();
      const proposal = packTasks(pool, source, await replicasWithActualSizes(pool, source.member));
      blocker = proposal && (await whyNotConsolidated(pool, source));
      if (proposal && !blocker) return proposal;
      undo();
    }
    if (blocker) blockers.set(source.member, blocker);
    knowsHealth ||= blocker !== undefined;
  }
  return undefined;
}

function wasIdle({ agentGroup, member }: SourceNode): boolean {
  return agentGroup.memory?.demand?.idle.some(({ node }) => node === member.node.name) === true;
}

/**
 * Returns why the services on a node prevent its removal. On a node that was idle, replicas that repeatedly fail to start do
 * not count, or they would keep every node that they are tried on.
 */
async function whyNotConsolidated(pool: PackedPool, source: SourceNode): Promise<string | undefined> {
  const { load, agent } = source.member;
  const blocker = await whyNotMoved(pool, load.services);
  if (!blocker || !wasIdle(source)) return blocker;
  const failing = (await pool.health.liveTasksOn(agent.nodeId)).filter(
    ({ state, failures }) => failures > 1 && state !== 'running',
  );
  const mayServe = ({ definition, count }: Replicas): boolean =>
    failing.filter((task) => task.serviceId === definition.serviceId).length < count;
  return whyNotMoved(pool, load.services.filter(mayServe));
}

/**
 * Returns the nodes that consolidation could remove: first the one that the last tick chose, then the most expensive, then
 * the emptiest. Nodes with a service's only replica come last.
 */
function candidatesOf(pool: PackedPool): SourceNode[] {
  const { groups, packing } = pool;
  const state = workloadFingerprint(pool);
  const isBusy = (agentGroup: ObservedAgentGroup): boolean =>
    (['node', 'draining'] as const).some((kind) => packing.usedBins(agentGroup, kind)[0]);
  if (groups.some((agentGroup) => isBusy(agentGroup) || agentGroup.memory?.demand?.failedDrain === state)) return [];
  // A growing group does not shrink. Other groups still may, because it can wait for machines for hours.
  const isGrowing = (agentGroup: ObservedAgentGroup): boolean =>
    countLaunchingMachines(agentGroup) + packing.usedBins(agentGroup, 'machine').length > 0;
  const staying = (agentGroup: ObservedAgentGroup): number =>
    activeNodesOf(agentGroup).filter((member) => member.load.tasks > 0 || !mayBeCordoned(member)).length;
  const shrinking = groups.filter(
    (agentGroup) => !agentGroup.fixedBecause && staying(agentGroup) > agentGroup.floor && !isGrowing(agentGroup),
  );
  const rank = (source: SourceNode): number =>
    wasIdle(source) ? -1 : Number(source.member.load.services.some((replicas) => wouldStopLast(replicas)));
  return findSourceNodes(pool)
    .filter(
      ({ agentGroup, member }) =>
        shrinking.includes(agentGroup) && member.load.tasks > 0 && mayBeCordoned(member) && !whyNotDrained(member),
    )
    .sort(
      (a, b) =>
        rank(a) - rank(b) ||
        byCost(b.agentGroup, a.agentGroup) ||
        freeShare(b.member.agent) - freeShare(a.member.agent),
    );
}

/**
 * Reserves room for a node's tasks such that the pool gets cheaper. If it returns undefined, the caller must undo the
 * reservations.
 */
function packTasks(pool: PackedPool, source: SourceNode, leaving: readonly Replicas[]): MoveProposal | undefined {
  const atFloor = pool.groups.filter((agentGroup) => activeNodesOf(agentGroup).length <= agentGroup.floor);
  const staysAnyway = ({ agentGroup, member }: Bin): boolean =>
    !agentGroup || (member !== undefined && (atFloor.includes(agentGroup) || !mayBeCordoned(member)));
  const isExtraMachine = (bin: Bin): boolean => !staysAnyway(bin) && !bin.member?.load.tasks;
  const costsLess = (bin: Bin, { template }: Replicas): boolean => {
    const { agentGroup, member, node } = bin;
    if (!agentGroup || staysAnyway(bin)) return true;
    if (isExtraMachine(bin))
      return isClearlyCheaper(agentGroup, source.agentGroup) && agentGroup.group.shortage === undefined;
    // Avoid a more expensive machine that runs only jobs, because it would be removed when they end.
    return (
      byCost(agentGroup, source.agentGroup) <= 0 ||
      (!wastesGpu(node, template) && Boolean(member?.load.services.length))
    );
  };
  const accepts = (bin: Bin, replicas: Replicas): boolean => {
    const wasTogether = isExtraMachine(bin) && replicas.count >= replicas.definition.replicas;
    return bin.kind !== 'draining' && costsLess(bin, replicas) && (wasTogether || keepsReplicasApart(bin, replicas));
  };
  const proposal = packMove(pool, { ...source, purpose: 'save', leaving, accepts });
  if (!proposal || new Set(proposal.bins.filter(isExtraMachine)).size > 1) return undefined;
  const after = [
    ...pool.nodes.filter((node) => node !== source.member.agent),
    ...proposal.bins.map(({ node }) => node),
  ];
  const losesSpread = ({ definition }: Replicas): boolean =>
    spreadDomainsOf(definition, after).size < Math.min(2, spreadDomainsOf(definition, pool.nodes).size);
  return leaving.some(losesSpread) ? undefined : proposal;
}

/**
 * Returns a hash of the services' versions and the nodes' job counts. A drain that found no room is not retried until it
 * changes.
 */
export function workloadFingerprint({ work, groups }: ObservedPool): string {
  const members = groups.flatMap((agentGroup) => agentGroup.members);
  const fixed = members.map(({ node, load }) => `${node.name} ${load.jobs + load.otherWorkersTasks}`).sort();
  return sha256(JSON.stringify([work.definitions.map(({ version }) => version), fixed])).toString('hex', 0, 8);
}
