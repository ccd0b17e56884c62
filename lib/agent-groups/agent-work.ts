import type { NodeId } from '../ids.ts';
import { volumeText } from '../model/volume-copies.ts';
import type { PreparedPool, Registrations } from '../node-scaler/context/registrations.ts';
import { attempt, type TickContext } from '../node-scaler/context/tick-context.ts';
import { exactOverridesAt } from '../node-scaler/gameservernode/target.ts';
import { isLongNotReady } from '../node-scaler/state/health.ts';
import type { ClusterSnapshot, ObservedNode } from '../node-scaler/state/observation.ts';
import type { EpochMs } from '../time.ts';
import { syncNodesAndMoves } from './catch-up.ts';
import { decidePoolDemands, type GroupDecision } from './demand.ts';
import { type GroupMember, nameOf, type ObservedAgentGroup } from './group.ts';
import { volumesByNode } from './load.ts';
import { isAwaitingReturningTasks, isDrain, moveIn, newMove, type OpenMove } from './move-state.ts';
import { storeMove } from './moves/follow.ts';
import { observedNode } from './nodes.ts';
import { type AgentPorts, observePools } from './seen-pools.ts';
import { terminateUnhealthyMachines } from './unhealthy.ts';

/**
 * Returns the hooks through which a node scaler tick learns how many nodes the running and waiting tasks need. They do not
 * register nodes for running agents, because agents do that themselves.
 */
export function agentWork(ports: AgentPorts): Registrations {
  return {
    leave: async () => [],
    async read(prepared, first) {
      const { snapshot, reports } = await syncNodesAndMoves(ports, prepared, first);
      const now = ports.clock();
      const demands = await decideAllDemands(ports, prepared, snapshot, now);
      return {
        snapshotFor(spec) {
          // Count a lost node as empty, because its agent will never report that its tasks have ended.
          const nodes = snapshot.nodes.map((node) =>
            isLongNotReady(node, { spec, now }) ? { ...node, tasks: 0 } : keepIfMoveFailed(node, now),
          );
          return { ...snapshot, nodes, demand: demands.get(prepared.find((group) => group.spec === spec)?.name ?? '') };
        },
        reasonToKeepMachine: (context, node) => rejectEnd(ports, context, node as NodeId),
        async sync(context) {
          const { next, findings: found = [] } = demands.get(context.object) ?? {};
          const { actions = [], findings = [] } = reports.get(context.object) ?? {};
          context.actions.push(...actions);
          context.findings.push(...findings, ...found);
          const poolSnapshot = ports.cluster.poolSnapshotOf(context.object);
          if (poolSnapshot) await terminateUnhealthyMachines(context, snapshot.nodes, poolSnapshot);
          if (!next || isDrain(next.move)) return;
          await attempt(context, 'annotate', next.member.node.name, () => storeMove(ports.tables, next, now));
        },
      };
    },
  };
}

/**
 * Keeps a node that AWS has reported at risk if the move of its tasks was cancelled. It would otherwise be drained again at
 * once.
 */
function keepIfMoveFailed(node: ObservedNode, now: EpochMs): ObservedNode {
  const move = node.announced?.kind === 'at-risk' ? moveIn(node.annotations) : undefined;
  return move?.is === 'called-off' && (node.tasks || isAwaitingReturningTasks(move, now))
    ? { ...node, keptBy: `tasks whose move was called off, because ${move.why}` }
    : node;
}

/** Decides what each group needs, by group name. Also records in the cluster which move begins if this tick cordons a node. */
async function decideAllDemands(
  ports: AgentPorts,
  prepared: readonly PreparedPool[],
  snapshot: ClusterSnapshot,
  now: EpochMs,
): Promise<Map<string, GroupDecision>> {
  const pools = observePools(ports, prepared, snapshot, now);
  const decided = await Promise.all(
    pools.map(({ poolSnapshot, groups }) => decidePoolDemands({ ...poolSnapshot, groups, now })),
  );
  const demands = new Map(decided.flatMap((ofPool) => [...ofPool]));
  for (const agentGroup of pools.flatMap(({ groups }) => groups)) {
    for (const member of agentGroup.members) {
      const move = moveToStartOnCordon(agentGroup, member, demands.get(nameOf(agentGroup))?.next, now);
      if (move) ports.cluster.movesOnCordon.set(member.node.name, move);
    }
  }
  return demands;
}

/**
 * Returns the gradual move that begins if this node is cordoned. An empty node gets one too, because a task may be placed on
 * it just before the drain. There is none if the machine is not ready or is terminating, or if an override fixes the group's
 * size.
 */
function moveToStartOnCordon(
  { spec }: ObservedAgentGroup,
  member: GroupMember,
  next: GroupDecision['next'],
  now: EpochMs,
): OpenMove | undefined {
  const { node, trouble } = member;
  if (next?.member === member && isDrain(next.move)) return next.move;
  if (!node.ready || trouble?.kind === 'ending' || exactOverridesAt(spec, now).length > 0) return undefined;
  return newMove(trouble?.kind === 'at-risk' ? 'replace' : 'save', now);
}

/**
 * Reads the tables again, and returns why the node's machine must not be terminated, or undefined if it may be. The volumes
 * are read last, because no new volume can appear once no task is left.
 */
async function rejectEnd(ports: AgentPorts, context: TickContext, node: NodeId): Promise<string | undefined> {
  const { cluster, tables, clock } = ports;
  const pool = cluster.poolOf(node);
  if (pool === undefined) return undefined;
  const answer = await attempt(context, 'readRegistry', node, async () => {
    const { drain = true, openPlan, tasks = 0 } = (await tables.tasksOn(pool, node)) ?? {};
    if (!drain) return 'it is no longer draining';
    if (openPlan !== undefined) return `plan ${openPlan} is still being written`;
    if (tasks > 0) {
      const fresh = (await tables.readNodes(pool)).find(({ nodeId }) => nodeId === node);
      const isSilent = fresh && isLongNotReady(observedNode(fresh, undefined), { spec: context.spec, now: clock() });
      if (!isSilent) return `${tasks} ${tasks === 1 ? 'task has' : 'tasks have'} not ended`;
    }
    const volume = volumesByNode(await tables.readWork(pool), clock()).get(node);
    return volume && `it holds the ${volumeText(volume)}`;
  });
  return answer.ok ? answer.value : `its tasks could not be read: ${answer.error.message}`;
}
