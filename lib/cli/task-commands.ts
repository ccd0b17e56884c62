import { Command } from 'commander';
import type { SlotHistory } from '../client/index.ts';
import { type Cli, type CommonOptions, commandOf } from './context.ts';
import { exceptionsText } from './service-commands.ts';
import { table, time } from './table.ts';

/** `berth task`. */
export function taskCommands(cli: Cli): Command {
  return new Command('task').description('show the tasks of slots').addCommand(historyCommand(cli));
}

function historyCommand(cli: Cli): Command {
  return commandOf('history', 'show the tasks of a slot, and whether the task reaper would delete each now, and why')
    .usage('[options] [pool] <slot>')
    .argument('<pool>', 'the pool of the slot; to leave it out is deprecated')
    .argument('[slot]', 'service#number, or service@node for a global service')
    .action((first: string, slot: string | undefined, options: CommonOptions) =>
      cli.run(options, async ({ berth, print }) => {
        const history = await (slot === undefined ? berth.taskHistory(first) : berth.taskHistory(first, slot));
        // JSON has no infinity.
        const limit = history.limit === Number.POSITIVE_INFINITY ? -1 : history.limit;
        print({ ...history, limit }, () => historyText(history));
        return undefined;
      }),
    );
}

function historyText({ slotKey, service, limit, tasks, malformed }: SlotHistory): string {
  const rows = tasks.map(({ task, verdict, why }) => [
    task.taskId,
    task.state,
    task.desiredState,
    time(task.appliedAt),
    verdict,
    why,
  ]);
  const head = ['task', 'state', 'desired', 'since', '', 'why'];
  const parts = [table(head, rows, `there is no task in slot ${slotKey}`)];
  if (malformed.length > 0) {
    const problems = malformed.map(({ key, problem }) => [key, problem]);
    parts.push(table(['malformed, and kept', 'problem'], problems, ''));
  }
  return [...parts, limitText(service, limit)].join('\n\n');
}

function limitText(service: SlotHistory['service'], limit: number | undefined): string {
  if (service === 'malformed') return 'the record of the service is malformed, so the slot keeps its whole history';
  if (service === 'removed') return 'the service is removed, so all tasks of the slot are deleted';
  if (service === 'none') return 'these tasks belong to no service';
  const keeps =
    limit === Number.POSITIVE_INFINITY ? 'the slot keeps all old tasks' : `the slot keeps ${limit} old tasks`;
  return service === 'unknown' ? `the service was never set; ${keeps}` : keeps + exceptionsText(service);
}
