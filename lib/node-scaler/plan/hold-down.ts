import { hasLasted } from '../state/annotations.ts';
import type { BufferMemory } from '../state/memory.ts';
import { type NodePool, nodesOf } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';

type Asked = BufferMemory['asked'];

/**
 * The larger numbers of nodes that demand has asked for within `seconds`, the largest first. The pool keeps that many, so
 * that it does not follow every dip. Without a memory, its present size is the only one.
 */
export function holdsAbove(
  { nodes, most, seconds }: Readonly<Record<'nodes' | 'most' | 'seconds', number>>,
  asked: Asked | undefined,
  { now }: PoolState,
  pool: NodePool,
): Asked {
  return (asked ?? [{ nodes: nodesOf(pool, 'active').length + pool.pending, at: now }])
    .map((one) => ({ ...one, nodes: Math.min(one.nodes, most) }))
    .filter((one) => one.nodes > nodes && !hasLasted(one.at, seconds, now));
}
