import type { Argument, Command } from 'commander';
import { everyCommand, pathOf } from './command-tree.ts';

/** The commands by their purpose. A newcomer needs the first group first. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Get started:': ['demo', 'up', 'init'],
  'Scale node groups of Kubernetes, such as those of EKS:': ['scaler'],
  'Work with your own scheduler:': ['plan', 'snapshot', 'env'],
  'See what is happening:': ['status', 'why', 'logs', 'events', 'console', 'doctor'],
  'Manage services and machines:': ['apply', 'stack', 'service', 'task', 'volume', 'node', 'pool', 'agent'],
  'Repair and maintain:': ['quarantine', 'dead-letters', 'reports', 'audit', 'sweep', 'migrate'],
  'Other commands:': ['completion'],
};

const POOL = '[--pool NAME]';

/** Groups the help of `program`, and has each command teach `--pool` only. The pool as an argument keeps working. */
export function arrangeHelp(program: Command): void {
  const order = Object.values(GROUPS).flat();
  for (const command of program.commands) {
    command.helpGroup(Object.keys(GROUPS).find((heading) => GROUPS[heading]?.includes(command.name())) ?? 'Commands:');
  }
  (program.commands as Command[]).sort((a, b) => order.indexOf(a.name()) - order.indexOf(b.name()));
  program.commandsGroup('Other commands:').helpCommand('help [command]', 'show the help of a command');
  for (const command of everyCommand(program)) {
    const [first] = command.registeredArguments;
    if (first?.name() === 'pool' && !pathOf(command).startsWith('pool ')) {
      first.description = '';
      command.usage(['[options]', POOL, ...command.registeredArguments.slice(1).map(termOf)].join(' '));
    }
    command.configureHelp({
      subcommandTerm: (one) =>
        [one.name(), one.usage().replace(/\[(options(\.\.\.)?|command|--pool NAME)\] ?/g, '')].join(' ').trim(),
      visibleArguments: ({ registeredArguments }) =>
        registeredArguments.filter(({ description }) => description !== ''),
    });
  }
}

/** An argument after the pool is optional to commander only because the pool may be left out. */
function termOf(argument: Argument): string {
  return `<${argument.name()}${argument.variadic ? '...' : ''}>`;
}
