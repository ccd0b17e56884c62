import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { has, type Tool } from '../support/tools.ts';
import { cacheFolder, runCommand } from './command.ts';
import type { Progress } from './part.ts';

/** A program that conda-forge has. */
export interface CondaProgram {
  readonly program: string;
  readonly package: string;
  readonly version: string;
  /** The argument with which it prints its version. Default `--version`. */
  readonly askVersion?: string;
}

export function toolOf({ program, package: name, askVersion = '--version' }: CondaProgram): Tool {
  return {
    name: `${program} (or micromamba, which installs conda-forge's ${name})`,
    proof: ['sh', '-c', '"$@" || micromamba --version', 'sh', program, askVersion],
  };
}

/** Parts that run side by side may need the same package, so they take turns. */
let turn: Promise<unknown> = Promise.resolve();

/** The program from PATH if it is there. Otherwise it is installed from conda-forge, once. */
export function located(wanted: CondaProgram, progress: Progress): Promise<string> {
  const path = turn.then(() => locate(wanted, progress));
  turn = Promise.allSettled([path]);
  return path;
}

async function locate(wanted: CondaProgram, progress: Progress): Promise<string> {
  const { program, package: name, version, askVersion = '--version' } = wanted;
  const works = (path: string) => has({ name, proof: [path, askVersion] });
  if (works(program)) return program;
  const prefix = join(cacheFolder('conda'), `${name}-${version}`);
  const path = join(prefix, 'bin', program);
  if (existsSync(path) && works(path)) return path;
  progress(`installing ${name} ${version} from conda-forge, once`);
  const options = ['--yes', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge'];
  await runCommand({ command: ['micromamba', 'create', ...options, `${name}=${version}`] }, progress);
  return path;
}
