import type { EpochMs } from '../time.ts';
import type { Account } from './account.ts';
import type { AgentRecord } from './agent.ts';
import type { NodeStatus } from './node.ts';

/**
 * The fields of a node that each have a last-write time, so that reports can be applied in any order. `description`
 * covers what only a registration sets: cores, devices, addresses, labels, reserved ports and `maxTasks`.
 */
export const NODE_FIELDS = ['status', 'capacity', 'description'] as const;
export type NodeField = (typeof NODE_FIELDS)[number];

/** Orders reports: the SQS timestamp, the report's position in its message, and the end of the message id. */
export type ReportTime = NonNullable<AgentRecord['last']>;

/** Encodes a time as a sortable string. It is short, because every placement pays for the size of the account. */
function sortableTimestamp(time: ReportTime | EpochMs): string {
  if (typeof time === 'number') return String(time).padStart(13, '0');
  return `${sortableTimestamp(time.at)}.${String(time.place).padStart(2, '0')}.${time.message}`;
}

/**
 * Returns when each field was last set. Older versions stored no times, so their last report counts for every field.
 */
function timesOf(agent: AgentRecord | undefined): Readonly<Record<string, string>> {
  const last = agent?.last;
  return agent?.times ?? (last ? Object.fromEntries(NODE_FIELDS.map((field) => [field, sortableTimestamp(last)])) : {});
}

/** True if nobody has set `field` at `time` or later. */
export function isNewerThanStored(account: Account | undefined, field: NodeField, time: ReportTime | EpochMs): boolean {
  return sortableTimestamp(time) > (timesOf(account?.agent)[field] ?? '');
}

/** When `field` was last set. Undefined: not known. */
export function lastSetAt({ agent }: Pick<Account, 'agent'>, field: NodeField): EpochMs | undefined {
  return (Number.parseInt(timesOf(agent)[field] ?? '', 10) || undefined) as EpochMs | undefined;
}

/** True if an agent's report last set `field`. Only a report's timestamp contains a dot. */
export function isSetByReport({ agent }: Pick<Account, 'agent'>, field: NodeField): boolean {
  return timesOf(agent)[field]?.includes('.') === true;
}

/** Records that `fields` were set at `time`, unless they have a later time already. */
export function withFieldTimes(account: Account, fields: readonly NodeField[], time: ReportTime | EpochMs): Account {
  const stamp = sortableTimestamp(time);
  const times = { ...timesOf(account.agent) };
  for (const field of fields) if (isNewerThanStored(account, field, time)) times[field] = stamp;
  const last = account.agent?.last;
  const isLast = typeof time !== 'number' && (!last || stamp > sortableTimestamp(last));
  return { ...account, agent: { ...account.agent, times, ...(isLast ? { last: time } : {}) } };
}

/**
 * Applies a status that the agent or the node scaler has reported. A node with missed heartbeats stays out of service,
 * and gets that status with its next heartbeat.
 */
export function withReportedStatus(account: Account, status: NodeStatus): Account {
  const silence = account.agent?.silence;
  if (!silence) return { ...account, status };
  const agent = { ...account.agent, silence: { ...silence, was: status } };
  return { ...account, status: status === 'down' ? status : account.status, agent };
}
