import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Cli, commandOf } from '../frame/context.ts';
import { repeatable, wholeNumberOption } from '../frame/options.ts';

const STATE_DIR =
  'directory in which the agent stores its state (default: /var/lib/berth for root, otherwise ~/.local/state/berth)';

/** `berth agent` and `berth agent logs`. */
export function agentCommands(cli: Cli): Command {
  const logs = commandOf(
    'logs',
    "show the logs of a slot's last five tasks on this machine, or of each slot of a service",
  )
    .argument('<slot>', 'a service, a slot such as web#3 or logs@n1, or a task')
    .option('--state-dir <dir>', STATE_DIR)
    .option('--tail <lines>', 'number of lines to show for each task', wholeNumberOption, 100)
    .action(async (slot: string, _options: unknown, command: Command) =>
      (await import('./agent-run.ts')).showLogs(cli, slot, command.optsWithGlobals()),
    );
  return commandOf(
    'agent',
    'register this machine as a node and run its tasks, which keep running when the agent exits',
  )
    .option('--pool <name>', 'the pool of the node')
    .option('--node <id>', 'the id of the node (default: the host name)')
    .option('--state-dir <dir>', STATE_DIR)
    .option(
      '--address <ip>',
      "the node's address; if set, containers publish ports only on it (default: the machine's first address)",
    )
    .addOption(pairsOption('--label <name=value>', 'a label of the node; may be repeated', String))
    .addOption(
      pairsOption(
        '--capacity <name=amount>',
        "a resource such as gpu=2, or cpu (thousandths) and memory (MiB) to offer instead of the machine's total; may be repeated",
        wholeNumberOption,
      ),
    )
    .option('--runtime <command>', 'the container runtime, or none (default: BERTH_RUNTIME, then docker, then podman)')
    .option('--allow-processes', "run processes and shell payloads, as the agent's own user")
    .option('--dns-aliases', "add tasks to Docker's DNS before their health check has passed")
    .addOption(
      repeatable<string[]>(
        new Option('--allow-mount <prefix>', 'allow bind mounts within this directory; may be repeated'),
        (prefix, earlier = []) => [...earlier, prefix],
      ),
    )
    .addOption(
      repeatable<string[]>(
        new Option(
          '--allow-role <arn>',
          'allow services to use this IAM role; the ARN may end in *, and may be repeated',
        ),
        (pattern, earlier = []) => {
          if (/^(\*|arn:[^*\s]+\*?)$/.test(pattern)) return [...earlier, pattern];
          throw new InvalidArgumentError('Expected the ARN of a role, or an ARN prefix followed by *.');
        },
      ),
    )
    .option('--secrets-dir <dir>', 'a directory with one file for each secret')
    .option('--secret-command <command>', 'a shell command that prints the secret whose name is "$1"')
    .option('--send-last-lines', 'send the last log lines of a failed task to Berth, with secrets and variables masked')
    .option('--log-group <name>', 'send container logs to this CloudWatch log group, unless the service sets logging')
    .option('--end-tasks', 'when the agent exits, stop its tasks and report the node as down')
    .option('--end-when-removed', 'exit when the node is removed, instead of registering it again')
    .addCommand(logs)
    .action(async (options) => (await import('./agent-run.ts')).serveAsAgent(cli, options));
}

function pairsOption<T>(flags: string, description: string, parse: (value: string) => T): Option {
  return repeatable<Record<string, T>>(new Option(flags, description), (pair, earlier = {}) => {
    const [, name, value = ''] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    if (name === undefined) throw new InvalidArgumentError('NAME=VALUE is expected.');
    if (Object.hasOwn(earlier, name)) throw new InvalidArgumentError(`${name} is given twice; specify it only once.`);
    return { ...earlier, [name]: parse(value) };
  });
}
