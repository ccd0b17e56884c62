import { existsSync } from 'node:fs';
import { runCommand } from './drivers/command.ts';
import type { Problems } from './problems.ts';

/** True while systemd shuts the machine down. It may stop tasks before it stops the agent or Docker. */
export async function isMachineStopping(problems: Problems): Promise<boolean> {
  if (!existsSync('/run/systemd/system')) return false;
  const outcome = await runCommand('systemctl', ['is-system-running'], { timeoutMs: 2_000 }).catch((error: unknown) =>
    problems.warnSkipped('ask systemd whether the machine is shutting down', error),
  );
  return `${outcome?.output}`.trim() === 'stopping';
}
