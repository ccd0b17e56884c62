import { relative } from 'node:path';
import { expect, it } from 'vitest';
import { SUITES } from '../tools/runner/suites.ts';
import { shell } from './fixture.ts';
import { ROOT, read, repositoryFiles } from './repository.ts';

/** The files that Vitest itself finds, each with its project. */
const { output } = await shell('vitest list --filesOnly --json 2>/dev/null', ROOT);
const listed = JSON.parse(output) as { file: string; projectName: string }[];

const filesOf = (projects: readonly string[]): string[] =>
  listed.filter(({ projectName }) => projects.includes(projectName)).map(({ file }) => relative(ROOT, file));

const [quick, integration] = [filesOf(SUITES.quick), filesOf(SUITES.integration)];

it('every test file belongs to npm test, to npm run test:integration or to the long run alone, and none runs twice', () => {
  const all = repositoryFiles().filter((path) => /\.(test|spec)\.[cm]?[jt]sx?$/.test(path));
  expect([...quick, ...integration, ...filesOf(['long'])].sort()).toEqual(all);
});

it('no file of npm test uses kubectl or Python', () => {
  const usesTool = (path: string) => /^import .*\/(support\/(kubectl|python)|kubectl-bed)\.ts';$/m.test(read(path));
  expect(quick.filter(usesTool)).toEqual([]);
  expect(integration.filter(usesTool)).not.toEqual([]);
});

it('the files that replace or reload modules or watch sockets, and no others, are listed to run alone in test/tools/runner/suites.ts', () => {
  const changesModules = (path: string) =>
    /\b(vi\.(mock|doMock|resetModules)|start(Applier|Reaper)Bed)\(|spyOn\(Socket\./.test(read(path));
  expect(filesOf(['alone', 'integration-alone']).sort()).toEqual(
    [...quick, ...integration].filter(changesModules).sort(),
  );
});
