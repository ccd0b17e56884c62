import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Template } from '../../model/template.ts';
import { jsonIn, makePrivateDir } from '../state.ts';

/**
 * The files from which AWS's SDKs get the credentials of a task's role. An SDK runs the `credential_process` of its
 * configuration again before the credentials expire, whereas it would read a file of keys only once. `secretsDir` is the
 * task's place in memory.
 */

/** The answer of a `credential_process`, as AWS specifies it. */
export interface RoleCredentials {
  readonly Version: 1;
  readonly AccessKeyId: string;
  readonly SecretAccessKey: string;
  readonly SessionToken: string | undefined;
  readonly Expiration: string;
}

const IN_CONTAINER = '/run/berth/aws';
const CREDENTIALS = 'credentials.json';

/** Only the agent's user can enter it. Within it is the directory that the task sees, which any user of its container can read. */
export function roleDirOf(secretsDir: string): string {
  return `${secretsDir}-role`;
}

function sharedDirOf(secretsDir: string): string {
  return join(roleDirOf(secretsDir), 'aws');
}

function seenDirOf(secretsDir: string, { driver }: Template): string {
  return driver === 'container' ? IN_CONTAINER : sharedDirOf(secretsDir);
}

/** A directory is mounted, because the mount of a file would not follow its replacement. */
export function roleMountOf(secretsDir: string): Template['mounts'][number] {
  return { type: 'bind', source: sharedDirOf(secretsDir), target: IN_CONTAINER, readOnly: true };
}

export function roleVariablesOf(secretsDir: string, template: Template): Record<string, string> {
  return {
    AWS_CONFIG_FILE: join(seenDirOf(secretsDir, template), 'config'),
    // Keys that the image has in ~/.aws/credentials would come first.
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    // Older SDKs for Go and JavaScript read that file only if they are told to.
    AWS_SDK_LOAD_CONFIG: '1',
    // An SDK that cannot run the process would otherwise go on to the credentials of the machine.
    AWS_EC2_METADATA_DISABLED: 'true',
  };
}

export function createRoleFiles(secretsDir: string, template: Template, region: string | undefined): void {
  makePrivateDir(roleDirOf(secretsDir));
  fs.mkdirSync(sharedDirOf(secretsDir), { recursive: true });
  fs.chmodSync(sharedDirOf(secretsDir), 0o755);
  const command = `credential_process = cat ${join(seenDirOf(secretsDir, template), CREDENTIALS)}`;
  replaceFile(secretsDir, 'config', ['[default]', command, ...(region ? [`region = ${region}`] : []), ''].join('\n'));
}

/** Fails if the task has ended, so that it leaves no credentials behind. */
export function writeCredentials(secretsDir: string, credentials: RoleCredentials): void {
  replaceFile(secretsDir, CREDENTIALS, JSON.stringify(credentials));
}

/** Undefined if the task has none. */
export function readCredentials(secretsDir: string): (RoleCredentials & { readonly writtenAt: number }) | undefined {
  const file = join(sharedDirOf(secretsDir), CREDENTIALS);
  const writtenAt = fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs;
  if (writtenAt === undefined) return undefined;
  const credentials = jsonIn<RoleCredentials>(fs.readFileSync(file, 'utf8'));
  return credentials && { ...credentials, writtenAt };
}

function replaceFile(secretsDir: string, name: string, text: string): void {
  const temporary = join(roleDirOf(secretsDir), 'new');
  fs.writeFileSync(temporary, text);
  fs.chmodSync(temporary, 0o444);
  fs.renameSync(temporary, join(sharedDirOf(secretsDir), name));
}
