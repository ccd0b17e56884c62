import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Test files that take longest, by the beginning of their path. A file that is missing here costs time and nothing else. */
const LONG = [
  'test/package/',
  'test/console/browser',
  'test/upgrade/',
  'test/features/',
  'test/engine/',
  'test/cases/',
  'examples/',
  'demo/main',
  'local/main',
  'demo/scaler-demo',
  'demo/scenes/',
  'local/',
  'test/architecture/',
  'test/faults/',
];

/**
 * Begins with the files that take longest, since one that began last would keep one worker busy alone. Files that share a
 * process stand together at the end: a worker goes on with the next file only if that shares its process too.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId, project }: TestSpecification) => {
      const at = LONG.findIndex((path) => moduleId.includes(`/${path}`));
      return (project.config.isolate ? 0 : LONG.length + 1) + (at === -1 ? LONG.length : at);
    };
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
