import { type SpawnOptions, spawn } from 'node:child_process';
import { sendSignal } from '../pids.ts';

export interface CommandResult {
  /** The exit status. Undefined if the command was killed, which includes a timeout or too much output. */
  readonly status: number | undefined;
  readonly output: Buffer;
  /** The last 2,000 characters of the command's stderr. */
  readonly errors: string;
}

export interface CommandOptions extends Pick<SpawnOptions, 'cwd' | 'env'> {
  /** The command is killed after this time. Default: one minute. */
  readonly timeoutMs?: number;
  /** Kills the command. The call then throws the reason. */
  readonly signal?: AbortSignal | undefined;
  /** The command is killed if it prints more bytes than this. With 0, its output is discarded instead. Default 16 MiB. */
  readonly maxBytes?: number;
  /** Includes stderr in `output`. Default false. */
  readonly mergesErrors?: boolean;
  /** Stops reading when the command exits, even if a child that it left behind keeps the pipe open. Default false. */
  readonly endsAtExit?: boolean;
}

/** Runs a program without a shell. It gets its own process group, so that a timeout kills its children too. */
export function runCommand(
  program: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const { timeoutMs = 60_000, maxBytes = 16 * 1024 * 1024, mergesErrors, endsAtExit, signal, ...rest } = options;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const pipe = maxBytes === 0 ? 'ignore' : 'pipe';
    const child = spawn(program, args, { ...rest, detached: true, stdio: ['ignore', pipe, pipe] });
    const chunks: Buffer[] = [];
    let bytes = 0;
    let errors = '';
    let isKilled = false;
    const stopReading = (): void => {
      child.stdout?.destroy();
      child.stderr?.destroy();
    };
    const kill = (): void => {
      if (child.pid !== undefined && !isKilled) sendSignal(-child.pid, 'SIGKILL');
      isKilled = true;
      stopReading();
    };
    const timer = setTimeout(kill, Math.min(timeoutMs, 2 ** 31 - 1));
    signal?.addEventListener('abort', kill);
    const collect = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > maxBytes) kill();
      else chunks.push(chunk);
    };
    child.stdout?.on('data', collect);
    if (mergesErrors) child.stderr?.on('data', collect);
    child.stderr?.on('data', (chunk: Buffer) => {
      errors = `${errors}${chunk}`.slice(-2_000);
    });
    child.on('error', reject);
    if (endsAtExit) child.on('exit', () => setTimeout(stopReading, 100).unref());
    child.on('close', (status) => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', kill);
      if (signal?.aborted) return reject(signal.reason);
      resolve({
        status: isKilled ? undefined : (status ?? undefined),
        output: Buffer.concat(chunks),
        errors: errors.trim(),
      });
    });
  });
}
