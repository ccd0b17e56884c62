import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import { isGlobal } from '../placement/demand.ts';
import type { PlacementRequest } from '../placement/placer.ts';
import { neighboursOf, type Round, type Slot } from './round.ts';

/** Only its agent knows whether a node has an `external` volume, so a slot tries one node after the other until one accepts it. */

/** False for a global or `movable` service, which expects an empty volume on each new node. */
export function needsExternalVolume({ externalMounts, movable, mode }: Definition): boolean {
  return externalMounts !== undefined && !movable && !isGlobal(mode);
}

/**
 * The node that follows the one which has rejected the slot's last task. It takes them in the order of their ids, because a slot
 * remembers only a few of its failures. Undefined if the slot is not searching, or no node fits.
 */
export function nextNodeToTry(round: Round, { tasks }: Slot, request: PlacementRequest): NodeId | undefined {
  const last = tasks.at(-1);
  if (!needsExternalVolume(round.definition) || request.pin !== undefined || last?.state !== 'rejected')
    return undefined;
  const { unheard } = neighboursOf(round);
  const ids = [...round.nodes.keys()].filter((id) => !unheard.has(id)).sort();
  const inTurn = [...ids.filter((id) => id > last.nodeId), ...ids.filter((id) => id <= last.nodeId)];
  return inTurn.find((pin) => round.placer.choose({ ...request, pin }) !== undefined);
}

/** A search backs off only when it has tried as many nodes as the pool has. */
export function searchDelayOf({ definition, nodes }: Round, failures: number, delaySeconds: number): number {
  return failures < nodes.size ? Math.min(delaySeconds, definition.restart.delaySeconds) : delaySeconds;
}
