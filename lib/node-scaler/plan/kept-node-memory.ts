import { SCALER } from '../../settings/settings.ts';
import { clamp } from '../gameservernode/target.ts';
import type { Finding } from '../state/actions.ts';
import { isAgentGroup } from '../state/demand.ts';
import { isLongNotReady } from '../state/health.ts';
import { hasLocalClaims } from '../state/local-data.ts';
import type { PoolMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { HOLDS_SOMETHING, reasonToStay, staysFor } from '../state/staying.ts';
import type { TargetDecision } from './decide-target.ts';
import { isOutage, rotationReasonOf } from './scale-down.ts';
import { mayBeUncordoned } from './scale-up.ts';
import type { NodesToUncordon } from './step-review.ts';

/** What a tick remembers about the nodes that stay for a local volume, and what the next tick concludes from it. */

/**
 * The draining nodes that may not go after all. A volume has to be seen on its node in two ticks, because an ephemeral one
 * outlives its evicted pod by some seconds.
 */
export function keptNodesToUncordon(state: PoolState, { nodes }: GroupNodes): NodesToUncordon {
  const mustStay = ({ node }: PoolNode) =>
    staysFor(node, ['needed']) || (hasLocalClaims(node) && state.memory?.watchedForData?.includes(node.name));
  const kept = isAgentGroup(state) ? [] : nodes.filter((one) => mustStay(one) && mayBeUncordoned(one, state));
  return new Map(kept.map((one) => [one, `it ${reasonToStay(one.node, HOLDS_SOMETHING)?.text}`]));
}

/**
 * Remembers the kept nodes that are draining or not ready, and a failed list of the volumes.
 *
 * A node that is not ready gets a substitute once it is remembered. That happens only while the group would give up a node,
 * because an outage would otherwise double a group that can never shrink again. A failed list is remembered only then too, or
 * while it keeps machines protected.
 */
export function rememberLocalData(
  state: PoolState,
  {
    pool,
    floor,
    idleReason,
  }: Pick<TargetDecision, 'floor'> & { readonly pool: GroupNodes; readonly idleReason?: string },
): Pick<PoolMemory, 'watchedForData' | 'volumeListFailed'> {
  const { spec, group, ledger, memory } = state;
  const isDue = (one: PoolNode) =>
    rotationReasonOf(one, state) !== undefined || (spec.replaceNotReady && isLongNotReady(one.node, state));
  const isAboveFloor = pool.nodes.filter(({ live }) => live).length > clamp(floor, group).replicas;
  const givesUpNode = idleReason === undefined && (isAboveFloor || (!isOutage(pool) && pool.nodes.some(isDue)));
  const returning = nodesOf(pool, 'draining').filter(({ node }) => hasLocalClaims(node) && node.ready);
  const dead = pool.nodes.filter(
    ({ node }) => node.localData && !node.ready && (givesUpNode || memory?.watchedForData?.includes(node.name)),
  );
  const watched = [...returning, ...dead].slice(0, SCALER.watchedForDataRemembered).map(({ node }) => node.name);
  const needsList = givesUpNode || ledger.protectedMachines !== undefined;
  return {
    watchedForData: watched.length > 0 ? watched : undefined,
    volumeListFailed: (needsList && hasUnlistedVolumes(pool)) || undefined,
  };
}

/** Reports that no node can be removed because the volumes cannot be listed. One failure alone is not reported. */
export function unlistedVolumeFindings({ snapshot, memory }: PoolState, pool: GroupNodes): Finding[] {
  if (!memory?.volumeListFailed || !hasUnlistedVolumes(pool)) return [];
  const isDenied = snapshot.volumeErrorCode === '403';
  const cure = isDenied ? 'Apply the manifests again' : 'Check the API server';
  const message = `the node scaler cannot list persistentvolumes, so it removes no node, because any could hold a local volume. ${cure}, or set spec.deleteLocalVolumes if the group has no such volumes`;
  return [{ reason: isDenied ? 'AccessDenied' : 'DrainBlocked', message }];
}

function hasUnlistedVolumes({ nodes }: GroupNodes): boolean {
  return nodes.some(({ node }) => node.localData?.kind === 'unknown');
}
