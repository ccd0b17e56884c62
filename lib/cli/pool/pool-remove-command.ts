import type { Command } from 'commander';
import { type Cli, type CommonOptions, commandOf } from '../frame/context.ts';
import { confirmed, EXIT } from '../frame/io.ts';
import { DRY_RUN, type DryRunOptions } from '../frame/loss-text.ts';

/** `berth pool remove`. */
export function removeCommand(cli: Cli): Command {
  return commandOf(
    'remove',
    'remove a pool that has no nodes, tasks, services, agent groups or open plan; asks for confirmation',
  )
    .argument('[pool]')
    .option('--yes', 'do not ask for confirmation')
    .option(...DRY_RUN)
    .action((pool: string, { yes, dryRun, ...options }: CommonOptions & DryRunOptions & { readonly yes?: true }) =>
      cli.run(options, async ({ berth, io, print }) => {
        if (dryRun || !yes) await berth.removePool(pool, { dryRun: true });
        if (dryRun) {
          print({ pool, removed: false, dryRun }, () => `would remove pool ${pool}, which is empty, with its settings`);
          return undefined;
        }
        if (!yes && !(await confirmed(io, `remove pool ${pool} with its settings`))) {
          io.err('nothing was removed\n');
          return EXIT.no;
        }
        await berth.removePool(pool);
        print({ pool, removed: true }, () => `removed pool ${pool}`);
        return undefined;
      }),
    );
}
