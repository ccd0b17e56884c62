import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installedPackages } from '../../truth/command.ts';

type Stryker = new (options: object) => { runMutationTest(): Promise<unknown> };

/**
 * Installs Stryker when it is first needed, because it would be almost a third of the packages of `npm ci`. Its folder is below
 * the repository's `node_modules`, and its peers are left out, so that it uses the same Vitest as the tests.
 *
 * To upgrade it, copy `stryker.json` to an empty folder as `package.json`, and write the lock file there with
 * `npm install --package-lock-only --legacy-peer-deps --omit-lockfile-registry-resolved`.
 */
export async function loadStryker(): Promise<Stryker> {
  const manifest = join(import.meta.dirname, 'stryker.json');
  const folder = await installedPackages(manifest, console.log, ['--legacy-peer-deps']);
  const entry = createRequire(join(folder, 'package.json')).resolve('@stryker-mutator/core');
  return (await import(pathToFileURL(entry).href)).Stryker;
}
