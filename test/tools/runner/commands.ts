import { type SpawnOptions, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { failureLines, skippedLines, type TestReport, type TestRun } from './tally.ts';

const vitest = join(createRequire(import.meta.url).resolve('vitest/package.json'), '..', 'vitest.mjs');
const progress = fileURLToPath(new URL('progress-reporter.ts', import.meta.url));

/** Runs commands, and passes on the signals that ask to stop. */
export class Commands {
  #stopped = false;

  /** True if a signal asked to stop while a command ran. No other command should run then. */
  get stopped(): boolean {
    return this.#stopped;
  }

  /** Runs a command and passes signals on. Returns its exit status, or null if a signal ended it. */
  run(command: string, args: readonly string[], options: SpawnOptions = {}, onOutput?: (text: string) => void) {
    return new Promise<number | null>((resolve) => {
      const child = spawn(command, args, { stdio: 'inherit', ...options });
      for (const stream of [child.stdout, child.stderr])
        stream?.setEncoding('utf8').on('data', (text) => onOutput?.(text));
      const stop = (signal: NodeJS.Signals) => {
        this.#stopped = true;
        child.kill(signal);
      };
      process.on('SIGINT', stop).on('SIGTERM', stop);
      const done = (status: number | null) => {
        process.off('SIGINT', stop).off('SIGTERM', stop);
        resolve(status);
      };
      child.on('error', (error) => {
        console.error(`${command} could not be started: ${error.message}`);
        done(1);
      });
      child.on('close', done);
    });
  }

  /** Runs a line of the shell, and keeps its output instead of showing it. */
  async capture(line: string) {
    let output = '';
    const status = await this.run(line, [], { shell: true, stdio: ['ignore', 'pipe', 'pipe'] }, (text) => {
      output += text;
    });
    return { status, output };
  }

  /** Runs vitest and reads its report; the report is undefined if vitest ended without one. */
  async runVitest(args: readonly string[], env: NodeJS.ProcessEnv = process.env): Promise<TestRun> {
    const folder = mkdtempSync(join(tmpdir(), 'berth-test-'));
    const file = join(folder, 'report.json');
    try {
      const reporters = [
        `--reporter=${progress}`,
        '--silent=passed-only',
        '--reporter=json',
        `--outputFile.json=${file}`,
      ];
      const status = await this.run(process.execPath, [vitest, 'run', ...reporters, ...args], { env });
      const chosenByName = args.some((arg) => /^(-t|--testNamePattern)\b/.test(arg));
      const run = { status, report: reportIn(file), chosenByName };
      for (const line of [...skippedLines(run.report), ...failureLines(run)]) console.log(line);
      return run;
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
}

function reportIn(file: string): TestReport | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as TestReport;
  } catch {
    return undefined;
  }
}
