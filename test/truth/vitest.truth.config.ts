import { defineConfig } from 'vitest/config';
import base, { SHARING, SLOW_POLLS, settings } from '../../vitest.config.ts';

/** The comparisons of `npm run truth`, which starts the servers first and passes their addresses on (`test/truth/main.ts`). */
export default defineConfig({
  test: {
    env: { ...base.test?.env, ...JSON.parse(process.env.TRUTH_ENV ?? '{}') },
    globalSetup: base.test?.globalSetup ?? [],
    // The tests of a part share its servers, and the modules that they have loaded.
    fileParallelism: false,
    // `SHARING` has to stay in a project. At the top it would also apply to the reporter, which Node 20 cannot load by itself.
    projects: [
      {
        test: {
          ...settings,
          ...SHARING,
          ...SLOW_POLLS,
          name: 'truth',
          include: JSON.parse(process.env.TRUTH_FILES ?? '["test/truth/**/*.truth.ts"]'),
          fileParallelism: false,
        },
      },
    ],
  },
});
