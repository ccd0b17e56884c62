import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { ROOT, readJson } from './repository.ts';

/** The contents of files by their paths. */
export type Files = Readonly<Record<string, string>>;

interface Manifest {
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

/** The configuration of the checks. Fixtures use that of the repository. */
const CONFIGURATION = ['biome.json', 'knip.json', '.dependency-cruiser.cjs', 'tsconfig.json', '.gitignore'];

const CHECK_SCRIPTS = ['check', 'typecheck', 'lint', 'format:check', 'dead-code', 'check:imports'];
const CHECK_PACKAGES = [
  '@biomejs/biome',
  '@types/node',
  'dependency-cruiser',
  'knip',
  'typescript',
  'typescript-native',
  'vitest',
];

export interface ShellOutcome {
  readonly status: number;
  /** Standard output, and then standard error. */
  readonly output: string;
}

export interface Fixture {
  readonly folder: string;
  /** Runs a check script of package.json. */
  readonly script: (name: string) => Promise<ShellOutcome>;
}

/** A small repository with the configuration of this one and `files`. It is deleted when the test ends. */
export function fixture(files: Files, dependencies: readonly string[] = []): Fixture {
  const folder = mkdtempSync(join(tmpdir(), 'berth-checks-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const name of CONFIGURATION) cpSync(join(ROOT, name), join(folder, name));
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'), 'dir');
  const manifest = readJson<Manifest>('package.json');
  const own = {
    name: 'fixture',
    type: 'module',
    scripts: pick(manifest.scripts, CHECK_SCRIPTS),
    dependencies: pick({ ...manifest.dependencies, ...manifest.devDependencies }, dependencies),
    devDependencies: pick(manifest.devDependencies, CHECK_PACKAGES),
  };
  write(folder, { 'package.json': `${JSON.stringify(own, null, 2)}\n`, ...files });
  return { folder, script: (name) => shell(own.scripts[name] ?? `npm run ${name}`, folder) };
}

function pick(from: Readonly<Record<string, string>>, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    names.map((name) => {
      const value = from[name];
      if (value === undefined)
        throw new Error(`package.json has no ${name}; the fixtures of test/architecture need it`);
      return [name, value];
    }),
  );
}

/** Writes `files` below `folder`, and makes their folders. */
export function write(folder: string, files: Files): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
}

/** Runs `command` as npm does: in a shell, with the binaries of node_modules. The status is 1 if a signal ended it. */
export function shell(command: string, folder: string): Promise<ShellOutcome> {
  const PATH = `${join(ROOT, 'node_modules', '.bin')}${delimiter}${process.env.PATH ?? ''}`;
  return new Promise((resolve) => {
    execFile(
      '/bin/sh',
      ['-c', command],
      // The list of all imports is longer than the megabyte that Node keeps by default.
      { cwd: folder, env: { ...process.env, PATH, NO_COLOR: '1' }, maxBuffer: 64 * 1024 * 1024 },
      (error, out, err) => {
        const status = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
        resolve({ status, output: `${out}${err}` });
      },
    );
  });
}
