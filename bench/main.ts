import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { Command, CommanderError, Option } from 'commander';
import { isoTime, systemClock } from '../lib/time.ts';
import { type Bed, startBed } from './bed.ts';
import { bundle } from './bundle.ts';
import { openConsole } from './console.ts';
import { deciding } from './deciding.ts';
import { environments } from './environments.ts';
import { type Figure, figureStatusOf, type Measure } from './figure.ts';
import { full } from './full.ts';
import { idleAgent } from './idle-agent.ts';
import { input } from './input.ts';
import { jobQueue } from './job-queue.ts';
import { large } from './large.ts';
import { latency } from './latency.ts';
import { life } from './life.ts';
import { migration } from './migrate.ts';
import { planner } from './planner.ts';
import { pools } from './pools.ts';
import { ports } from './ports.ts';
import { push } from './push.ts';
import { type ReaperPoint, reaper } from './reaper.ts';
import { reaperPage } from './reaper-page.ts';
import { rejected } from './rejected.ts';
import { reports } from './reports.ts';
import { SCALE_ROWS, scale } from './scale/scale.ts';
import { scaler } from './scaler.ts';
import { services } from './services.ts';
import { shrinking } from './shrinking.ts';
import { snapshot } from './snapshot.ts';
import { start } from './start.ts';
import { status } from './status.ts';
import { swarm } from './swarm/swarm.ts';
import { benchTable } from './table.ts';
import { uncontended } from './uncontended.ts';
import { week } from './week.ts';

type OnProgress = (step: string) => void;

/** The benches by name, in the order in which they run. Those that need a local engine share one. */
const BENCHES: Readonly<Record<string, (engine: () => Promise<Bed>, onProgress: OnProgress) => Promise<Measure[]>>> = {
  deciding: async (engine) => deciding(await engine()),
  bundle: async (engine) => bundle(await engine()),
  start: async (engine) => start(await engine()),
  uncontended: async (engine) => uncontended(await engine()),
  latency: async (engine) => latency(await engine(), (text) => console.log(`${text}\n`)),
  ports: async (engine) => ports(await engine()),
  rejected: async (engine) => rejected(await engine()),
  full: async (engine) => full(await engine()),
  environments: async (engine) => environments(await engine()),
  large: async (engine) => large(await engine()),
  snapshot: async (engine) => snapshot(await engine()),
  push: async (engine, onProgress) => push(await engine(), onProgress),
  pools: async (engine) => pools(await engine()),
  life: async (engine) => life(await engine()),
  reports: async (engine) => reports(await engine()),
  input: async (engine) => input(await engine()),
  reaper: async () => reaper((points) => drawn.push(...points)),
  services: async (_engine, onProgress) => services(onProgress),
  planner: async () => planner(),
  jobs: async (_engine, onProgress) => jobQueue(onProgress),
  status: async (_engine, onProgress) => status(onProgress),
  agent: async (engine) => idleAgent(await engine()),
  console: async (_engine, onProgress) => openConsole(onProgress),
  swarm: async (_engine, onProgress) => swarm(onProgress),
  migrate: async (_engine, onProgress) => migration(onProgress),
  scale: async (_engine, onProgress) => scale(rows, onProgress),
  week: async (_engine, onProgress) => week(onProgress),
  shrinking: async (_engine, onProgress) => shrinking(onProgress),
  scaler: async (_engine, onProgress) => scaler(onProgress),
};

/** These take minutes, and `swarm` needs root and Docker. */
const ONLY_BY_NAME = ['jobs', 'agent', 'console', 'swarm', 'migrate', 'scale', 'week', 'shrinking'];

/** The steps of the reaper's experiment. */
const drawn: ReaperPoint[] = [];

/** The rows of `scale` that `--rows` names. */
const rows: string[] = [];

// This warning is of use to developers of Berth only.
process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';

/** Exit status when nothing was measured. */
const UNUSABLE = 2;

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof CommanderError)) throw error;
  process.exitCode = error.exitCode === 0 ? 0 : UNUSABLE;
}

async function main(args: readonly string[]): Promise<number> {
  const command = new Command('npm run bench --')
    .description('Measures Berth on this machine and compares the figures with their bounds.')
    .argument(
      '[BENCH...]',
      `which: ${Object.keys(BENCHES).join(', ')} (default: all but ${ONLY_BY_NAME.join(', ')}, which take minutes)`,
    )
    .option('--json <file>', 'also write the figures to this file')
    .option(
      '--draw <file>',
      "write an HTML page with a chart of the reaper's experiment: requests per ended task against tasks so far",
    )
    .addOption(new Option('--rows <row...>', 'run only these rows of the bench scale').choices(SCALE_ROWS))
    .addHelpText(
      'after',
      '\nExit status: 0 all is well, 1 a bound is broken that every machine can keep, 2 nothing was measured.',
    )
    .showHelpAfterError()
    .exitOverride();
  const { args: chosen } = command.parse(args, { from: 'user' });
  const unknown = chosen.filter((name) => !Object.hasOwn(BENCHES, name));
  if (unknown.length > 0) {
    command.error(`error: no bench ${unknown.join(', ')}; there are ${Object.keys(BENCHES).join(', ')}`);
  }
  const { json, draw, rows: named } = command.opts<{ json?: string; draw?: string; rows?: string[] }>();
  if (named && !chosen.includes('scale')) command.error('error: --rows chooses rows of the bench scale: name it first');
  rows.push(...(named ?? SCALE_ROWS));
  if (draw !== undefined && chosen.length > 0 && !chosen.includes('reaper')) {
    command.error('error: --draw draws what the bench reaper measures: name it too');
  }
  const figures = await run(
    chosen.length === 0 ? Object.keys(BENCHES).filter((name) => !ONLY_BY_NAME.includes(name)) : chosen,
  );
  console.log(benchTable(figures));
  if (draw !== undefined) writeFileSync(draw, reaperPage(drawn));
  if (json !== undefined) writeFileSync(json, report(figures));
  return figures.some((figure) => figureStatusOf(figure) === 'broken') ? 1 : 0;
}

async function run(names: readonly string[]): Promise<Figure[]> {
  // Steps go to stderr, so that stdout has the figures only.
  const onProgress = (step: string) => console.error(`${step} …`);
  let bed: Promise<Bed> | undefined;
  const engine = () => {
    bed ??= startBed(onProgress);
    return bed;
  };
  const figures: Figure[] = [];
  try {
    for (const [name, bench] of Object.entries(BENCHES)) {
      if (!names.includes(name)) continue;
      onProgress(name);
      figures.push(...(await bench(engine, onProgress)).map((measure) => ({ bench: name, ...measure })));
    }
  } finally {
    await (await bed)?.stop();
  }
  return figures;
}

function report(figures: readonly Figure[]): string {
  const content = {
    at: isoTime(systemClock()),
    node: process.version,
    cores: availableParallelism(),
    figures: figures.map((figure) => ({ ...figure, status: figureStatusOf(figure) })),
  };
  return `${JSON.stringify(content, undefined, 2)}\n`;
}
