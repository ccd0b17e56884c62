import type { Task } from '../model/task.ts';
import { isAssigned, isPast, isTerminal } from '../model/task-states.ts';
import { isRemovable, type SlotTask } from './retention.ts';

/**
 * How close a task is to deletion. It is stored with the task, so that Lambda's stream filters can match on it. `old`:
 * the task has ended or will never run. `removable`: it may be deleted at once. Undefined: the reaper ignores it. The
 * phase only triggers a read of the slot, and `decideSlot` decides what is deleted.
 */
export type Phase = 'old' | 'removable';

export function phaseOf(task: Pick<Task, keyof SlotTask & keyof Task>): Phase | undefined {
  if (isRemovable(task)) return 'removable';
  if (isTerminal(task.state)) return 'old';
  // Only tasks of jobs get the desired state `complete`, so the mode of the service need not be known here.
  return !isAssigned(task.state) && isPast(task.desiredState, 'complete') ? 'old' : undefined;
}
