import type { MapNode, TaskSummary } from '../lib/client/index.ts';
import { byName, counted, matches } from './format.ts';

/** What the map calls a node, the worst first. */
export const NODE_STATES = ['down', 'disconnected', 'silent', 'ineligible', 'draining', 'rejecting', 'ready'] as const;

export function stateOf({ status, eligibility, drain, rejections, silent }: MapNode): string {
  if (silent) return 'silent';
  if (status !== 'ready') return status;
  if (drain) return 'draining';
  if (eligibility !== 'eligible') return 'ineligible';
  return rejections > 0 ? 'rejecting' : 'ready';
}

export function isMatch(node: MapNode, search: string | undefined): boolean {
  return matches(
    search,
    node.nodeId,
    stateOf(node),
    ...Object.entries(node.labels).map(([key, value]) => `${key}=${value}`),
  );
}

/** The part of a resource that is reserved: 0 to 1, or more if the capacity was lowered. */
export function shareOf({ capacity, reserved }: MapNode, resource: string): number {
  return capacity[resource] ? (reserved[resource] ?? 0) / capacity[resource] : 0;
}

/** A node that is down offers no room, so it counts only if all are down. */
function nodesInTotal(nodes: readonly MapNode[]): readonly MapNode[] {
  const others = nodes.filter(({ status }) => status !== 'down');
  return others.length > 0 ? others : nodes;
}

export function total(nodes: readonly MapNode[], of: 'capacity' | 'reserved', resource: string): number {
  return nodesInTotal(nodes).reduce((sum, node) => sum + (node[of][resource] ?? 0), 0);
}

/** Names the nodes that `total` leaves out, if there are any. */
export function leftOutOfTotal(nodes: readonly MapNode[]): string | undefined {
  const count = nodes.length - nodesInTotal(nodes).length;
  return count === 0 ? undefined : `${counted(count, 'node')} that ${count === 1 ? 'is' : 'are'} down`;
}

/** Resources that some node has: CPU and memory first. */
export function resourcesOf(nodes: readonly MapNode[]): string[] {
  const names = new Set(nodes.flatMap(({ capacity }) => Object.keys(capacity)));
  const first = ['cpu', 'memory'].filter((name) => names.delete(name));
  return [...first, ...[...names].sort(byName)];
}

/** Labels that divide the nodes into a few groups. A host name, of which each node has its own, does not. */
export function groupingLabels(nodes: readonly MapNode[]): string[] {
  const values = new Map<string, Set<string>>();
  for (const { labels } of nodes) {
    for (const [key, value] of Object.entries(labels)) values.set(key, (values.get(key) ?? new Set()).add(value));
  }
  return [...values].flatMap(([key, { size }]) => (size <= 50 ? [key] : [])).sort(byName);
}

/** `by` is `none`, `state`, or `label:` and a key. Nodes keep their places whatever they hold. */
export function sectionsOf(nodes: readonly MapNode[], by: string): [title: string, nodes: MapNode[]][] {
  const key = by.startsWith('label:') ? by.slice('label:'.length) : undefined;
  const sections = new Map<string, MapNode[]>();
  for (const node of nodes.toSorted((a, b) => byName(a.nodeId, b.nodeId))) {
    const labelled =
      key !== undefined && Object.hasOwn(node.labels, key) ? `${key} ${node.labels[key]}` : `without ${key}`;
    const title = key !== undefined ? labelled : by === 'state' ? stateOf(node) : 'All nodes';
    const section = sections.get(title) ?? [];
    section.push(node);
    sections.set(title, section);
  }
  const rank = (title: string): number => (NODE_STATES as readonly string[]).indexOf(title);
  return [...sections].sort(([a], [b]) => rank(a) - rank(b) || byName(a, b));
}

/**
 * The tasks that have a part in a node's bar of `resource`, and the rest of what is reserved. Nodes and tasks are read at
 * different times. If the tasks add up to more than the node holds, it is not known which have left, so none has a part.
 */
export function barOf<T extends Pick<TaskSummary, 'resources'>>(
  { reserved }: Pick<MapNode, 'reserved'>,
  resource: string,
  tasks: readonly T[],
): { readonly parts: readonly T[]; readonly rest: number } {
  const held = reserved[resource] ?? 0;
  const parts = tasks.filter(({ resources }) => resources[resource]);
  const rest = parts.reduce((left, { resources }) => left - (resources[resource] ?? 0), held);
  return rest < 0 ? { parts: [], rest: held } : { parts, rest };
}
