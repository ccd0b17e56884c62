import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitAtMost } from '../../bell.ts';
import { AGENT } from '../../options.ts';
import { sendSignal } from '../../pids.ts';
import { reasonOf } from '../../problems.ts';
import { type CheckOptions, type CheckResult, checkTimeoutMs, type Launch, TIMED_OUT } from '../driver.ts';
import type { Exec } from './api.ts';
import { type EngineConnection, EngineError, outputOf, RESPONSE_TIMEOUT_MS } from './connection.ts';

/** Kills each process that has `$0` in its environment. It needs only a shell, whose `read` drops the null bytes. */
const KILL_BY_VARIABLE_SCRIPT = `for file in /proc/[0-9]*/environ; do
  while read -r line || [ -n "$line" ]; do
    case $line in *"$0"*) pid=\${file#/proc/}; kill -KILL "\${pid%/*}";; esac; line=
  done <"$file"
done`;

/** Runs a task's health check in its container. Throws if the daemon does not answer, which says nothing about the task. */
export async function runCheck(engine: EngineConnection, launch: Launch, options: CheckOptions): Promise<CheckResult> {
  const { wantsOutput, signal } = options;
  const markerVariable = `BERTH_CHECK=${randomUUID()}`;
  const body = {
    Cmd: launch.template.healthcheck?.command,
    Env: [markerVariable],
    AttachStdout: wantsOutput,
    AttachStderr: wantsOutput,
  };
  try {
    const { Id } = await engine.json<{ Id: string }>('POST', `/containers/${launch.name}/exec`, { body, signal });
    const timeoutMs = RESPONSE_TIMEOUT_MS + checkTimeoutMs(launch);
    // Attach only if the output is wanted, because that needs its own connection, and so another `dial-stdio` process.
    const start = { body: { Detach: !wantsOutput }, signal, useNewConnection: wantsOutput, timeoutMs };
    const stream = await engine.open('POST', `/exec/${Id}/start`, start);
    const output = outputOf(stream, AGENT.checkOutputBytes).catch(
      (error: unknown) => `its output cannot be read: ${reasonOf(error)}`,
    );
    try {
      const exec = await waitForExec(engine, Id, checkTimeoutMs(launch), signal);
      if (exec.ExitCode === 0) return { isHealthy: true };
      if (exec.ExitCode !== null) return { isHealthy: false, output: `${(await waitAtMost(3_000, output)) ?? ''}` };
      await killCheck(engine, launch.name, exec, markerVariable);
      return TIMED_OUT;
    } finally {
      stream.destroy();
    }
  } catch (error) {
    if (error instanceof EngineError) return { isHealthy: false, output: error.message };
    throw error;
  }
}

/** Polls a `docker exec` until it ends. The result's `ExitCode` is null after a timeout. */
async function waitForExec(
  engine: EngineConnection,
  id: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<Exec> {
  const deadline = performance.now() + timeoutMs;
  for (let pause = 20; ; pause = Math.min(2 * pause, 500)) {
    await sleep(Math.max(0, Math.min(pause, deadline - performance.now())), undefined, { signal });
    const isLast = performance.now() >= deadline;
    const exec = await engine.json<Exec>('GET', `/exec/${id}/json`, { signal });
    if (!exec.Running && exec.ExitCode !== null) return exec;
    if (isLast) return { ...exec, ExitCode: null };
  }
}

/**
 * Kills a health check that has timed out. The Engine API has no call for that, so its processes are found by the
 * environment variable `markerVariable`.
 */
async function killCheck(
  engine: EngineConnection,
  container: string,
  { Pid }: Exec,
  markerVariable: string,
): Promise<void> {
  // First kill it from the host, which needs no shell in the image. The variable proves that Docker's pid is the same
  // process here.
  const environment = await readFile(`/proc/${Pid}/environ`, 'utf8').catch(() => '');
  if (environment.includes(markerVariable)) sendSignal(Pid, 'SIGKILL');
  try {
    const body = { Cmd: ['/bin/sh', '-c', KILL_BY_VARIABLE_SCRIPT, markerVariable] };
    const { Id } = await engine.json<{ Id: string }>('POST', `/containers/${container}/exec`, { body });
    await engine.json('POST', `/exec/${Id}/start`, { body: { Detach: true } });
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
  }
}
