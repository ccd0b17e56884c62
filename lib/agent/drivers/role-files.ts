import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Template } from '../../model/template.ts';
import { makePrivateDir, tryParseJson } from '../state.ts';

/**
 * The files from which the AWS SDKs get the credentials of a task's role. An SDK runs a `credential_process` again before
 * the credentials expire, but would read a credentials file only once. `secretsDir` is the task's directory on a tmpfs.
 */

/** The output of a `credential_process`, as AWS specifies it. */
export interface RoleCredentials {
  readonly Version: 1;
  readonly AccessKeyId: string;
  readonly SecretAccessKey: string;
  readonly SessionToken: string | undefined;
  readonly Expiration: string;
}

const DIR_IN_CONTAINER = '/run/berth/aws';
const CREDENTIALS_FILE = 'credentials.json';

/**
 * Returns the directory for a task's role, which only the agent's user can enter. The task gets a subdirectory that any user
 * in its container can read.
 */
export function roleDirOf(secretsDir: string): string {
  return `${secretsDir}-role`;
}

function sharedDirOf(secretsDir: string): string {
  return join(roleDirOf(secretsDir), 'aws');
}

function dirAsSeenByTask(secretsDir: string, { driver }: Template): string {
  return driver === 'container' ? DIR_IN_CONTAINER : sharedDirOf(secretsDir);
}

/**
 * Returns the mount with a container's credentials. It mounts a directory, because the mount of a file would not follow its
 * replacement.
 */
export function roleMountOf(secretsDir: string): Template['mounts'][number] {
  return { type: 'bind', source: sharedDirOf(secretsDir), target: DIR_IN_CONTAINER, readOnly: true };
}

export function roleVariablesOf(secretsDir: string, template: Template): Record<string, string> {
  return {
    AWS_CONFIG_FILE: join(dirAsSeenByTask(secretsDir, template), 'config'),
    // Keys in the image's ~/.aws/credentials would otherwise take precedence over the role.
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    // Older SDKs for Go and JavaScript read the config file only if this is set.
    AWS_SDK_LOAD_CONFIG: '1',
    // An SDK that cannot run the `credential_process` would otherwise fall back to the instance profile.
    AWS_EC2_METADATA_DISABLED: 'true',
  };
}

export function createRoleFiles(secretsDir: string, template: Template, region: string | undefined): void {
  makePrivateDir(roleDirOf(secretsDir));
  fs.mkdirSync(sharedDirOf(secretsDir), { recursive: true });
  fs.chmodSync(sharedDirOf(secretsDir), 0o755);
  const command = `credential_process = cat ${join(dirAsSeenByTask(secretsDir, template), CREDENTIALS_FILE)}`;
  replaceFile(secretsDir, 'config', ['[default]', command, ...(region ? [`region = ${region}`] : []), ''].join('\n'));
}

/**
 * Replaces a task's credentials. Throws if the task has ended and its directory is gone, so that no credentials are left
 * behind.
 */
export function writeCredentials(secretsDir: string, credentials: RoleCredentials): void {
  replaceFile(secretsDir, CREDENTIALS_FILE, JSON.stringify(credentials));
}

/** Reads a task's role credentials and the time at which they were written. Undefined if it has none. */
export function readCredentials(secretsDir: string): (RoleCredentials & { readonly writtenAt: number }) | undefined {
  const file = join(sharedDirOf(secretsDir), CREDENTIALS_FILE);
  const writtenAt = fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs;
  if (writtenAt === undefined) return undefined;
  const credentials = tryParseJson<RoleCredentials>(fs.readFileSync(file, 'utf8'));
  return credentials && { ...credentials, writtenAt };
}

function replaceFile(secretsDir: string, name: string, text: string): void {
  const temporary = join(roleDirOf(secretsDir), 'new');
  fs.writeFileSync(temporary, text);
  fs.chmodSync(temporary, 0o444);
  fs.renameSync(temporary, join(sharedDirOf(secretsDir), name));
}
