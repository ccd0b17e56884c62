/**
 * `npm run mutants [-- FOLDER|FILE …]`: changes the deciding parts of Berth in one place at a time, and prints the
 * changes that no test notices (docs/contributing/testing.md). Without arguments it takes every folder. `--write` tests nothing, but
 * writes the results that there are into `PAGE`. `--strict` exits with 1 if a mutant survives without a reason, and
 * `--workers` sets how many mutants are tested at once.
 */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { loadStryker } from './load-stryker.ts';
import { type MutationReport, mutantsIn, reasonOf, scoreOf, tablesOf } from './report.ts';

const CONFIG = 'test/tools/mutants/stryker.config.json';
/** Results of earlier runs. Stryker tests a mutant again only if its code or its tests have changed. */
const RESULTS = 'out/mutants';
const PAGE = `${RESULTS}/results.md`;

const SCALER_TESTS = 'lib/node-scaler/{,plan/,act/,report/,state/,fit/,keep/,clusters/}*.test.ts';
/** Only a whole tick shows what an action does, so the quick tests of `test/node-scaler` count too. */
const ACTION_TESTS = `${SCALER_TESTS} test/node-scaler/!(*.memory|*.database|*.integration).test.ts`;

/** The folders and files, and the tests that notice the mutants of each. A subfolder with its own tests comes first. */
const TESTS: Readonly<Record<string, string>> = {
  'lib/model': 'lib/model/*.test.ts',
  'lib/cron': 'lib/cron/*.test.ts',
  'lib/task-reaper': 'lib/task-reaper/*.test.ts lib/model/task*.test.ts',
  'lib/plan-applier':
    'lib/plan-applier/{apply-plans,batch,check-plan,evaluate-*,events,moves,open-plan,plan-message*}.test.ts',
  'lib/node-scaler/gameservernode': 'lib/node-scaler/gameservernode/*.test.ts',
  'lib/node-scaler/registration': 'lib/node-scaler/registration/*.test.ts',
  'lib/node-scaler/act': ACTION_TESTS,
  'lib/node-scaler/context': ACTION_TESTS,
  'lib/node-scaler': SCALER_TESTS,
  'lib/scheduler':
    'lib/scheduler/**/*.test.ts test/scheduler/!(*histories*|linear*|round-ahead*|*.integration).test.ts',
  'lib/agent-groups/bind-data.ts': 'lib/agent-groups/bind-data.test.ts',
  'lib/agent-groups': 'lib/agent-groups/*.test.ts test/agent-groups/!(*histories*|*.database|*.integration).test.ts',
  'lib/agent/decide.ts': 'lib/agent/{decide,supervisor,takeover,uptime}.test.ts',
  'lib/agent/takeover.ts': 'lib/agent/takeover.test.ts',
  'lib/agent/drivers/kept-volumes.ts': 'lib/agent/drivers/kept-volumes.test.ts',
  'lib/client/services/colocation.ts': 'lib/client/services/colocation.test.ts lib/compose/groups.test.ts',
  'lib/compose': 'lib/compose/*.test.ts',
  'functions/database-switch': 'functions/database-switch/*.test.ts',
};
/** The tests of the scheduler and of agent groups each cover most of the code, which would take Vitest many hours. */
const BUNDLED = {
  testRunner: 'bundled',
  appendPlugins: ['./test/tools/mutants/bundled-runner.ts'],
  timeoutMS: 90_000,
};
/** Each child process of Stryker loads all plugins. Ours are TypeScript, which Node.js 20 cannot load by itself. */
const WITH_TSX = { testRunnerNodeArgs: ['--import', 'tsx'], checkerNodeArgs: ['--import', 'tsx'] };
const FOLDERS = Object.keys(TESTS);

const resultsOf = (folder: string) => `${RESULTS}/${folder.replaceAll('/', '-')}.json`;
const readMutants = (folder: string) =>
  mutantsIn(JSON.parse(readFileSync(resultsOf(folder), 'utf8')) as MutationReport);

/** Tests the mutants of a folder or a file, and prints those that survive without a reason. Returns their number. */
async function run(target: string, concurrency: number): Promise<number> {
  const folder = FOLDERS.find((name) => target === name || target.startsWith(`${name}/`));
  if (folder === undefined) throw new Error(`${target} has no mutants: expected a path in ${FOLDERS.join(', ')}`);
  // A target that was renamed has no survivors, and would pass `--strict`.
  if (!existsSync(target)) throw new Error(`${target} does not exist`);
  process.env.MUTANTS_TESTS = TESTS[folder];
  const files = target.endsWith('.ts') ? target : `${target}/**/*.ts`;
  const ownTargets = FOLDERS.filter((name) => name.startsWith(`${target}/`)).map((name) => `!${name}/**`);
  const mutate = [files, ...ownTargets, '!**/*.test.ts'];
  process.env.MUTANTS_ROOT = process.cwd();
  const runner = ['lib/scheduler', 'lib/agent-groups'].includes(folder) ? BUNDLED : {};
  const Stryker = await loadStryker();
  const options = { mutate, concurrency, incrementalFile: resultsOf(folder), ...WITH_TSX, ...runner };
  await new Stryker({ configFile: CONFIG, ...options }).runMutationTest();

  const mutants = readMutants(folder).filter(({ file }) => file.startsWith(target));
  console.log(`\n${target}: tests notice ${scoreOf(mutants)} of ${mutants.length} mutants`);
  const unexplained = mutants.filter((mutant) => mutant.survived && reasonOf(mutant) === undefined);
  console.log(`${unexplained.length} survive without a reason`);
  for (const { file, line, code, change } of unexplained) console.log(`\n${file}:${line}: ${code}\n  ${change}`);
  return unexplained.length;
}

function writeTables(): void {
  const results = FOLDERS.filter((folder) => existsSync(resultsOf(folder))).map((folder) => ({
    folder,
    date: statSync(resultsOf(folder)).mtime.toISOString().slice(0, 10),
    mutants: readMutants(folder),
  }));
  writeFileSync(PAGE, tablesOf(results));
  console.log(`wrote ${PAGE}`);
}

const { values: flags, positionals: targets } = parseArgs({
  allowPositionals: true,
  options: { write: { type: 'boolean' }, strict: { type: 'boolean' }, workers: { type: 'string', default: '2' } },
});
const workers = Number(flags.workers);
if (!Number.isInteger(workers) || workers < 1) throw new Error(`--workers: expected 1 or more, got "${flags.workers}"`);
mkdirSync(RESULTS, { recursive: true });
if (flags.write) {
  writeTables();
} else {
  for (const target of targets.length > 0 ? targets : FOLDERS) {
    const unexplained = await run(target.replace(/\/$/, ''), workers);
    if (flags.strict && unexplained > 0) process.exitCode = 1;
  }
}
