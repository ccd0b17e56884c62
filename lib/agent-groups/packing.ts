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
  activeIn,
  comingMachines,
  isOutdated,
  isRetired,
  type Member,
  nameOf,
  newMachine,
  type SeenGroup,
  type SeenPool,
  suspicionsIn,
  unmetOrders,
} from './group.ts';
import type { Replicas } from './load.ts';
import { FIRST_SEEN_LABEL, freeShare, isUsable } from './nodes.ts';
import type { AgentNode } from './ports.ts';

/** Room for tasks: a node, a draining node that would come back, or a machine that has not joined. */
export interface Bin {
  readonly kind: 'node' | 'draining' | 'machine';
  /** Undefined for a node of no group. */
  readonly seen: SeenGroup | undefined;
  readonly member?: Member | undefined;
  node: SchedulerNode;
  isUsed: boolean;
}

/** Why a group orders no machine for a task. */
export interface Refusal {
  readonly outcome: 'unfit' | 'limited';
  readonly reason: string;
  readonly isAtMaximum?: true;
}

/**
 * Packs tasks with the scheduler's own test of fit, each onto the first bin that takes it: the pool's nodes, the machines on
 * their way, the draining nodes, and last new machines. So each task is counted in one group only.
 */
export class Packing {
  readonly #groups: readonly SeenGroup[];
  readonly #holds: readonly CapacityReservation[];
  #bins: Bin[];
  readonly #machines: ReadonlyMap<SeenGroup, SchedulerNode>;
  /** The machines that each group may still order. */
  #room: Map<SeenGroup, number>;
  #tasks = 0;

  constructor(pool: SeenPool) {
    const { groups, nodes, work, now } = pool;
    this.#holds = work.holds;
    this.#machines = new Map(groups.map((seen) => [seen, newMachine(seen)]));
    this.#groups = groups.toSorted(byOrder);
    // An unmet order is only counted on if no other group will do.
    this.#room = new Map(groups.map((seen) => [seen, seen.group.max - seen.group.desired + unmetOrders(seen)]));
    const owners = new Map(
      groups.flatMap((seen) => seen.members.map((member) => [member.agent, { seen, member }] as const)),
    );
    const suspects = new Set(suspicionsIn(pool).flatMap((one) => (isAvoided(one, now) ? [one.nodeId] : [])));
    const isRoom = (node: AgentNode): boolean =>
      node.unheardSince === undefined &&
      owners.get(node)?.member.trouble?.kind !== 'ending' &&
      !suspects.has(node.nodeId);
    // The emptiest nodes come last, so that they stay spare.
    const open = nodes.filter((node) => !node.drain && isRoom(node)).sort(byFreeRoom);
    this.#bins = [
      ...open.map((node): Bin => ({ kind: 'node', seen: undefined, ...owners.get(node), node, isUsed: false })),
      ...this.#groups.flatMap((seen) => Array.from({ length: comingMachines(seen) }, () => this.#machineOf(seen))),
      ...this.#groups.flatMap(drainingBins).filter(({ node }) => !suspects.has(node.nodeId)),
    ];
  }

  usedBins(seen: SeenGroup, kind: Bin['kind']): Bin[] {
    return this.#bins.filter((bin) => bin.seen === seen && bin.kind === kind && bin.isUsed);
  }

  isUsed(member: Member): boolean {
    return this.#bins.some((bin) => bin.isUsed && bin.member === member);
  }

  /** Lets a task stay on the draining node that it cannot leave. Undefined if that node does not come back. */
  keepOn(node: NodeId | undefined): Bin | undefined {
    const bin = this.#bins.find((one) => one.kind === 'draining' && one.node.nodeId === node);
    if (bin) bin.isUsed = true;
    return bin;
  }

  /** Returns a function that takes back everything that is added from now on. */
  mark(): () => void {
    const [bins, room] = [this.#bins.map((bin) => ({ ...bin })), new Map(this.#room)];
    return () => {
      [this.#bins, this.#room] = [bins, room];
    };
  }

  /** Takes a node out, because tasks are about to leave it. */
  close(node: NodeId): void {
    const at = this.#bins.findIndex((bin) => bin.kind === 'node' && bin.node.nodeId === node);
    if (at >= 0) this.#bins.splice(at, 1);
  }

  /** Returns the bin of each task that has found one. With `onlyNodes`, no machine is used, and no node comes back. */
  add(replicas: Replicas, onlyNodes = false): Bin[] {
    const taken: Bin[] = [];
    for (let at = 0; taken.length < replicas.count; ) {
      const bin = this.#bins[at] ?? (onlyNodes ? undefined : this.#order(replicas));
      if (!bin) break;
      if ((onlyNodes && bin.kind !== 'node') || this.#failedFilter(bin.node, replicas)) {
        at += 1;
        continue;
      }
      taken.push(this.#take(bin, replicas));
    }
    return taken;
  }

  /** Like `add`, for the bins that `accepts`. It chooses among the nodes as the scheduler does, and so spreads the tasks. */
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
      // An empty node comes last, as it did before it had joined. Another choice might no longer fit, and waste its order.
      const avoid = [idsOf(({ member }) => member?.load.tasks === 0), idsOf(({ node }) => wastesGpu(node, template))];
      const chosen = new Placer(nodes, definition, () => 0, { holds: this.#holds, avoided: avoid }).choose({
        template,
        avoid,
      });
      const bin =
        joined.find(({ node }) => node.nodeId === chosen) ??
        this.#bins.find((one) => one.kind !== 'node' && accepts(one) && !this.#failedFilter(one.node, replicas)) ??
        this.#order(replicas, accepts);
      if (!bin) break;
      taken.push(this.#take(bin, replicas));
    }
    return taken;
  }

  #take(bin: Bin, { definition, template }: Replicas): Bin {
    const { nodeId } = bin.node;
    const nodes = new Map([[nodeId, bin.node]]);
    applyPlacement(
      nodes,
      placementFor(definition, template, { taskId: `packed-${this.#tasks++}` as TaskId, slot: 0, nodeId }),
    );
    return Object.assign(bin, { node: nodes.get(nodeId), isUsed: true });
  }

  /** Undefined: the group would order a machine for such a task. */
  refusalOf(seen: SeenGroup, replicas: Replicas): Refusal | undefined {
    const failure = this.#failedFilter(this.#machines.get(seen) as SchedulerNode, replicas) ?? misfitIn(seen, replicas);
    if (failure) return { outcome: 'unfit', reason: `on a new machine, ${failure.reason}` };
    if (seen.fixedBecause !== undefined) return { outcome: 'limited', reason: seen.fixedBecause };
    if ((this.#room.get(seen) ?? 0) > 0) return undefined;
    return { outcome: 'limited', reason: `the group is at its maxNodes of ${seen.group.max}`, isAtMaximum: true };
  }

  #order(replicas: Replicas, accepts: (bin: Bin) => boolean = () => true): Bin | undefined {
    const seen = this.#groups.find(
      (one) => accepts(this.#machineOf(one)) && this.refusalOf(one, replicas) === undefined,
    );
    if (!seen) return undefined;
    this.#room.set(seen, (this.#room.get(seen) ?? 0) - 1);
    this.#bins.push(this.#machineOf(seen));
    return this.#bins.at(-1);
  }

  #machineOf(seen: SeenGroup): Bin {
    return { kind: 'machine', seen, node: this.#machines.get(seen) as SchedulerNode, isUsed: false };
  }

  #failedFilter(node: SchedulerNode, { definition, template }: Replicas): FilterFailure | undefined {
    return failedFilter(node, definition, template) ?? reservationConflict(node, definition, template, this.#holds);
  }
}

/** The cheapest group orders first, unless AWS has no machines for it, or its new ones do not join or fail their tasks. */
function byOrder(a: SeenGroup, b: SeenGroup): number {
  const hasUnjoined = (seen: SeenGroup): boolean =>
    activeIn(seen).some(({ agent }) => FIRST_SEEN_LABEL in agent.labels && !isUsable(agent));
  const isFailing = (seen: SeenGroup): number => Number(Boolean(seen.group.shortage ?? seen.halt) || hasUnjoined(seen));
  return isFailing(a) - isFailing(b) || byCost(a, b) || (nameOf(a) < nameOf(b) ? -1 : 1);
}

function byFreeRoom(a: AgentNode, b: AgentNode): number {
  return freeShare(a) - freeShare(b) || (a.nodeId < b.nodeId ? -1 : 1);
}

function drainingBins(seen: SeenGroup): Bin[] {
  if (seen.fixedBecause !== undefined) return [];
  const mayReturn = (one: Member): boolean => one.node.ready && one.trouble === undefined && !isRetired(seen, one);
  return (nodesOf({ nodes: seen.members }, 'draining') as Member[])
    .filter(mayReturn)
    .sort((a, b) => byFreeRoom(a.agent, b.agent))
    .map((member) => ({ kind: 'draining', seen, member, node: { ...member.agent, drain: false }, isUsed: false }));
}

/** A machine may turn out to be in a zone that the service excludes. While such a one is empty, no other is tried. */
function misfitIn(seen: SeenGroup, { definition, template }: Replicas): FilterFailure | undefined {
  const empty = seen.members.filter((one) => one.load.tasks === 0 && !isOutdated(seen, one) && isUsable(one.agent));
  return empty.map(({ agent }) => failedFilter(agent, definition, template)).find((one) => one?.code === 'mismatch');
}
