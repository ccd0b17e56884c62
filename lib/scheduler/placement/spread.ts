import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import { attributeOf } from './constraints.ts';
import { taskCounterOf } from './demand.ts';
import type { DomainPath, SpreadDomain } from './ranking.ts';
import type { Nodes } from './room.ts';

/** Returns each node's spread domains, with the number of the service's tasks in each. */
export function domainPathsOf(nodes: Nodes, { spread, serviceId }: Definition): Map<NodeId, DomainPath> {
  const paths = new Map<NodeId, DomainPath>();
  const byName = new Map<string, SpreadDomain>();
  const countTasks = taskCounterOf(serviceId);
  for (const node of nodes.values()) {
    const tasks = countTasks(node);
    let name = '';
    const path = spread.map((key) => {
      name += JSON.stringify(attributeOf(node, key) ?? '');
      const group = byName.get(name) ?? { tasks: 0 };
      byName.set(name, group);
      group.tasks += tasks;
      return group;
    });
    path.push({ tasks });
    paths.set(node.nodeId, path);
  }
  return paths;
}
