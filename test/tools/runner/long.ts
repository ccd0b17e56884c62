/**
 * `npm run test:long [-- PART…]` runs the tests that have a size or a seed, at their full size and with a fresh seed.
 * The part `mutants` runs `npm run mutants -- --strict` on the targets that are kept clean.
 * `--list` prints the parts. SEEDS sets the number of rounds, and SEED the seed of the first. The last line counts the parts
 * of all rounds as `N passed, N failed`.
 */
import { randomInt } from 'node:crypto';
import { Commands } from './commands.ts';
import { filesOfLongPart, KEPT_CLEAN, LONG_PARTS, TRUTH_RUNS } from './long-parts.ts';
import { tallyOf } from './tally.ts';

const commands = new Commands();
const PARTS = [...LONG_PARTS, 'mutants'];

/**
 * Uses the fixed seed and the small sizes, so that a mutant survives only after a change. It has one worker, because a
 * time-out on busy cores would count as noticed.
 */
async function mutantsPass(): Promise<boolean> {
  const args = ['--import', 'tsx', 'test/tools/mutants/main.ts', '--strict', '--workers=1', ...KEPT_CLEAN];
  const env = { ...process.env, SEED: undefined, FULL_SIZE: undefined };
  return (await commands.run(process.execPath, args, { env })) === 0;
}

async function passes(part: string, seed: string): Promise<boolean> {
  if (part === 'mutants') return mutantsPass();
  const env = { ...process.env, FULL_SIZE: process.env.FULL_SIZE || '1', SEED: seed };
  const truth = TRUTH_RUNS[part];
  if (truth !== undefined) {
    const args = ['--import', 'tsx', 'test/truth/main.ts', truth.part];
    return (await commands.run(process.execPath, args, { env: { ...env, ...truth.env } })) === 0;
  }
  const tested = await commands.runVitest(['--maxWorkers=2', ...filesOfLongPart(part)], env);
  return tallyOf(tested).failed === 0;
}

/** Runs every part whatever fails, and answers the exit status. */
async function runRounds(parts: readonly string[], rounds: number): Promise<number> {
  const lines: string[] = [];
  const counts = { passed: 0, failed: 0 };
  for (let round = 0; round < rounds; round++) {
    const seed = (round === 0 && process.env.SEED) || String(randomInt(2 ** 31));
    for (const part of parts) {
      if (commands.stopped) break;
      const command = `SEED=${seed} npm run test:long -- ${part}`;
      console.log(`\n> ${command}`);
      const result = (await passes(part, seed)) ? 'passed' : 'failed';
      counts[result] += 1;
      lines.push(`${result}: ${command}`);
    }
  }
  console.log(`\n${lines.join('\n')}\n\n${counts.passed} passed, ${counts.failed} failed`);
  return counts.failed === 0 && !commands.stopped ? 0 : 1;
}

const names = process.argv.slice(2);
const unknown = names.filter((name) => !PARTS.includes(name));
const rounds = Number(process.env.SEEDS || 1);
if (names.includes('--list')) {
  console.log(PARTS.join('\n'));
} else if (unknown.length > 0) {
  console.error(`there is no part ${unknown.join(', ')}; the parts are ${PARTS.join(', ')}`);
  process.exitCode = 2;
} else if (!Number.isInteger(rounds) || rounds < 1) {
  console.error(`SEEDS: expected a number of rounds, 1 or more, got "${process.env.SEEDS}"`);
  process.exitCode = 2;
} else {
  process.exitCode = await runRounds(names.length > 0 ? names : PARTS, rounds);
}
