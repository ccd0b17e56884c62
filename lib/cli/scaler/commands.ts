import { Command, InvalidArgumentError, Option } from 'commander';
import { cordonsIn, readClusterNodes } from '../../client/answers/groups/cordons.ts';
import { overClusters, statusOf } from '../../client/answers/groups/over-clusters.ts';
import { readClusters } from '../../node-scaler/clusters/cluster-settings.ts';
import { CLUSTERS_ENV } from '../../store/tables.ts';
import type { Cli } from '../frame/context.ts';
import { BadInputError } from '../frame/io.ts';
import { fileOption, secondsOfDuration } from '../frame/options.ts';
import { changeCommands } from './change-commands.ts';
import { checkPools } from './check.ts';
import { checkedClustersText } from './check-summary.ts';
import { checkClosedPools } from './closed-pools.ts';
import { manifestsCommand } from './manifests.ts';
import { aboutClusters, clustersJson, clustersText, exitOf, type OverOptions } from './over-clusters.ts';
import { priceOption } from './timetable-savings.ts';
import { usageCommand } from './usage-command.ts';
import { poolJson, poolsText } from './view.ts';

/** `berth scaler`. */
export function scalerCommands(whole: Cli): Command {
  const cli: Cli = { ...whole, run: (options, work) => whole.run(options, work, 'scaler') };
  const scaler = new Command('scaler').description(
    'check and show the schedules of node groups and agent groups, wake them, or put them to sleep',
  );
  const reading = [statusCommand(cli), checkCommand(cli), timetableCommand(cli), usageCommand(cli)];
  for (const command of [...reading, ...changeCommands(cli)]) scaler.addCommand(command);
  return scaler.addCommand(manifestsCommand(cli));
}

function statusCommand(cli: Cli): Command {
  return aboutClusters(
    'status',
    'show the state of each node group after the last tick, and the cause of any problem',
  ).action((options: OverOptions) =>
    cli.run(options, async (run) => {
      const views = await overClusters(run, options, statusOf);
      run.print({ clusters: clustersJson(views, poolJson) }, () => clustersText(views, poolsText));
      return exitOf(views);
    }),
  );
}

interface CheckOptions extends OverOptions {
  readonly offline?: true;
}

const CLUSTER_OPTIONS = ['cluster', 'kubeconfig', 'context'] as const;

function checkCommand(cli: Cli): Command {
  return aboutClusters(
    'check',
    'estimate the next shrink of each node group and its problems, and show what the next tick would do, without changing anything',
  )
    .addOption(fileOption('check as if the GameServerNodes of this file (YAML or JSON) were applied'))
    .addOption(new Option('--offline', 'check only the file, without a cluster').conflicts([...CLUSTER_OPTIONS]))
    .action(async (options: CheckOptions, command: Command) => {
      const { file } = options;
      if (file !== undefined) {
        // Imported only if there is a file to read, since it brings the YAML parser.
        const { checkFileInCluster, checkFileOffline, hasOneCluster } = await import('./check-file.ts');
        const ofFile = { ...options, file };
        if (options.offline) return checkFileOffline(cli, ofFile);
        // BERTH_PREFIX alone leaves the check offline, because a pipeline may set it for all its steps.
        const hasPrefix = command.getOptionValueSource('prefix') === 'cli';
        const isOnline = namesCluster(cli, options) || (hasPrefix && (await hasOneCluster(cli, ofFile)));
        if (!isOnline) return checkFileOffline(cli, ofFile);
        return cli.run(options, (run) => checkFileInCluster(run, ofFile));
      }
      if (options.offline) throw new BadInputError('--offline checks a file: specify one with --file');
      return cli.run(options, async (run) => {
        const views = await overClusters(run, { ...options, withGroups: true }, async (reached, records) => {
          const [objects, nodes] = await Promise.all([reached.objects.list(), readClusterNodes(reached)]);
          if (objects === undefined) return undefined;
          return {
            pools: await checkPools(objects, reached, records, run.connection),
            ...(await checkClosedPools(reached.cluster, objects)),
            ...cordonsIn(nodes, objects, records.ledgers),
          };
        });
        run.print({ clusters: clustersJson(views, poolJson) }, () =>
          checkedClustersText(views, run.io.screen?.columns),
        );
        return exitOf(views);
      });
    });
}

/** True if an option or the environment names a cluster. A wrong name counts: it is reported later. */
function namesCluster({ io }: Cli, options: OverOptions): boolean {
  if (CLUSTER_OPTIONS.some((name) => options[name] !== undefined)) return true;
  const value = io.env[CLUSTERS_ENV];
  if (value === undefined || value === '') return false;
  const read = readClusters(value);
  return 'problems' in read || read.clusters.some(({ agents }) => !agents);
}

interface TimetableOptions extends OverOptions {
  readonly days: number;
  readonly price?: number;
}

function timetableCommand(cli: Cli): Command {
  const file = fileOption('read the GameServerNodes of this file, without a cluster');
  return aboutClusters('timetable', 'show when the target of each node group changes, and why')
    .argument('[name...]', 'names of node groups (default: all)')
    .addOption(file.conflicts([...CLUSTER_OPTIONS]))
    .option('--days <days>', 'how many days ahead', days, 7)
    .option('--price <amount>', 'hourly price of one machine, used to show the savings', priceOption)
    .action(async (names: string[], options: TimetableOptions) => {
      const { timetablesInClusters, timetablesOfFile } = await import('./timetable-command.ts');
      const wanted = { names, days: options.days, price: options.price };
      if (options.file !== undefined) return timetablesOfFile(cli, { ...options, file: options.file }, wanted);
      return cli.run(options, (run) => timetablesInClusters(run, options, wanted));
    });
}

/** Days of a leap year. Nobody needs a timetable that goes further. */
const MOST_DAYS = 366;

function days(value: string): number {
  const count = /^[1-9]\d{0,2}$/.test(value) ? Number(value) : (secondsOfDuration(value) ?? 0) / 86_400;
  if (Number.isInteger(count) && count >= 1 && count <= MOST_DAYS) return count;
  throw new InvalidArgumentError(`A whole number of days from 1 to ${MOST_DAYS} is expected.`);
}
