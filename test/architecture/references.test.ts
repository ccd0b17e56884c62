import { describe, expect, it } from 'vitest';
import { anchorsOf, brokenLinks, brokenReferences, missingPathsAmong } from './references.ts';
import { read, repositoryFiles } from './repository.ts';

/** Names of files that are not in the repository: users write them, tools make them, or SwarmKit has them. */
const ELSEWHERE = new Set([
  'try.mjs',
  'crash.mjs',
  'app.ts',
  'berth.yaml',
  'compose.yml',
  'compose.override.yaml',
  'docker-compose.yml',
  'docker-compose.yaml',
  'cdk.context.json',
  'index.mjs',
  'api/types.proto',
  'x.test.ts',
  'x.about.test.ts',
  'x.memory.test.ts',
  'x.database.test.ts',
  'x.integration.test.ts',
]);

describe('comments and pages', () => {
  it('name only files that exist, and link only to headings that exist', () => {
    const broken = brokenReferences().filter((one) => !ELSEWHERE.has(one.split(': ')[1] ?? ''));
    expect(broken).toEqual([]);
  });
});

it("the manual's index links to every page for users", () => {
  const pages = repositoryFiles().flatMap((path) => /^docs\/(?!contributing\/|README)(.*\.md)$/.exec(path)?.[1] ?? []);
  const linked = new Set(read('docs/README.md').match(/(?<=\]\()[^)#]+/g));
  expect(pages).toContain('reference/cost.md');
  expect(pages.filter((page) => !linked.has(page))).toEqual([]);
});

it('messages, alarms and manifests name only pages and headings that exist', () => {
  const sources = repositoryFiles().filter((path) =>
    /^(?!test\/).*(?<!\.test)\.(?:tsx?|mjs|py|tf|yaml|service)$/.test(path),
  );
  const named = new Set(sources.flatMap((path) => read(path).match(/(?<!\w\/)docs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? []));
  expect(named).toContain('docs/reference/commands.md#exit-status');
  expect([...named].flatMap((target) => brokenLinks('message.md', `[](${target})`))).toEqual([]);
});

describe('missingPaths', () => {
  const missingPaths = missingPathsAmong(repositoryFiles());

  it.each([
    ['lib/x.ts', '// See lib/nowhere.ts.', 'lib/nowhere.ts'],
    ['lib/x.ts', '/** As `nowhere.ts` has it. */', 'nowhere.ts'],
    ['docs/x.md', 'Stores are in `lib/nowhere`.', 'lib/nowhere'],
    ['docs/x.md', 'See ../nowhere/a.md', '../nowhere/a.md'],
  ])('reports what %s names and nobody finds: %s', (path, text, name) => {
    expect(missingPaths(path, text)).toEqual([`${path}:1: ${name}`]);
  });

  it.each([
    ['lib/x.ts', '// lib/time.ts, ./time.ts and `time.ts`'],
    ['lib/x.ts', "import './nowhere.ts';"],
    ['docs/x.md', '`lib/store`, ../lib/time.ts, https://example.com/a/b.md, `prod/game`, /dev/null/a.json'],
    ['docs/x.md', '```\nlib/nowhere.ts\n```'],
  ])('reports nothing of %s: %s', (path, text) => {
    expect(missingPaths(path, text)).toEqual([]);
  });
});

describe('brokenLinks', () => {
  it('reports missing files and missing headings', () => {
    const text =
      '# One\n[a](#one) [b](#two) [c](../README.md) [d](nowhere.md) [e](../README.md#nowhere) [f](https://a.b/c)';
    expect(brokenLinks('docs/x.md', text)).toEqual(
      ['#two', 'nowhere.md', '../README.md#nowhere'].map((target) => `docs/x.md:2: ${target}`),
    );
  });

  it('knows the anchors of headings as GitHub makes them', () => {
    const text = '# What `npm test` runs, and why\n## [Seeds](x.md)\n## Seeds\n```\n# no heading\n```';
    expect([...anchorsOf(text)]).toEqual(['what-npm-test-runs-and-why', 'seeds', 'seeds-1']);
  });
});

describe('a test outside of test/', () => {
  it('begins with the name of the file beside it that it tests, or with the name of its folder', () => {
    const files = new Set(repositoryFiles());
    const isBeside = (path: string) => {
      const [folder = '', name = ''] = [path.slice(0, path.lastIndexOf('/')), path.slice(path.lastIndexOf('/') + 1)];
      const words = name.replace(/\.test\.ts$/, '').split('.');
      const subjects = words.map((_, at) => words.slice(0, at + 1).join('.'));
      return subjects.some((one) => files.has(`${folder}/${one}.ts`) || folder.split('/').at(-1) === one);
    };
    const tests = [...files].filter((path) => path.endsWith('.test.ts') && !path.startsWith('test/'));
    expect(tests.filter((path) => !isBeside(path))).toEqual([]);
  });
});
