import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Cli, commandOf } from '../frame/context.ts';
import { repeatable, wholeNumberOption } from '../frame/options.ts';

const STATE_DIR = 'where the agent remembers its tasks (default: /var/lib/berth for root, else ~/.local/state/berth)';

/** `berth agent` and `berth agent logs`. */
export function agentCommands(cli: Cli): Command {
  const logs = commandOf(
    'logs',
    "show the output of a slot's last five tasks on this machine, or of each slot of a service",
  )
    .argument('<slot>', 'a service such as web, or one slot: web#3, or logs@n1 of a global service')
    .option('--state-dir <dir>', STATE_DIR)
    .option('--tail <lines>', 'lines of each task', wholeNumberOption, 100)
    .action(async (slot: string, _options: unknown, command: Command) =>
      (await import('./agent-run.ts')).showLogs(cli, slot, command.optsWithGlobals()),
    );
  return commandOf('agent', 'make this machine a node, and run its tasks; they go on when the agent ends')
    .option('--pool <name>', 'the pool of the node')
    .option('--node <id>', 'the id of the node (default: the name of the host)')
    .option('--state-dir <dir>', STATE_DIR)
    .option(
      '--address <ip>',
      "the node's address, on which alone containers then publish (default: the machine's first)",
    )
    .addOption(pairsOption('--label <name=value>', 'a label of the node; may be repeated', String))
    .addOption(
      pairsOption(
        '--capacity <name=amount>',
        'a resource such as gpu=2, or cpu (thousandths) and memory (MiB) in place of all that there is; may be repeated',
        wholeNumberOption,
      ),
    )
    .option('--runtime <command>', 'what runs containers, or none (default: BERTH_RUNTIME, else docker, else podman)')
    .option('--allow-processes', "run processes and shell payloads, as the agent's own user")
    .option('--dns-aliases', "put tasks into Docker's DNS before their health check has passed")
    .addOption(
      repeatable<string[]>(
        new Option('--allow-mount <prefix>', 'allow bind mounts within this directory; may be repeated'),
        (prefix, earlier = []) => [...earlier, prefix],
      ),
    )
    .addOption(
      repeatable<string[]>(
        new Option('--allow-role <arn>', 'allow services this IAM role; the ARN may end in *, and may be repeated'),
        (pattern, earlier = []) => {
          if (/^(\*|arn:[^*\s]+\*?)$/.test(pattern)) return [...earlier, pattern];
          throw new InvalidArgumentError('The ARN of a role is expected, or its beginning and *.');
        },
      ),
    )
    .option('--secrets-dir <dir>', 'a directory with one file for each secret')
    .option('--secret-command <command>', 'a shell command that prints the secret whose name is "$1"')
    .option('--send-last-lines', 'send the last lines of a failed task to Berth, with secrets and variables masked')
    .option(
      '--log-group <name>',
      'send the output of containers to this log group of CloudWatch, unless they set logging',
    )
    .option('--end-tasks', 'when the agent ends, stop its tasks and report the node as down')
    .option('--end-when-removed', 'end when the node is removed, in place of registering it again')
    .addCommand(logs)
    .action(async (options) => (await import('./agent-run.ts')).serveAsAgent(cli, options));
}

function pairsOption<T>(flags: string, description: string, parse: (value: string) => T): Option {
  return repeatable<Record<string, T>>(new Option(flags, description), (pair, earlier = {}) => {
    const [, name, value = ''] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    if (name === undefined) throw new InvalidArgumentError('NAME=VALUE is expected.');
    if (Object.hasOwn(earlier, name)) throw new InvalidArgumentError(`${name} is given twice; give it once.`);
    return { ...earlier, [name]: parse(value) };
  });
}
