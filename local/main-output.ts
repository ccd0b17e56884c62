import { relative } from 'node:path';
import { fromPackageRoot } from '../lib/installation/root.ts';
import { shellWord } from '../lib/text.ts';
import type { Engine } from './engine.ts';
import { ENDPOINT_ENV } from './foreign-endpoint.ts';

/** The parts of an engine that the summary shows. */
type Started = Pick<Engine, 'endpoints' | 'queues' | 'dataDir' | 'foreign' | 'env'> & {
  readonly hasMoved?: boolean;
  readonly eventSources: Pick<Engine['eventSources'], 'all'>;
};

/** Paths of the files that the user asked for. */
interface WrittenFiles {
  /** File with environment variables. */
  readonly env?: string | undefined;
  /** Kubeconfig of the simulated cluster. */
  readonly kubeconfig?: string | undefined;
  /** False if that cluster has no Agones. */
  readonly agones?: boolean;
  /** The folder with the state of the agents of `--dev`. */
  readonly agents?: string | undefined;
  /** True if those agents are the machines of `--machines`. */
  readonly machines?: boolean | undefined;
  /** The address of the console of `--dev`. */
  readonly console?: string | undefined;
}

/** Writes variables so that both a shell (`. FILE`) and `node --env-file` can read them. */
export function exportLines(env: Readonly<Record<string, string>>): string[] {
  return Object.entries(env).map(([name, value]) => `export ${name}=${shellWord(value)}`);
}

/** A path for the shell's `.`, which looks for a name without a slash in PATH. */
function sourced(file: string): string {
  return shellWord(file.includes('/') ? file : `./${file}`);
}

/** The text that `berth up` prints when the engine is ready. */
export function summary(engine: Started, written: WrittenFiles): string {
  const { env: envFile, kubeconfig, agones = true, agents, console: page } = written;
  const sources = engine.eventSources.all.map(({ source, functionName }) => `${source} -> ${functionName}`);
  // Someone who runs services with `--dev` has no use for these long lists.
  const parts = [
    ['Queues', [...engine.queues.keys()].join(', ')],
    ['Functions', sources.join(', ')],
  ];
  const where = [
    ['DynamoDB', engine.endpoints.dynamodb],
    ['SQS', engine.endpoints.sqs],
    ...(agents === undefined ? parts : []),
    ['State', whereStateIs(engine)],
  ];
  const env =
    envFile === undefined
      ? ['For clients, paste:', '', ...exportLines(engine.env)]
      : [`For clients, run: . ${sourced(envFile)}`];
  const pools = kubeconfig === undefined ? [] : [...aboutPools(kubeconfig, agones), ''];
  const command = shellWord(fromPackageRoot('bin/berth.mjs'));
  const table = where.map(([name, value]) => `${name?.padEnd(11)}${value}`);
  return [
    ...table,
    '',
    ...env,
    ...(engine.hasMoved
      ? [
          '',
          `Some ports have changed, so restart running programs with the new ${envFile === undefined ? 'variables' : 'file'}.`,
        ]
      : []),
    // `npm run berth` is used where the command is not on the PATH.
    ...(process.env.npm_lifecycle_event === 'berth'
      ? ['', `To get the command, run: alias berth=${shellWord(command)}`]
      : []),
    '',
    ...pools,
    ...(page === undefined ? [] : [`The console is at ${page}`, '']),
    ...(agents === undefined ? [] : [...(written.machines ? aboutMachines() : aboutDev()), '']),
    'Press Ctrl-C to stop.',
  ].join('\n');
}

function whereStateIs({ dataDir, foreign: { dynamodb, sqs } }: Started): string {
  const own = dataDir ?? 'in memory, lost on exit (keep it with --data DIR)';
  if (dynamodb === undefined && sqs === undefined) return own;
  const at = (variable: string, url: string | undefined) => (url === undefined ? own : `at ${url} (${variable})`);
  return `tables ${at(ENDPOINT_ENV.dynamodb, dynamodb)}; queues ${at(ENDPOINT_ENV.sqs, sqs)}`;
}

function aboutDev(): string[] {
  const example = relative(process.cwd(), fromPackageRoot('examples/compose.yaml'));
  return [
    'The pool dev has three nodes on this machine. Anyone who can reach these ports can run programs here as you. To try it:',
    '',
    `  berth apply -f ${shellWord(example)} --pool dev`,
    '  berth service show hello_web',
    '  berth logs hello_web --pool dev',
  ];
}

function aboutMachines(): string[] {
  const example = relative(process.cwd(), fromPackageRoot('examples/machines.yaml'));
  return [
    'The pool dev has no nodes yet. Its group workers starts up to five simulated machines with 1 CPU and 1 GiB each, and removes',
    'them within three minutes when they are idle. Anyone who can reach these ports can run programs here as you. To try it:',
    '',
    `  berth apply -f ${shellWord(example)} --pool dev`,
    '  berth scaler status',
    '  berth service remove grow_worker --pool dev',
  ];
}

function aboutPools(kubeconfig: string, agones: boolean): string[] {
  const [file, pool] = agones ? ['pool', 'game'] : ['office-hours', 'office-hours'];
  const example = relative(process.cwd(), fromPackageRoot(`deploy/kubernetes/examples/${file}.yaml`));
  const kubectl = `kubectl --kubeconfig ${shellWord(kubeconfig)}`;
  const changes = agones
    ? [`  ${kubectl} scale gsn ${pool} --replicas 1`]
    : [`  berth scaler sleep ${pool}`, `  berth scaler wake ${pool}`];
  return [
    `A cluster with 2 nodes for ${agones ? 'games' : 'ordinary pods'} is simulated. The node scaler checks it every minute, and new machines take two minutes`,
    'to join. Its state is in memory. To try it:',
    '',
    `  ${kubectl} get nodes`,
    `  ${kubectl} apply -f ${shellWord(example)}`,
    `  ${kubectl} get gsn -w`,
    `  ${kubectl} describe gsn ${pool}`,
    '  berth scaler status                  # with the variables for clients',
    ...changes,
  ];
}
