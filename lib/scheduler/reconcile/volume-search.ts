import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import { lackedVolumesOf, type VolumeCopies } from '../../model/volume-copies.ts';
import { isGlobal } from '../placement/demand.ts';
import type { PlacementRequest } from '../placement/placer.ts';
import { isSearchingForVolume, MAX_FAILED_NODES } from './restart.ts';
import { neighboursOf, type Round, type Slot } from './round.ts';
import type { SlotTask } from './slot-view.ts';

/**
 * Only its agent knows whether a node has an `external` volume, so a slot tries one node after the other. The placer chooses
 * the first ones, and their rejections are no failures (`isSearchingForVolume`). Once a node has rejected the slot twice, or the
 * slot can remember no more of them, it takes the nodes in the order of their ids. The placer would keep choosing the emptiest.
 */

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

/**
 * Drops the claims of each service that is about to try a node which lacks an external volume that it shares with the slot. The
 * two would follow each other back there. Any other claim can still become a copy, and to ignore it would split a shared volume.
 */
export function withoutFutileClaims({ nodes }: Round, { tasks }: Slot, volumes: VolumeCopies[]): VolumeCopies[] {
  const last = tasks.at(-1);
  const hasNodesLeft = last && isSearchingForVolume(last) && nodesTriedBefore(last) + 1 < nodes.size;
  // Once every node has been tried, the user may create the volume at any time, so only the newest answer counts.
  const answers = hasNodesLeft ? tasks : tasks.slice(-1);
  const lacks = (node: NodeId, volume: string): boolean =>
    answers.some(({ nodeId, message }) => nodeId === node && lackedVolumesOf(message).includes(volume));
  const futile = volumes.flatMap(({ name, claims }) => claims.filter(({ nodeId }) => lacks(nodeId, name)));
  const services = new Set(futile.map(({ serviceId }) => serviceId));
  return volumes.map((one) => ({ ...one, claims: one.claims.filter(({ serviceId }) => !services.has(serviceId)) }));
}

/** The node that follows the one which has rejected the slot's last task. Undefined if the placer chooses, or no node fits. */
export function nextNodeToTry(round: Round, { tasks }: Slot, request: PlacementRequest): NodeId | undefined {
  const last = tasks.at(-1);
  if (last?.state !== 'rejected') return undefined;
  if (isSearchingForVolume(last) && nodesTriedBefore(last) < MAX_FAILED_NODES - 1) return undefined;
  if (request.pin !== undefined || !externalMountsOf(round.definition, request.template)) return undefined;
  const { unheard } = neighboursOf(round);
  const ids = [...round.nodes.keys()].filter((id) => !unheard.has(id)).sort();
  const inTurn = [...ids.filter((id) => id > last.nodeId), ...ids.filter((id) => id <= last.nodeId)];
  return inTurn.find((pin) => round.placer.choose({ ...request, pin }) !== undefined);
}

function nodesTriedBefore({ failedOn }: SlotTask): number {
  return failedOn?.length ?? 0;
}

/** A search backs off only when it has tried as many nodes as the pool has. */
export function searchDelayOf({ definition, nodes }: Round, failures: number, delaySeconds: number): number {
  return failures < nodes.size ? Math.min(delaySeconds, definition.restart.delaySeconds) : delaySeconds;
}
