import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Placement } from '../../model/placement.ts';
import { amountOf, TASKS_RESOURCE } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import type { Exclusion } from '../state/record.ts';
import { attributeOf } from './constraints.ts';
import { markersOn } from './demand.ts';
import { type Hold, holdAgainst } from './holds.ts';
import { type Leaving, type Nodes, type Obstacle, obstacleOn, take } from './room.ts';

export interface Request extends Leaving {
  readonly template: Template;
  /** The only node that will do. */
  readonly pin?: NodeId | undefined;
  /** Groups of nodes to take only if no other will do, the worst first. */
  readonly avoid?: readonly ReadonlySet<NodeId>[] | undefined;
  /** Nodes not to take, unless they have a task of the service. */
  readonly suspects?: ReadonlySet<NodeId> | undefined;
  /** A node to take, however the tasks are spread. */
  readonly prefer?: NodeId | undefined;
}

/** Best fit looks at this many of the equally good nodes, so that services which plan at once seldom meet on one. */
const CANDIDATES = 4;
const EXAMPLES = 3;
export const SUSPECT: Obstacle = { code: 'suspect', reason: 'its tasks have lately failed there' };

/** Chooses nodes for the tasks of one service, and enters them in `nodes`. */
export class Placer {
  readonly #nodes: Nodes;
  readonly #definition: Definition;
  readonly #random: () => number;
  readonly #holds: readonly Hold[];
  /** Obstacles for a task that replaces none, and could go anywhere. An entry holds until its node changes, and so is another object. */
  readonly #obstacles = new Map<Template, WeakMap<SchedulerNode, Obstacle | undefined>>();
  /** For each node its groups: one for each spread preference, and last the node itself. */
  readonly #groups = new Map<NodeId, { tasks: number }[]>();

  constructor(nodes: Nodes, definition: Definition, random: () => number, holds: readonly Hold[] = []) {
    this.#nodes = nodes;
    this.#definition = definition;
    this.#random = random;
    this.#holds = holds;
  }

  choose(request: Request): NodeId | undefined {
    const leaving = leavingOf(request);
    this.#count(leaving, -1);
    let best: SchedulerNode[] = [];
    let bestRank: number[] = [];
    for (const node of this.#considered(request)) {
      const rank = this.#rank(node, request);
      const order = best.length === 0 ? -1 : compare(rank, bestRank);
      if (order > 0 || this.#obstacle(node, request, leaving) !== undefined) continue;
      if (order < 0) [best, bestRank] = [[], rank];
      best.push(node);
    }
    this.#count(leaving, 1);
    return this.#bestFit(best, request.template)?.nodeId;
  }

  /** Why `choose` finds no node, the most frequent reason first. */
  explain(request: Request): Exclusion[] {
    const leaving = leavingOf(request);
    const byReason = new Map<string, Exclusion>();
    for (const node of this.#considered(request)) {
      const obstacle = this.#obstacle(node, request, leaving);
      if (!obstacle) continue;
      const exclusion = byReason.get(obstacle.reason) ?? { ...obstacle, nodes: 0, examples: [] };
      if (exclusion.nodes++ < EXAMPLES && !request.pin) exclusion.examples.push(node.nodeId);
      byReason.set(obstacle.reason, exclusion);
    }
    if (request.pin && byReason.size === 0)
      return [{ code: 'gone', reason: 'the node is gone', nodes: 1, examples: [] }];
    return [...byReason.values()].sort((a, b) => b.nodes - a.nodes);
  }

  take(placement: Placement, request: Leaving, preempted: readonly Task[] = []): void {
    this.#count(leavingOf(request), -1);
    for (const group of this.#groupsOf(placement.nodeId)) group.tasks++;
    take(this.#nodes, placement, [...(request.releases ?? []), ...preempted]);
  }

  #considered({ pin }: Request): Iterable<SchedulerNode> {
    return pin === undefined ? this.#nodes.values() : [this.#nodes.get(pin) ?? []].flat();
  }

  /** The lowest rank is the best. */
  #rank({ nodeId }: SchedulerNode, { avoid = [], prefer }: Request): number[] {
    const avoided = avoid.map((group) => Number(group.has(nodeId)));
    return [...avoided, Number(nodeId !== prefer), ...this.#groupsOf(nodeId).map(tasksOf)];
  }

  #obstacle(node: SchedulerNode, request: Request, leaving: readonly Task[]): Obstacle | undefined {
    const { template, pin } = request;
    const definition = this.#definition;
    if (request.suspects?.has(node.nodeId) && markersOn(node, definition.serviceId) === 0) {
      return obstacleOn(node, definition, template, request) ?? SUSPECT;
    }
    // Holds take no room from a slot that has it already, or that has no other node either.
    if (pin || leaving.some(({ nodeId }) => nodeId === node.nodeId)) {
      return obstacleOn(node, definition, template, request);
    }
    const known = this.#obstacles.get(template) ?? new WeakMap();
    this.#obstacles.set(template, known);
    if (!known.has(node)) {
      known.set(node, obstacleOn(node, definition, template) ?? holdAgainst(node, definition, template, this.#holds));
    }
    return known.get(node);
  }

  #count(tasks: readonly Task[], change: number): void {
    for (const { nodeId } of tasks) for (const group of this.#groupsOf(nodeId)) group.tasks += change;
  }

  #groupsOf(nodeId: NodeId): readonly { tasks: number }[] {
    if (this.#groups.size === 0) this.#group();
    return this.#groups.get(nodeId) ?? [];
  }

  #group(): void {
    const { spread, serviceId } = this.#definition;
    const byPath = new Map<string, { tasks: number }>();
    for (const node of this.#nodes.values()) {
      const values = spread.map((key) => attributeOf(node, key) ?? '');
      const shared = values.map((_, depth) => {
        const path = JSON.stringify(values.slice(0, depth + 1));
        const group = byPath.get(path) ?? { tasks: 0 };
        byPath.set(path, group);
        return group;
      });
      const groups = [...shared, { tasks: 0 }];
      for (const group of groups) group.tasks += markersOn(node, serviceId);
      this.#groups.set(node.nodeId, groups);
    }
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

function tasksOf(group: { readonly tasks: number }): number {
  return group.tasks;
}

function leavingOf({ releases = [], beside = [] }: Leaving): Task[] {
  return [...releases, ...beside].filter(({ released }) => !released);
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, index) => value !== b[index]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}
