import type { NodeId } from '../../ids.ts';

/** A spread domain: the nodes that share a value of a spread key, such as a zone, or a single node. */
export interface SpreadDomain {
  /** The number of the service's tasks in this domain. */
  tasks: number;
}

/** The spread domains that contain a node: one for each spread key, and last the node itself. */
export type DomainPath = readonly SpreadDomain[];

interface Branch {
  readonly parent: Branch | undefined;
  /** The node, if this branch is a leaf. */
  readonly nodeId: NodeId | undefined;
  /** The children that have a node left, by their number of tasks. Undefined for a leaf. */
  readonly children: Map<number, Branch[]> | undefined;
  /** The branch's position in its parent: `children.get(tasks)[at]`. `at` is -1 while it is detached. */
  tasks: number;
  at: number;
}

/** Of spread domains with equally few tasks, at most this many are compared by their subdomains. */
const MAX_DOMAINS_COMPARED = 16;

/** A tree of spread domains by task count, which finds the least used node without scanning all nodes. */
export class Ranking {
  readonly #root: Branch = { parent: undefined, nodeId: undefined, children: new Map(), tasks: 0, at: -1 };
  readonly #branches = new Map<SpreadDomain, Branch>();

  /** Adds a node, unless it is already ranked. */
  add(nodeId: NodeId, path: DomainPath): void {
    let parent = this.#root;
    for (const domain of path) {
      const isLeaf = domain === path.at(-1);
      const branch = this.#branches.get(domain) ?? {
        parent,
        nodeId: isLeaf ? nodeId : undefined,
        children: isLeaf ? undefined : new Map(),
        tasks: domain.tasks,
        at: -1,
      };
      this.#branches.set(domain, branch);
      if (branch.at < 0) attach(branch);
      parent = branch;
    }
  }

  /** Takes a node out. False if it was not there. */
  remove(path: DomainPath): boolean {
    let branch = this.#branches.get(path.at(-1) as SpreadDomain);
    if (!branch || branch.at < 0) return false;
    for (; branch.parent && !branch.children?.size; branch = branch.parent) detach(branch);
    return true;
  }

  /** Reorders the domains of `path` after their task counts have changed. */
  update(path: DomainPath): void {
    for (const domain of path) {
      const branch = this.#branches.get(domain);
      if (!branch) continue;
      const isAttached = branch.at >= 0;
      if (isAttached) detach(branch);
      branch.tasks = domain.tasks;
      if (isAttached) attach(branch);
    }
  }

  /** Returns a random node among those whose spread domains have the fewest tasks, comparing the outermost first. */
  best(random: () => number): NodeId | undefined {
    for (let best = [this.#root]; ; ) {
      const fewest = Math.min(...best.flatMap(({ children }) => [...(children?.keys() ?? [])]));
      const lists = best.map(({ children }) => children?.get(fewest) ?? []);
      const total = lists.reduce((sum, list) => sum + list.length, 0);
      if (total === 0) return undefined;
      const start = Math.floor(random() * total);
      const { nodeId } = entryAt(lists, start);
      if (nodeId !== undefined) return nodeId;
      best = Array.from({ length: Math.min(total, MAX_DOMAINS_COMPARED) }, (_, at) =>
        entryAt(lists, (start + at) % total),
      );
    }
  }
}

function entryAt(lists: readonly Branch[][], index: number): Branch {
  let left = index;
  let list = 0;
  for (; left >= (lists[list] as Branch[]).length; list++) left -= (lists[list] as Branch[]).length;
  return lists[list]?.[left] as Branch;
}

function attach(branch: Branch): void {
  const children = branch.parent?.children as Map<number, Branch[]>;
  const siblings = children.get(branch.tasks) ?? [];
  if (siblings.length === 0) children.set(branch.tasks, siblings);
  branch.at = siblings.push(branch) - 1;
}

function detach(branch: Branch): void {
  const children = branch.parent?.children as Map<number, Branch[]>;
  const siblings = children.get(branch.tasks) as Branch[];
  const last = siblings.pop() as Branch;
  if (last !== branch) siblings[branch.at] = last;
  last.at = branch.at;
  branch.at = -1;
  if (siblings.length === 0) children.delete(branch.tasks);
}
