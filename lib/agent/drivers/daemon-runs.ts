import { join } from 'node:path';
import { bootId } from '../pids.ts';
import type { Problems } from '../problems.ts';
import { readJson, readRecord, taskDir, writeJson } from '../state.ts';

/**
 * Detects restarts of the Docker daemon, which does not record whether a container exited by itself or was stopped with the
 * daemon. Each task has a file that identifies the daemon run in which it started. An exit that is first seen in a later run
 * counts as an interruption.
 */

/** The network `bridge`. Docker creates it again at each start, unless live restore has kept containers running. */
export interface DefaultBridge {
  readonly Id?: string;
  readonly Created?: string;
}

export const RESTARTED_MESSAGE = 'Docker or the machine was restarted';

const fileOf = (stateDir: string, name: string): string => join(taskDir(stateDir, name), 'daemon');
const daemonRunIdOf = (bridge: DefaultBridge): string => `${bootId()} ${bridge.Id ?? ''}`;

export function hasStoredDaemonRun(stateDir: string, name: string): boolean {
  return readJson(fileOf(stateDir, name)) !== undefined;
}

export function storeDaemonRun(stateDir: string, name: string, bridge: DefaultBridge, problems: Problems): void {
  try {
    writeJson(fileOf(stateDir, name), daemonRunIdOf(bridge), false);
  } catch (error) {
    // A full disk must not keep the task from being observed. Without the file, a restart is detected from the task's start
    // time.
    problems.warnSkipped('store which run of Docker has started a task', error);
  }
}

export function hasDaemonRestarted(stateDir: string, name: string, bridge: DefaultBridge): boolean {
  const run = readJson<string>(fileOf(stateDir, name));
  if (run !== undefined) return run !== daemonRunIdOf(bridge);
  // There is no file, as for a task of an older agent. Docker has restarted if its bridge network is newer than the task.
  return (readRecord(stateDir, name)?.startedAt ?? Number.POSITIVE_INFINITY) < Date.parse(bridge.Created ?? '');
}
