import { Command } from 'commander';
import type { StackSummary, VolumeSummary } from '../../client/index.ts';
import { checkedPool } from '../../client/names.ts';
import { readStacks } from '../../client/stored/stacks.ts';
import { groupBy } from '../../group-by.ts';
import { listed, withPrefix } from '../../text.ts';
import { type Cli, type CommandRun, type CommonOptions, commandOf } from '../frame/context.ts';
import { DRY_RUN, type DryRunOptions } from '../frame/loss-text.ts';
import type { PoolOptions } from '../frame/pool-choice.ts';
import { poolNames } from '../frame/pool-search.ts';
import { table } from '../frame/table.ts';
import { warnOfKeptMachines } from './kept-machine-warnings.ts';

interface RemoveOptions extends CommonOptions, DryRunOptions {
  readonly pool: string;
}

/** `berth stack`. */
export function stackCommands(cli: Cli): Command {
  const listCommand = commandOf('list', 'list the stacks, with the condition of their services')
    .option('--pool <pool>', 'show only the stacks of this pool')
    .action((options: PoolOptions) => cli.run(options, (run) => list(run, options)));
  const removeCommand = commandOf(
    'remove',
    'remove all services of a stack with their tasks; named volumes and bind mounts are kept',
  )
    .argument('<stack>')
    .option('--pool <pool>', 'the pool')
    .option(...DRY_RUN)
    .action((stack: string, options: RemoveOptions) =>
      cli.run(options, (run) => remove(run, stack, options), ['sweep']),
    );
  return new Command('stack')
    .description('list or remove the applications that berth apply has created')
    .addCommand(listCommand)
    .addCommand(removeCommand);
}

/** Advice for a rejected command line that was probably meant to remove a stack. */
export function stackRemovalHint([first, second]: readonly string[], error: unknown): string | undefined {
  const { code } = Object(error);
  const isMeant =
    code === 'commander.unknownCommand'
      ? /^(down|rm|remove|delete)$/.test((first === 'stack' || first === 'compose' ? second : first) ?? '')
      : code === 'commander.excessArguments' && first === 'service' && second === 'remove';
  return isMeant ? 'to remove all services of a stack, run: berth stack remove STACK' : undefined;
}

async function list(run: CommandRun, { pool }: PoolOptions): Promise<undefined> {
  const stacks: StackSummary[] = [];
  for (const one of pool === undefined ? await poolNames(run) : [pool]) stacks.push(...(await run.berth.stacks(one)));
  run.print({ stacks }, () =>
    table(
      ['pool', 'stack', 'services', 'not applied'],
      stacks.map(rowOf),
      'there are no stacks; berth apply creates one',
    ),
  );
}

function rowOf({ pool, stack, services, notApplied }: StackSummary): string[] {
  const counts = [...groupBy(services, ({ condition }) => condition)].map(([name, same]) => `${same.length} ${name}`);
  return [pool, stack, counts.join(', '), notApplied.length > 0 ? listed(notApplied, 3) : '-'];
}

async function remove(run: CommandRun, stack: string, options: RemoveOptions): Promise<undefined> {
  const { berth, connection, io, print } = run;
  const { pool, dryRun } = options;
  const stacks = await readStacks(connection, checkedPool(pool));
  await warnOfKeptMachines(run, stacks.get(stack) ?? [], options);
  const onRemoved = (service: string): void => io.err(`removed service ${service}\n`);
  const removed = await berth.removeStack(pool, stack, { dryRun, onRemoved });
  const first = dryRun
    ? `would remove stack ${stack} from pool ${pool}, with all tasks of ${removed.services.join(', ')}`
    : `removed stack ${stack} from pool ${pool}; its tasks stop in the background`;
  print({ pool, stack, ...removed, dryRun }, () => [first, ...keptText(removed.keptVolumes, options)].join('\n\n'));
}

function keptText(volumes: readonly VolumeSummary[], { pool, prefix }: RemoveOptions): string[] {
  if (volumes.length === 0) return [];
  const rows = volumes.flatMap(({ name, copies }) =>
    copies.flatMap(({ nodeId, nodeStatus, separateVolumes = [] }) =>
      [name, ...separateVolumes].map((volume) => [volume, nodeId, nodeStatus]),
    ),
  );
  const forget = withPrefix(`berth volume forget VOLUME --pool ${pool}`, prefix);
  return [
    table(['kept volume', 'node', 'node status'], rows, ''),
    `An agent group keeps a machine that has a volume or a bind mount, unless its service was movable. If you no longer need the data, run: ${forget}`,
  ];
}
