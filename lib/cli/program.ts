import { Command } from 'commander';
import { PITCH } from '../installation/pitch.ts';
import { agentCommands } from './agent/agent-commands.ts';
import { doctorCommand } from './doctor/command.ts';
import { everyCommand, hasOption } from './frame/command-tree.ts';
import { type Cli, cliOf } from './frame/context.ts';
import { prefixOfEnvironment } from './frame/environment.ts';
import { failureOf } from './frame/failure.ts';
import { addHabits } from './frame/habits.ts';
import { arrangeHelp } from './frame/help.ts';
import { BadInputError, EXIT, type ExitStatus, type Io, readableIo } from './frame/io.ts';
import { rejectRepeats, withGlobalsMoved } from './frame/options.ts';
import { setPool } from './frame/pool-default.ts';
import { type Installation, listedTool } from './frame/tools.ts';
import { nodeCommands, snapshotCommand } from './node/node-commands.ts';
import { planCommands } from './plan/plan-commands.ts';
import { auditCommand } from './pool/audit-command.ts';
import { poolCommands } from './pool/pool-commands.ts';
import { queueMessageCommands } from './queue/queue-message-commands.ts';
import { reportCommands } from './queue/report-commands.ts';
import { scalerCommands } from './scaler/commands.ts';
import { rejectMisplacedCommand } from './scaler/misplaced-commands.ts';
import { applyCommand } from './service/apply-command.ts';
import { logsCommand } from './service/logs-command.ts';
import { serviceCommands } from './service/service-commands.ts';
import { stackCommands, stackRemovalHint } from './service/stack-commands.ts';
import { completionCommand } from './setup/completion.ts';
import { envCommand } from './setup/env-command.ts';
import { migrateCommand } from './setup/migrate-command.ts';
import { consoleCommand } from './status/console-command.ts';
import { eventsCommand } from './status/events-command.ts';
import { statusCommand } from './status/status-command.ts';
import { whyCommand } from './status/why-command.ts';
import { sweepCommand } from './task/sweep-command.ts';
import { taskCommands } from './task/task-commands.ts';
import { volumeCommands } from './volume/volume-commands.ts';

const HELP = `
Berth finds its tables and queues through --prefix NAME, BERTH_PREFIX, or the
BERTH_* variables that berth up prints. The AWS SDK finds the credentials and
the region. Select a pool with --pool or BERTH_POOL. You can omit it if there
is only one pool, or if only one pool contains the object that you name.
You can put --prefix, --pool, --json and -o json anywhere in a command.

For exit statuses, see docs/reference/commands.md#exit-status.`;

/** Commander would suggest `apply` and `demo`, for their spelling. */
const NO_DEPLOY =
  "unknown command 'deploy'; berth init writes an app that deploys Berth to AWS, and berth apply runs a Compose file";

/** Runs the command line `argv`, without the names of the interpreter and the script, and returns the exit status. */
export async function run(argv: readonly string[], given: Io, installation?: Installation): Promise<ExitStatus> {
  const io = readableIo(given);
  let status: ExitStatus = EXIT.done;
  const cli = cliOf(io, (outcome) => {
    status = outcome;
  });
  const program = programOf(cli, installation);
  for (const command of everyCommand(program)) {
    command
      .exitOverride()
      .configureOutput({ writeOut: io.out, writeErr: io.err })
      .helpOption('-h, --help', 'show this help')
      .allowExcessArguments(false)
      .showHelpAfterError('(add --help to see the usage)');
    rejectRepeats(command);
  }
  let taken: string | undefined;
  program.hook('preAction', (_program, command) => {
    const { prefix, data } = command.optsWithGlobals();
    taken = hasOption(command, '--prefix') && (prefix ?? data) === undefined ? prefixOfEnvironment(io.env) : undefined;
    if (taken !== undefined) command.setOptionValue('prefix', taken);
    return setPool(command, cli);
  });
  let words = argv;
  try {
    words = withGlobalsMoved(program, argv);
    rejectMisplacedCommand(words);
    if (words[0] === 'deploy') throw new BadInputError(NO_DEPLOY);
    await program.parseAsync(words, { from: 'user' });
    return status;
  } catch (error) {
    const failure = failureOf(error);
    const isAboutIt = taken !== undefined && failure.message.includes('--prefix');
    if (failure.message !== '') io.err(`berth: ${failure.message}\n`);
    if (isAboutIt) io.err(`berth: the prefix is ${taken}, from BERTH_PREFIX\n`);
    const hint = stackRemovalHint(words, error);
    if (hint) io.err(`berth: ${hint}\n`);
    return failure.status;
  }
}

/** The tree of all commands. */
export function programOf(cli: Cli, installation?: Installation): Command {
  const program = new Command('berth')
    .description(
      `${PITCH} It can also check the placements of your own scheduler. To try it on a simulated node group, run:\nberth up --write-env berth.env --kubeconfig kubeconfig.yaml --no-agones`,
    )
    .addHelpText('after', HELP)
    .addCommand(statusCommand(cli))
    .addCommand(poolCommands(cli))
    .addCommand(nodeCommands(cli))
    .addCommand(snapshotCommand(cli))
    .addCommand(planCommands(cli))
    .addCommand(applyCommand(cli))
    .addCommand(stackCommands(cli))
    .addCommand(serviceCommands(cli))
    .addCommand(volumeCommands(cli))
    .addCommand(taskCommands(cli))
    .addCommand(scalerCommands(cli));
  for (const command of queueMessageCommands(cli)) program.addCommand(command);
  program.addCommand(reportCommands(cli));
  program.addCommand(agentCommands(cli));
  program.addCommand(consoleCommand(cli));
  program.addCommand(doctorCommand(cli));
  program.addCommand(envCommand(cli));
  program.addCommand(whyCommand(cli));
  program.addCommand(logsCommand(cli));
  program.addCommand(eventsCommand(cli));
  program.addCommand(auditCommand(cli));
  program.addCommand(sweepCommand(cli));
  program.addCommand(migrateCommand(cli, installation));
  program.addCommand(completionCommand(cli, installation?.tools ?? []));
  for (const command of everyCommand(program)) addHabits(command);
  if (installation) program.version(installation.version, '--version', 'show the version');
  for (const tool of installation?.tools ?? []) program.addCommand(listedTool(tool));
  arrangeHelp(program);
  return program;
}
