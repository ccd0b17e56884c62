import type { Command } from 'commander';
import type { ServiceStatus } from '../../client/index.ts';
import { nameOfGroup } from '../../model/targets.ts';
import { type Cli, type CommonOptions, commandOf } from '../frame/context.ts';
import { table, time } from '../frame/table.ts';
import { endpointsTable } from './overview-text.ts';
import { logsAdvice, statusesText } from './service-waiting.ts';
import { traefikFileKeeper } from './traefik-file.ts';

/** The commands of `berth service` that need the scheduler. */

export interface PoolOptions extends CommonOptions {
  readonly pool: string;
}

export function pooled(name: string, description: string): Command {
  return commandOf(name, description).requiredOption('--pool <pool>', 'the pool');
}

export function statusCommand(cli: Cli): Command {
  return pooled('status', "show the progress of the scheduler's services, and why a slot is not running")
    .argument('[service]', 'show every slot of this service')
    .action((serviceId: string | undefined, options: PoolOptions) =>
      cli.run(options, async ({ berth, print }) => {
        if (serviceId === undefined) {
          const services = await berth.serviceStatuses(options.pool);
          print({ pool: options.pool, services }, () => statusesText(services, options.prefix));
        } else {
          const status = await berth.serviceStatus(options.pool, serviceId);
          print(status, () => slotsText(status, options.prefix));
        }
        return undefined;
      }),
    );
}

function slotsText(status: ServiceStatus, prefix: string | undefined): string {
  const { serviceId, summary, digest, slots } = status;
  const rows = slots.map(({ slot, task, reason = '' }) => [
    slot,
    task?.nodeId ?? '-',
    task?.state ?? '-',
    time(task?.since),
    task?.template.slice(0, 8) ?? '-',
    reason,
  ]);
  const slotTable = table(['slot', 'node', 'state', 'since', 'template', 'reason'], rows, 'no slots');
  const heading = `${serviceId}: ${summary}${digest === undefined ? '' : `\nimage digest: ${digest}`}`;
  return [heading, slotTable, ...targetsText(status), ...logsAdvice(status, prefix)].join('\n\n');
}

export function targetsText({ targets }: ServiceStatus): string[] {
  if (!targets) return [];
  const rows = targets.map(({ targetGroup, slot, nodeId, port, state, reason = '' }) => [
    nameOfGroup(targetGroup),
    slot,
    nodeId,
    port,
    state,
    reason,
  ]);
  return [table(['target group', 'slot', 'node', 'port', 'state', 'reason'], rows, 'no targets')];
}

export function endpointsCommand(cli: Cli): Command {
  return pooled('endpoints', 'list the address and port of each running task of a service, for a proxy')
    .argument('<service>')
    .option(
      '--traefik <file>',
      "also write them to a YAML file for Traefik's file provider; --watch then reads every second",
    )
    .action((serviceId: string, { traefik, ...options }: PoolOptions & { readonly traefik?: string }) => {
      const keep = traefik === undefined ? undefined : traefikFileKeeper({ pool: options.pool, serviceId }, traefik);
      return cli.run({ ...(keep && { interval: 1 }), ...options }, async (run) => {
        const { berth, print } = run;
        const endpoints = await (keep ? keep(run) : berth.serviceEndpoints(options.pool, serviceId));
        print({ pool: options.pool, serviceId, endpoints }, () =>
          endpointsTable(endpoints, 'no task with a published port is running'),
        );
        return undefined;
      });
    });
}
