import { type Command, InvalidArgumentError, Option } from 'commander';
import { SCALER } from '../../settings/settings.ts';
import { type EpochMs, systemClock } from '../../time.ts';
import type { Cli } from '../frame/context.ts';
import { BadInputError } from '../frame/io.ts';
import { zonedTime } from '../frame/moment.ts';
import { DURATION_EXPECTED, secondsOfDuration } from '../frame/options.ts';
import { type ChangeOptions, changeObjects, holdNodes, withOverride, withoutOverride, withPause } from './changes.ts';
import { aboutClusters } from './over-clusters.ts';

/** `berth scaler pause`, `resume`, `override` and `hold`. They edit objects of one cluster, as kubectl would. */
export function changeCommands(cli: Cli): Command[] {
  const pausing = (paused: boolean) => (names: string[], options: ChangeOptions) =>
    cli.run(options, (run) => changeObjects(run, names, options, withPause(paused)));
  return [
    aboutObjects('pause', 'stop all changes to node groups; cordoned nodes stay cordoned').action(pausing(true)),
    aboutObjects('resume', 'resume paused node groups').action(pausing(false)),
    overrideCommand(cli),
    holdCommand(cli),
  ];
}

function aboutObjects(usage: string, description: string): Command {
  return aboutClusters(usage, description)
    .argument('[name...]', 'names of node groups')
    .option('--all', 'all node groups of the cluster');
}

interface OverrideOptions extends ChangeOptions {
  readonly name: string;
  readonly replicas?: number;
  readonly for?: number;
  readonly until?: number;
  readonly floor?: true;
  readonly remove?: true;
}

function overrideCommand(cli: Cli): Command {
  return aboutObjects(
    'override',
    'set the target of node groups for a limited time, overriding their schedules, buffers and workload',
  )
    .option('--replicas <nodes>', 'the target of each node group', replicas)
    .option('--for <duration>', 'how long from now, such as 90m, 1h30m or 2d', milliseconds)
    .addOption(
      new Option('--until <time>', 'when it ends, with a zone, such as 2027-01-01T22:00+01:00')
        .argParser(time)
        .conflicts('for'),
    )
    .option(
      '--floor',
      "treat the target as a minimum, which schedules, the buffer or an agent group's workload can exceed",
    )
    .option('--name <name>', 'name of the override; it replaces one of the same name', 'manual')
    .addOption(new Option('--remove', 'remove the override').conflicts(['replicas', 'for', 'until', 'floor']))
    .action((names: string[], options: OverrideOptions) =>
      cli.run(options, (run) => {
        const { name, replicas: target, for: duration, until, floor } = options;
        if (options.remove) return changeObjects(run, names, options, withoutOverride(name));
        const start = systemClock();
        const end = duration === undefined ? until : start + duration;
        if (target === undefined || end === undefined) {
          throw new BadInputError('expected a target and a duration, as in --replicas 12 --for 4h, or --remove');
        }
        if (end <= start) throw new BadInputError('--until is in the past: specify a later time');
        const override = { name, replicas: target, floor, start, end: end as EpochMs };
        return changeObjects(run, names, options, withOverride(override));
      }),
    );
}

function holdCommand(cli: Cli): Command {
  return aboutClusters('hold', 'prevent Berth from uncordoning, draining or terminating nodes')
    .argument('<node...>', 'names of nodes')
    .option('--reason <text>', 'shown in the status of the node group', 'held by an operator')
    .addOption(new Option('--release', 'release the hold').conflicts('reason'))
    .action((nodes: string[], options: ChangeOptions & { readonly reason: string; readonly release?: true }) =>
      cli.run(options, (run) => holdNodes(run, nodes, options, options.release ? null : options.reason)),
    );
}

function replicas(value: string): number {
  if (/^\d+$/.test(value) && Number(value) <= SCALER.maxReplicas) return Number(value);
  throw new InvalidArgumentError(`A whole number from 0 to ${SCALER.maxReplicas} is expected.`);
}

function time(value: string): number {
  const at = zonedTime(value);
  if (at !== undefined) return at;
  throw new InvalidArgumentError('A time with a zone is expected, such as 2027-01-01T22:00+01:00.');
}

const MOST_DAYS = 9_999;

/** A number without a unit is rejected: `--for 4` hardly means seconds. */
function milliseconds(value: string): number {
  const seconds = secondsOfDuration(value);
  if (seconds === undefined) throw new InvalidArgumentError(DURATION_EXPECTED);
  if (seconds > 0 && seconds <= MOST_DAYS * 86_400) return seconds * 1000;
  throw new InvalidArgumentError(`A duration from 1s to ${MOST_DAYS}d is expected.`);
}
