/**
 * `npm run truth [-- PART…]` compares Berth with software that others wrote: a part for each. The
 * last line is `N passed, N failed`; the exit status is 0 only if nothing failed (docs/contributing/testing.md).
 */
import { forgetAccount, NO_ACCOUNT } from '../support/no-account.ts';
import { has } from '../support/tools.ts';
import { Commands } from '../tools/runner/commands.ts';
import { tallyOf } from '../tools/runner/tally.ts';
import { comparisonsOf } from './comparisons.ts';
import { LeftOutError, type Part, type Running } from './part.ts';
import { allParts } from './parts.ts';
import { countsOf, type Outcome, summaryTable, type TimedOutcome } from './summary.ts';

const FOLDER = 'test/truth';

const commands = new Commands();

// The servers and commands of the parts inherit this.
forgetAccount();
Object.assign(process.env, NO_ACCOUNT);
// Many container images set this. Python would then compile its packages again at each start.
delete process.env.PYTHONDONTWRITEBYTECODE;

async function run(part: Part): Promise<Outcome> {
  const { name, beside } = part;
  const progress = (text: string) => console.log(`${name}: ${text}`);
  const leftOut = (missing: string[]): Outcome => {
    progress(`left out, since this machine has no ${missing.join(', no ')}`);
    return { part: name, beside, kind: 'left out', missing };
  };
  const missing = part.needs.filter((tool) => !has(tool)).map((tool) => tool.name);
  if (missing.length > 0) return leftOut(missing);
  try {
    const running = await part.start(progress);
    try {
      const exactly = running.version === undefined ? beside : `${beside} ${running.version}`;
      return { part: name, beside: exactly, kind: 'ran', ...(await test(part, running.env)) };
    } finally {
      await running.stop();
    }
  } catch (error) {
    if (error instanceof LeftOutError) return leftOut([error.message]);
    console.error(`${name}: broke off: ${error instanceof Error ? error.message : error}`);
    return { part: name, beside, kind: 'broke off' };
  }
}

/** Parts whose tests are running. */
let testing = 0;

async function test({ name, suites = [] }: Part, env: Running['env']) {
  testing += 1;
  const files = [`${FOLDER}/${name}/**/*.truth.ts`, ...suites];
  const tested = await commands.runVitest(['--config', `${FOLDER}/vitest.truth.config.ts`], {
    ...process.env,
    // Some variables, such as NODE_EXTRA_CA_CERTS, count only from the start. `vitest.config.ts` removes others again.
    ...env,
    TRUTH_ENV: JSON.stringify(env),
    TRUTH_FILES: JSON.stringify(files),
  });
  testing -= 1;
  return { counts: tallyOf(tested), comparisons: comparisonsOf(tested.report) };
}

/** The parts that the arguments name, by default all but the large ones. */
function chosen(parts: readonly Part[], names: readonly string[]): readonly Part[] {
  const unknown = names.filter((name) => !parts.some((part) => part.name === name));
  if (unknown.length > 0) {
    const known = parts.map(({ name }) => name).join(', ');
    console.error(`there is no part ${unknown.join(', ')}; the parts are ${known}`);
    return [];
  }
  return parts.filter(({ name, isLarge }) => (names.length === 0 ? !isLarge : names.includes(name)));
}

/** Vitest gets the signals itself. Before and after it, the processes of a part end with this one (`command.ts`). */
function stop(signal: NodeJS.Signals): void {
  if (testing > 0) return;
  console.log(`stopped by ${signal}\n\n0 passed, 1 failed`);
  process.exit(1);
}
process.on('SIGINT', stop).on('SIGTERM', stop);

/** These parts take longest, so they begin first. */
const LONGEST = ['aws', 'application', 'containers', 'workloads', 'templates'];
/** More than two cores, since parts wait for their servers much of the time. */
const LANES = 4;

async function runAll(parts: readonly Part[]): Promise<TimedOutcome[]> {
  const rank = ({ name }: Part): number => [...LONGEST, name].indexOf(name);
  const waiting = parts.toSorted((a, b) => rank(a) - rank(b)).values();
  const outcomes: TimedOutcome[] = [];
  const lane = async (): Promise<void> => {
    for (const part of waiting) {
      if (commands.stopped) return;
      const began = performance.now();
      outcomes.push({ ...(await run(part)), seconds: Math.round((performance.now() - began) / 1000) });
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return outcomes.sort((a, b) => a.part.localeCompare(b.part));
}

const outcomes = await runAll(chosen(await allParts(), process.argv.slice(2)));
const { passed, failed } = countsOf(outcomes);
process.exitCode = failed === 0 && !commands.stopped ? 0 : 1;
console.log(`\n${summaryTable(outcomes)}\n\n${passed} passed, ${failed} failed`);
