import { chmod, chown, mkdir, readdir, readFile, realpath, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { basename, isAbsolute, join, relative } from 'node:path';
import { sha256 } from '../../hash.ts';
import type { Template } from '../../model/template.ts';
import { AGENT, type AgentOptions } from '../options.ts';
import { codeOf, reasonOf } from '../problems.ts';
import { TaskRejection } from '../record.ts';
import { makePrivateDir, taskDir } from '../state.ts';
import { runCommand } from './command.ts';
import type { Launch } from './driver.ts';
import { readCredentials, roleDirOf, roleMountOf } from './role-files.ts';

/** The files of the node that a task gets: its secrets, its configs and its bind mounts. */

export interface TaskFile {
  readonly source: string;
  readonly target: string;
}

type FileSpec = Omit<Template['secrets'][number], 'name'>;

const TMPFS_DIR = '/dev/shm';
const TMPFS_MAGIC = 0x01021994;

export function secretsDirOf(stateDir: string, name: string): string {
  return join(TMPFS_DIR, `${name}-${sha256(stateDir).toString('hex', 0, 4)}`);
}

export function configsDirOf(stateDir: string, name: string): string {
  return join(taskDir(stateDir, name), 'configs');
}

export async function requireTmpfs(what: 'secrets' | 'roles'): Promise<void> {
  const memory = await statfs(TMPFS_DIR).catch((cause: unknown) => {
    throw new TaskRejection(`${what} need a tmpfs at ${TMPFS_DIR}: ${reasonOf(cause)}`, { cause });
  });
  if (memory.type !== TMPFS_MAGIC)
    throw new TaskRejection(`${what} need a tmpfs at ${TMPFS_DIR}, which this node lacks`);
}

/** Writes a task's secrets to a tmpfs, and its configs to its directory. Each file is named after its target. */
export async function writeTaskFiles(name: string, template: Template, options: AgentOptions): Promise<TaskFile[]> {
  const files: TaskFile[] = [];
  const write = async (
    dir: string,
    { target, mode = 0o444, uid, gid }: FileSpec,
    content: string | Buffer,
  ): Promise<void> => {
    const plain = join(dir, basename(target));
    const source = files.some((file) => file.source === plain) ? `${plain}.${files.length}` : plain;
    await rm(source, { force: true });
    await writeFile(source, content, { mode: 0o600, flag: 'wx' });
    await chmod(source, mode & 0o777);
    if (uid !== undefined || gid !== undefined) {
      await chown(source, uid ?? -1, gid ?? -1).catch((cause: unknown) => {
        const advice = 'run the agent as root, or remove `uid` and `gid`';
        throw new TaskRejection(`the owner of ${target} cannot be set (${codeOf(cause)}): ${advice}`, { cause });
      });
    }
    files.push({ source, target });
  };
  const secrets = secretsDirOf(options.stateDir, name);
  if (template.secrets.length > 0) {
    await requireTmpfs('secrets');
    makePrivateDir(secrets);
  }
  for (const secret of template.secrets) await write(secrets, secret, await readSecret(secret.name, options));
  const configs = configsDirOf(options.stateDir, name);
  if (template.configs.length > 0) await mkdir(configs, { recursive: true, mode: 0o700 });
  for (const config of template.configs) await write(configs, config, config.content);
  return files;
}

/** Writes a container's secrets and configs, and returns all its mounts, with the sources of bind mounts checked and resolved. */
export async function containerMountsOf(
  { name, template }: Launch,
  options: AgentOptions,
): Promise<Template['mounts']> {
  const mounts: Template['mounts'] = [];
  for (const mount of template.mounts) {
    const isBind = mount.type === 'bind';
    mounts.push(isBind ? { ...mount, source: await allowedSource(mount.source ?? '', options.allowMounts) } : mount);
  }
  for (const file of await writeTaskFiles(name, template, options))
    mounts.push({ type: 'bind', ...file, readOnly: true });
  if (template.role !== undefined) mounts.push(roleMountOf(secretsDirOf(options.stateDir, name)));
  return mounts;
}

/** The secrets that a task was given. Throws if they cannot be read. */
export async function readTaskSecrets(stateDir: string, { name, template }: Launch): Promise<string[]> {
  const dir = secretsDirOf(stateDir, name);
  const role = readCredentials(dir);
  const ofRole = role ? [role.SecretAccessKey, role.SessionToken ?? ''] : [];
  if (template.secrets.length === 0) return ofRole;
  const secrets = await Promise.all((await readdir(dir)).map((file) => readFile(join(dir, file), 'utf8')));
  if (secrets.length < template.secrets.length) throw new Error(`some are missing from ${dir}`);
  return [...secrets, ...ofRole];
}

export async function removeSecrets(stateDir: string, name: string): Promise<void> {
  const dir = secretsDirOf(stateDir, name);
  await Promise.all([dir, roleDirOf(dir)].map((one) => rm(one, { recursive: true, force: true })));
}

const FILE_NAME = /^\w[\w.@+=!-]*(\/\w[\w.@+=!-]*)*$/;
/** Matches secret names that `--secret-command` could misread as an option, a URL, a path traversal or shell syntax. */
const UNSAFE_SECRET_NAME = /^-|:\/\/|(^|\/)\.\.(\/|$)|[\s\p{Cc}"'`$;&|<>()*?\\]/u;

const AWS_ADVICE: Readonly<Record<string, string>> = {
  AccessDeniedException:
    "; let the machine's role read it, in the CDK with `agents.allowSecret` or `secret.grantRead`, and check its name",
  ResourceNotFoundException: '; check its name and its region',
};

/** Only the error code of the AWS CLI is shown, because whatever else a command prints may be the secret. */
function awsCauseIn(errors: string): string {
  const code = /An error occurred \(([A-Z][A-Za-z.]{2,60})\) when calling/.exec(errors)?.[1];
  return code === undefined ? '' : `, because AWS answered ${code}${AWS_ADVICE[code] ?? ''}`;
}

async function readSecret(name: string, { secretsDir, secretCommand, signal }: AgentOptions): Promise<Buffer> {
  if (secretCommand === undefined ? !FILE_NAME.test(name) : UNSAFE_SECRET_NAME.test(name)) {
    const advice = 'use letters, digits and _.@+=!-/, or with --secret-command an ARN';
    throw new TaskRejection(`${JSON.stringify(name)} is not a valid secret name: ${advice}`);
  }
  if (secretsDir !== undefined && FILE_NAME.test(name)) {
    const file = join(secretsDir, name);
    try {
      if ((await stat(file)).size > AGENT.secretBytes) throw new TaskRejection(`the secret ${name} is over 1 MiB`);
      return await readFile(file);
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error;
    }
  }
  if (secretCommand === undefined) {
    throw new TaskRejection(
      `this node has no secret ${name}: give its agent --secrets-dir with that file, or --secret-command`,
    );
  }
  const args = ['-c', secretCommand, 'berth', name];
  const { status, output, errors } = await runCommand('/bin/sh', args, { signal, maxBytes: AGENT.secretBytes });
  if (status !== 0)
    throw new TaskRejection(
      `--secret-command failed for the secret ${name}: ${status === undefined ? 'it took too long or printed over 1 MiB' : `exit status ${status}${awsCauseIn(errors)}`}`,
    );
  return output;
}

/**
 * Returns the real path of a bind mount's source. Rejects the task if that is outside the allowed directories, even through
 * `..` or a symlink.
 */
async function allowedSource(source: string, allowed: readonly string[] = []): Promise<string> {
  const causes: string[] = [];
  const resolve = (path: string) => realpath(path).catch((error: unknown) => void causes.push(reasonOf(error)));
  const real = isAbsolute(source) ? await resolve(source) : undefined;
  for (const prefix of allowed) {
    const within = await resolve(prefix);
    if (real && within && !/^\.\.(\/|$)/.test(relative(within, real))) return real;
  }
  // Give the cause only for allowed directories, so that the error does not reveal which other paths exist.
  const isAllowed = allowed.some((prefix) => !/^\.\.(\/|$)/.test(relative(prefix, source)));
  const cause = isAllowed && causes[0] ? `: ${causes[0]}` : '';
  throw new TaskRejection(
    `the bind mount ${source} must exist, in a directory that the agent's --allow-mount allows (allowMounts in BerthAgents)${cause}`,
  );
}
