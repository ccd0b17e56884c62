import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import type { VolumeCopies } from '../../model/volume-copies.ts';
import { hasTaskOn, isGlobal } from '../placement/demand.ts';
import { claimedNodes } from '../placement/homes.ts';
import type { PlacementRequest } from '../placement/placer.ts';
import { isSearchingForVolume, lacksVolume, MAX_FAILED_NODES } from './restart.ts';
import { neighboursOf, type Round, type Slot, type SlotAction } from './round.ts';

/**
 * Only its agent knows whether a node has an `external` volume, so a slot tries one node after the other. The placer chooses
 * the first ones, and their rejections are no failures (`isSearchingForVolume`). Once a node has rejected the slot twice, or the
 * slot can remember no more of them, it takes the nodes in the order of their ids. The placer would keep choosing the emptiest.
 */

/** How long a claim counts without its task, whose plan may be in flight. Each node of a search can take that much longer. */
const IN_FLIGHT_MS = 5_000;
/** A search that waits longer for a service with the same volume is failing, because that service may never leave its node. */
export const LONGEST_SEARCH_PAUSE_MS = 60_000;
const SHORTEST_POLL_MS = 2_000;
const LONGEST_POLL_MS = 60_000;
/** A poll is due after this share of the time that the slot has waited. */
const POLL_SHARE = 0.1;

/** False for a global or `movable` service, which expects an empty volume on each new node. */
export function needsExternalVolume({ externalMounts, movable, mode }: Definition): boolean {
  return externalMounts !== undefined && !movable && !isGlobal(mode);
}

/** The paths at which a task needs an existing volume. Undefined if there is none, as in an earlier release that lacks them. */
export function externalMountsOf(definition: Definition, { mounts }: Template): string[] | undefined {
  const paths = needsExternalVolume(definition) ? definition.externalMounts : undefined;
  const mounted = paths?.filter((path) => mounts.some(({ type, target }) => type === 'volume' && target === path));
  return mounted?.length ? mounted : undefined;
}

type Claim = VolumeCopies['claims'][number];

const newestFirst = (a: Claim, b: Claim): number => b.at - a.at;

/** Whether the service of a claim is still trying that node. */
function isOpen({ nodes, now }: Round, { nodeId, serviceId, at, holder = '' }: Claim): boolean {
  const node = nodes.get(nodeId);
  return now < at + IN_FLIGHT_MS || (node !== undefined && hasTaskOn(node, serviceId, holder));
}

/**
 * The claims on a service's volumes, in the order in which it follows them. The first one to claim a volume usually creates it.
 * With an external volume, a service that no longer tries its node may have been rejected there, so its claim comes last.
 */
export function claimsToFollow(round: Round, volumes: readonly VolumeCopies[]): Claim[] {
  const claims = volumes.flatMap((volume) => volume.claims);
  if (!needsExternalVolume(round.definition)) return claims;
  const open = claims.filter((claim) => isOpen(round, claim));
  return [...open, ...claims.filter((claim) => !open.includes(claim)).sort(newestFirst)];
}

/**
 * The nodes that other services are trying with the slot's volumes. Services that share a volume search together, however often
 * they fail, or each could end up with a copy of its own. Undefined unless a node has just said that it lacks an external volume.
 */
export function claimsDuringSearch(round: Round, { tasks }: Slot, volumes: VolumeCopies[]): NodeId[] | undefined {
  const { definition, nodes, now } = round;
  if (!tasks.slice(-1).some(lacksVolume)) return undefined;
  const open = volumes.flatMap(({ claims }) => claims).filter((claim) => isOpen(round, claim));
  // The service of an older claim may be rejected next, and will then follow the newest one too.
  return claimedNodes(open.sort(newestFirst), definition.serviceId, nodes, now);
}

/**
 * Waits while another service still tries the node that has rejected the slot. It may start there, and the slot must then join it.
 * If both went back there instead, neither would ever leave. The last one to be rejected chooses the next node.
 */
export function waitForSharers(round: Round, slot: Slot, volumes: VolumeCopies[]): SlotAction | undefined {
  const last = slot.tasks.at(-1);
  if (!last) return undefined;
  // A service that has joined later may try a node that this slot has tried. A second rejection there would count as a failure.
  const avoidsRepeat = isSearchingForVolume(last) && round.now < last.appliedAt + LONGEST_SEARCH_PAUSE_MS;
  const tried = avoidsRepeat ? [last, ...(last.failedOn ?? [])] : [last];
  const claims = claimsDuringSearch(round, slot, volumes);
  if (!tried.some(({ nodeId }) => claims?.includes(nodeId))) return undefined;
  // The end of another service's task triggers no check of this slot.
  const pollMs = Math.max((round.now - last.appliedAt) * POLL_SHARE, SHORTEST_POLL_MS);
  return { recheckAt: round.now + Math.min(pollMs, LONGEST_POLL_MS) };
}

/** The node that follows the one which has rejected the slot's last task. Undefined if the placer chooses, or no node fits. */
export function nextNodeToTry(round: Round, { tasks }: Slot, request: PlacementRequest): NodeId | undefined {
  const last = tasks.at(-1);
  // A search also goes on past a node that is broken. Without a search, such a rejection is an ordinary failure.
  if (last?.state !== 'rejected' || !tasks.some(lacksVolume)) return undefined;
  if (isSearchingForVolume(last) && (last.failedOn?.length ?? 0) < MAX_FAILED_NODES - 1) return undefined;
  if (request.pin !== undefined || !externalMountsOf(round.definition, request.template)) return undefined;
  const { unheard } = neighboursOf(round);
  const ids = [...round.nodes.keys()].filter((id) => !unheard.has(id)).sort();
  const inTurn = [...ids.filter((id) => id > last.nodeId), ...ids.filter((id) => id <= last.nodeId)];
  return inTurn.find((pin) => round.placer.choose({ ...request, pin }) !== undefined);
}

/** A search backs off only when it has tried as many nodes as the pool has. */
export function searchDelayOf({ definition, nodes }: Round, failures: number, delaySeconds: number): number {
  return failures < nodes.size ? Math.min(delaySeconds, definition.restart.delaySeconds) : delaySeconds;
}
