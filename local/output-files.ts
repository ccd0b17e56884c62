import { access, constants, readFile, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { ENGINE_ENV } from './foreign-endpoint.ts';

/** The reason why `file` cannot be written; undefined if it can. */
export async function whyUnwritable(file: string): Promise<string | undefined> {
  const found = await stat(file).catch(() => undefined);
  if (found?.isDirectory()) return 'a file is expected, but this is a directory';
  const target = found === undefined ? dirname(file) : file;
  try {
    const folder = await stat(target);
    if (found === undefined && !folder.isDirectory()) return `${target} is not a directory`;
    await access(target, constants.W_OK);
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' ? `there is no directory ${target}` : `it cannot be written: ${code ?? String(error)}`;
  }
}

/** True if two of the paths name the same file. */
export function anyTwice(paths: readonly (string | undefined)[]): boolean {
  const files = paths.flatMap((path) => (path === undefined ? [] : [resolve(path)]));
  return new Set(files).size < files.length;
}

interface EngineFiles {
  readonly data?: string;
  readonly writeEnv?: string;
  readonly kubeconfig?: string;
}

/** @throws Error if the engine could not write what its options name, or would replace a file of the user */
export async function checkEngineFiles({ data, writeEnv, kubeconfig }: EngineFiles): Promise<void> {
  for (const [option, path] of Object.entries({ data, 'write-env': writeEnv, kubeconfig })) {
    if (path === undefined) continue;
    // An unset variable of the shell leaves nothing, or the next option.
    if (path === '' || path.startsWith('--')) throw new Error(`--${option} needs a path, but got '${path}'`);
    // The engine makes the data directory first.
    const isInData = data !== undefined && [resolve(path), dirname(resolve(path))].includes(resolve(data));
    const why = isInData ? undefined : await whyUnwritable(path);
    if (why !== undefined) throw new Error(`--${option} ${path}: ${why}`);
  }
  if (anyTwice([data, writeEnv, kubeconfig]))
    throw new Error('--data, --write-env and --kubeconfig each need a different path');
  if (writeEnv !== undefined && (await isSomebodyElses(writeEnv, isEngineEnv))) {
    throw new Error(`--write-env ${writeEnv}: this file was not written by berth up; specify another, or remove it`);
  }
}

/** A shell profile may set some of Berth's variables too, or have all of them among the user's own lines. */
function isEngineEnv(text: string): boolean {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return text.includes(`export ${ENGINE_ENV}=`) && lines.every((line) => /^export (AWS|BERTH)_\w+=/.test(line));
}

/** True if `file` has content that Berth has not written. A file that cannot be read counts as such. */
export async function isSomebodyElses(file: string, isOwn: (text: string) => boolean): Promise<boolean> {
  const found = await stat(file).catch(() => undefined);
  return found?.isFile() === true && found.size > 0 && !(await readFile(file, 'utf8').then(isOwn, () => false));
}
