import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig, type TestUserConfig } from 'vitest/config';
import { FIXED_SEED } from './test/support/fixed-seed.ts';
import { forgetAccount, NO_ACCOUNT } from './test/support/no-account.ts';
import { LongestFirst } from './test/tools/runner/longest-first.ts';
import { ALONE, INTEGRATION } from './test/tools/runner/suites.ts';

forgetAccount();

// The workers inherit the seed of the random tests. Only `npm run test:long` draws a fresh one.
process.env.SEED ||= String(process.env.FULL_SIZE === undefined ? FIXED_SEED : randomInt(2 ** 31));

// Node 22 and later keep compiled code there, for the workers and for the programs that tests start.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL('node_modules/.cache/compiled', import.meta.url));

const NOT_OURS = ['**/node_modules/**', '**/cdk.out/**', 'out/**', 'dist/**'];

export const settings: TestUserConfig = {
  environment: 'node',
  setupFiles: ['test/support/seeded.ts'],
  pool: 'forks',
  // For tests that start an engine on a busy machine of two cores. No test passes or fails by its duration.
  testTimeout: 600_000,
  hookTimeout: 600_000,
  expect: { poll: { timeout: 180_000 } },
  allowOnly: false,
  restoreMocks: true,
  unstubEnvs: true,
  unstubGlobals: true,
};

const IS_NODE_24 = Number.parseInt(process.versions.node, 10) >= 24;

/**
 * Most files share processes, in which Node loads the modules itself. That takes a quarter less CPU time than Vite's module
 * runner, which only the files that replace modules need.
 */
export const SHARING: TestUserConfig = {
  isolate: false,
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [
    ...(IS_NODE_24 ? [] : ['--import', 'tsx/esm']),
    // WebAssembly strips types and validates templates. Optimizing it takes longer than running it.
    '--liftoff-only',
    '--min-semi-space-size=32',
  ],
};

/** The quick tests end before V8's costliest compiler pays off, and its threads would find no idle core. Longer ones need it. */
const FOR_QUICK_TESTS = process.env.FULL_SIZE === undefined ? ['--no-turbofan', '--single-threaded'] : [];

/** A poll of these tests often runs a whole command, and would take the cores from the work that it waits for. */
export const SLOW_POLLS: TestUserConfig = { expect: { poll: { ...settings.expect?.poll, interval: 300 } } };

const project = (name: string, own: TestUserConfig) => ({ test: { ...settings, name, ...own } });

export default defineConfig({
  test: {
    env: NO_ACCOUNT,
    globalSetup: ['test/support/announce.ts', 'test/support/build-first.ts'],
    // One more than cores, since tests of engines wait at times. More would stretch them, and they poll all the while.
    maxWorkers: Math.min(4, availableParallelism() + 1),
    sequence: { sequencer: LongestFirst },
    projects: [
      project('quick', {
        include: ['**/*.test.ts'],
        exclude: [...NOT_OURS, ...ALONE, ...INTEGRATION],
        ...SHARING,
        execArgv: [...(SHARING.execArgv ?? []), ...FOR_QUICK_TESTS],
      }),
      project('integration', { include: INTEGRATION, exclude: [...NOT_OURS, ...ALONE], ...SHARING, ...SLOW_POLLS }),
      project('integration-alone', { include: ALONE }),
    ],
    coverage: {
      provider: 'v8',
      include: ['lib/**/*.ts', 'functions/**/*.ts', 'infra/**/*.ts', 'local/**/*.ts'],
      exclude: ['**/*.test.ts'],
      reporter: ['text', 'html', 'json-summary'],
      reportsDirectory: 'coverage',
    },
  },
});
