import { type Command, InvalidArgumentError } from 'commander';
import type { GroupUsage, UsageDay, UsageHours } from '../../client/index.ts';
import { isDate } from '../../node-scaler/gameservernode/skipped-dates.ts';
import { USAGE } from '../../settings/usage.ts';
import { countedNoun } from '../../text.ts';
import { type Cli, type CommonOptions, commandOf } from '../frame/context.ts';
import { EXIT } from '../frame/io.ts';
import { type Moment, timeOfMoment, zonedTime } from '../frame/moment.ts';
import { secondsOfDuration } from '../frame/options.ts';
import { type Cell, type NumberText, table } from '../frame/table.ts';
import { amount, priceOption } from './timetable-savings.ts';
import { lineOf } from './view.ts';

interface Options extends CommonOptions {
  readonly since?: Moment | string;
  readonly price?: number;
}

const NO_RECORDS = 'No usage is recorded in this period. A node group gets its first record within an hour.';

export function usageCommand(cli: Cli): Command {
  return commandOf('usage', 'show what each node group has used and saved on each day, and why it stayed up too long')
    .argument('[name...]', 'names of node groups (default: all)')
    .option('--since <when>', `the first day, as a duration before now or a date (default: ${USAGE.shownDays}d)`, day)
    .option('--price <amount>', 'hourly price of one machine, used to show the cost and the savings', priceOption)
    .action((names: string[], options: Options) =>
      cli.run(options, async ({ berth, connection, print }) => {
        const { since: when, price } = options;
        const since = typeof when === 'object' ? timeOfMoment(when, connection.clock()) : when;
        const usage = await berth.groupUsage(names.length > 0 ? names : 'all', { since, price });
        // The client has already warned of each named group that has no record.
        const isTold = names.length > 0 && usage.groups.length === 0;
        if (options.json || !isTold) print(usage, () => usage.groups.map(groupText).join('\n\n') || NO_RECORDS);
        return EXIT.done;
      }),
    );
}

function day(text: string): Moment | string {
  const [ago, at] = [secondsOfDuration(text), zonedTime(text)];
  if (ago !== undefined) return { ago };
  if (at !== undefined) return { at };
  if (isDate(text)) return text;
  throw new InvalidArgumentError('A duration with a unit, such as 30d, or a date such as 2027-12-01 is expected.');
}

function groupText(usage: GroupUsage): string {
  const { cluster, group, timezone, baseline, days, total } = usage;
  const figures = ({ machineHours, asleepHours, savedHours }: UsageHours): (Cell | NumberText)[] => [
    { number: machineHours.toFixed(1) },
    { number: hours(asleepHours) },
    baseline ? { number: savedHours.toFixed(1) } : '-',
  ];
  const rows = days.map((one) => {
    const name = `${new Date(one.date).toUTCString().slice(0, 3)} ${one.date}`;
    return one.recorded ? [name, ...figures(one), notesOf(one)] : [name, '-', '-', '-', 'no record'];
  });
  return [
    lineOf(`${group} in ${cluster} (${timezone})`),
    table(['day', 'machine hours', 'asleep', 'saved', ''], [...rows, ['total', ...figures(total), notesOf(total)]], ''),
    summaryOf(usage),
  ].join('\n');
}

function notesOf({ cause, lateHours, overriddenHours, unobservedHours }: UsageHours & Pick<UsageDay, 'cause'>): string {
  const notes = [
    unobservedHours > 0 && `${hours(unobservedHours)} not observed`,
    overriddenHours >= 0.05 && `override for ${hours(overriddenHours)}`,
    cause && `up ${hours(lateHours)} too long: ${cause}`,
  ];
  return notes.filter(Boolean).join('; ');
}

function summaryOf({ baseline, total, money }: GroupUsage): string {
  if (baseline === undefined) return 'A NodePool has no saving or cost here, because Karpenter chooses its machines.';
  const { least, most } = baseline;
  const size = `${least === most ? '' : `${least} to `}${countedNoun(most, 'machine')}`;
  const saved = money ? amount(money.saved) : `${total.savedHours.toFixed(1)} machine hours`;
  return `${money ? `Cost ${amount(money.cost)}. ` : ''}Saved ${saved}, compared with never going below ${size}.`;
}

function hours(value: number): string {
  return `${value.toFixed(1)} h`;
}
