import { dirname, join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { filesOfLongPart, LONG_PARTS, LONG_TRUTH_PARTS } from '../tools/runner/long-parts.ts';
import { shell } from './fixture.ts';
import { ROOT, read, repositoryFiles } from './repository.ts';

/** The files that Vitest itself finds, each with its project. */
const { output } = await shell('vitest list --filesOnly --json 2>/dev/null', ROOT);
const listed = JSON.parse(output) as { file: string; projectName: string }[];

const filesOf = (suite: string): string[] =>
  listed.filter(({ projectName }) => projectName.startsWith(suite)).map(({ file }) => relative(ROOT, file));

const [quick, integration] = [filesOf('quick'), filesOf('integration')];

it('every test file belongs to npm test or to npm run test:integration, and none runs twice', () => {
  const all = repositoryFiles().filter((path) => /\.(test|spec)\.[cm]?[jt]sx?$/.test(path));
  expect([...quick, ...integration].sort()).toEqual(all);
});

it('no file of npm test uses kubectl or Python', () => {
  const usesTool = (path: string) => /^import .*\/(support\/(kubectl|python)|kubectl-bed)\.ts';$/m.test(read(path));
  expect(quick.filter(usesTool)).toEqual([]);
  expect(integration.filter(usesTool)).not.toEqual([]);
});

/** The files that these files load. The command is left out, since it imports what any of its commands may need. */
function loadedBy(paths: readonly string[]): string[] {
  const found = new Set(paths);
  for (const path of found) {
    if (path === 'lib/cli/program.ts') continue;
    for (const [, name = ''] of read(path).matchAll(/^(?:import|export) (?!type )[^;]*?'(\.[^']+\.ts)';/gm)) {
      found.add(join(dirname(path), name));
    }
  }
  return [...found];
}

const [DATABASE, BUILD] = ['local/dynamodb/dynoxide.ts', 'lib/installation/built.ts'];

it.each([
  ['memory', []],
  ['database', [DATABASE]],
  ['integration', [DATABASE, BUILD]],
])('the files with "%s" in their names need no more than that says', (kind, needs) => {
  const loaded = loadedBy(integration.filter((path) => path.endsWith(`.${kind}.test.ts`)));
  expect([DATABASE, BUILD].filter((path) => loaded.includes(path))).toEqual(needs);
});

it('every part of npm run test:long has files, unless npm run truth runs it', () => {
  expect(LONG_PARTS.filter((part) => filesOfLongPart(part).length === 0)).toEqual(LONG_TRUTH_PARTS);
});
