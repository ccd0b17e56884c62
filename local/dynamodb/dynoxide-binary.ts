import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';
import { GuardedProcess } from '../guarded-process.ts';

/** The version that package.json pins for linux-x64. */
export const DYNOXIDE_VERSION = '1.2.1';

/** The platforms for which dynoxide is published and on which the engine runs. Windows needs WSL. */
const PLATFORMS = ['linux-x64', 'linux-arm64', 'darwin-x64', 'darwin-arm64'];

const OTHER_DATABASE =
  'start another DynamoDB (such as DynamoDB Local with -sharedDb) and set AWS_ENDPOINT_URL_DYNAMODB to its URL';

/** The last four override what the user's settings or an outer npm pass on in the environment. */
const NPM_FLAGS = [
  '--ignore-scripts',
  '--no-audit',
  '--no-fund',
  '--loglevel=error',
  '--global=false',
  '--location=project',
  '--dry-run=false',
];

/**
 * The path of the embedded database's program. If its package did not come with Berth, the first call installs it into the
 * user's cache directory, where `npm ci` does not remove it.
 *
 * @throws Error with another way to get a database, when there is none for this platform or it cannot be installed
 */
export async function findBinary(
  platform = `${process.platform}-${process.arch}`,
  resolve: (name: string) => string = createRequire(import.meta.url).resolve,
): Promise<string> {
  const name = `@dynoxide/${platform}`;
  const windows = platform.startsWith('win32');
  try {
    return resolve(`${name}/${windows ? 'dynoxide.exe' : 'dynoxide'}`);
  } catch (cause) {
    if (PLATFORMS.includes(platform)) return cachedBinary(name, platform);
    const advice = windows ? 'run Berth in WSL' : `none is published for ${platform}`;
    throw new Error(`there is no local DynamoDB for this platform: ${advice}. Otherwise ${OTHER_DATABASE}`, { cause });
  }
}

async function cachedBinary(name: string, platform: string): Promise<string> {
  const directory = join(userCache(platform), 'berth', `dynoxide-${DYNOXIDE_VERSION}-${platform}`);
  const binary = join(directory, 'dynoxide');
  if (existsSync(binary)) return binary;
  const pinned = `${name}@${DYNOXIDE_VERSION}`;
  process.stderr.write(`Installing the local DynamoDB, ${pinned}, with npm into ${directory}. This happens once.\n`);
  try {
    await install(name, binary);
    return binary;
  } catch (cause) {
    const { stderr, message } = cause as Error & { readonly stderr?: string };
    throw new Error(
      `could not install the local DynamoDB into ${directory}: ${stderr?.trim() || message}\n\n` +
        `Check that "npm view ${pinned}" works and that you can write to that directory (XDG_CACHE_HOME moves it), ` +
        `and try again. Or ${OTHER_DATABASE}`,
      { cause },
    );
  }
}

function userCache(platform: string): string {
  const chosen = process.env.XDG_CACHE_HOME ?? '';
  if (isAbsolute(chosen)) return chosen;
  return join(homedir(), platform.startsWith('darwin') ? 'Library/Caches' : '.cache');
}

/**
 * Installs into a directory of its own, and then renames the program. So nobody sees half a file, and processes that
 * install at the same time need no lock. If this process is killed, the guard ends npm and removes that directory.
 */
async function install(name: string, binary: string): Promise<void> {
  mkdirSync(dirname(binary), { recursive: true, mode: 0o700 });
  const staging = mkdtempSync(join(dirname(binary), 'installing-'));
  const guard = new GuardedProcess(staging);
  try {
    const npm = promisify(execFile)('npm', [
      'install',
      `${name}@${DYNOXIDE_VERSION}`,
      '--prefix',
      staging,
      ...NPM_FLAGS,
    ]);
    const pidFile = join(staging, `${npm.child.pid}.pid`);
    writeFileSync(pidFile, '');
    await npm.finally(() => rmSync(pidFile));
    const installed = join(staging, 'node_modules', name, 'dynoxide');
    // Otherwise a power cut could leave half a file under the final name.
    const file = await open(installed);
    await file.sync().finally(() => file.close());
    renameSync(installed, binary);
  } finally {
    await guard.stop();
  }
}
