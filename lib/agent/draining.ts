import type { TargetStatus, Task } from '../client/index.ts';
import { groupBy } from '../group-by.ts';
import type { AgentOptions } from './options.ts';
import type { TaskRecord } from './record.ts';

/**
 * True if a load balancer target that has to drain points to the task's node and port, even if it was registered for an
 * earlier task. A service's last target does not count, because it is never drained.
 */
export function isAmongTargets({ nodeId, ports }: Task, targets: readonly TargetStatus[]): boolean {
  const leadsToTask = (target: TargetStatus): boolean =>
    target.nodeId === nodeId && ports.some(({ value }) => value === target.port);
  return targets.some((target) => !target.isLast && leadsToTask(target));
}

/**
 * Yields the names of the stopped tasks that have left all target groups. It makes no request if no task waits for that. The
 * targets are read after the stops were seen, so the scheduler cannot register one of these tasks afterwards.
 */
export async function* drainedTasks(
  { berth, pool }: Pick<AgentOptions, 'berth' | 'pool'>,
  records: readonly TaskRecord[],
): AsyncGenerator<string> {
  const waiting = records.filter(
    ({ template, unwantedAt, isDrained, stopping, end }) =>
      template?.targetGroups && unwantedAt !== undefined && !isDrained && !stopping && !end,
  );
  const errors: unknown[] = [];
  for (const [serviceId, own] of groupBy(waiting, ({ task }) => task.serviceId)) {
    const targets = await berth.serviceTargets?.(pool, serviceId).catch((error: unknown) => void errors.push(error));
    for (const { name, task } of own) if (targets && !isAmongTargets(task, targets)) yield name;
  }
  if (errors.length > 0) throw errors[0];
}
