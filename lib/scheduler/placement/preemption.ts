import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import { amountOf } from '../../model/resources.ts';
import type { Task } from '../../model/task.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import { closureOf, mismatchOf } from './constraints.ts';
import { isPinning, markersOn } from './demand.ts';
import type { Request } from './placer.ts';
import { failedFilter, type Nodes } from './room.ts';

/** A lower-priority service whose tasks may be preempted, with its template. */
export interface Rival {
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
export function prospectsOf(
  nodes: Iterable<SchedulerNode>,
  definition: Definition,
  template: Template,
  rivals: readonly Rival[],
): NodeId[] {
  const weaker = rivals.filter((rival) => !isPinning(rival.definition, rival.template));
  const { serviceId, maxReplicasPerNode = Number.POSITIVE_INFINITY } = definition;
  const prospects = [...nodes].flatMap((node) => {
    const present = weaker.filter((rival) => markersOn(node, rival.definition.serviceId) > 0);
    if (present.length === 0 || mismatchOf(definition, template.driver, node) || closureOf(definition, node)) return [];
    const heldBy = (rival: Rival, name: string) =>
      markersOn(node, rival.definition.serviceId) * amountOf(rival.template?.reservations ?? {}, name);
    const isShort = Object.entries(template.reservations).some(
      ([name, amount]) => present.reduce((sum, rival) => sum + heldBy(rival, name), amountOf(node.free, name)) < amount,
    );
    const freed = new Set(present.flatMap((rival) => rival.template?.ports.map(({ published }) => published) ?? []));
    const ports = template.ports.filter(({ published }) => !freed.has(published));
    const isTaken = failedFilter(node, definition, { ...template, reservations: {}, ports }) !== undefined;
    // Keep doubtful nodes, but sort them last. A replaced task, or victims with an older template, may still free
    // enough.
    const own = markersOn(node, serviceId);
    const isDoubtful = isShort || isTaken || own >= maxReplicasPerNode || (own > 0 && template.ports.length > 0);
    const lowest = Math.min(...present.map((rival) => rival.definition.priority));
    return [{ nodeId: node.nodeId, doubt: Number(isDoubtful), lowest }];
  });
  return prospects.sort((a, b) => a.doubt - b.doubt || a.lowest - b.lowest).map(({ nodeId }) => nodeId);
}

/**
 * Chooses the node whose victims have the lowest priority, and then are fewest. Undefined if preemption helps nowhere.
 */
export function preemptionFor(
  nodes: Nodes,
  definition: Definition,
  request: Request,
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
