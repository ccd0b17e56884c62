import { SCALER } from '../../settings/settings.ts';
import { isGeneratedFrom } from '../gameservernode/generated-names.ts';
import { hasLasted } from '../state/annotations.ts';
import type { BufferMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';

type SizeHistory = BufferMemory['asked'];

/**
 * The sizes above `nodes` that were needed within the last `seconds`, the largest first. The group keeps that size, as
 * in a scale-down stabilization window. If no history is stored, the current size counts as needed now.
 */
export function recentPeaksAbove(
  { nodes, maxNodes, seconds }: Readonly<Record<'nodes' | 'maxNodes' | 'seconds', number>>,
  history: SizeHistory | undefined,
  state: PoolState,
  pool: GroupNodes,
): SizeHistory {
  return withReplacementHold(history, state, pool)
    .map((one) => ({ ...one, nodes: Math.min(one.nodes, maxNodes) }))
    .filter((one) => one.nodes > nodes && !hasLasted(one.at, one.seconds ?? seconds, state.now));
}

/** The entry that holds the size of a replaced group, for as long as that hold lasts. Otherwise the list is empty. */
export function replacementHoldIn(history: SizeHistory | undefined, state: PoolState, pool: GroupNodes): SizeHistory {
  return withReplacementHold(history, state, pool).filter(
    ({ at, seconds }) => seconds !== undefined && !hasLasted(at, seconds, state.now),
  );
}

/**
 * Returns the recent peak sizes. If the spec has just switched to another node group, it returns only the largest, and
 * holds that size for `replacementHoldSeconds` from now.
 */
function withReplacementHold(history: SizeHistory | undefined, state: PoolState, pool: GroupNodes): SizeHistory {
  const { now } = state;
  const peaks = history ?? [{ nodes: nodesOf(pool, 'active').length + pool.pending, at: now }];
  return hasChangedGroup(state)
    ? peaks.slice(0, 1).map((one) => ({ ...one, at: now, seconds: SCALER.replacementHoldSeconds }))
    : peaks;
}

/**
 * True if the spec names another node group than at the last tick. Its nodes look idle while pods still run on the old
 * one.
 */
function hasChangedGroup({ memory, spec }: PoolState): boolean {
  const before = (memory?.lastValid?.spec.config as { readonly nodegroup?: unknown } | undefined)?.nodegroup;
  const { nodegroup } = spec.config;
  // The stored name is the one that the user wrote, whereas `spec` has the full generated name.
  return (
    typeof before === 'string' && nodegroup !== undefined && before !== nodegroup && !isGeneratedFrom(before, nodegroup)
  );
}

/** True while a group keeps the size of the group that it has replaced. Only such an entry has its own `seconds`. */
export function isHeldAfterReplacement(history: SizeHistory): boolean {
  return history.some(({ seconds }) => seconds !== undefined);
}
