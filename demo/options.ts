import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { rejectRepeats } from '../lib/cli/frame/options.ts';
import { TRACKER_DEFAULTS } from '../lib/settings/settings.ts';
import { anyTwice, isSomebodyElses, whyUnwritable } from '../local/output-files.ts';
import { WorkloadFileError } from './workload/problems.ts';

export interface DemoOptions {
  /** Files in the openb format; undefined: the built-in workload. */
  readonly files?: { readonly nodes: string; readonly tasks: string } | undefined;
  readonly workers: number;
  readonly seed: number;
  /** Number of nodes to add that look good to the workers and reject every placement. */
  readonly badNodes: number;
  /** True: the demo shows the node scaler, and replays no workload. */
  readonly scaler: boolean;
  /** True: the demo shows agents that run a service as processes. */
  readonly agents?: boolean;
  /** True: the demo shows the scheduler and the agents with a web server. */
  readonly services?: boolean;
  /** True: the demo shows a week of the node scaler on a cluster without Agones. */
  readonly officeHours?: boolean;
  /** The kubeconfig of the node scaler's simulated cluster is written to this file. */
  readonly kubeconfig?: string;
  readonly json?: string;
  readonly report?: string;
  readonly quiet: boolean;
}

interface CommandLine extends Omit<DemoOptions, 'files'> {
  readonly nodes?: string;
  readonly tasks?: string;
}

const MAX_WORKERS = 64;
const MAX_SEED = 2_147_483_647;
/** Number of nodes that a pool makes ineligible at once. One more would be rejected for minutes. */
const MAX_BAD_NODES = TRACKER_DEFAULTS.markBurst;

/**
 * Reads the command line. Answers undefined if it asked for help, which is then printed.
 *
 * @throws BadInputError if an option is wrong
 */
export function parseOptions(argv: readonly string[], name = 'npm run demo --'): DemoOptions | undefined {
  const command = demoCommand(name);
  rejectRepeats(command);
  try {
    command.parse(argv, { from: 'user' });
    const { nodes, tasks, ...options } = command.opts<CommandLine>();
    const { json, report, kubeconfig, scaler } = options;
    const outputs = [json, report, kubeconfig];
    if (anyTwice(outputs)) {
      command.error('--json, --report and --kubeconfig each need their own file, but two of them name the same file');
    }
    if ([nodes, tasks].some((input) => anyTwice([input, ...outputs]))) {
      command.error('--json or --report would overwrite a file of the trace: specify another file');
    }
    if (kubeconfig !== undefined && !scaler) {
      command.error('--kubeconfig needs --scaler: only the node scaler has a Kubernetes cluster');
    }
    if (nodes !== undefined && tasks !== undefined) return { ...options, files: { nodes, tasks } };
    if (nodes === tasks) return options;
    const [one, missing] = nodes === undefined ? ['--tasks', '--nodes'] : ['--nodes', '--tasks'];
    return command.error(`${one} needs ${missing} too: the nodes and the tasks of a trace belong together`);
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return undefined;
    throw new WorkloadFileError(error.message.replace(/^error: /, ''), { cause: error });
  }
}

export function demoCommand(name: string): Command {
  const scaler =
    'show an evening and a night of the node scaler instead, with a simulated EKS cluster: a node group grows from 3 nodes to 12 and shrinks again';
  return new Command(name)
    .description(
      'Starts Berth on this machine. Without options, shows how nodes sleep at night and wait for a Job or a game, how plans are checked, and how old tasks are deleted.',
    )
    .addOption(
      new Option(
        '--replay',
        'replay a workload with several scheduler workers instead, and check that nothing was overcommitted, lost or done twice; implied by any option that chooses no other demo',
      ).conflicts(['scaler', 'agents', 'officeHours', 'services']),
    )
    .option('--nodes <file>', 'nodes to register, in the openb format (CSV); with --tasks')
    .option(
      '--tasks <file>',
      'tasks to replay, in the openb format (CSV); with --nodes. Default: a built-in workload of 2,000 tasks on 200 nodes',
    )
    .option('--workers <number>', `scheduler workers, 1 to ${MAX_WORKERS}`, wholeNumber(1, MAX_WORKERS), 4)
    .option('--seed <number>', 'seed of the built-in workload and of the workers', wholeNumber(0, MAX_SEED), 1)
    .option(
      '--bad-nodes <number>',
      `nodes to add that workers choose and on which no placement fits, 0 to ${MAX_BAD_NODES}: shows how Berth makes them ineligible`,
      wholeNumber(0, MAX_BAD_NODES),
      0,
    )
    .addOption(new Option('--scaler', scaler).default(false).conflicts(['nodes', 'tasks', 'workers', 'badNodes']))
    .addOption(
      new Option(
        '--agents',
        'show agents instead: a service with three replicas runs as processes, and a killed one is replaced',
      ).conflicts(['nodes', 'tasks', 'workers', 'seed', 'badNodes', 'scaler', 'json', 'report', 'quiet']),
    )
    .addOption(
      new Option(
        '--office-hours',
        'show a week of the node scaler instead, without Agones: 3 to 10 nodes by day and none at night, and what that saves',
      ).conflicts(['nodes', 'tasks', 'workers', 'seed', 'badNodes', 'scaler', 'agents']),
    )
    .addOption(
      new Option(
        '--services',
        'show the scheduler instead: a rollout, a bad release that rolls back, a crash and a lost node',
      ).conflicts([
        'nodes',
        'tasks',
        'workers',
        'seed',
        'badNodes',
        'scaler',
        'agents',
        'officeHours',
        'json',
        'report',
        'quiet',
      ]),
    )
    .option('--kubeconfig <file>', 'with --scaler: write a kubeconfig of the simulated cluster to this file')
    .option('--json <file>', 'write the summary to this file')
    .option('--report <file>', 'write a page with charts to this file (HTML)')
    .option('--quiet', 'print only the summary', false)
    .addHelpText(
      'after',
      '\nExit status: 0 on success, 1 if a job did not do its work or an invariant or a bound is broken, 2 if the input is invalid.',
    )
    .exitOverride()
    .configureOutput({ outputError: () => undefined, writeErr: () => undefined });
}

function wholeNumber(min: number, max: number) {
  return (text: string): number => {
    const value = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`A whole number from ${min} to ${max} is expected.`);
  };
}

/** What every summary and every page of a demo contains. */
const OWN_TEXT = { json: /^ {2}"exitStatus": [01],?$/m, report: /^<title>Berth: /m };

/** @throws BadInputError if an output file cannot be written, or is a file of the user: at the start, not after minutes of work. */
export async function checkOutputs(options: Pick<DemoOptions, 'json' | 'report' | 'kubeconfig'>): Promise<void> {
  for (const option of ['json', 'report', 'kubeconfig'] as const) {
    const file = options[option];
    const why = file === undefined ? undefined : await whyUnwritable(file);
    if (why !== undefined) throw new WorkloadFileError(`--${option} ${file}: ${why}`);
    // `writeKubeconfig` recognizes its own files.
    if (
      file !== undefined &&
      option !== 'kubeconfig' &&
      (await isSomebodyElses(file, (text) => OWN_TEXT[option].test(text)))
    ) {
      throw new WorkloadFileError(
        `--${option} ${file}: this file was not written by berth demo --${option}; specify another, or remove it`,
      );
    }
  }
}
