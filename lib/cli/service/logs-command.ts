import { type Command, InvalidArgumentError } from 'commander';
import { type Cli, commandOf } from '../frame/context.ts';
import { moment } from '../frame/moment.ts';
import { wholeNumberOption } from '../frame/options.ts';
import { poolOption } from '../frame/pool-choice.ts';
import type { LogOptions } from './logs-run.ts';

const TAIL = { byDefault: 100, most: 10_000 } as const;

/** `berth logs`. */
export function logsCommand(cli: Cli): Command {
  return commandOf('logs', "show the logs of a service's tasks")
    .argument('<service>', 'a service, a slot such as web#3, or a task')
    .addOption(poolOption())
    .option('-f, --follow', 'stream new lines until Ctrl-C; with --json, print one object per line')
    .option('--since <when>', 'a duration before now such as 12h, or a time such as 2027-01-01T22:00Z', moment)
    .option(
      '--tail <lines>',
      `number of recent lines to show; with berth up --dev, of each task (default: ${TAIL.byDefault}, or ${TAIL.most} with --since)`,
      tailOf,
    )
    .option(
      '--log-group <name>',
      "the log group that berth agent was given (default: those of the pool's agent groups)",
    )
    .action(async (name: string, options: LogOptions) => {
      const { showLogs } = await import('./logs-run.ts');
      const tail = options.tail ?? (options.since ? TAIL.most : TAIL.byDefault);
      await cli.run(options, (run) => showLogs(run, name, options, tail));
    });
}

function tailOf(value: string): number {
  const lines = wholeNumberOption(value);
  if (lines > TAIL.most) throw new InvalidArgumentError(`At most ${TAIL.most} lines can be shown.`);
  return lines;
}
