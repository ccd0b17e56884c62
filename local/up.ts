import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { rejectRepeats } from '../lib/cli/frame/options.ts';
import type { RunningConsole } from '../lib/console/server.ts';
import { AGENTS_DIR_ENV } from '../lib/model/log-lines.ts';
import { systemClock } from '../lib/time.ts';
import type { SimulatedEks } from '../sim/eks/simulated-eks.ts';
import { checkDataDirectory, type DataDirectory, openDataDirectory } from './data-directory.ts';
import type { DevPool } from './dev.ts';
import type { DevMachines } from './dev-machines.ts';
import type { Engine } from './engine.ts';
import { writeKubeconfig } from './kubeconfig-file.ts';
import { formatLogLine } from './log.ts';
import { checkEngineFiles } from './output-files.ts';
import { onEndOfNpm } from './parent-end.ts';
import { readableLine } from './readable-line.ts';

interface Options {
  readonly data?: string;
  readonly writeEnv?: string;
  readonly kubeconfig?: string;
  readonly agones: boolean;
  readonly dev?: true;
  readonly machines?: true;
  readonly scheduler: boolean;
  readonly quiet?: true;
}

/** One Ctrl-C causes two signals, one from the terminal and one from npm. */
const SAME_SIGNAL_MS = 1_000;

/** Runs the engine until it is stopped, and then ends the process. `name` is what the user typed: `berth up`. */
export async function up(argv: readonly string[], name: string): Promise<never> {
  // The SDK's warning about old versions of Node does not concern users of Berth.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';
  const options = optionsOf(argv, name);
  try {
    process.exitCode = await run(options, stopRequest());
  } catch (error) {
    console.error(`Cannot start: ${(error as Error).message}`);
    process.exitCode = 1;
  }
  // Ends the process even if a client has open connections.
  process.exit();
}

export function upCommand(name: string): Command {
  return (
    new Command(name)
      .description(
        'Starts Berth on this machine, with DynamoDB, SQS and the same functions that run on AWS. Press Ctrl-C to stop.',
      )
      .option(
        '--dev',
        'add the pool dev with three agents, and serve the console; their processes and containers are stopped on exit',
      )
      .option(
        '--machines',
        'with --dev: instead of three agents, simulate an agent group that scales from zero with the workload',
      )
      .option('--no-scheduler', 'run without the scheduler, as a deployment does by default')
      .option('--data <dir>', 'keep tables and queues in this directory (default: in memory, lost on exit)')
      // Not --env-file, which is an option of Node itself.
      .option('--write-env <file>', 'write the environment variables for clients to this file')
      .option(
        '--kubeconfig <file>',
        'simulate a cluster for the node scaler too, and write its kubeconfig to this file',
      )
      .option('--no-agones', 'with --kubeconfig: the cluster has ordinary pods instead of Agones and games')
      .option('--quiet', 'do not print logs')
      .helpOption('-h, --help', 'show this help')
      .allowExcessArguments(false)
  );
}

function optionsOf(argv: readonly string[], name: string): Options {
  const command = upCommand(name);
  rejectRepeats(command);
  const options = command.parse(argv, { from: 'user' }).opts<Options>();
  if (!options.agones && options.kubeconfig === undefined) {
    command.error('error: --no-agones applies to the simulated cluster: add --kubeconfig FILE');
  }
  if (options.dev && !options.scheduler) command.error('error: --dev needs the scheduler: remove --no-scheduler');
  if (options.machines && !options.dev) command.error('error: --machines simulates the machines of --dev: add --dev');
  if (options.machines && (options.data !== undefined || options.kubeconfig !== undefined)) {
    command.error('error: --machines cannot be used with --data or --kubeconfig: remove one of them');
  }
  return options;
}

function stopRequest(): Promise<void> {
  return new Promise((resolve) => {
    let first: number | undefined;
    const onSignal = () => {
      first ??= Date.now();
      resolve();
      // A second Ctrl-C does not wait for invocations. The guard still ends all processes.
      if (Date.now() - first > SAME_SIGNAL_MS) process.exit(130);
    };
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, onSignal);
    onEndOfNpm(resolve);
  });
}

async function run(options: Options, stopRequested: Promise<void>): Promise<number> {
  const begin = performance.now();
  const progress = (step: string) => console.log(`[${((performance.now() - begin) / 1000).toFixed(1)} s] ${step}`);
  const { data: dataDir, writeEnv, kubeconfig, agones } = options;
  // The engine takes seconds to load, so a path that cannot be used is rejected first.
  await checkEngineFiles(options);
  if (dataDir !== undefined) checkDataDirectory(dataDir);
  const data = dataDir === undefined ? undefined : openDataDirectory(dataDir);
  data?.release();
  const { startEngine } = await import('./engine.ts');
  const { exportLines, summary } = await import('./main-output.ts');
  const cluster = kubeconfig === undefined ? undefined : await startCluster(kubeconfig, agones, data, progress);
  const machines = options.machines && (await (await import('./dev-machines.ts')).startDevMachines());
  const engine = await startEngine({
    awsEvents: cluster?.machines,
    dataDir,
    eks: (cluster ?? machines)?.endpoints,
    machines: options.machines,
    schedules: true,
    scheduler: options.scheduler,
    onProgress: progress,
    onLog: (entry) => {
      const line = readableLine(entry.line);
      if (options.quiet === undefined && line !== undefined) console.log(formatLogLine({ ...entry, line }));
    },
  });
  const dev = options.dev && (await startDev(engine, machines, options, progress));
  if (cluster ?? machines) await firstTick(engine);
  const page = options.dev && (await startPage(engine));
  const env = { ...engine.env, ...(dev && { [AGENTS_DIR_ENV]: resolve(dev.stateDir) }) };
  if (writeEnv !== undefined) writeFileSync(writeEnv, `${exportLines(env).join('\n')}\n`);
  const written = {
    env: writeEnv,
    kubeconfig,
    agones,
    agents: dev?.stateDir,
    machines: options.machines,
    console: page?.url,
  };
  progress(`ready\n\n${summary({ ...engine, env }, written)}\n`);
  return await untilStopped(engine, cluster ?? machines, dev, stopRequested);
}

/** Without it, `berth status` would take the node scaler for stopped during the first minute. */
async function firstTick({ eventSources }: Engine): Promise<void> {
  const { ScheduleEventSource } = await import('./event-sources/schedule.ts');
  for (const source of eventSources.all) {
    if (source instanceof ScheduleEventSource && source.functionName === 'NodeScaler') await source.runNow();
  }
}

/** It ends with the process. */
async function startPage({ env }: Engine): Promise<RunningConsole> {
  const [{ startConsole }, { failureOf }] = await Promise.all([
    import('../lib/console/server.ts'),
    import('../lib/cli/frame/failure.ts'),
  ]);
  return startConsole({ env, explain: (error) => failureOf(error).message });
}

async function startDev(
  engine: Engine,
  machines: DevMachines | undefined,
  { quiet }: Options,
  progress: (step: string) => void,
): Promise<DevPool> {
  progress(machines ? 'declaring an agent group' : 'starting three agents');
  const { startDevPool } = await import('./dev.ts');
  const log = (source: string, line: string): void => {
    if (!quiet) console.log(formatLogLine({ at: systemClock(), source, stream: 'stdout', line }));
  };
  return (machines?.start ?? startDevPool)({ env: engine.env, dataDir: engine.dataDir, log }).catch(
    async (error: unknown) => {
      await engine.stop();
      throw error;
    },
  );
}

async function startCluster(
  kubeconfig: string,
  agones: boolean,
  data: DataDirectory | undefined,
  progress: (step: string) => void,
): Promise<SimulatedEks> {
  progress('starting a simulated cluster');
  const { startStandingCluster } = await import('./standing-cluster.ts');
  const { readFormerPorts } = await import('./former-ports.ts');
  // The engine reads the same file, and reports if it is unreadable.
  const cluster = await startStandingCluster(agones, data && readFormerPorts(data.portsFile, () => undefined));
  writeKubeconfig(kubeconfig, cluster.kubernetes.kubeconfig());
  return cluster;
}

/** Returns the exit status: 0 if the user asked for the stop. */
async function untilStopped(
  engine: Engine,
  cluster: Pick<SimulatedEks, 'close'> | undefined,
  dev: DevPool | undefined,
  stopRequested: Promise<void>,
): Promise<number> {
  const failure = await Promise.race([stopRequested, engine.failed, ...(dev ? [dev.failed] : [])]);
  if (failure !== undefined) console.error(failure.message);
  console.log('stopping');
  await dev?.stop();
  await engine.stop();
  await cluster?.close();
  console.log('stopped');
  return failure === undefined ? 0 : 1;
}
