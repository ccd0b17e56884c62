import { readdirSync, readFileSync } from 'node:fs';
import { matchesGlob, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import type { CollectedTest } from './collector.ts';

/**
 * A test runner for Stryker that bundles the tests with the code and calls them directly. Only the file of the present
 * mutant is instrumented, and tests that have lately noticed a mutant run first. That suits many quick tests which
 * cover most of the code each, and need nothing of Vitest but `describe`, `it` and `expect`.
 */

/** What the instrumented code shares with its runner. */
interface Instrumentation {
  readonly activeMutant: string | undefined;
  currentTestId?: string | undefined;
  mutantCoverage?: unknown;
}

interface MutantRun {
  readonly activeMutant: { readonly id: string };
  readonly sandboxFileName: string;
  readonly testFilter?: readonly string[];
}

/** A test that needs this many microseconds of CPU with a mutant would not end. None needs a fifth of it without. */
const MOST_CPU = 4_000_000;

let active: string | undefined;
let testBegan = process.cpuUsage();
let asked = 0;
const shared: Instrumentation = {
  /** Instrumented code asks all the time, so this can end a loop that no timer could interrupt. */
  get activeMutant() {
    const isDue = active !== undefined && ++asked % 1024 === 0;
    if (isDue && process.cpuUsage(testBegan).user > MOST_CPU) throw new Error('the test does not end');
    return active;
  },
};
Object.assign(globalThis, { __stryker__: shared });

/** Stryker runs this in its sandbox, where every file is instrumented. Only `mutated` stays so, if it is given. */
async function loadTests(mutated?: string): Promise<CollectedTest[]> {
  const patterns = (process.env.MUTANTS_TESTS ?? '').split(' ');
  const files = ['lib', 'test']
    .flatMap((top) => readdirSync(top, { recursive: true }).map((file) => `${top}/${file}`))
    .filter((file) => file.endsWith('.test.ts') && patterns.some((pattern) => matchesGlob(file, pattern)));
  const collector = resolve('test/tools/mutants/collector.ts');
  const imports = files.map((file) => `import ${JSON.stringify(resolve(file))};`);
  const outfile = resolve(`bundles/${process.pid}/${mutated === undefined ? 'all' : relative('.', mutated)}.mjs`);
  const original = (path: string): string => resolve(process.env.MUTANTS_ROOT ?? '', relative('.', path));
  await build({
    stdin: { contents: `export { tests } from ${JSON.stringify(collector)};${imports.join('')}`, resolveDir: '.' },
    bundle: true,
    format: 'esm',
    packages: 'external',
    platform: 'node',
    outfile,
    plugins: [
      {
        name: 'mutants',
        setup({ onResolve, onLoad }) {
          onResolve({ filter: /^vitest$/ }, ({ importer }) => (importer === collector ? null : { path: collector }));
          onLoad({ filter: /\.ts$/ }, ({ path }) => ({
            contents: readFileSync(path === (mutated ?? path) ? path : original(path)),
            loader: 'ts',
          }));
        },
      },
    ],
  });
  return (await import(pathToFileURL(outfile).href)).tests;
}

async function failureOf({ run }: CollectedTest): Promise<string | undefined> {
  testBegan = process.cpuUsage();
  try {
    await run();
    return undefined;
  } catch (error) {
    return String(error).slice(0, 200);
  }
}

class BundledRunner {
  readonly #tests = new Map<string, CollectedTest[]>();
  /** For each test, the lower the sooner: its time, which shrinks when it notices a mutant. */
  readonly #costs = new Map<string, number>();

  capabilities(): object {
    return { reloadEnvironment: false };
  }

  async dryRun(): Promise<object> {
    const tests = [];
    for (const test of await loadTests()) {
      shared.currentTestId = test.name;
      const began = performance.now();
      const failureMessage = await failureOf(test);
      const status = failureMessage === undefined ? 0 : 1;
      tests.push({ id: test.name, name: test.name, status, failureMessage, timeSpentMs: performance.now() - began });
    }
    shared.currentTestId = undefined;
    return { status: 'complete', tests, mutantCoverage: shared.mutantCoverage };
  }

  async mutantRun({ activeMutant, sandboxFileName: file, testFilter }: MutantRun): Promise<object> {
    active = undefined;
    const all = this.#tests.get(file) ?? (await loadTests(file));
    this.#tests.set(file, all);
    const costOf = ({ name }: CollectedTest): number => this.#costs.get(name) ?? 0;
    const tests = all.filter(({ name }) => testFilter?.includes(name) ?? true).sort((a, b) => costOf(a) - costOf(b));
    active = activeMutant.id;
    for (const [at, test] of tests.entries()) {
      const began = performance.now();
      const failureMessage = await failureOf(test);
      const cost = costOf(test);
      this.#costs.set(test.name, failureMessage === undefined ? (3 * cost + performance.now() - began) / 4 : cost / 8);
      if (failureMessage !== undefined)
        return { status: 'killed', killedBy: [test.name], failureMessage, nrOfTests: at + 1 };
    }
    return { status: 'survived', nrOfTests: tests.length };
  }
}

export const strykerPlugins = [{ kind: 'TestRunner', name: 'bundled', injectableClass: BundledRunner }];
