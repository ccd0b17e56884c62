import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import { amountOf, TASKS_RESOURCE } from '../../model/resources.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import { mismatchOf } from './constraints.ts';
import type { Nodes } from './room.ts';

/** Indexes ready, eligible nodes by free resources, so that a service that fits nowhere needs no full fit test. */
export class FreeCapacityIndex {
  readonly #nodes: Nodes;
  /** For each resource, the nodes by free amount, descending. It is built once, as the amounts can only fall. */
  readonly #sorted = new Map<string, { readonly nodeId: NodeId; readonly free: number }[]>();

  constructor(nodes: Iterable<SchedulerNode>) {
    const open = [...nodes].filter(({ status, eligibility }) => status === 'ready' && eligibility === 'eligible');
    this.#nodes = new Map(open.map((node) => [node.nodeId, node]));
  }

  /** Returns the matching nodes with enough free resources for one task. Ports and other filters are not checked. */
  candidatesFor(definition: Definition, { reservations, driver }: Template): Nodes {
    const amounts = Object.entries({ ...reservations, [TASKS_RESOURCE]: 1 }).filter(([, amount]) => amount > 0);
    const lists = amounts.map(([name, amount]) => ({ name, length: this.#countWith(name, amount) }));
    const scarcest = lists.reduce((best, list) => (list.length < best.length ? list : best));
    const candidates: Nodes = new Map();
    for (const { nodeId } of this.#sortedBy(scarcest.name).slice(0, scarcest.length)) {
      const node = this.#nodes.get(nodeId) as SchedulerNode;
      const hasEnough = amounts.every(([name, amount]) => amountOf(node.free, name) >= amount);
      if (hasEnough && !mismatchOf(definition, driver, node)) candidates.set(nodeId, node);
    }
    return candidates;
  }

  /** Replaces a node after a placement has reduced its free capacity. */
  update(node: SchedulerNode): void {
    this.#nodes.set(node.nodeId, node);
  }

  #countWith(name: string, amount: number): number {
    const sorted = this.#sortedBy(name);
    let [low, high] = [0, sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((sorted[middle]?.free ?? 0) >= amount) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #sortedBy(name: string): readonly { readonly nodeId: NodeId; readonly free: number }[] {
    const sorted =
      this.#sorted.get(name) ??
      [...this.#nodes.values()]
        .map(({ nodeId, free }) => ({ nodeId, free: amountOf(free, name) }))
        .sort((a, b) => b.free - a.free);
    this.#sorted.set(name, sorted);
    return sorted;
  }
}
