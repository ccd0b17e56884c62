import { sha256 } from '../hash.ts';
import type { NodeId, TaskId } from '../ids.ts';
import { amountOf } from '../model/resources.ts';
import { demandOf, markersOn } from '../scheduler/placement/demand.ts';
import { Placer } from '../scheduler/placement/placer.ts';
import type { Nodes } from '../scheduler/placement/room.ts';
import type { Member, SeenGroup } from './group.ts';
import type { Replicas } from './load.ts';
import { freeShare } from './nodes.ts';
import type { AgentNode, PoolWork } from './ports.ts';

/** Finds a node whose tasks the other nodes can take. */

/** Nodes that are tried in one tick, the emptiest first. */
const CANDIDATES = 10;

/** Why the tasks of a node are not moved to save its machine, even if there is room for them. */
export function whyNotDrained({ load }: Member): string | undefined {
  if (load.data !== undefined) return `it holds ${load.data}`;
  if (load.jobs > 0) return 'a job is running on it';
  if (load.foreign > 0) return 'tasks of another worker are running on it';
  const unsized = load.services.find(({ template }) => !Object.values(template.reservations).some((one) => one > 0));
  return unsized && `${unsized.definition.serviceId} has no reservations, so it is not known whether it fits elsewhere`;
}

/** The first of `candidates` whose tasks fit on the other `nodes`. The one that was found last is tried first. */
export function findMovable(
  candidates: readonly { readonly seen: SeenGroup; readonly member: Member }[],
  nodes: readonly AgentNode[],
  work: PoolWork,
): Member | undefined {
  const wasFound = ({ seen, member }: (typeof candidates)[number]): number =>
    Number(seen.memory?.demand?.idle.some(({ node }) => node === member.node.name) === true);
  return candidates
    .toSorted((a, b) => wasFound(b) - wasFound(a) || freeShare(b.member.agent) - freeShare(a.member.agent))
    .slice(0, CANDIDATES)
    .find(({ member }) => fitsElsewhere(member, nodes, work))?.member;
}

/** Services move side by side, in no known order. So the tasks must fit both with the largest and the smallest first. */
function fitsElsewhere({ agent, load }: Member, nodes: readonly AgentNode[], work: PoolWork): boolean {
  const others = nodes.filter(({ nodeId }) => nodeId !== agent.nodeId);
  const largestFirst = load.services.toSorted(bySize);
  return [largestFirst, largestFirst.toReversed()].every((services) => {
    const left: Nodes = new Map(others.map((node) => [node.nodeId, node]));
    return services.every((replicas) => moves(replicas, left, work));
  });
}

/** Places the tasks as the scheduler would. False if one finds no node, or all replicas would share one. */
function moves({ definition, template, count }: Replicas, nodes: Nodes, { holds }: PoolWork): boolean {
  const placer = new Placer(nodes, definition, () => 0, { holds });
  for (let task = 0; task < count; task++) {
    const nodeId: NodeId | undefined = placer.choose({ template });
    if (nodeId === undefined) return false;
    placer.take(demandOf(definition, template, { taskId: `moved-${task}` as TaskId, slot: task, nodeId }), {});
  }
  const counts = [...nodes.values()].map((node) => markersOn(node, definition.serviceId)).filter((one) => one > 0);
  return counts.length > 1 || counts[0] === 1;
}

/** The largest first. */
export function bySize(a: Replicas, b: Replicas): number {
  const larger = (name: string): number =>
    amountOf(b.template.reservations, name) - amountOf(a.template.reservations, name);
  return larger('gpu') || larger('cpu') || larger('memory');
}

/** Stays the same for as long as a drain that found no room would find none again. */
export function stateOfWork({ definitions }: PoolWork, members: readonly Member[]): string {
  const fixed = members.map(({ node, load }) => `${node.name} ${load.jobs + load.foreign}`).sort();
  return sha256(JSON.stringify([definitions.map(({ version }) => version), fixed])).toString('hex', 0, 8);
}
