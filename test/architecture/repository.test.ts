import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT, read, readJson, repositoryFiles } from './repository.ts';

interface Manifest {
  readonly [field: string]: unknown;
  readonly version: string;
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly optionalDependencies: Readonly<Record<string, string>>;
  readonly overrides: Readonly<Record<string, string>>;
}

interface Lock {
  readonly version: string;
  readonly lockfileVersion: number;
  readonly packages: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

/** A folder of a developer's machine. The look-behind leaves out relative paths and addresses. */
const MACHINE = /(?:(?<![\w.~$}/-])|(?<=file:\/\/))\/(?:home|Users|root|work)\/[\w.-]+|[A-Z]:\\{1,2}Users\\/;

/** An address of a package registry. Each installation chooses its own. */
const REGISTRY =
  /https?:\/\/[^\s"'`)]*(?:registry|artifactory|nexus|verdaccio)[^\s"'`)]*|registry\.npm[\w]*\.|^\s*(?:@[\w-]+:)?registry\s*=/m;

/** Vitest's ways to skip a test under a condition: a modifier, an option, and `skip` of the test's context. */
const SKIP = /\.(?:runIf|skipIf|skip|todo)\b|[{,] (?:skip|todo)\b[^{}]*\}(?:\) =>|, (?:async )?\()/;

const TEXT = /\.(?:[cm]?[jt]s|json|jsonc|md|html|css|svg|txt|ya?ml|proto|sh|csv)$|(?:^|\/)[^.]+$|(?:^|\/)\.[\w-]+$/;

/** The lines of the repository that `pattern` finds, as `file:line: text`. */
function linesWith(pattern: RegExp | string, files: readonly string[]): string[] {
  return files.flatMap((path) =>
    read(path)
      .split('\n')
      .flatMap((text, index) => {
        const found = typeof pattern === 'string' ? text.includes(pattern) : pattern.test(text);
        return found ? [`${path}:${index + 1}: ${text.trim().slice(0, 160)}`] : [];
      }),
  );
}

describe('the files of the repository', () => {
  const texts = repositoryFiles().filter((path) => TEXT.test(path));

  it('are found', () => {
    expect(texts).toEqual(
      expect.arrayContaining(['.ci/run', '.npmrc', 'LICENSE', 'package-lock.json', 'tsconfig.json']),
    );
  });

  it("contain no path of a developer's machine", () => {
    expect(linesWith(MACHINE, texts)).toEqual([]);
    expect(linesWith(ROOT, texts)).toEqual([]);
  });

  it('contain no address of a package registry', () => {
    expect(linesWith(REGISTRY, texts)).toEqual([]);
  });

  // On the public registry the name belongs to somebody else.
  it('contain no command that could fetch a package by the name of this one', () => {
    const fetching = /\b(?:npx|npm (?:exec|install|i|add))(?: -[\w-]+)* berth(?![\w.-])/;
    expect(linesWith(fetching, texts)).toEqual([]);
  });

  // The runner counts any other skip as a failure, but only on the system on which it happens.
  it('skip tests only with needsLinux, which gives the runner a reason', () => {
    const exempt = /^test\/(?:support\/needs-linux|architecture\/(?:repository|run\.integration)\.test)\.ts$/;
    const tests = texts.filter((path) => /^test\/.*\.ts$|\.test\.ts$/.test(path) && !exempt.test(path));
    expect(linesWith(SKIP, tests)).toEqual([]);
  });

  it('include an executable .ci/run', () => {
    expect(statSync(join(ROOT, '.ci/run')).mode & 0o111).toBe(0o111);
  });

  it.each(['.editorconfig', '.gitattributes', 'CHANGELOG.md', 'LICENSE', 'docs/contributing/design.md'])(
    'include %s',
    (path) => {
      expect(existsSync(join(ROOT, path))).toBe(true);
    },
  );

  it('have the licence that package.json names', () => {
    expect(read('LICENSE')).toMatch(/^\s+Apache License\n\s+Version 2\.0, January 2004/);
    expect(readJson<Manifest>('package.json').license).toBe('Apache-2.0');
  });
});

describe('the patterns', () => {
  // Joined here, so that this file itself contains none of them.
  const at = (...parts: string[]) => parts.join('/');

  it.each([
    at('', 'home', 'jane', 'berth'),
    `"${at('', 'Users', 'jane')}"`,
    at('file://', 'home', 'jane'),
    at('', 'work', 'berth'),
    ['C:', 'Users', 'jane'].join('\\'),
  ])('find a folder of a machine: %s', (text) => {
    expect(text).toMatch(MACHINE);
  });

  it.each(['node_modules/home/x', 'https://example.com/home/page', './root/x', '$' + '{HOME}/home/x', '/homepage'])(
    'let pass: %s',
    (text) => {
      expect(text).not.toMatch(MACHINE);
    },
  );

  it.each([
    at('https:/', ['registry', 'npmjs', 'org'].join('.'), 'zod'),
    at('http:/', 'localhost:4873', 'verdaccio', 'x'),
    ['registry', 'https'].join('='),
    ['@x:registry', 'https'].join(' = '),
  ])('find a registry: %s', (text) => {
    expect(text).toMatch(REGISTRY);
  });

  it.each(['omit-lockfile-registry-resolved=true', 'the registry of pools', 'https://www.npmjs.com/package/zod'])(
    'let pass: %s',
    (text) => {
      expect(text).not.toMatch(REGISTRY);
    },
  );

  it.each([
    'it.runIf(isLinux)(',
    'describe.skipIf(isMac)(',
    '(isLinux ? it : it.skip)(',
    'if (isMac) context.skip();',
    "it('reads', ({ skip }) => {",
    "it('reads', { skip: isMac }, async () => {",
  ])('find a skip: %s', (text) => {
    expect(text).toMatch(SKIP);
  });
});

describe('package.json', () => {
  const manifest = readJson<Manifest>('package.json');
  const versions = {
    ...manifest.dependencies,
    ...manifest.devDependencies,
    ...manifest.optionalDependencies,
    ...manifest.overrides,
  };

  it('describes a private ESM package for Node 20.19 or later', () => {
    expect(manifest).toMatchObject({ name: 'berth', private: true, type: 'module' });
    expect(manifest.engines).toEqual({ node: '>=20.19' });
    expect(manifest.version).toMatch(/^\d+\.\d+\.\d+$/);
  });

  it('has the version that the changelog and the example app name', () => {
    expect(/^## (\d.*)$/m.exec(read('CHANGELOG.md'))?.[1]).toBe(manifest.version);
    expect(readJson<Manifest>('examples/cdk/package.json').dependencies.berth).toBe(
      `file:berth-${manifest.version}.tgz`,
    );
  });

  it('pins every version', () => {
    const isPinned = (version: string) => /^(npm:[\w-]+@)?\d+\.\d+\.\d+$/.test(version);
    expect(Object.entries(versions).filter(([, version]) => !isPinned(version))).toEqual([]);
  });

  it('pins TypeScript 6, since dependency-cruiser finds no imports with 7', () => {
    expect(versions.typescript).toMatch(/^6\./);
  });

  // The client of streams is published when its service changes, which is rare, and is in no bundle.
  // Those of CloudWatch and Lambda are five releases older than the others, share their core, and are in no function.
  // That of load balancers is older too, and shares their core. `npm run truth` tests it in the scheduler's function.
  it.each([
    /^(@vitest\/|vitest$)/,
    /^@aws-sdk\/(client|lib)-(?!dynamodb-streams|cloudwatch$|elastic-load-balancing-v2$|lambda$)/,
    /^@aws-lambda-powertools\//,
  ])('has one version of all packages that match %s', (family) => {
    const members = Object.entries(versions).filter(([name]) => family.test(name));
    expect(members.length).toBeGreaterThan(1);
    expect(new Set(members.map(([, version]) => version)).size).toBe(1);
  });

  it('runs every check in `check`, and test/tools/runner/main.ts in `test`', () => {
    expect(manifest.scripts.check?.split(' && ')).toEqual(
      ['typecheck', 'typecheck:console', 'lint', 'format:check', 'dead-code', 'check:imports'].map(
        (name) => `npm run ${name}`,
      ),
    );
    expect(manifest.scripts.test).toBe('node --import tsx test/tools/runner/main.ts');
  });
});

describe('package-lock.json', () => {
  const lock = readJson<Lock>('package-lock.json');
  const manifest = readJson<Manifest>('package.json');
  const packages = Object.entries(lock.packages);

  it('contains no address that a package is downloaded from', () => {
    expect(packages.filter(([, one]) => 'resolved' in one).map(([path]) => path)).toEqual([]);
    expect(read('.npmrc')).toContain('omit-lockfile-registry-resolved=true');
  });

  it('has an integrity hash for every package', () => {
    const unchecked = packages.filter(([path, one]) => path !== '' && !one.inBundle && !one.link && !one.integrity);
    expect(unchecked.map(([path]) => path)).toEqual([]);
  });

  // npm leaves an optional package out of the lock file if it cannot download it, and `npm ci` fails later.
  it('contains every dependency of its packages', () => {
    const missing = packages.flatMap(([path, one]) => {
      const asked = Object.keys({ ...(one.dependencies ?? {}), ...(one.optionalDependencies ?? {}) });
      return asked.filter((name) => !isFound(name, path)).map((name) => `${name}, asked for by ${path}`);
    });
    expect(missing).toEqual([]);
  });

  /** True if a package at `path` finds `name` as Node does: in its own node_modules, or in those of the folders above. */
  function isFound(name: string, path: string): boolean {
    if (`${path === '' ? '' : `${path}/`}node_modules/${name}` in lock.packages) return true;
    if (path === '') return false;
    return isFound(name, path.slice(0, Math.max(0, path.lastIndexOf('node_modules/') - 1)));
  }

  it('agrees with package.json', () => {
    expect(lock.lockfileVersion).toBe(3);
    expect(lock.version).toBe(manifest.version);
    const root = lock.packages[''];
    for (const kind of ['dependencies', 'devDependencies', 'optionalDependencies']) {
      expect(root?.[kind] ?? {}).toEqual(manifest[kind] ?? {});
    }
  });

  it('contains one copy of each library whose classes are compared', () => {
    for (const name of ['zod', 'constructs', 'aws-cdk-lib', '@aws-sdk/client-dynamodb', 'typescript']) {
      const copies = packages.filter(
        ([path]) => path === `node_modules/${name}` || path.endsWith(`/node_modules/${name}`),
      );
      expect(copies.map(([path]) => path)).toEqual([`node_modules/${name}`]);
    }
  });
});

it("every function gives Lambda's context to its logger, so that its lines have the request id", () => {
  const handlers = repositoryFiles().filter((path) => /^functions\/[\w-]+\/handler\.ts$/.test(path));
  expect(handlers).toContain('functions/watcher/handler.ts');
  expect(handlers.filter((path) => !read(path).includes('logger.addContext('))).toEqual([]);
});
