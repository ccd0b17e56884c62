import { placeOf } from '../aws/place.ts';
import { chunksOf } from '../chunks.ts';
import type { Launch } from './drivers/driver.ts';
import { createRoleFiles, type RoleCredentials, readCredentials, writeCredentials } from './drivers/role-files.ts';
import { requireTmpfs, secretsDirOf } from './drivers/task-files.ts';
import { AGENT, type AgentOptions } from './options.ts';
import { type Problems, reasonOf } from './problems.ts';
import { type TaskRecord, TaskRejection } from './record.ts';

/** Gives tasks the credentials of their services' roles, and renews them. */

/** The duration of a role session. One hour is the maximum that STS allows for role chaining. */
const SESSION_SECONDS = 3_600;
/**
 * The fraction of their lifetime after which credentials are renewed. Boto3 wants new ones in the last quarter, so the agent
 * or STS can be down for half a session.
 */
const RENEW_AT_LIFETIME_FRACTION = 1 / 4;

/**
 * Assumes the task's IAM role, if it has one, and writes the credential files. Throws TaskRejection if the role cannot be
 * assumed.
 */
export async function provideRole({ name, task, template }: Launch, options: AgentOptions): Promise<void> {
  if (template.role === undefined) return;
  await requireTmpfs('roles');
  const credentials = await assumeRole(template.role, task, options).catch((cause: unknown) => {
    throw new TaskRejection(`it cannot assume the role ${template.role}: ${reasonOf(cause)}`, { cause });
  });
  const dir = secretsDirOf(options.stateDir, name);
  createRoleFiles(dir, template, options.sts?.region ?? placeOf().region);
  writeCredentials(dir, credentials);
}

/**
 * Renews the role credentials that are due, and returns the milliseconds until the next call. If a renewal fails, the task
 * keeps its old credentials.
 */
export async function renewRoles(
  records: readonly TaskRecord[],
  options: AgentOptions,
  problems: Problems,
): Promise<number> {
  const due = records.flatMap(({ name, task, template, end }) => {
    if (template?.role === undefined || end) return [];
    const dir = secretsDirOf(options.stateDir, name);
    const present = readCredentials(dir);
    return present && isRenewalDue(present, Date.now()) ? [{ dir, task, role: template.role }] : [];
  });
  for (const some of chunksOf(due, AGENT.parallelStarts)) {
    const renewals = some.map(({ dir, task, role }) =>
      problems.attempt(`renew the credentials of ${task.slotKey}`, async () => {
        const credentials = await assumeRole(role, task, options);
        if (readCredentials(dir)) writeCredentials(dir, credentials);
      }),
    );
    await Promise.all(renewals);
  }
  return AGENT.probeMs;
}

/**
 * True if credentials should be renewed. That includes those written in the future, whose age is unknown because the clock
 * was set back.
 */
export function isRenewalDue(
  { writtenAt, Expiration }: { writtenAt: number; Expiration: string },
  now: number,
): boolean {
  return (
    now < Math.floor(writtenAt) || now - writtenAt >= (Date.parse(Expiration) - writtenAt) * RENEW_AT_LIFETIME_FRACTION
  );
}

/** True if the role matches one of the patterns, each of which is an ARN or an ARN prefix followed by `*`. */
export function isAllowed(role: string, patterns: readonly string[] = []): boolean {
  return patterns.some((pattern) => (pattern.endsWith('*') ? role.startsWith(pattern.slice(0, -1)) : role === pattern));
}

export async function assumeRole(role: string, task: Launch['task'], options: AgentOptions): Promise<RoleCredentials> {
  if (!isAllowed(role, options.allowRoles)) throw new Error("the agent's --allow-role does not include it");
  const { fromTemporaryCredentials } = await import('@aws-sdk/credential-providers');
  // CloudTrail shows this name with each request of the task.
  const session = `${task.serviceId.slice(0, 37)}.${task.taskId.slice(-26)}`.replace(/[^\w+=,.@-]/g, '_');
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = await fromTemporaryCredentials({
    params: { RoleArn: role, RoleSessionName: session, DurationSeconds: SESSION_SECONDS },
    clientConfig: {
      ...(options.sts ?? placeOf()),
      requestHandler: { connectionTimeout: 5_000, requestTimeout: 10_000, throwOnRequestTimeout: true },
    },
  })();
  if (!expiration) throw new Error('STS returned credentials that never expire');
  return {
    Version: 1,
    AccessKeyId: accessKeyId,
    SecretAccessKey: secretAccessKey,
    SessionToken: sessionToken,
    Expiration: expiration.toISOString(),
  };
}
