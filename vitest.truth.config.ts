import { defineConfig } from 'vitest/config';
import base, { SHARING, SLOW_POLLS, settings } from './vitest.config.ts';

/** The comparisons of `npm run truth`, which starts the servers first and passes their addresses on (`test/truth/main.ts`). */
export default defineConfig({
  test: {
    ...settings,
    ...SHARING,
    ...SLOW_POLLS,
    env: { ...base.test?.env, ...JSON.parse(process.env.TRUTH_ENV ?? '{}') },
    include: JSON.parse(process.env.TRUTH_FILES ?? '["test/truth/**/*.truth.ts"]'),
    globalSetup: base.test?.globalSetup ?? [],
    // The tests of a part share its servers, and the modules that they have loaded.
    fileParallelism: false,
  },
});
