import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import { isGlobal } from '../placement/demand.ts';
import type { PlacementRequest } from '../placement/placer.ts';
import { isSearchingForVolume, lacksVolume, MAX_FAILED_NODES } from './restart.ts';
import { neighboursOf, type Round, type Slot } from './round.ts';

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
