import type { NodeId } from '../ids.ts';
import { exactOverridesAt } from '../node-scaler/gameservernode/target.ts';
import { isLost } from '../node-scaler/state/health.ts';
import type { ClusterSnapshot, ObservedNode } from '../node-scaler/state/observation.ts';
import { attempt, type PreparedPool, type Registrations, type TickContext } from '../node-scaler/state/tick-context.ts';
import type { EpochMs } from '../time.ts';
import { catchUp } from './catch-up.ts';
import { type DecidedGroup, demandsOf } from './demand.ts';
import { type Member, nameOf, type SeenGroup } from './group.ts';
import { volumesByNode } from './load.ts';
import { isDrain, isRecalling, moveIn, newMove, type OpenMove } from './move-state.ts';
import { storeMove } from './moves/follow.ts';
import { observedNode } from './nodes.ts';
import { type AgentPorts, poolsIn } from './seen-pools.ts';
import { endUnhealthy } from './unhealthy.ts';

/**
 * Returns the hooks through which a node scaler tick learns how many nodes the running and waiting tasks need. They do not
 * register nodes for running agents, because agents do that themselves.
 */
export function agentWork(ports: AgentPorts): Registrations {
  return {
    leave: async () => [],
    async read(prepared, first) {
      const { snapshot, reports } = await catchUp(ports, prepared, first);
      const now = ports.clock();
      const demands = await demandsIn(ports, prepared, snapshot, now);
      return {
        snapshotFor(spec) {
          // Count a lost node as empty, because its agent will never report that its tasks have ended.
          const nodes = snapshot.nodes.map((node) =>
            isLost(node, { spec, now }) ? { ...node, tasks: 0 } : withFailedMove(node, now),
          );
          return { ...snapshot, nodes, demand: demands.get(prepared.find((one) => one.spec === spec)?.name ?? '') };
        },
        rejectEnd: (context, node) => rejectEnd(ports, context, node as NodeId),
        async sync(context) {
          const { next, findings: found = [] } = demands.get(context.object) ?? {};
          const { actions = [], findings = [] } = reports.get(context.object) ?? {};
          context.actions.push(...actions);
          context.findings.push(...findings, ...found);
          const read = ports.cluster.readPoolOf(context.object);
          if (read) await endUnhealthy(context, snapshot.nodes, read);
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
function withFailedMove(node: ObservedNode, now: EpochMs): ObservedNode {
  const move = node.announced?.kind === 'at-risk' ? moveIn(node.annotations) : undefined;
  return move?.is === 'called-off' && (node.tasks || isRecalling(move, now))
    ? { ...node, keptBy: `tasks whose move was called off, because ${move.why}` }
    : node;
}

/** Decides what each group needs, by group name. Also records in the cluster which move begins if this tick cordons a node. */
async function demandsIn(
  ports: AgentPorts,
  prepared: readonly PreparedPool[],
  snapshot: ClusterSnapshot,
  now: EpochMs,
): Promise<Map<string, DecidedGroup>> {
  const pools = poolsIn(ports, prepared, snapshot, now);
  const decided = await Promise.all(pools.map(({ read, groups }) => demandsOf({ ...read, groups, now })));
  const demands = new Map(decided.flatMap((ofPool) => [...ofPool]));
  for (const seen of pools.flatMap(({ groups }) => groups)) {
    for (const member of seen.members) {
      const move = moveWithCordon(seen, member, demands.get(nameOf(seen))?.next, now);
      if (move) ports.cluster.intended.set(member.node.name, move);
    }
  }
  return demands;
}

/**
 * Returns the gradual move that begins if this node is cordoned. An empty node gets one too, because a task may be placed on
 * it just before the drain. There is none if the machine is not ready or is terminating, or if an override fixes the group's
 * size.
 */
function moveWithCordon(
  { spec }: SeenGroup,
  member: Member,
  next: DecidedGroup['next'],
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
      const isSilent = fresh && isLost(observedNode(fresh, undefined), { spec: context.spec, now: clock() });
      if (!isSilent) return `${tasks} ${tasks === 1 ? 'task has' : 'tasks have'} not ended`;
    }
    const volume = volumesByNode(await tables.readWork(pool), clock()).get(node);
    return volume && `it holds the volume ${volume}`;
  });
  return answer.ok ? answer.value : `its tasks could not be read: ${answer.error.message}`;
}
