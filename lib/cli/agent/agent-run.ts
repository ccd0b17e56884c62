import { statSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { join } from 'node:path';
import { findProgram } from '../../agent/drivers/process.ts';
import { logsOf, slotsIn } from '../../agent/logs.ts';
import { type AgentOptions, runAgent } from '../../agent/run-agent.ts';
import { readRecords } from '../../agent/state.ts';
import { configOf } from '../../client/connection.ts';
import { connect } from '../../client/index.ts';
import type { Cli, CommonOptions } from '../frame/context.ts';
import { withEndingSignal } from '../frame/ending-signals.ts';
import { BadInputError, type Io, NotThereError } from '../frame/io.ts';
import { countedNoun } from '../frame/table.ts';
import { agentEnvironment } from './agent-environment.ts';

type Passed = 'address' | 'capacity' | 'runtime' | 'allowProcesses' | 'secretsDir' | 'secretCommand';

interface ServeOptions
  extends CommonOptions,
    Pick<AgentOptions, Passed | 'endTasks' | 'endWhenRemoved' | 'dnsAliases' | 'sendLastLines' | 'logGroup'> {
  readonly pool: string;
  readonly node?: string;
  readonly stateDir?: string;
  readonly label?: Record<string, string>;
  readonly allowMount?: readonly string[];
  readonly allowRole?: readonly string[];
}

/** Runs `berth agent`. Unlike other commands it waits for ever for a service that does not answer. */
export async function serveAsAgent({ io }: Cli, options: ServeOptions): Promise<void> {
  const { pool, node = hostname(), runtime = 'auto', allowMount = [], secretsDir } = options;
  for (const dir of allowMount) expectDirectory('--allow-mount', dir);
  if (secretsDir !== undefined) expectDirectory('--secrets-dir', secretsDir);
  if (runtime !== 'auto' && runtime !== 'none' && !findProgram(runtime, io.env.PATH)) {
    throw new BadInputError(`--runtime ${runtime}: there is no such program; use docker, podman or none`);
  }
  const stateDir = options.stateDir ?? defaultStateDir(io);
  const berth = connect({ env: await agentEnvironment(io.env, options.prefix) });
  const print = (line: string): string => `${options.json ? JSON.stringify({ message: line }) : line}\n`;
  try {
    await withEndingSignal((signal) =>
      runAgent({
        ...options,
        berth,
        pool,
        node,
        stateDir,
        runtime,
        labels: options.label,
        allowMounts: allowMount,
        allowRoles: options.allowRole,
        sts: configOf(io.env, io.env.AWS_ENDPOINT_URL_STS),
        logs: configOf(io.env, io.env.AWS_ENDPOINT_URL_CLOUDWATCH_LOGS),
        signal,
        log: (line) => io.out(print(line)),
        warn: (line) => io.err(`berth: ${line}\n`),
        onRegistered: (drivers) => io.out(print(startText({ pool, node, stateDir }, drivers))),
      }),
    );
    io.out(print(endText(stateDir)));
  } finally {
    berth.close();
  }
}

export function startText(
  { pool, node, stateDir }: Pick<AgentOptions, 'pool' | 'node' | 'stateDir'>,
  drivers: readonly string[],
): string {
  const what =
    drivers.length > 0
      ? `${drivers.join(' and ')} tasks`
      : 'no tasks: no container runtime responds (--runtime), and processes are not allowed (--allow-processes)';
  return `node ${node} of pool ${pool} runs ${what}; its state is in ${stateDir}`;
}

export function endText(stateDir: string): string {
  const left = readRecords(stateDir).filter(({ startedAt, end }) => startedAt !== undefined && !end).length;
  if (left === 0) return 'the agent has stopped, and no tasks are running';
  return `the agent has stopped and left ${countedNoun(left, 'task')} running for the next agent; use --end-tasks to stop tasks when the agent exits`;
}

/** Runs `berth agent logs`. */
export function showLogs(
  cli: Cli,
  slot: string,
  options: CommonOptions & { readonly stateDir?: string; readonly tail: number },
): Promise<void> {
  return cli.runOffline(options, async ({ io, print }) => {
    const stateDir = options.stateDir ?? defaultStateDir(io);
    const tasks = await logsOf(stateDir, slot, options.tail);
    if (tasks.length === 0) {
      const slots = slotsIn(stateDir);
      const advice =
        slots.length > 0 ? `it has ${slots.join(', ')}` : "run this on the task's node, with its agent's --state-dir";
      throw new NotThereError(`${stateDir} has no task of ${slot}: ${advice}`);
    }
    const texts = tasks.map(({ taskId, nodeId, state, message, output, ...task }) =>
      `== ${task.slot} on ${nodeId}, task ${taskId}: ${state}${message ? `, ${message}` : ''}\n${output}`.replace(
        /\n$/,
        '',
      ),
    );
    print({ slot, tasks }, () => texts.join('\n'));
    return undefined;
  });
}

function defaultStateDir({ env }: Io): string {
  if (process.getuid?.() === 0) return '/var/lib/berth';
  return join(env.XDG_STATE_HOME || join(homedir(), '.local', 'state'), 'berth');
}

function expectDirectory(option: string, dir: string): void {
  if (statSync(dir, { throwIfNoEntry: false })?.isDirectory()) return;
  throw new BadInputError(`${option} ${dir}: there is no such directory; create it first`);
}
