import { read, repositoryFiles } from '../../architecture/repository.ts';

/** True if the name of a test file says that it needs the build, or a program besides Node. */
export function needsBuild(path: string): boolean {
  return /\.integration\.test\.ts$|^(examples|test\/engine|test\/package)\//.test(path);
}

/**
 * The test files of `npm run test:integration`. A file joins them by a name that says what it needs, or by a folder that
 * holds only slow tests. Every other file belongs to `npm test`.
 */
export const INTEGRATION = [
  '**/*.{memory,database,integration}.test.ts',
  '{bench,examples}/**/*.test.ts',
  'test/{engine,faults,package,task-reporter}/**/*.test.ts',
];

const CHANGES_MODULES =
  /\b(vi\.(mock|doMock|resetModules)|start(Applier|Reaper)Bed|new ProcessClock)\(|spyOn\(Socket\./;

/**
 * The test files that get a process of their own, because they or their beds replace or reload modules, or watch every
 * socket. A `ProcessClock` would wait for ever for a message port that an earlier file has left open. All other files share
 * processes, which saves loading the same modules hundreds of times.
 */
export const ALONE: string[] = repositoryFiles().filter(
  (path) => path.endsWith('.test.ts') && CHANGES_MODULES.test(read(path)),
);
