import { constants } from 'node:os';
import { isAlive, type ProcessId, sendSignal, sessionOf } from '../pids.ts';
import type { Problems } from '../problems.ts';

/** Signals the processes of a task. They share its wrapper's session, in which programs such as `timeout` open further groups. */

export interface TaskProcesses {
  readonly wrapper: ProcessId;
  readonly main: ProcessId;
}

/** A process can start another between a search and its kill. The bound keeps such a task from blocking the agent. */
const MOST_SEARCHES = 10;

export function signalSession({ wrapper, main }: TaskProcesses, signal: number, problems?: Problems): void {
  const members = sessionOf(wrapper.pid);
  const [wrapperLives, mainLives] = [isAlive(wrapper), isAlive(main)];
  // Without one of the two in it, a session of that number may be somebody else's by now.
  const isMainInside = process.platform !== 'linux' || members.some(({ pid }) => pid === main.pid);
  if (!wrapperLives && !(mainLives && isMainInside)) return;
  const send = (pid: number): void => {
    try {
      sendSignal(pid, signal);
    } catch (error) {
      problems?.passOver('signal all processes of a task', error);
    }
  };
  if (signal === constants.signals.SIGKILL) {
    // The wrapper is spared, so that it collects the task's process. It then kills the rest of its group.
    send(wrapperLives && mainLives ? main.pid : -wrapper.pid);
    killMembers(wrapper.pid, send);
    return;
  }
  // The wrapper's group comes first, so that a shell in it does not go on to its next command.
  for (const group of new Set([wrapper.pid, ...members.map(({ group }) => group)])) send(-group);
}

function killMembers(leader: number, kill: (pid: number) => void): void {
  const seen = new Set([leader]);
  for (let search = 0; search < MOST_SEARCHES; search++) {
    const found = sessionOf(leader).filter(({ pid }) => !seen.has(pid));
    if (found.length === 0) return;
    for (const { pid } of found) {
      seen.add(pid);
      kill(pid);
    }
  }
}
