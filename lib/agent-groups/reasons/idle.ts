import { mayBeCordoned } from '../../node-scaler/plan/scale-down.ts';
import { isAhead } from '../../node-scaler/state/annotations.ts';
import type { DemandMemory } from '../../node-scaler/state/demand.ts';
import type { EpochMs } from '../../time.ts';
import { activeIn, isOutdated, type Member, type SeenGroup } from '../group.ts';
import { isRecalling } from '../move-state.ts';
import type { PackedPool } from '../moves/proposal.ts';

/** Tracks for how long a node has not been needed. */

export type Idle = DemandMemory['idle'][number];

/** Returns the group's removable nodes that have no tasks, and for which none are planned. */
export function emptyNodes(seen: SeenGroup, { groups, packing, now }: PackedPool): Member[] {
  const moves = groups.flatMap(({ members }) => members.flatMap(({ move }) => (move?.is === 'open' ? [move] : [])));
  const expecting = new Set(moves.flatMap(({ plan }) => plan.map(({ to }) => to)));
  const isAwaited = (one: Member): boolean =>
    packing.isUsed(one) || expecting.has(one.agent.nodeId) || one.move?.is === 'open' || isRecalling(one.move, now);
  const empty = activeIn(seen).filter((one) => one.load.tasks === 0 && mayBeCordoned(one) && !isAwaited(one));
  // After a new image has failed, remove its machines first. Otherwise `minNodes` could keep them instead of those that
  // work.
  const failing = seen.halt ? empty.filter((one) => !isOutdated(seen, one)) : [];
  return failing.length > 0 ? failing : empty;
}

/**
 * Returns since when a node has been idle. A task that started and ended between two ticks has raised the node's `index`,
 * which restarts that time.
 */
export function idleOf({ memory }: SeenGroup, { node, agent, load }: Member, now: EpochMs): Idle {
  // Ignore the index while the node has tasks, because their restarts raise it too, and must not keep the node.
  const index = load.globals + load.tasks > 0 ? 0 : agent.index;
  const { tasks } = load;
  const before = memory?.demand?.idle.find(
    (one) => one.node === node.name && (one.index === index || one.tasks || tasks > 0),
  );
  return { node: node.name, since: before && !isAhead(before.since, now) ? before.since : now, index, tasks };
}

export function keptUntil(seen: SeenGroup, member: Member, now: EpochMs): EpochMs {
  return (idleOf(seen, member, now).since + seen.stored.declared.idleSeconds * 1000) as EpochMs;
}
