import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import base, { settings } from '../../../vitest.config.ts';
import { keptWorker } from './kept-worker.ts';

/** The first test that fails ends the run of a mutant, so tests with random values come last: they take longest. */
class ExamplesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isSlow = ({ moduleId }: TestSpecification) => Number(moduleId.includes('.property.'));
    return files.toSorted((a, b) => isSlow(a) - isSlow(b) || (a.moduleId < b.moduleId ? -1 : 1));
  }
}

/** The tests that `npm run mutants` runs for every mutant (docs/contributing/testing.md). */
export default defineConfig({
  plugins: [
    {
      name: 'kept-worker',
      // Stryker sets the pool itself, so it can be replaced only after that.
      configureVitest({ project }) {
        Object.assign(project.config, { pool: keptWorker.name, poolRunner: keptWorker });
      },
    },
  ],
  test: {
    ...settings,
    env: base.test?.env ?? {},
    include: (process.env.MUTANTS_TESTS ?? 'lib/model/**/*.test.ts').split(' '),
    setupFiles: ['test/support/seeded.ts', 'test/tools/mutants/setup.ts'],
    // Vitest then starts one file at a time, and starts no more once a test has failed.
    isolate: true,
    maxWorkers: 1,
    reporters: [{}],
    sequence: { sequencer: ExamplesFirst },
  },
});
