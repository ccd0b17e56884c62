import fc from 'fast-check';
import { afterAll, afterEach, vi } from 'vitest';
import { RUN_SEED } from './tries.ts';

// Runs before every test file.
fc.configureGlobal({ seed: RUN_SEED });

afterEach(({ task }) => {
  if (task.result?.state === 'fail') console.error(`${task.name}: failed with SEED=${RUN_SEED}`);
});

// Files share processes, so each leaves the environment and the clock as it has found them.
const environment = { ...process.env };
afterAll(() => {
  vi.useRealTimers().unstubAllEnvs().unstubAllGlobals();
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
  Object.assign(process.env, environment);
});
