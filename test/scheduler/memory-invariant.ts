import { isLive, slotNameOf, type Task } from '../../lib/model/task.ts';
import { isWanted, type SlotTask } from '../../lib/scheduler/reconcile/slot-view.ts';
import { progressOf } from '../../lib/scheduler/state/progress.ts';
import { keyOfName } from '../../lib/scheduler/state/slot-keys.ts';
import type { World } from './world.ts';

/** The invariant of the wait for memory: a task that may wait does not start in memory that is in use, within its patience. */

export const NODE_MEMORY = 4_000;
const MINUTE_MS = 60_000;

/** For how long after a stop the manual lets `task` wait for it. */
function patienceMsOf(world: World, task: SlotTask): number {
  const { serviceId, taskId, createdAt, template } = task;
  const record = world.records.get(serviceId);
  if (!record) return 0;
  const { todo, urgent, down, failing, rollout } = progressOf(record, template);
  const key = keyOfName(serviceId, slotNameOf(task)) ?? 0;
  const others = world.history(slotNameOf(task)).filter((other) => other.taskId !== taskId);
  // The plan that starts the task may also have stopped the last one on a draining node.
  const present = world.history(serviceId).filter((one) => isLive(one) || one.desiredAt === world.now);
  const isDrained = present.some(({ nodeId }) => world.accounts.get(nodeId)?.drain);
  const isReplacement = others.some((old) => (isWanted(old) ? old.state !== 'running' : old.desiredAt >= createdAt));
  const isDueForUpdate = todo.has(key);
  if (isDrained || isReplacement || isDueForUpdate) return 0;
  if (!others.some(isWanted)) return MINUTE_MS;
  const stopMs = (world.templates.get(template)?.stopGraceSeconds ?? 0) * 1000;
  const isFix = urgent.size > 0 || down.has(key) || failing.has(key);
  const hadTarget = others.some((old) => old.template === rollout.target);
  const isReturn = hadTarget || rollout.isReturn || rollout.state === 'rolling-back';
  const isSlowRollback = stopMs > MINUTE_MS && isReturn;
  return isFix || isSlowRollback ? 0 : MINUTE_MS + stopMs;
}

/** True if `task`, which a plan has just told to run, should have waited for a stopping task's memory. */
export function startsInUsedMemory(world: World, task: SlotTask): boolean {
  const patienceMs = patienceMsOf(world, task);
  if (!task.resources.memory || patienceMs === 0) return false;
  const counts = (other: Task): boolean =>
    isLive(other)
      ? other.desiredState === 'running'
      : other.state === 'running' && world.now < Math.min(other.desiredAt, task.createdAt) + patienceMs;
  const users = world.unended.filter((other) => other.nodeId === task.nodeId && counts(other));
  return users.reduce((sum, { resources }) => sum + (resources.memory ?? 0), 0) > NODE_MEMORY;
}
