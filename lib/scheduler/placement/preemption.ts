import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import { amountOf } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import { mismatchOf, whyUnschedulable } from './constraints.ts';
import { isPinnedByVolume, taskCountOn } from './demand.ts';
import type { PlacementRequest } from './placer.ts';
import { failedFilter, type Nodes } from './room.ts';

/** A lower-priority service whose tasks may be preempted, with its template. */
export interface PreemptibleService {
  readonly definition: Definition;
  readonly template: Template | undefined;
}

/** A live task that may be preempted, with the present priority of its service. */
export interface Victim {
  readonly task: Task;
  readonly priority: number;
}

/**
 * Returns the nodes where preemption may make room, lowest victim priority first. It is an estimate from task counts
 * and definitions, without reading any task.
 */
export function preemptionCandidates(
  nodes: Iterable<SchedulerNode>,
  definition: Definition,
  template: Template,
  preemptible: readonly PreemptibleService[],
): NodeId[] {
  const unpinned = preemptible.filter((service) => !isPinnedByVolume(service.definition, service.template));
  const { serviceId, maxReplicasPerNode = Number.POSITIVE_INFINITY } = definition;
  const candidates = [...nodes].flatMap((node) => {
    const present = unpinned.filter((service) => taskCountOn(node, service.definition.serviceId) > 0);
    if (present.length === 0 || mismatchOf(definition, template.driver, node) || whyUnschedulable(definition, node))
      return [];
    const heldBy = (service: PreemptibleService, name: string) =>
      taskCountOn(node, service.definition.serviceId) * amountOf(service.template?.reservations ?? {}, name);
    const isShort = Object.entries(template.reservations).some(
      ([name, amount]) =>
        present.reduce((sum, service) => sum + heldBy(service, name), amountOf(node.free, name)) < amount,
    );
    const freed = new Set(
      present.flatMap((service) => service.template?.ports.map(({ published }) => published) ?? []),
    );
    const ports = template.ports.filter(({ published }) => !freed.has(published));
    const isTaken = failedFilter(node, definition, { ...template, reservations: {}, ports }) !== undefined;
    // Keep doubtful nodes, but sort them last. A replaced task, or victims with an older template, may still free
    // enough.
    const own = taskCountOn(node, serviceId);
    const isDoubtful = isShort || isTaken || own >= maxReplicasPerNode || (own > 0 && template.ports.length > 0);
    const lowest = Math.min(...present.map((service) => service.definition.priority));
    return [{ nodeId: node.nodeId, doubt: Number(isDoubtful), lowest }];
  });
  return candidates.sort((a, b) => a.doubt - b.doubt || a.lowest - b.lowest).map(({ nodeId }) => nodeId);
}

/**
 * Chooses the node whose victims have the lowest priority, and then are fewest. Undefined if preemption helps nowhere.
 */
export function preemptionFor(
  nodes: Nodes,
  definition: Definition,
  request: PlacementRequest,
  victims: ReadonlySet<Victim>,
): { readonly nodeId: NodeId; readonly victims: readonly Victim[] } | undefined {
  const options = [...new Set([...victims].map(({ task }) => task.nodeId))].flatMap((nodeId) => {
    const node = nodes.get(nodeId);
    if (!node || (request.pin ?? nodeId) !== nodeId) return [];
    const makesRoom = (some: readonly Victim[]) => {
      const releases = [...(request.releases ?? []), ...some.map(({ task }) => task)];
      return failedFilter(node, definition, request.template, { ...request, releases }) === undefined;
    };
    let needed = [...victims].filter(({ task }) => task.nodeId === nodeId).sort((a, b) => b.priority - a.priority);
    if (!makesRoom(needed)) return [];
    // Spare each victim that is not needed, highest priority first.
    for (const victim of needed) {
      const others = needed.filter((other) => other !== victim);
      if (makesRoom(others)) needed = others;
    }
    return [{ nodeId, victims: needed, highest: needed[0]?.priority ?? 0 }];
  });
  return options.sort((a, b) => a.highest - b.highest || a.victims.length - b.victims.length)[0];
}
