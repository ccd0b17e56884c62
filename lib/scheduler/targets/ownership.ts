import { MOST_TARGETS, type OwnedGroup, portForGroup, type Target } from '../../model/targets.ts';
import { slotNameOf } from '../../model/task.ts';
import type { ServingTask } from '../serving.ts';

/** The serving tasks of some slots, by a consistent read. */
export interface SlotReading {
  readonly slots: ReadonlySet<string>;
  readonly serving: readonly ServingTask[];
}

/** The targets that the tasks should be, by a key that is the same only for the same task, group, address and port. */
export function targetsOf(serving: readonly ServingTask[]): Map<string, { arn: string; target: Target }> {
  const all = serving.flatMap(({ task, template, ports }) =>
    (template.targetGroups ?? []).flatMap((group) => {
      const { address, published: port } = portForGroup(ports, group) ?? {};
      if (address === undefined || port === undefined) return [];
      const { taskId, nodeId, stateTimes, createdAt } = task;
      const runningAt = stateTimes.running ?? createdAt;
      const target = { slot: slotNameOf(task), taskId, nodeId, address, port, runningAt, state: 'unregistered' };
      return { arn: group.arn, target };
    }),
  );
  return new Map(all.map((one) => [keyOfTarget(one.arn, one.target), one]));
}

export function keyOfTarget(arn: string, { slot, taskId, address, port }: Target): string {
  return `${arn} ${slot} ${taskId} ${address} ${port}`;
}

/** Adds the serving tasks to the owned targets, and marks the other targets of the slots that were read as leaving. */
export function withServingTasks(groups: readonly OwnedGroup[], { slots, serving }: SlotReading): OwnedGroup[] {
  const wanted = targetsOf(serving);
  const follow = (arn: string, target: Target): Target => {
    if (!slots.has(target.slot)) return target;
    const key = keyOfTarget(arn, target);
    const fresh = wanted.get(key)?.target;
    wanted.delete(key);
    if (target.isLeaving) return fresh ?? target;
    return fresh ? target : { ...target, isLeaving: true, calledAt: undefined };
  };
  const next = groups.map((group) => ({ ...group, targets: group.targets.map((one) => follow(group.arn, one)) }));
  const room = MOST_TARGETS - next.flatMap(({ targets }) => targets).filter(({ isLeaving }) => !isLeaving).length;
  for (const { arn, target } of [...wanted.values()].slice(0, Math.max(0, room))) {
    const group = next.find((one) => one.arn === arn);
    if (group) group.targets.push(target);
    else next.push({ arn, targets: [target] });
  }
  return next;
}
