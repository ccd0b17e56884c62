import { MAX_TARGETS, type OwnedGroup, portForGroup, type Target } from '../../model/targets.ts';
import { slotNameOf } from '../../model/task.ts';
import type { ServingTask } from '../serving.ts';

/** The serving tasks of some slots, by a consistent read. */
export interface SlotReading {
  readonly slots: ReadonlySet<string>;
  readonly serving: readonly ServingTask[];
  /** The stopped tasks that still run, and whose successors wait on the same node. */
  readonly replaced: readonly ServingTask[];
}

/** Returns the desired targets for the serving tasks, keyed by target group, task, address and port. */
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

/**
 * Adds the serving tasks to the owned targets, and marks the other targets of the slots that were read as leaving.
 * If no target would be left, those of replaced tasks stay, so that the service is not down while its image is pulled.
 */
export function withServingTasks(groups: readonly OwnedGroup[], reading: SlotReading): OwnedGroup[] {
  const { slots } = reading;
  const wanted = targetsOf(reading.serving);
  const replaced = targetsOf(reading.replaced);
  const servesElsewhere = ({ slot, isLeaving, isLast }: Target): boolean => !slots.has(slot) && !isLeaving && !isLast;
  const hasOthers = wanted.size > 0 || groups.some(({ targets }) => targets.some(servesElsewhere));
  const follow = (arn: string, target: Target): Target => {
    if (!slots.has(target.slot)) return target;
    const key = keyOfTarget(arn, target);
    const fresh = wanted.get(key)?.target;
    wanted.delete(key);
    if (target.isLeaving) return fresh ?? target;
    if (fresh) return target;
    // Keep `isLast` once it is set, because an agent that has seen it no longer waits for the target to drain.
    if (replaced.has(key) && (target.isLast || !hasOthers)) return { ...target, isLast: true };
    return { ...target, isLeaving: true, isLast: undefined, calledAt: undefined };
  };
  const next = groups.map((group) => ({ ...group, targets: group.targets.map((one) => follow(group.arn, one)) }));
  const room = MAX_TARGETS - next.flatMap(({ targets }) => targets).filter(({ isLeaving }) => !isLeaving).length;
  for (const { arn, target } of [...wanted.values()].slice(0, Math.max(0, room))) {
    const group = next.find((one) => one.arn === arn);
    if (group) group.targets.push(target);
    else next.push({ arn, targets: [target] });
  }
  return next;
}
