import type { NodeId } from '../../ids.ts';
import type { Task } from '../../model/task.ts';
import type { HealthPass, Slot } from './round.ts';

/** Decides when a global service leaves a draining node. */

type DrainFacts = Pick<HealthPass, 'progress' | 'templates' | 'drained'>;

const RECHECK_MS = { least: 5_000, most: 600_000 } as const;

/**
 * The stopping tasks that may still need the service, as a proxy or for their logs. A service that publishes ports waits for
 * none, or it could still get requests from outside when a Spot Instance ends.
 */
function awaitedTasks({ progress, templates, drained }: DrainFacts, nodeId: NodeId): readonly Task[] {
  const { ports = [], chosenPorts = [] } = templates.get(progress.rollout.target) ?? {};
  return ports.length + chosenPorts.length > 0 ? [] : (drained.get(nodeId) ?? []);
}

/** True if it is time to stop the service's task on this node. */
export function isDrained(round: DrainFacts, nodeId: NodeId): boolean {
  return round.drained.has(nodeId) && awaitedTasks(round, nodeId).length === 0;
}

/** The end of another service's task triggers no evaluation of this one. So it polls, and less often the longer it waits. */
export function drainRecheckAt(round: HealthPass, { nodeId }: Slot): number | undefined {
  const awaited = nodeId ? awaitedTasks(round, nodeId) : [];
  if (awaited.length === 0) return undefined;
  const waitedMs = round.now - Math.max(...awaited.map(({ desiredAt }) => desiredAt));
  return round.now + Math.min(Math.max(waitedMs / 10, RECHECK_MS.least), RECHECK_MS.most);
}
