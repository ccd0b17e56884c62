import type { Command } from 'commander';
import type { Connection } from '../../client/connection.ts';
import { isUnknownService, lossOfSlots, type ServiceName } from '../../client/removal/losses.ts';
import { startSweep } from '../../client/retention/services.ts';
import { readPools } from '../../client/stored/pools.ts';
import { BugError } from '../../errors.ts';
import { listed } from '../../text.ts';
import { type Cli, type CommandRun, commandOf } from '../frame/context.ts';
import { BadInputError, confirmed } from '../frame/io.ts';
import {
  counted,
  DRY_RUN,
  type DryRunOptions,
  isNothing,
  lossLine,
  lossText,
  serviceNamed,
} from '../frame/loss-text.ts';
import type { PoolOptions } from '../frame/pool-choice.ts';
import { poolNames, poolsWith } from '../frame/pool-search.ts';

export const POOL_HELP = 'the pool of the service; omitting it is deprecated';

/** `berth service remove`. */
export function removeCommand(cli: Cli): Command {
  return commandOf(
    'remove',
    'remove a service with all its tasks; running tasks are deleted once their agents have stopped them',
  )
    .argument('<service>')
    .option('--pool <pool>', POOL_HELP)
    .option(...DRY_RUN)
    .action((serviceId: string, options: PoolOptions & DryRunOptions) =>
      cli.run(options, (run) => remove(run, serviceId, options), ['sweep']),
    );
}

async function remove(
  run: CommandRun,
  serviceId: string,
  { pool, dryRun }: PoolOptions & DryRunOptions,
): Promise<undefined> {
  const { berth, connection, io, print } = run;
  if (pool === undefined) await confirmPools(run, serviceId, dryRun);
  const name = serviceNamed(pool, serviceId);
  const count = () => lossOfSlots(connection, name);
  const goes = await (dryRun ? count() : counted(count));
  if (isNothing(goes) && (await isUnknownService(connection, name).catch(() => false))) {
    io.err(
      `warning: no service ${serviceId} exists, and no task belongs to it; a service from a Compose file is named STACK_SERVICE (berth service list)\n`,
    );
    const sweepId = dryRun ? undefined : await emptySweep(connection, name);
    print({ pool, serviceId, sweepId, goes, unknown: true, dryRun }, () => 'nothing to remove');
  } else if (dryRun) {
    print({ pool, serviceId, goes, dryRun }, () => `would remove service ${serviceId} with ${lossText(goes)}`);
  } else {
    const sweepId = await (pool === undefined ? berth.removeService(serviceId) : berth.removeService(pool, serviceId));
    print({ pool, serviceId, sweepId, goes }, () => `removed; sweep ${sweepId} deletes its tasks${lossLine(goes)}`);
  }
}

/** Without a pool, a service is removed from all of them. Scripts rely on that, but a person is asked first. */
async function confirmPools(run: CommandRun, name: string, dryRun: true | undefined): Promise<void> {
  const all = await poolNames(run);
  if (all.length < 2) return;
  // A role that may only remove a service need not be able to look at it. After any other failure, every pool may have it.
  const pools = await poolsWith(run, all, { kind: 'service', name }).catch((error: unknown) =>
    error instanceof BugError && error.denied ? [] : undefined,
  );
  if (pools && pools.length < 2) return;
  run.io.err(
    pools
      ? `warning: without --pool, this removes ${name} from each of the pools ${listed(pools, 10)}\n`
      : `warning: without --pool, this removes ${name} from every pool that has it, and the search for those pools failed\n`,
  );
  if (dryRun || !run.io.terminal || (await confirmed(run.io, 'Remove it from all of them'))) return;
  throw new BadInputError('nothing was removed; specify the pool with --pool');
}

/** Scripts wait for the sweep that the answer names, so an unknown service gets one too. It finds no slot. */
async function emptySweep(connection: Connection, { pool, serviceId }: ServiceName): Promise<string> {
  return startSweep(connection, { reason: 'limit', serviceId, pool: pool ?? (await readPools(connection))[0]?.pool });
}
