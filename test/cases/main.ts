import { SingleBar } from 'cli-progress';
import { Command, CommanderError } from 'commander';
import { systemClock } from '../../lib/time.ts';
import { type AnyCase, CaseFileError, readCaseFile } from './case-file.ts';
import { EngineWay } from './engine-way.ts';
import { type CaseVerdict, isCovered, judged } from './judge.ts';
import type { Way } from './outcome.ts';
import { PURE_WAY } from './pure-way.ts';

// The SDK warns on every start that support of Node 20 ends, which says nothing about the cases.
process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';

/** Exit status if no case was run, because an argument is wrong or a file cannot be read. */
const UNUSABLE = 2;

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (error instanceof CommanderError) {
    process.exitCode = error.exitCode === 0 ? 0 : UNUSABLE;
  } else if (error instanceof CaseFileError) {
    console.error(`error: ${error.message}`);
    process.exitCode = UNUSABLE;
  } else {
    throw error;
  }
}

async function main(args: readonly string[]): Promise<number> {
  const command = new Command('npm run cases --')
    .description('Runs cases against the product, through the pure code and through the local engine.')
    .argument('<FILE...>', 'files of cases, each a JSON array')
    .addHelpText('after', '\nExit status: 0 no case failed, 1 some did, 2 nothing was run.')
    .showHelpAfterError()
    .exitOverride();
  const files = command.parse(args, { from: 'user' }).args;
  const cases = files.flatMap((file) => readCaseFile(file));
  const verdicts = await runAll(cases);
  const failed = verdicts.filter(({ problems }) => problems.length > 0);
  for (const { id, way, problems } of failed) {
    console.log(`FAILED ${id} (${way}): ${problems.join('; ')}`.replaceAll(/\s*\n\s*/g, ' '));
  }
  const passed = verdicts.length - failed.length;
  console.log(`${passed} passed, ${failed.length} failed`);
  return failed.length === 0 ? 0 : 1;
}

async function runAll(cases: readonly AnyCase[]): Promise<CaseVerdict[]> {
  const bar = startBar(cases.length * 2);
  const engine = await engineFor(cases, (step) => bar?.update({ now: step }));
  const verdicts: CaseVerdict[] = [];
  try {
    for (const [at, one] of cases.entries()) {
      bar?.update({ now: one.id });
      for await (const verdict of judged(one, at, [PURE_WAY, engine], systemClock())) {
        verdicts.push(verdict);
        bar?.increment();
      }
    }
  } finally {
    bar?.stop();
    await engine.stop?.();
  }
  return verdicts;
}

/** The engine, if a case needs it. If it does not start, every case fails with the reason. */
async function engineFor(
  cases: readonly AnyCase[],
  onProgress: (step: string) => void,
): Promise<Way & { stop?: () => Promise<void> }> {
  if (!cases.some(isCovered)) return failing(new Error('it was not started'));
  try {
    return await EngineWay.start(onProgress);
  } catch (error) {
    return failing(error);
  }
}

function failing(error: unknown): Way {
  const reason = error instanceof Error ? error.message : String(error);
  const fail = () => Promise.reject(new Error(`the local engine did not start: ${reason}`));
  return { name: 'engine', run: fail, window: fail, reaper: fail, scaler: fail };
}

function startBar(total: number): SingleBar | undefined {
  if (!process.stderr.isTTY) return undefined;
  const bar = new SingleBar({ format: '{bar} {value}/{total} {now}', clearOnComplete: true, stream: process.stderr });
  bar.start(total, 0, { now: '' });
  return bar;
}
