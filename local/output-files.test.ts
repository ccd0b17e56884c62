import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { checkEngineFiles } from './output-files.ts';

const folder = mkdtempSync(join(tmpdir(), 'berth-outputs-'));
afterAll(() => rmSync(folder, { recursive: true }));

const at = (name: string) => join(folder, name);
const saved = (name: string, text: string) => {
  writeFileSync(at(name), text);
  return at(name);
};
const LAST_RUN = 'export AWS_REGION=a\nexport BERTH_ENGINE=b\n';

it.each([
  ['an empty path', { data: '' }, "--data needs a path, but got ''"],
  ['an option in place of a path', { data: '--write-env' }, "--data needs a path, but got '--write-env'"],
  ['a missing directory', { writeEnv: at('no/berth.env') }, `there is no directory ${at('no')}`],
  ['a directory', { kubeconfig: folder }, 'this is a directory'],
  ['one file twice', { writeEnv: at('same'), kubeconfig: `${folder}/./same` }, 'need a different path'],
  ['a file of the user', { writeEnv: saved('.env', 'SECRET=1\n') }, 'this file was not written by berth up'],
  ['the variables of a deployment', { writeEnv: saved('prod.env', 'export BERTH_PREFIX=a\n') }, 'not written by'],
  ['a profile with its variables', { writeEnv: saved('.envrc', `${LAST_RUN}export SECRET=1\n`) }, 'not written by'],
])('the engine does not start with %s', async (_, files, message) => {
  await expect(checkEngineFiles(files)).rejects.toThrow(message);
});

it.each([
  ['new files', { writeEnv: at('new.env'), kubeconfig: at('new.yaml') }],
  ['an empty file', { writeEnv: saved('empty', '') }],
  ['the file of its last run', { writeEnv: saved('last', LAST_RUN) }],
  ['a device', { writeEnv: '/dev/null' }],
  ['a file in the data directory that it will make', { data: at('deep/data'), writeEnv: at('deep/data/berth.env') }],
])('the engine takes %s', async (_, files) => {
  await expect(checkEngineFiles(files)).resolves.toBeUndefined();
});
