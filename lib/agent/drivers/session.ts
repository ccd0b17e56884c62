import { rmSync } from 'node:fs';
import { isAlive, type ProcessId, processId, type SessionMember, sendSignal, sessionOf } from '../pids.ts';
import type { Problems } from '../problems.ts';
import { readJson, writeJson } from '../state.ts';
import { findProcessesToSignal } from './stop-order.ts';

/** Signals the processes of a task. They share its wrapper's session, in which programs such as `timeout` open further groups. */

export interface TaskProcesses {
  readonly wrapper: ProcessId;
  readonly main: ProcessId;
}

export interface Session extends TaskProcesses {
  /** Holds the `PendingStop`, so that the next agent neither forgets nor repeats a signal. */
  readonly stopFile: string;
  readonly problems: Problems | undefined;
}

/** The processes that a stop has left to their parents. Those that the task starts later, as for its cleanup, are not listed. */
interface PendingStop {
  readonly signal: number;
  readonly spared: readonly ProcessId[];
}

/** A process can start another between a search and its kill. The bound keeps such a task from blocking the agent. */
const MOST_SEARCHES = 10;

/** Sends the stop signal. Returns true if it has left processes to their parents, which `continueStop` then has to watch. */
export function beginStop(session: Session, signal: number): boolean {
  const members = membersOf(session);
  if (!isOwn(session, members)) return false;
  // Only Linux shows the members.
  if (members.length === 0) send(session, -session.wrapper.pid, signal);
  return signalDue(session, signal, members, members);
}

/** Sends the stop signal to the spared processes whose parent has ended. */
export function continueStop(session: Session): void {
  const stop = readJson<PendingStop>(session.stopFile);
  if (!stop) return;
  const members = membersOf(session);
  const spared = new Set(stop.spared.filter(isAlive).map(({ pid }) => pid));
  const waiting = members.filter(({ pid }) => spared.has(pid));
  signalDue(session, stop.signal, members, waiting);
}

function signalDue(
  session: Session,
  signal: number,
  members: readonly SessionMember[],
  waiting: readonly SessionMember[],
): boolean {
  const due = new Set(findProcessesToSignal(members, waiting, signal));
  const spared = waiting.filter((one) => !due.has(one)).flatMap(({ pid }) => processId(pid) ?? []);
  try {
    if (spared.length === 0) rmSync(session.stopFile, { force: true });
    else if (due.size > 0) writeJson(session.stopFile, { signal, spared } satisfies PendingStop, false);
  } catch (error) {
    session.problems?.passOver('leave the jobs of a stopped task to their worker', error);
    // Without the file, they might never get the signal.
    for (const one of waiting) due.add(one);
  }
  // A signal to a whole group also reaches a child that has started since the search.
  const split = new Set(members.filter((one) => !due.has(one)).map(({ group }) => group));
  const targets = new Set([...due].map(({ pid, group }) => (split.has(group) ? pid : -group)));
  for (const target of targets) send(session, target, signal);
  return spared.length > 0;
}

export function killSession(session: Session): void {
  if (!isOwn(session, membersOf(session))) return;
  const { wrapper, main } = session;
  // The wrapper is spared, so that it collects the task's process. It then kills the rest of its group.
  send(session, isAlive(wrapper) && isAlive(main) ? main.pid : -wrapper.pid, 'SIGKILL');
  const seen = new Set<number>();
  for (let search = 0; search < MOST_SEARCHES; search++) {
    const found = membersOf(session).filter(({ pid }) => !seen.has(pid));
    if (found.length === 0) return;
    for (const { pid } of found) {
      seen.add(pid);
      send(session, pid, 'SIGKILL');
    }
  }
}

function membersOf({ wrapper }: Session): SessionMember[] {
  return sessionOf(wrapper.pid).filter(({ pid }) => pid !== wrapper.pid);
}

/** Without the wrapper or the task's process in it, a session of that number may be somebody else's by now. */
function isOwn({ wrapper, main }: Session, members: readonly SessionMember[]): boolean {
  const isMainInside = process.platform !== 'linux' || members.some(({ pid }) => pid === main.pid);
  return isAlive(wrapper) || (isAlive(main) && isMainInside);
}

function send({ problems }: Session, pid: number, signal: number | 'SIGKILL'): void {
  try {
    sendSignal(pid, signal);
  } catch (error) {
    problems?.passOver('signal all processes of a task', error);
  }
}
