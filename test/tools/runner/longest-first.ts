import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { needsBuild } from './suites.ts';

/**
 * Begins with the files that start programs, since one that began last would keep one worker busy alone. Files that share a
 * process stand together at the end: a worker goes on with the next file only if that shares its process too.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId, project: { config } }: TestSpecification): number => {
      const path = relative(config.root, moduleId);
      if (config.isolate) return 0;
      if (/^test\/(package|features)\//.test(path)) return 1;
      return needsBuild(path) ? 2 : 3;
    };
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}
