import { groupBy } from '../../group-by.ts';
import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Placement } from '../../model/placement.ts';
import { amountOf, TASKS_RESOURCE } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import type { Exclusion } from '../state/record.ts';
import { taskCountOn } from './demand.ts';
import { type CapacityReservation, reservationConflict } from './holds.ts';
import { type DomainPath, Ranking } from './ranking.ts';
import { applyPlacement, type FilterFailure, failedFilter, type Nodes, type ReplacedTasks } from './room.ts';
import { domainPathsOf } from './spread.ts';

export interface PlacementRequest extends ReplacedTasks {
  readonly template: Template;
  /** The only node that the task may run on. */
  readonly pin?: NodeId | undefined;
  /** Groups of nodes to take only if no other will do, the worst first. */
  readonly avoid?: readonly ReadonlySet<NodeId>[] | undefined;
  /** Nodes to exclude because tasks have failed there, unless they already run a task of the service. */
  readonly suspects?: ReadonlySet<NodeId> | undefined;
  /** A node to take, however the tasks are spread. */
  readonly prefer?: NodeId | undefined;
  /** Where the slot last ran, and may have left files. It wins among the nodes that are equally good. */
  readonly previous?: NodeId | undefined;
  /** The node to exclude, because the node scaler wants the current task moved off it. */
  readonly leaves?: NodeId | undefined;
}

/** The reservations and avoided nodes that apply to all of a placer's requests. */
interface PlacerOptions {
  readonly holds?: readonly CapacityReservation[] | undefined;
  /** The node sets that every request has in `avoid`. Other sets in `avoid` must be small, for speed. */
  readonly avoided?: readonly ReadonlySet<NodeId>[] | undefined;
}

/** How many equally ranked nodes are sampled for best fit. Sampling keeps concurrent services off the same node. */
const CANDIDATES = 4;
const MAX_EXAMPLE_NODES = 3;
const RECENTLY_FAILED: FilterFailure = { code: 'suspect', reason: 'its tasks have recently failed there' };
const BEING_VACATED: FilterFailure = { code: 'closed', reason: 'the task is being moved off this node' };

/** Cached filter results and rankings for a template. They apply to unpinned tasks that replace no other task. */
interface TemplateCache {
  /** Each node's failed filter. A changed node is a new object, so it misses this cache. */
  readonly failures: Map<SchedulerNode, FilterFailure | undefined>;
  /** One ranking for each combination of avoided sets. A node is removed once it fails a filter. */
  rankings?: Map<number, Ranking>;
  /** The nodes that fail a filter, by the reason. */
  excluded?: Map<string, SchedulerNode[]> | undefined;
}

/**
 * Chooses nodes for one service's tasks, and subtracts each placement from `nodes`. It ranks the nodes once for each
 * template, so a request tests only a few of the best, plus those that it lists itself.
 */
export class Placer {
  readonly #nodes: Nodes;
  readonly #definition: Definition;
  readonly #random: () => number;
  readonly #holds: readonly CapacityReservation[];
  readonly #avoided: readonly ReadonlySet<NodeId>[];
  readonly #caches = new Map<Template, TemplateCache>();
  #paths: Map<NodeId, DomainPath> | undefined;

  constructor(
    nodes: Nodes,
    definition: Definition,
    random: () => number,
    { holds = [], avoided = [] }: PlacerOptions = {},
  ) {
    this.#nodes = nodes;
    this.#definition = definition;
    this.#random = random;
    this.#holds = holds;
    this.#avoided = avoided;
  }

  choose(request: PlacementRequest): NodeId | undefined {
    const { pin, template } = request;
    const fits = (node: SchedulerNode): boolean => this.#failedFilter(node, request) === undefined;
    if (pin !== undefined) return this.#nodesOf([pin]).find(fits)?.nodeId;
    const rankings = [...this.#rankingsOf(template).values()];
    const named = this.#nodesSpecificTo(request);
    const leaving = replacedTasksOf(request);
    this.#adjustTaskCounts(leaving, -1);
    const drawn = rankings.flatMap((ranking) => this.#sampleBest(ranking, template, named));
    const ranked = [...drawn, ...named.filter(fits)].map((node) => ({ node, rank: this.#rank(node, request) }));
    this.#adjustTaskCounts(leaving, 1);
    const [first] = ranked.sort((a, b) => compare(a.rank, b.rank));
    const best = ranked.filter(({ rank }) => first && compare(rank, first.rank) === 0).map(({ node }) => node);
    return (best.find(({ nodeId }) => nodeId === request.previous) ?? this.#bestFit(best, template))?.nodeId;
  }

  /** Why `choose` finds no node, the most frequent reason first. */
  explain(request: PlacementRequest): Exclusion[] {
    const { pin, template } = request;
    const named = pin === undefined ? this.#nodesSpecificTo(request) : this.#nodesOf([pin]);
    const byReason = new Map<string, Exclusion>();
    const addExclusion = (failure: FilterFailure | undefined, nodes: number, some: readonly SchedulerNode[]): void => {
      if (!failure || nodes === 0) return;
      const before = byReason.get(failure.reason);
      const examples = pin ? [] : [...(before?.examples ?? []), ...some.map(({ nodeId }) => nodeId)].sort();
      const all = nodes + (before?.nodes ?? 0);
      byReason.set(failure.reason, { ...failure, nodes: all, examples: examples.slice(0, MAX_EXAMPLE_NODES) });
    };
    for (const [reason, nodes] of pin === undefined ? this.#excludedFor(template) : []) {
      const requestSpecific = named.filter((node) => this.#cachedFailure(node, template)?.reason === reason);
      const some = nodes
        .slice(0, MAX_EXAMPLE_NODES + requestSpecific.length)
        .filter((node) => !requestSpecific.includes(node));
      addExclusion(
        this.#cachedFailure(nodes[0] as SchedulerNode, template),
        nodes.length - requestSpecific.length,
        some,
      );
    }
    for (const node of named) addExclusion(this.#failedFilter(node, request), 1, [node]);
    if (pin && byReason.size === 0)
      return [{ code: 'gone', reason: 'the node no longer exists', nodes: 1, examples: [] }];
    return [...byReason.values()].sort(
      (a, b) => b.nodes - a.nodes || (`${a.examples[0]}` < `${b.examples[0]}` ? -1 : 1),
    );
  }

  take(placement: Placement, request: ReplacedTasks, preempted: readonly Task[] = []): void {
    const { nodeId } = placement;
    this.#adjustTaskCounts(replacedTasksOf(request), -1);
    this.#adjustTaskCounts([placement], 1);
    applyPlacement(this.#nodes, placement, [...(request.releases ?? []), ...preempted]);
    for (const cache of this.#caches.values()) {
      cache.excluded = undefined;
      // Rank the node again, because the tasks that were stopped on it may have freed capacity.
      if (cache.rankings) this.#addToRanking(nodeId, cache.rankings);
    }
  }

  #nodesOf(ids: Iterable<NodeId>): SchedulerNode[] {
    return [...ids].flatMap((nodeId) => this.#nodes.get(nodeId) ?? []);
  }

  /** The nodes that this request ranks or filters differently from other requests. */
  #nodesSpecificTo(request: PlacementRequest): SchedulerNode[] {
    const { avoid = [], suspects = [], prefer, previous } = request;
    const own = avoid.flatMap((group) => (this.#avoided.includes(group) ? [] : [...group]));
    const leaving = replacedTasksOf(request).map(({ nodeId }) => nodeId);
    return this.#nodesOf(new Set([...own, ...suspects, ...leaving, ...[prefer, previous].flatMap((id) => id ?? [])]));
  }

  /** Some of the best nodes of `ranking` that have room, without those that are `named`. */
  #sampleBest(ranking: Ranking, template: Template, named: readonly SchedulerNode[]): SchedulerNode[] {
    const setAside = named.filter(({ nodeId }) => ranking.remove(this.#pathOf(nodeId)));
    const drawn: SchedulerNode[] = [];
    while (drawn.length < CANDIDATES) {
      const nodeId = ranking.best(this.#random);
      if (nodeId === undefined) break;
      const path = this.#pathOf(nodeId);
      if (drawn[0] && this.#pathOf(drawn[0].nodeId).some(({ tasks }, at) => tasks !== path[at]?.tasks)) break;
      ranking.remove(path);
      const node = this.#nodes.get(nodeId) as SchedulerNode;
      if (!this.#cachedFailure(node, template)) drawn.push(node);
    }
    for (const { nodeId } of [...setAside, ...drawn]) ranking.add(nodeId, this.#pathOf(nodeId));
    return drawn;
  }

  /** Returns a node's sort key: avoided sets, then preference, then spread. Lower is better. */
  #rank({ nodeId }: SchedulerNode, { avoid = [], prefer }: PlacementRequest): number[] {
    const rank = avoid.map((group) => Number(group.has(nodeId)));
    rank.push(Number(nodeId !== prefer));
    for (const { tasks } of this.#pathOf(nodeId)) rank.push(tasks);
    return rank;
  }

  /** Returns a bit mask of the commonly avoided sets that contain the node. */
  #avoidanceMask(nodeId: NodeId): number {
    let kind = 0;
    for (const group of this.#avoided) kind = 2 * kind + Number(group.has(nodeId));
    return kind;
  }

  #cacheFor(template: Template): TemplateCache {
    const cache = this.#caches.get(template) ?? { failures: new Map() };
    this.#caches.set(template, cache);
    return cache;
  }

  #rankingsOf(template: Template): Map<number, Ranking> {
    const cache = this.#cacheFor(template);
    if (cache.rankings) return cache.rankings;
    cache.rankings = new Map();
    const amounts = Object.entries(template.reservations).filter(([, amount]) => amount > 0);
    for (const { nodeId, free } of this.#nodes.values()) {
      if (amounts.every(([name, amount]) => amountOf(free, name) >= amount)) this.#addToRanking(nodeId, cache.rankings);
    }
    return cache.rankings;
  }

  #addToRanking(nodeId: NodeId, rankings: Map<number, Ranking>): void {
    const kind = this.#avoidanceMask(nodeId);
    if (!rankings.has(kind)) rankings.set(kind, new Ranking());
    rankings.get(kind)?.add(nodeId, this.#pathOf(nodeId));
  }

  #excludedFor(template: Template): Map<string, SchedulerNode[]> {
    const cache = this.#cacheFor(template);
    const reasonOf = (node: SchedulerNode): string => this.#cachedFailure(node, template)?.reason ?? '';
    cache.excluded ??= groupBy([...this.#nodes.values()].filter(reasonOf), reasonOf);
    return cache.excluded;
  }

  #failedFilter(node: SchedulerNode, request: PlacementRequest): FilterFailure | undefined {
    const { template, pin } = request;
    const definition = this.#definition;
    if (request.leaves === node.nodeId && !node.drain) return BEING_VACATED;
    if (request.suspects?.has(node.nodeId) && taskCountOn(node, definition.serviceId) === 0) {
      return failedFilter(node, definition, template, request) ?? RECENTLY_FAILED;
    }
    // Other services' reservations do not apply to a pinned slot, or to one that already has a task on this node.
    const isExempt = pin || replacedTasksOf(request).some(({ nodeId }) => nodeId === node.nodeId);
    return isExempt ? failedFilter(node, definition, template, request) : this.#cachedFailure(node, template);
  }

  #cachedFailure(node: SchedulerNode, template: Template): FilterFailure | undefined {
    const { failures } = this.#cacheFor(template);
    const definition = this.#definition;
    if (!failures.has(node)) {
      const failure =
        failedFilter(node, definition, template) ?? reservationConflict(node, definition, template, this.#holds);
      failures.set(node, failure);
    }
    return failures.get(node);
  }

  #adjustTaskCounts(tasks: readonly { readonly nodeId: NodeId }[], change: number): void {
    for (const { nodeId } of tasks) {
      const path = this.#pathOf(nodeId);
      for (const group of path) group.tasks += change;
      for (const { rankings } of this.#caches.values()) for (const one of rankings?.values() ?? []) one.update(path);
    }
  }

  /** Returns the spread domains that contain a node. Empty if the node no longer exists. */
  #pathOf(nodeId: NodeId): DomainPath {
    this.#paths ??= domainPathsOf(this.#nodes, this.#definition);
    return this.#paths.get(nodeId) ?? [];
  }

  #bestFit(nodes: SchedulerNode[], { reservations }: Template): SchedulerNode | undefined {
    const reserved = Object.keys(reservations).filter((name) => amountOf(reservations, name) > 0);
    const shareLeft = ({ free, capacity }: SchedulerNode, name: string) =>
      (amountOf(free, name) - amountOf(reservations, name)) / amountOf(capacity, name);
    const cost = (node: SchedulerNode) =>
      reserved.length === 0
        ? amountOf(node.capacity, TASKS_RESOURCE) - amountOf(node.free, TASKS_RESOURCE)
        : reserved.reduce((sum, name) => sum + shareLeft(node, name), 0);
    const drawn: SchedulerNode[] = [];
    while (drawn.length < CANDIDATES && nodes.length > 0) {
      drawn.push(...nodes.splice(Math.floor(this.#random() * nodes.length), 1));
    }
    return drawn.sort((a, b) => cost(a) - cost(b))[0];
  }
}

function replacedTasksOf({ releases = [], beside = [] }: ReplacedTasks): Task[] {
  return [...releases, ...beside].filter(({ released }) => !released);
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, index) => value !== b[index]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}
