import { isOutage, mayBeCordoned } from '../node-scaler/plan/scale-down.ts';
import type { GroupDemand } from '../node-scaler/state/demand.ts';
import { isLost } from '../node-scaler/state/health.ts';
import { isoTime } from '../time.ts';
import { activeIn, isOutdated, isRetired, type Member, type SeenGroup } from './group.ts';
import { recalledUntil, retryAt } from './move-state.ts';
import type { PackedPool, Proposal } from './moves/proposal.ts';
import { isUsable } from './nodes.ts';
import { emptyNodes, type Idle, idleOf, keptUntil } from './reasons/idle.ts';
import { OUTDATED, whyStillOutdated } from './reasons/outdated.ts';
import { whyNotDrained } from './reasons/saving.ts';

/** Combines the decisions about new machines, idle nodes and moves into the size of one group. */

export interface Choice {
  /** The move that begins in this tick. */
  readonly next?: Proposal | undefined;
  /** The node whose tasks would fit elsewhere. */
  readonly savable?: Member | undefined;
}

interface Sizes extends Pick<GroupDemand, 'nodes' | 'machines' | 'spare' | 'replaced' | 'returning' | 'retired'> {
  readonly idle: Idle[];
  readonly kept: GroupDemand['status']['kept'];
}

export function sizesOf(seen: SeenGroup, pool: PackedPool, { next, savable }: Choice): Sizes {
  const { packing, now } = pool;
  const active = activeIn(seen);
  const empty = emptyNodes(seen, pool);
  const idle = [...active.filter((one) => one === savable), ...empty];
  const due = empty.filter((one) => now >= keptUntil(seen, one, now));
  const moving = (purpose: string): Member[] =>
    next?.seen === seen && next.move.purpose === purpose ? [next.member] : [];
  const replaced = new Map([
    ...due
      .filter((one) => one.node.ready && !isUsable(one.agent))
      .map((one) => [one.node.name, 'it accepts no tasks'] as const),
    ...moving('replace').map((one) => [one.node.name, OUTDATED] as const),
    ...deadNodes(seen, pool).map((one) => [one.node.name, 'its agent is silent'] as const),
  ]);
  const returning = returningNodes(seen, pool);
  const machines = packing.usedBins(seen, 'machine').length;
  const added = returning.size + machines;
  // Offer no node for removal while the group grows. It would be counted in place of a new machine, although the tasks do
  // not fit on it.
  const spare = added > 0 ? [] : [...due, ...moving('save')].filter((one) => !replaced.has(one.node.name));
  const staying = active.filter((one) => !replaced.has(one.node.name) && !spare.includes(one));
  return {
    nodes: staying.length + added,
    machines,
    spare: namesOf(spare),
    replaced,
    returning,
    retired: namesOf(seen.members.filter((one) => one.class === 'draining' && isRetired(seen, one))),
    idle: idle.map((one) => idleOf(seen, one, now)),
    kept: staying.flatMap((one) => {
      const reason = idle.includes(one) ? idleText(seen, one, pool) : whyKept(seen, one, pool);
      return reason === undefined ? [] : [{ node: one.node.name, reason }];
    }),
  };
}

function namesOf(members: readonly Member[]): Set<string> {
  return new Set(members.map(({ node }) => node.name));
}

function deadNodes(seen: SeenGroup, { now }: PackedPool): Member[] {
  const lost = activeIn(seen).filter((one) => mayBeCordoned(one) && isLost(one.node, { spec: seen.spec, now }));
  return lost.filter(({ load }) => load.tasks === 0 || !isOutage(seen.pool));
}

/** Returns the draining nodes to uncordon, because tasks need them again or they now hold a volume. */
function returningNodes({ members }: SeenGroup, { packing }: PackedPool): Set<string> {
  const hasData = ({ node, load, trouble }: Member): boolean => load.data !== undefined && node.ready && !trouble;
  return namesOf(members.filter((one) => one.class === 'draining' && (packing.isUsed(one) || hasData(one))));
}

function idleText(seen: SeenGroup, member: Member, { now }: PackedPool): string {
  const what = member.load.tasks === 0 ? 'it is empty' : 'its tasks fit elsewhere';
  return `${what}, and it is kept until ${isoTime(keptUntil(seen, member, now))}`;
}

function whyKept(seen: SeenGroup, member: Member, { blockers }: PackedPool): string | undefined {
  const { move, load, node } = member;
  if (move?.is === 'called-off' && load.tasks === 0 && load.data === undefined) {
    return `${move.why}, so it is kept until ${isoTime(recalledUntil(move))} in case its tasks have to return`;
  }
  const blocker =
    move?.is === 'called-off'
      ? `a move of its tasks was called off because ${move.why}, and is not tried again before ${isoTime(retryAt(move))}`
      : blockers.get(member);
  if (!isOutdated(seen, member) || !node.ready) return blocker ?? whyNotDrained(member);
  return whyStillOutdated(seen, blocker ?? (load.data && whyNotDrained(member)));
}
