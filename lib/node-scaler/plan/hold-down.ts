import { SCALER } from '../../settings/settings.ts';
import { isGeneratedFrom } from '../gameservernode/generated-names.ts';
import { hasLasted } from '../state/annotations.ts';
import type { BufferMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';

type Asked = BufferMemory['asked'];

/**
 * The larger numbers of nodes that demand has asked for within `seconds`, the largest first. The pool keeps that many, so
 * that it does not follow every dip. Without a memory, its present size is the only one.
 */
export function holdsAbove(
  { nodes, most, seconds }: Readonly<Record<'nodes' | 'most' | 'seconds', number>>,
  asked: Asked | undefined,
  state: PoolState,
  pool: GroupNodes,
): Asked {
  const { now } = state;
  const holds = asked ?? [{ nodes: nodesOf(pool, 'active').length + pool.pending, at: now }];
  const kept = hasChangedGroup(state)
    ? holds.slice(0, 1).map((one) => ({ ...one, at: now, seconds: SCALER.replacementHoldSeconds }))
    : holds;
  return kept
    .map((one) => ({ ...one, nodes: Math.min(one.nodes, most) }))
    .filter((one) => one.nodes > nodes && !hasLasted(one.at, one.seconds ?? seconds, now));
}

/** The nodes of the new group look idle for as long as the work still runs on the old one. */
function hasChangedGroup({ memory, spec }: PoolState): boolean {
  const before = (memory?.lastValid?.spec.config as { readonly nodegroup?: unknown } | undefined)?.nodegroup;
  const { nodegroup } = spec.config;
  // The memory has the name as it was written, and the spec has the exact one.
  return (
    typeof before === 'string' && nodegroup !== undefined && before !== nodegroup && !isGeneratedFrom(before, nodegroup)
  );
}

/** True while a group keeps the size of the group that it has replaced. Only that hold stores a duration of its own. */
export function isHeldAfterReplacement(asked: Asked): boolean {
  return asked.some(({ seconds }) => seconds !== undefined);
}
