import fc from 'fast-check';
import { afterAll, afterEach, vi } from 'vitest';
import { cpuSeconds } from './cpu-time.ts';
import { keepEnvironment } from './environment.ts';
import { RUN_SEED } from './tries.ts';

// Runs before every test file.
fc.configureGlobal({ seed: RUN_SEED });

afterEach(({ task }) => {
  if (task.result?.state === 'fail') console.error(`${task.name}: failed with SEED=${RUN_SEED}`);
});

// Files share processes, so each leaves the environment and the clock as it has found them.
const { env } = process;
const restoreEnvironment = keepEnvironment();
afterAll(() => {
  vi.useRealTimers().unstubAllEnvs().unstubAllGlobals();
  if (process.env !== env) throw new Error('This file has replaced process.env. Restore it with keepEnvironment.');
  restoreEnvironment();
});

const cpuBefore = cpuSeconds();
// biome-ignore lint/correctness/noEmptyPattern: Vitest demands a pattern for the fixtures.
afterAll(({}, file) => {
  file.meta.cpuSeconds = cpuSeconds() - cpuBefore;
});
