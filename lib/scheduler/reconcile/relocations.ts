import type { NodeId } from '../../ids.ts';
import type { Relocation } from '../../model/relocation.ts';
import { failedFilter } from '../placement/room.ts';
import type { SchedulerNode } from '../state/node.ts';
import type { HealthPass, Round, Slot } from './round.ts';

/** Reads the node scaler's requests to move replicas off nodes. `lib/agent-groups/moves` tracks their outcome. */

/** The request that the slot leave this node. */
export function requestToLeave(round: HealthPass, slot: Slot, node: SchedulerNode | undefined): Relocation | undefined {
  const { serviceId } = round.definition;
  return node?.relocations?.find(
    (one) => one.serviceId === serviceId && one.slot === slot.key && one.to !== node.nodeId,
  );
}

/** The node of each slot whose move off that node was called off. */
export function cancelledRelocations({ nodes, definition }: HealthPass): Map<number, NodeId> {
  const recalls = new Map<number, NodeId>();
  for (const { nodeId, relocations = [] } of nodes.values()) {
    for (const { serviceId, slot, to } of relocations) {
      if (serviceId === definition.serviceId && to === nodeId) recalls.set(slot, nodeId);
    }
  }
  return recalls;
}

/** Returns the node that a slot should return to after a cancelled relocation, if it fits and has not failed there. */
export function nodeToReturnTo(round: Round, slot: Slot, hash: string): NodeId | undefined {
  const { recalls, nodes, templates, definition } = round;
  const nodeId = recalls.get(slot.key);
  const [node, template] = [nodeId && nodes.get(nodeId), templates.get(hash)];
  const last = slot.tasks.at(-1);
  const isAway = last?.nodeId !== nodeId && !last?.failedOn?.some((one) => one.nodeId === nodeId);
  return node && template && isAway && !failedFilter(node, definition, template) ? nodeId : undefined;
}
