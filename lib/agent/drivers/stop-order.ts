import { constants } from 'node:os';
import type { SessionMember } from '../pids.ts';

const SHELL = /^((a|ba|da|k|mk|z|fi)?sh|busybox)\b/;
const TIMEOUT = /^(g|gnu)?timeout$/;

/**
 * Returns the processes that get a task's stop signal now, parents first, so that no shell goes on to its next command.
 *
 * A worker such as RQ or Celery lets its jobs finish, so a child is left to its parent for as long as that runs. The signals that
 * the parent catches prove nothing, because Node.js, Go and Java catch SIGTERM even to end on it.
 *
 * @param members the processes of the task's session, without its wrapper
 * @param waiting those that have not had the signal
 */
export function findProcessesToSignal(
  members: readonly SessionMember[],
  waiting: readonly SessionMember[],
  signal: number,
): SessionMember[] {
  const pids = new Set(members.map(({ pid }) => pid));
  const due = new Set(waiting.filter(({ parent }) => !pids.has(parent)));
  for (const parent of due) {
    for (const child of waiting)
      if (child.parent === parent.pid && goesWithParent(child, parent, signal)) due.add(child);
  }
  return [...due];
}

function goesWithParent(child: SessionMember, parent: SessionMember, signal: number): boolean {
  // `timeout` opens its group by itself, so its parent does not know that it would have to pass the signal on.
  if (TIMEOUT.test(child.name)) return true;
  if (child.group !== parent.group) return false;
  // A terminal sends signals such as SIGINT to a whole group, so launchers do not pass those on. A shell passes on none.
  return signal !== constants.signals.SIGTERM || SHELL.test(parent.program) || TIMEOUT.test(parent.name);
}
