import { isOutage, mayBeCordoned } from '../node-scaler/plan/scale-down.ts';
import type { GroupDemand } from '../node-scaler/state/demand.ts';
import { isLongNotReady } from '../node-scaler/state/health.ts';
import { isoTime } from '../time.ts';
import { activeNodesOf, type GroupMember, isOutdated, type ObservedAgentGroup, shouldStayCordoned } from './group.ts';
import { retryAt, returnWindowEnd } from './move-state.ts';
import type { MoveProposal, PackedPool } from './moves/proposal.ts';
import { isUsable } from './nodes.ts';
import { emptyNodes, type IdleRecord, idleRecordOf, keptUntil } from './reasons/idle.ts';
import { OUTDATED_REASON, whyStillOutdated } from './reasons/outdated.ts';
import { whyNotDrained } from './reasons/saving.ts';

/** Combines the decisions about new machines, idle nodes and moves into the size of one group. */

export interface MoveChoice {
  /** The move that begins in this tick. */
  readonly next?: MoveProposal | undefined;
  /** The node whose tasks would fit elsewhere. */
  readonly consolidationCandidate?: GroupMember | undefined;
}

interface GroupSizing extends Pick<GroupDemand, 'nodes' | 'machines' | 'spare' | 'replaced' | 'returning' | 'retired'> {
  readonly idle: IdleRecord[];
  readonly kept: GroupDemand['status']['kept'];
}

export function computeGroupSizing(
  agentGroup: ObservedAgentGroup,
  pool: PackedPool,
  { next, consolidationCandidate }: MoveChoice,
): GroupSizing {
  const { packing, now } = pool;
  const active = activeNodesOf(agentGroup);
  const empty = emptyNodes(agentGroup, pool);
  const idle = [...active.filter((member) => member === consolidationCandidate), ...empty];
  const due = empty.filter((member) => now >= keptUntil(agentGroup, member, now));
  const moving = (purpose: string): GroupMember[] =>
    next?.agentGroup === agentGroup && next.move.purpose === purpose ? [next.member] : [];
  const replaced = new Map([
    ...due
      .filter((member) => member.node.ready && !isUsable(member.agent))
      .map((member) => [member.node.name, 'it accepts no tasks'] as const),
    ...moving('replace').map((member) => [member.node.name, OUTDATED_REASON] as const),
    ...deadNodes(agentGroup, pool).map((member) => [member.node.name, 'its agent is silent'] as const),
  ]);
  const returning = nodesToUncordon(agentGroup, pool);
  const machines = packing.usedBins(agentGroup, 'machine').length;
  const added = returning.size + machines;
  // Offer no node for removal while the group grows. It would be counted in place of a new machine, although the tasks do
  // not fit on it.
  const spare = added > 0 ? [] : [...due, ...moving('save')].filter((member) => !replaced.has(member.node.name));
  const staying = active.filter((member) => !replaced.has(member.node.name) && !spare.includes(member));
  const keptOutdated = staying.filter((member) => member.load.data !== undefined && isOutdated(agentGroup, member));
  return {
    nodes: staying.length + added,
    machines,
    spare: namesOf(spare),
    replaced,
    returning,
    retired: namesOf(
      agentGroup.members.filter((member) => member.class === 'draining' && shouldStayCordoned(agentGroup, member)),
    ),
    idle: idle.map((member) => idleRecordOf(agentGroup, member, now)),
    // These come first, because the status cuts a long list.
    kept: [
      ...keptOutdated.map(({ node, load }) => ({
        node: node.name,
        reason: `${OUTDATED_REASON}, but it holds ${load.data}`,
        needsUpgrade: true,
      })),
      ...staying
        .filter((member) => !keptOutdated.includes(member))
        .flatMap((member) => {
          const reason = idle.includes(member) ? idleText(agentGroup, member, pool) : whyKept(agentGroup, member, pool);
          return reason === undefined ? [] : [{ node: member.node.name, reason }];
        }),
    ],
  };
}

function namesOf(members: readonly GroupMember[]): Set<string> {
  return new Set(members.map(({ node }) => node.name));
}

function deadNodes(agentGroup: ObservedAgentGroup, { now }: PackedPool): GroupMember[] {
  const lost = activeNodesOf(agentGroup).filter(
    (member) => mayBeCordoned(member) && isLongNotReady(member.node, { spec: agentGroup.spec, now }),
  );
  return lost.filter(({ load }) => load.tasks === 0 || !isOutage(agentGroup.pool));
}

/** Returns the draining nodes to uncordon, because tasks need them again or they now hold a volume. */
function nodesToUncordon({ members }: ObservedAgentGroup, { packing }: PackedPool): Set<string> {
  const hasData = ({ node, load, trouble }: GroupMember): boolean => load.data !== undefined && node.ready && !trouble;
  return namesOf(
    members.filter((member) => member.class === 'draining' && (packing.isUsed(member) || hasData(member))),
  );
}

function idleText(agentGroup: ObservedAgentGroup, member: GroupMember, { now }: PackedPool): string {
  const what = member.load.tasks === 0 ? 'it is empty' : 'its tasks fit elsewhere';
  return `${what}, and it is kept until ${isoTime(keptUntil(agentGroup, member, now))}`;
}

function whyKept(agentGroup: ObservedAgentGroup, member: GroupMember, { blockers }: PackedPool): string | undefined {
  const { move, load, node } = member;
  if (move?.is === 'called-off' && load.tasks === 0 && load.data === undefined) {
    return `${move.why}, so it is kept until ${isoTime(returnWindowEnd(move))} in case its tasks have to return`;
  }
  const blocker =
    move?.is === 'called-off'
      ? `a move of its tasks was called off because ${move.why}, and is not tried again before ${isoTime(retryAt(move))}`
      : blockers.get(member);
  if (!isOutdated(agentGroup, member) || !node.ready) return blocker ?? whyNotDrained(member);
  return whyStillOutdated(agentGroup, blocker);
}
