import type { Command } from 'commander';
import type { ServiceStatus, ServiceWaitOptions } from '../../client/index.ts';
import { isWell } from '../../model/service-status.ts';
import { withPrefix } from '../../text.ts';
import type { CommandRun } from '../frame/context.ts';
import { EXIT, type ExitStatus } from '../frame/io.ts';
import { secondsOption } from '../frame/options.ts';
import { table } from '../frame/table.ts';

/** How the commands that change a service wait for it, and show it. */

export interface WaitOptions {
  readonly detach?: true;
  readonly timeout?: number;
  readonly prefix?: string;
}

export function withWaitOptions(command: Command): Command {
  return command
    .option('--detach', 'do not wait for the tasks')
    .option(
      '--timeout <duration>',
      'fail if the tasks take longer; the rollout continues (default: no limit)',
      secondsOption,
    );
}

export interface Waited {
  /** Empty if the command has not waited. */
  readonly services: readonly ServiceStatus[];
  readonly text: string;
  readonly status: ExitStatus;
}

export async function waited(
  run: CommandRun,
  pool: string,
  names: readonly string[],
  { detach, timeout = Number.POSITIVE_INFINITY, prefix }: WaitOptions,
): Promise<Waited> {
  if (detach)
    return { services: [], text: `follow it with: berth service list --pool ${pool} --watch`, status: EXIT.done };
  return waitedFor(await followed(run, pool, names, { timeoutMs: timeout * 1_000 }), prefix);
}

/** Progress goes to the standard error, a line for each step, so that the log of a pipeline shows it too. */
function followed(
  { berth, io }: CommandRun,
  pool: string,
  names: readonly string[],
  options: ServiceWaitOptions,
): Promise<ServiceStatus[]> {
  const onProgress = (status: ServiceStatus): void => io.err(`${status.serviceId}: ${progressText(status)}\n`);
  return berth.waitForServices(pool, names, { ...options, onProgress });
}

export function waitedFor(services: readonly ServiceStatus[], prefix?: string): Waited {
  return { services, text: statusesText(services, prefix), status: services.every(isWell) ? EXIT.done : EXIT.no };
}

export function progressText({ condition, summary, updated }: ServiceStatus): string {
  return condition === 'updating' ? `${summary} ${updated} up to date.` : summary;
}

/** Where the output of failed tasks is. Empty for a service whose trouble has left none. */
export function logsAdvice({ pool, serviceId, condition }: ServiceStatus, prefix?: string): string[] {
  const hasFailed = condition === 'failing' || condition === 'paused' || condition === 'rolled-back';
  const command = withPrefix(`berth logs ${serviceId} --pool ${pool}`, prefix);
  return hasFailed ? [`To see the logs of its tasks, run: ${command}`] : [];
}

const RETRY_ADVICE =
  '  The same file does not try that release again. Apply a fixed one, or add --force, which restarts all its services.';

/** Reasons that are shown for one service in a list of services. */
const REASONS = 5;

/** `sha256:` and twelve digits, as Docker shortens an id. */
const SHOWN_DIGEST = 19;

export function statusesText(statuses: readonly ServiceStatus[], prefix?: string): string {
  const hasDigests = statuses.some(({ digest }) => digest !== undefined);
  const overview = table(
    ['service', 'mode', 'condition', 'running', 'up to date', ...(hasDigests ? ['digest'] : [])],
    statuses.map(({ serviceId, mode, condition, desired, running, updated, digest = '-' }) => [
      serviceId,
      mode,
      condition,
      `${running}/${desired}`,
      updated,
      ...(hasDigests ? [digest.slice(0, SHOWN_DIGEST)] : []),
    ]),
    'the scheduler has no services in this pool; define some with: berth apply',
  );
  const troubles = statuses.flatMap((status) => {
    const { pool, serviceId, condition, summary, causeSlot, slots } = status;
    if (condition === 'running' || condition === 'complete') return [];
    const reasons = slots.flatMap(({ slot, reason }) =>
      reason === undefined || slot === causeSlot ? [] : `  ${slot}: ${reason}`,
    );
    const more = `  and ${reasons.length - REASONS} more: berth service show ${serviceId} --pool ${pool}`;
    return [
      `${serviceId}: ${summary}`,
      ...reasons.slice(0, REASONS),
      ...(reasons.length > REASONS ? [more] : []),
      ...logsAdvice(status, prefix).map((line) => `  ${line}`),
      ...(condition === 'rolled-back' ? [RETRY_ADVICE] : []),
    ].join('\n');
  });
  return [overview, ...troubles].join('\n\n');
}
