import { join } from 'node:path';
import type { Tool } from '../support/tools.ts';
import { installedOnce, runCommand } from './command.ts';
import type { Progress } from './part.ts';

export const PYTHON: Tool = {
  name: 'Python 3.11 or later with venv (Debian: python3-venv)',
  proof: ['python3', '-c', 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 11))'],
};

const REQUIREMENTS = join(import.meta.dirname, 'requirements.txt');

/** Parts that start side by side wait for the same installation. */
let installation: Promise<string> | undefined;

/** Installs the packages of `requirements.txt` into a virtual environment. Returns the folder of its programs. */
export function installedPrograms(progress: Progress): Promise<string> {
  installation ??= install(progress);
  return installation;
}

async function install(progress: Progress): Promise<string> {
  const folder = await installedOnce('python', REQUIREMENTS, async (into) => {
    progress('installing Python packages, once');
    await runCommand({ command: ['python3', '-m', 'venv', into] }, progress);
    // Most modules of the packages are never imported, so none is compiled before that.
    const options = ['--no-compile', '--no-deps', '--requirement', REQUIREMENTS];
    await runCommand({ command: [join(into, 'bin', 'python'), '-m', 'pip', 'install', ...options] }, progress);
  });
  return join(folder, 'bin');
}
