import type { SessionMember } from '../pids.ts';

/**
 * Returns the process groups that get a task's stop signal now, parents first, so that no shell goes on to its next command.
 *
 * A worker such as RQ gives its job a group of its own so that the job can finish. Such a group is left to its parent for as long
 * as that runs. The signals that the parent catches prove nothing, because Node.js, Go and Java catch SIGTERM even to end on it.
 *
 * @param members the processes of the task's session, without its wrapper
 * @param waiting the groups that have not had the signal
 */
export function findGroupsToSignal(members: readonly SessionMember[], waiting: readonly number[]): number[] {
  const groupOf = new Map(members.map(({ pid, group }) => [pid, group]));
  const children = members.filter(({ parent, group }) => groupOf.has(parent) && groupOf.get(parent) !== group);
  const due = new Set(waiting.filter((group) => !children.some((child) => child.group === group)));
  // `timeout` opens its group by itself, so its parent does not know that it would have to pass the signal on.
  const timeouts = children.filter(({ name }) => /^(g|gnu)?timeout$/.test(name));
  for (const group of due) {
    for (const timeout of timeouts) if (groupOf.get(timeout.parent) === group) due.add(timeout.group);
  }
  return [...due];
}
