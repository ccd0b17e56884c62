import { mayBeCordoned } from '../../node-scaler/plan/scale-down.ts';
import { isInFuture } from '../../node-scaler/state/annotations.ts';
import type { DemandMemory } from '../../node-scaler/state/demand.ts';
import type { EpochMs } from '../../time.ts';
import { activeNodesOf, type GroupMember, isOutdated, type ObservedAgentGroup } from '../group.ts';
import { isAwaitingReturningTasks } from '../move-state.ts';
import type { PackedPool } from '../moves/proposal.ts';

/** Tracks for how long a node has not been needed. */

export type IdleRecord = DemandMemory['idle'][number];

/** Returns the group's removable nodes that have no tasks, and for which none are planned. */
export function emptyNodes(agentGroup: ObservedAgentGroup, { groups, packing, now }: PackedPool): GroupMember[] {
  const moves = groups.flatMap(({ members }) => members.flatMap(({ move }) => (move?.is === 'open' ? [move] : [])));
  const expecting = new Set(moves.flatMap(({ plan }) => plan.map(({ to }) => to)));
  const expectsTasks = (member: GroupMember): boolean =>
    packing.isUsed(member) ||
    expecting.has(member.agent.nodeId) ||
    member.move?.is === 'open' ||
    isAwaitingReturningTasks(member.move, now);
  const empty = activeNodesOf(agentGroup).filter(
    (member) => member.load.tasks === 0 && mayBeCordoned(member) && !expectsTasks(member),
  );
  // After a new image has failed, remove its machines first. Otherwise `minNodes` could keep them instead of those that
  // work.
  const failing = agentGroup.halt ? empty.filter((member) => !isOutdated(agentGroup, member)) : [];
  return failing.length > 0 ? failing : empty;
}

/**
 * Returns since when a node has been idle. A task that started and ended between two ticks has raised the node's `index`,
 * which restarts that time.
 */
export function idleRecordOf(
  { memory }: ObservedAgentGroup,
  { node, agent, load }: GroupMember,
  now: EpochMs,
): IdleRecord {
  // Ignore the index while the node has tasks, because their restarts raise it too, and must not keep the node.
  const index = load.globals + load.tasks > 0 ? 0 : agent.index;
  const { tasks } = load;
  const before = memory?.demand?.idle.find(
    (idle) => idle.node === node.name && (idle.index === index || idle.tasks || tasks > 0),
  );
  return { node: node.name, since: before && !isInFuture(before.since, now) ? before.since : now, index, tasks };
}

export function keptUntil(agentGroup: ObservedAgentGroup, member: GroupMember, now: EpochMs): EpochMs {
  return (idleRecordOf(agentGroup, member, now).since + agentGroup.stored.declared.idleSeconds * 1000) as EpochMs;
}
