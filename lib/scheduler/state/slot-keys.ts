import { sha256 } from '../../hash.ts';
import { MAX_REPLICAS } from '../../model/definition.ts';

/**
 * Returns the slot key for a global service's task on a node: a hash of the node id that is above all slot numbers. One
 * kind of numeric set thus serves all modes, whatever the length of the ids.
 */

export function keyOfNode(nodeId: string): number {
  return MAX_REPLICAS + 1 + Number.parseInt(sha256(nodeId).toString('hex', 0, 6).slice(1), 16);
}

export function isNumbered(key: number): boolean {
  return key <= MAX_REPLICAS;
}

/** Converts a slot name such as `web#3` to its key. Undefined for another service's slot, or a number out of range. */
export function keyOfName(serviceId: string, name: string): number | undefined {
  if (name.startsWith(`${serviceId}@`)) return keyOfNode(name.slice(serviceId.length + 1));
  const slot = name.startsWith(`${serviceId}#`) ? Number(name.slice(serviceId.length + 1)) : 0;
  return Number.isInteger(slot) && slot >= 1 && isNumbered(slot) ? slot : undefined;
}

export function byKey<N extends { readonly nodeId: string }>(nodes: readonly N[]): Map<number, N> {
  return new Map(nodes.map((node) => [keyOfNode(node.nodeId), node]));
}

/** The numbers from `from` to `to`, both included. */
export function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from + 1) }, (_, at) => from + at);
}

export function ascending(keys: Iterable<number>): number[] {
  return [...keys].sort((a, b) => a - b);
}

/** A set as it is stored: `1-500,502`. */
export function formatSlotSet(keys: Iterable<number>): string {
  const runs: [number, number][] = [];
  for (const key of ascending(keys)) {
    const last = runs.at(-1);
    if (last?.[1] === key - 1) last[1] = key;
    else runs.push([key, key]);
  }
  return runs.map(([from, to]) => (from === to ? from : `${from}-${to}`)).join();
}

export function parseSlotSet(text: string): Set<number> {
  const runs = text === '' ? [] : text.split(',').map((run) => run.split('-').map(Number));
  return new Set(runs.flatMap(([from = 0, to = from]) => (isNumbered(to) ? range(from, to) : [from])));
}
