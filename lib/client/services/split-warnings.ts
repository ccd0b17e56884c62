import { groupBy } from '../../group-by.ts';
import type { PoolName } from '../../ids.ts';
import { groupKeyOf } from '../../model/colocation.ts';
import type { Definition } from '../../model/definition.ts';
import { taskCountOn } from '../../scheduler/placement/demand.ts';
import { clip } from '../../schema.ts';
import type { WorkerCalls } from '../worker/calls.ts';
import type { ScheduledService } from './spec.ts';

/**
 * Warns of each group whose members already have tasks but no node in common, or of which a replica that needs the others runs
 * without them. Reads nothing for a new group.
 */
export async function splitWarnings(
  worker: Pick<WorkerCalls, 'snapshot'>,
  pool: PoolName,
  services: readonly ScheduledService[],
  defined: readonly Definition[],
): Promise<string[]> {
  const names = new Set(defined.map(({ serviceId }) => serviceId));
  const members = services.filter(({ serviceId, colocation }) => colocation && names.has(serviceId));
  if (members.length === 0) return [];
  const nodes = (await worker.snapshot(pool)).nodes.filter(({ status }) => status !== 'down');
  return [...groupBy(members, ({ colocation }) => groupKeyOf(colocation)).values()].flatMap((group) => {
    const places = nodes.flatMap((node) => {
      const present = group.map(({ serviceId }) => serviceId).filter((name) => taskCountOn(node, name) > 0);
      return present.length > 0 ? { nodeId: node.nodeId, present } : [];
    });
    const placed = new Set(places.flatMap(({ present }) => present));
    const partial = places.filter(({ present }) => present.length < placed.size);
    const bound = new Set(group.flatMap(({ serviceId, colocation }) => (colocation?.spreads ? [] : serviceId)));
    const hasStray = partial.some(({ present }) => present.some((name) => bound.has(name)));
    if (placed.size === 0 || (partial.length < places.length && !hasStray)) return [];
    const where = places.map(({ nodeId, present }) => `${present.join(', ')} on ${nodeId}`).join('; ');
    return `services that need one node already run on several (${clip(where, 400)}), and Berth does not move them. Across nodes they share no volume, and reach each other only on ports that are published under the same number. See docs/services/applications.md#a-stack-that-is-split`;
  });
}
