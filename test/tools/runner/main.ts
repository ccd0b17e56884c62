/**
 * `npm test [-- ARGUMENTS OF VITEST]` runs the type checks of `npm run check` and the quick tests, all of them whatever fails.
 * With `--integration` as its first argument it runs the other checks and tests instead.
 * The last line is `N passed, N failed`; the exit status is 0 only if nothing failed.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { has, INTEGRATION_TOOLS } from '../../support/tools.ts';
import { Commands } from './commands.ts';
import { type TestCounts, tallyOf } from './tally.ts';

const commands = new Commands();

/** These judge the source and not what it does, and would be a fifth of the CPU time of `npm test`. */
const STYLE_CHECK = /\b(lint|format:check|dead-code|check:imports)$/;

/** test/architecture/imports.integration.test.ts runs this one, since it also needs the list of all imports. */
const RUN_BY_A_TEST = 'npm run check:imports';

/** The commands of the script `check` in package.json. Here the others run too after one has failed. */
function checks(): string[] {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> };
  return (scripts.check ?? '').split('&&').map((command) => command.trim());
}

/** Runs the checks one after the other, and keeps what the failed ones print. */
async function runChecks(chosen: readonly string[]): Promise<TestCounts & { readonly output: string }> {
  const counts = { passed: 0, failed: 0, output: '' };
  for (const command of chosen) {
    if (commands.stopped) break;
    const { status, output } = await commands.capture(command);
    counts[status === 0 ? 'passed' : 'failed'] += 1;
    counts.output += status === 0 ? `passed: ${command}\n` : `\n> ${command}\n${output}failed: ${command}\n`;
  }
  return counts;
}

async function runTests(args: readonly string[]): Promise<TestCounts> {
  return tallyOf(await commands.runVitest(args));
}

/** True if the arguments choose files by their paths. */
async function namesFiles(args: readonly string[]): Promise<boolean> {
  if (args.length === 0) return false;
  const { parseCLI } = await import('vitest/node');
  return parseCLI(['vitest', 'run', ...args], { allowUnknownOptions: true }).filter.length > 0;
}

/** Files that the user names run whichever suite they belong to. */
async function quick(args: readonly string[]): Promise<TestCounts> {
  const projects = (await namesFiles(args)) ? [] : ['--project=quick'];
  // These tests seldom wait, and each further worker would load and compile all modules once more.
  const isChosen = args.some((arg) => /^--max-?workers/i.test(arg));
  const workers = isChosen ? [] : [`--maxWorkers=${Math.min(4, availableParallelism())}`];
  return runBoth(
    checks().filter((command) => !STYLE_CHECK.test(command)),
    [...projects, ...workers, ...args],
  );
}

async function runBoth(chosen: readonly string[], args: readonly string[]): Promise<TestCounts> {
  const testing = runTests(args).finally(() => console.log('\nThe checks:'));
  const [checked, tested] = await Promise.all([runChecks(chosen), testing]);
  process.stdout.write(checked.output);
  return { passed: checked.passed + tested.passed, failed: checked.failed + tested.failed };
}

/** A missing tool is told at once and not after minutes. Files that the user names may not need it, so they run. */
async function integration(args: readonly string[]): Promise<TestCounts> {
  const all = ['--project=integration*', ...args];
  if (await namesFiles(args)) return runTests(all);
  const missing = INTEGRATION_TOOLS.filter((tool) => !has(tool));
  if (missing.length === 0)
    return runBoth(
      checks().filter((command) => STYLE_CHECK.test(command) && command !== RUN_BY_A_TEST),
      all,
    );
  for (const { name } of missing) console.log(`failed: this machine has no ${name}`);
  console.log('Install that, or name tests that do not need it: npm run test:integration -- test/cases');
  return { passed: 0, failed: missing.length };
}

const args = process.argv.slice(2);
const { passed, failed } = args[0] === '--integration' ? await integration(args.slice(1)) : await quick(args);
// process.exit() would end the process before a pipe has taken the last line.
process.exitCode = failed === 0 && !commands.stopped ? 0 : 1;
console.log(`\n${passed} passed, ${failed} failed`);
