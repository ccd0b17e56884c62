import type { NodeId, TaskId } from '../ids.ts';
import { nodesOf } from '../node-scaler/state/node-pool.ts';
import { wastesGpu } from '../scheduler/placement/cost.ts';
import { placementFor } from '../scheduler/placement/demand.ts';
import { type CapacityReservation, reservationConflict } from '../scheduler/placement/holds.ts';
import { Placer } from '../scheduler/placement/placer.ts';
import { applyPlacement, type FilterFailure, failedFilter } from '../scheduler/placement/room.ts';
import { isAvoided } from '../scheduler/reconcile/suspects.ts';
import type { SchedulerNode } from '../scheduler/state/node.ts';
import { byCost } from './cost.ts';
import {
  activeNodesOf,
  countLaunchingMachines,
  countUnfulfilledLaunches,
  findSuspectedNodes,
  type GroupMember,
  isOutdated,
  nameOf,
  type ObservedAgentGroup,
  type ObservedPool,
  shouldStayCordoned,
  simulateNewNode,
} from './group.ts';
import type { Replicas } from './load.ts';
import { FIRST_SEEN_LABEL, freeShare, isUsable } from './nodes.ts';
import type { AgentNode } from './ports.ts';

/** A bin for bin packing: a node, a draining node that could be uncordoned, or a machine that has not joined yet. */
export interface Bin {
  readonly kind: 'node' | 'draining' | 'machine';
  /** The agent group of the node or machine. Undefined for a node that belongs to no group. */
  readonly agentGroup: ObservedAgentGroup | undefined;
  readonly member?: GroupMember | undefined;
  node: SchedulerNode;
  isUsed: boolean;
}

/** Why a group does not launch a machine for a task. */
export interface LaunchRefusal {
  readonly outcome: 'unfit' | 'limited';
  readonly reason: string;
  readonly isAtMaximum?: true;
}

/**
 * Simulates the placement of tasks by first-fit bin packing, with the scheduler's own filters. It tries the pool's nodes,
 * machines that are launching, draining nodes, and finally new machines. Each task is therefore counted in only one group.
 */
export class Packing {
  readonly #groups: readonly ObservedAgentGroup[];
  readonly #holds: readonly CapacityReservation[];
  #bins: Bin[];
  readonly #machines: ReadonlyMap<ObservedAgentGroup, SchedulerNode>;
  /** How many more machines each group may launch. */
  #remainingLaunches: Map<ObservedAgentGroup, number>;
  #tasks = 0;

  constructor(pool: ObservedPool) {
    const { groups, nodes, work, now } = pool;
    this.#holds = work.holds;
    this.#machines = new Map(groups.map((agentGroup) => [agentGroup, simulateNewNode(agentGroup)]));
    this.#groups = groups.toSorted(byLaunchPreference);
    // Machines that AWS has no capacity for count as not yet requested, so that another group is tried first.
    this.#remainingLaunches = new Map(
      groups.map((agentGroup) => [
        agentGroup,
        agentGroup.group.max - agentGroup.group.desired + countUnfulfilledLaunches(agentGroup),
      ]),
    );
    const owners = new Map(
      groups.flatMap((agentGroup) =>
        agentGroup.members.map((member) => [member.agent, { agentGroup, member }] as const),
      ),
    );
    const suspects = new Set(
      findSuspectedNodes(pool).flatMap((suspect) => (isAvoided(suspect, now) ? [suspect.nodeId] : [])),
    );
    const isAvailable = (node: AgentNode): boolean =>
      node.unheardSince === undefined &&
      owners.get(node)?.member.trouble?.kind !== 'ending' &&
      !suspects.has(node.nodeId);
    // The emptiest nodes come last, so that they stay empty and can be removed.
    const open = nodes.filter((node) => !node.drain && isAvailable(node)).sort(byFreeRoom);
    this.#bins = [
      ...open.map((node): Bin => ({ kind: 'node', agentGroup: undefined, ...owners.get(node), node, isUsed: false })),
      ...this.#groups.flatMap((agentGroup) =>
        Array.from({ length: countLaunchingMachines(agentGroup) }, () => this.#newMachineBin(agentGroup)),
      ),
      ...this.#groups.flatMap(drainingBins).filter(({ node }) => !suspects.has(node.nodeId)),
    ];
  }

  usedBins(agentGroup: ObservedAgentGroup, kind: Bin['kind']): Bin[] {
    return this.#bins.filter((bin) => bin.agentGroup === agentGroup && bin.kind === kind && bin.isUsed);
  }

  isUsed(member: GroupMember): boolean {
    return this.#bins.some((bin) => bin.isUsed && bin.member === member);
  }

  /**
   * Marks a draining node as needed, for a task that has nowhere else to go. Returns undefined if the node cannot be
   * uncordoned.
   */
  keepDrainingNode(node: NodeId | undefined): Bin | undefined {
    const bin = this.#bins.find((bin) => bin.kind === 'draining' && bin.node.nodeId === node);
    if (bin) bin.isUsed = true;
    return bin;
  }

  /** Returns a function that undoes all changes that are made to the packing after this call. */
  checkpoint(): () => void {
    const [bins, room] = [this.#bins.map((bin) => ({ ...bin })), new Map(this.#remainingLaunches)];
    return () => {
      [this.#bins, this.#remainingLaunches] = [bins, room];
    };
  }

  /** Excludes a node from further placements, because tasks are about to leave it. */
  close(node: NodeId): void {
    const at = this.#bins.findIndex((bin) => bin.kind === 'node' && bin.node.nodeId === node);
    if (at >= 0) this.#bins.splice(at, 1);
  }

  /**
   * Places replicas, and returns the bin of each one that fits. With `onlyNodes`, it uses neither new machines nor draining
   * nodes.
   */
  add(replicas: Replicas, onlyNodes = false): Bin[] {
    const taken: Bin[] = [];
    for (let at = 0; taken.length < replicas.count; ) {
      const bin = this.#bins[at] ?? (onlyNodes ? undefined : this.#addNewMachine(replicas));
      if (!bin) break;
      if ((onlyNodes && bin.kind !== 'node') || this.#failedFilter(bin.node, replicas)) {
        at += 1;
        continue;
      }
      taken.push(this.#reserve(bin, replicas));
    }
    return taken;
  }

  /**
   * Places replicas on the bins that `accepts` allows, and returns those bins. It chooses among nodes as the scheduler does,
   * and so spreads the tasks.
   */
  move(replicas: Replicas, accepts: (bin: Bin) => boolean): Bin[] {
    const { definition, template, count } = replicas;
    const taken: Bin[] = [];
    while (taken.length < count) {
      const joined = this.#bins.filter(({ kind }) => kind === 'node');
      const nodes = new Map(
        joined.map((bin) => [bin.node.nodeId, accepts(bin) ? bin.node : { ...bin.node, drain: true }]),
      );
      const idsOf = (test: (bin: Bin) => boolean): Set<NodeId> =>
        new Set(joined.filter(test).map(({ node }) => node.nodeId));
      // Empty nodes come last, as they did before they joined. A different placement might not fit, and would waste the new
      // machine.
      const avoid = [idsOf(({ member }) => member?.load.tasks === 0), idsOf(({ node }) => wastesGpu(node, template))];
      const chosen = new Placer(nodes, definition, () => 0, { holds: this.#holds, avoided: avoid }).choose({
        template,
        avoid,
      });
      const bin =
        joined.find(({ node }) => node.nodeId === chosen) ??
        this.#bins.find((bin) => bin.kind !== 'node' && accepts(bin) && !this.#failedFilter(bin.node, replicas)) ??
        this.#addNewMachine(replicas, accepts);
      if (!bin) break;
      taken.push(this.#reserve(bin, replicas));
    }
    return taken;
  }

  #reserve(bin: Bin, { definition, template }: Replicas): Bin {
    const { nodeId } = bin.node;
    const nodes = new Map([[nodeId, bin.node]]);
    applyPlacement(
      nodes,
      placementFor(definition, template, { taskId: `packed-${this.#tasks++}` as TaskId, slot: 0, nodeId }),
    );
    return Object.assign(bin, { node: nodes.get(nodeId), isUsed: true });
  }

  /** Returns why the group would not launch a machine for such a task, or undefined if it would. */
  whyNoLaunch(agentGroup: ObservedAgentGroup, replicas: Replicas): LaunchRefusal | undefined {
    const failure =
      this.#failedFilter(this.#machines.get(agentGroup) as SchedulerNode, replicas) ??
      findMismatchOnEmptyNode(agentGroup, replicas);
    if (failure) return { outcome: 'unfit', reason: `on a new machine, ${failure.reason}` };
    if (agentGroup.fixedBecause !== undefined) return { outcome: 'limited', reason: agentGroup.fixedBecause };
    if ((this.#remainingLaunches.get(agentGroup) ?? 0) > 0) return undefined;
    return { outcome: 'limited', reason: `the group is at its maxNodes of ${agentGroup.group.max}`, isAtMaximum: true };
  }

  #addNewMachine(replicas: Replicas, accepts: (bin: Bin) => boolean = () => true): Bin | undefined {
    const agentGroup = this.#groups.find(
      (agentGroup) => accepts(this.#newMachineBin(agentGroup)) && this.whyNoLaunch(agentGroup, replicas) === undefined,
    );
    if (!agentGroup) return undefined;
    this.#remainingLaunches.set(agentGroup, (this.#remainingLaunches.get(agentGroup) ?? 0) - 1);
    this.#bins.push(this.#newMachineBin(agentGroup));
    return this.#bins.at(-1);
  }

  #newMachineBin(agentGroup: ObservedAgentGroup): Bin {
    return { kind: 'machine', agentGroup, node: this.#machines.get(agentGroup) as SchedulerNode, isUsed: false };
  }

  #failedFilter(node: SchedulerNode, { definition, template }: Replicas): FilterFailure | undefined {
    return failedFilter(node, definition, template) ?? reservationConflict(node, definition, template, this.#holds);
  }
}

/**
 * Sorts groups by which should launch a machine first. The cheapest leads, unless AWS has no capacity for it, or its new
 * machines do not join or make tasks fail.
 */
function byLaunchPreference(a: ObservedAgentGroup, b: ObservedAgentGroup): number {
  const hasUnjoined = (agentGroup: ObservedAgentGroup): boolean =>
    activeNodesOf(agentGroup).some(({ agent }) => FIRST_SEEN_LABEL in agent.labels && !isUsable(agent));
  const isFailing = (agentGroup: ObservedAgentGroup): number =>
    Number(Boolean(agentGroup.group.shortage ?? agentGroup.halt) || hasUnjoined(agentGroup));
  return isFailing(a) - isFailing(b) || byCost(a, b) || (nameOf(a) < nameOf(b) ? -1 : 1);
}

function byFreeRoom(a: AgentNode, b: AgentNode): number {
  return freeShare(a) - freeShare(b) || (a.nodeId < b.nodeId ? -1 : 1);
}

function drainingBins(agentGroup: ObservedAgentGroup): Bin[] {
  if (agentGroup.fixedBecause !== undefined) return [];
  const mayReturn = (member: GroupMember): boolean =>
    member.node.ready && member.trouble === undefined && !shouldStayCordoned(agentGroup, member);
  return (nodesOf({ nodes: agentGroup.members }, 'draining') as GroupMember[])
    .filter(mayReturn)
    .sort((a, b) => byFreeRoom(a.agent, b.agent))
    .map((member) => ({
      kind: 'draining',
      agentGroup,
      member,
      node: { ...member.agent, drain: false },
      isUsed: false,
    }));
}

/**
 * Returns the constraint that keeps a service off an empty node of the group, such as its zone. While there is such a node,
 * no further machine is launched for the service.
 */
function findMismatchOnEmptyNode(
  agentGroup: ObservedAgentGroup,
  { definition, template }: Replicas,
): FilterFailure | undefined {
  const empty = agentGroup.members.filter(
    (member) => member.load.tasks === 0 && !isOutdated(agentGroup, member) && isUsable(member.agent),
  );
  return empty
    .map(({ agent }) => failedFilter(agent, definition, template))
    .find((failure) => failure?.code === 'mismatch');
}
