import type { Dependent } from '../../client/services/dependent-restarts.ts';
import { oweRestarts } from '../../client/services/restart-dependents.ts';
import type { ServiceStatus } from '../../model/service-status.ts';
import { withPrefix } from '../../text.ts';
import type { CommandRun } from '../frame/context.ts';
import { releaseProgressText } from './release-progress-text.ts';
import { type Waited, type WaitOptions, waited, waitedFor } from './service-waiting.ts';

/** What the commands say about services with `restart: true` in `depends_on`. */

type Options = WaitOptions & { readonly pool: string };

/** Names only the first service of each chain, whose restart takes care of the others. */
export function warnOfRestarts({ io }: CommandRun, due: readonly Dependent[], { pool, prefix }: Options): void {
  for (const { serviceId, restartsAfter = [] } of due) {
    if (due.some((other) => restartsAfter.includes(other.serviceId))) continue;
    const command = withPrefix(`berth service restart ${serviceId} --pool ${pool}`, prefix);
    io.err(
      `warning: ${serviceId} may keep old addresses of ${restartsAfter.join(', ')}. When the new tasks are running, run: ${command}\n`,
    );
  }
}

/** Waits for a service that gets new tasks, and then restarts its dependents. It warns of those that it leaves. */
export async function waitedWithDependents(run: CommandRun, serviceId: string, options: Options): Promise<Waited> {
  const { pool, timeout = Number.POSITIVE_INFINITY } = options;
  let due = await oweRestarts(run, pool, [serviceId]);
  try {
    if (options.detach || due.length === 0) return await waited(run, pool, [serviceId], options);
    const { services } = await run.berth.restartDependents(pool, serviceId, {
      timeoutMs: timeout * 1_000,
      onProgress: (progress) => {
        if (progress.kind === 'restart') due = due.filter((one) => one.serviceId !== progress.serviceId);
        run.io.err(`${releaseProgressText(pool, progress)}\n`);
      },
    });
    return waitedFor(services, options.prefix);
  } finally {
    warnOfRestarts(run, due, options);
  }
}

/** An update that is paused may have stopped tasks that its dependents still call. */
export function pausedWarnings(
  statuses: readonly ServiceStatus[],
  services: readonly Dependent[],
  prefix?: string,
): string[] {
  return statuses.flatMap(({ pool, serviceId, condition }) => {
    const clients = services.filter(({ restartsAfter }) => restartsAfter?.includes(serviceId));
    if (condition !== 'paused' || clients.length === 0) return [];
    const names = clients.map((one) => one.serviceId).join(', ');
    const command = withPrefix(`berth service rollback ${serviceId} --pool ${pool}`, prefix);
    return `${names} may be calling tasks of ${serviceId} that the paused update has stopped. To restore ${serviceId} and restart ${names}, run: ${command}`;
  });
}
