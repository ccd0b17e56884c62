import { SCALER } from '../../settings/settings.ts';
import { zonesOfPool } from '../fit/node-templates.ts';
import { zoneOf } from '../fit/room.ts';
import { volumeZonesIn } from '../fit/volume-zones.ts';
import type { WaitingPod } from '../fit/waiting-pods.ts';
import { hasLasted } from '../state/annotations.ts';
import type { ZoneProbe } from '../state/memory.ts';
import { type GroupNodes, isUnused, nodesOf } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { mayBeUncordoned } from './scale-up.ts';

/** Tries a zone again that had no capacity when pods needed it. Auto Scaling then launches elsewhere, and reports no shortage. */

/** The zones of a group, including those that it has never used but in which these pods have their volumes. */
export function zonesToTry(pods: readonly WaitingPod[], state: PoolState, pool: GroupNodes): string[] {
  const ofVolumes = state.group?.launchZones
    ? pods.flatMap(({ waiting }) => volumeZonesIn(state.group, waiting) ?? [])
    : [];
  return [...new Set([...zonesOfPool(state, pool), ...ofVolumes])];
}

/** The zones that these pods may need, and that have no spare node although another has two nodes more. */
export function findSkippedZones(pods: readonly WaitingPod[], state: PoolState, pool: GroupNodes): string[] {
  const zones = zonesToTry(pods, state, pool);
  const most = Math.max(...zones.map((zone) => countNodesIn(zone, pool)));
  const spare = { nodes: pool.nodes.filter(isUnused) };
  // A list of node groups orders from its first, unless a volume names another zone.
  const [first] = state.group?.parts?.values() ?? [];
  return zones
    .filter((zone) => countNodesIn(zone, spare) === 0 && countNodesIn(zone, pool) <= most - 2)
    .filter((zone) => pods.some(({ waiting }) => (waiting.volumeZones ?? first?.launchZones)?.includes(zone) ?? true));
}

/**
 * Now and then, raises the target just enough to reach the skipped zones. A probe is not demand, so it starts no
 * hold-down and no cooldown: a node in another zone is removed at once.
 * @param size the target without a probe
 * @returns undefined once no probe is left
 */
export function planZoneProbe(
  last: ZoneProbe,
  { size, maxNodes }: Readonly<Record<'size' | 'maxNodes', number>>,
  state: PoolState,
  pool: GroupNodes,
): ZoneProbe | undefined {
  const { now } = state;
  const active = nodesOf(pool, 'active');
  const reached = active.filter((one) => isUnused(one) && last.zones.includes(zoneOf(one.node)));
  const useless = reached.filter(({ node }) => hasLasted(node.createdAt, SCALER.holdDownSeconds, now));
  const zones = last.zones.filter((zone) => !useless.some(({ node }) => zoneOf(node) === zone));
  if (zones.length === 0) return undefined;
  if (last.nodes !== undefined && (active.length < last.nodes || reached.length > 0)) return { ...last, zones };
  if (last.count >= SCALER.zoneProbes) return undefined;

  const seconds = SCALER.zoneProbeSeconds * 2 ** Math.max(0, last.count + 1 - SCALER.frequentZoneProbes);
  // A draining node would be uncordoned instead of a launch.
  const mayLaunch = size < maxNodes && !pool.nodes.some((one) => mayBeUncordoned(one, state));
  if (!mayLaunch || !hasLasted(last.at, seconds, now)) return { ...last, zones, nodes: undefined };
  const nodes = Math.min(size + machinesToReach(zones, state, pool), maxNodes);
  return { zones, count: last.count + 1, at: now, nodes };
}

/** The cloud takes the emptiest zone first, and any of several that are equally empty. */
function machinesToReach(zones: readonly string[], state: PoolState, pool: GroupNodes): number {
  const level = 1 + Math.max(...zones.map((zone) => countNodesIn(zone, pool)));
  const all = new Set([...zonesOfPool(state, pool), ...zones]);
  return [...all].reduce((sum, zone) => sum + Math.max(0, level - countNodesIn(zone, pool)), 0);
}

function countNodesIn(zone: string, pool: Pick<GroupNodes, 'nodes'>): number {
  return nodesOf(pool, 'active').filter(({ node }) => zoneOf(node) === zone).length;
}
