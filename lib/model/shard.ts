import { sha256Start } from '../hash.ts';
import type { NodeId } from '../ids.ts';

/**
 * The shard in which a node of a pool is stored, from 0 to `shards` - 1. The answer must never change, because stored
 * nodes are found by it.
 */
export function shardOf(node: NodeId, shards: number): number {
  return sha256Start(node) % shards;
}
