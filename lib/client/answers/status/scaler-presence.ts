import type { MetricAlarm } from '@aws-sdk/client-cloudwatch';
import type { Connection } from '../../connection.ts';
import { isLocalEngine, NOWHERE } from '../../local-engine.ts';
import type { NodeGroups, Unread } from '../answers.ts';
import { readGroups } from '../groups/groups.ts';
import { hasCloudWatch, listAlarms } from './alarms.ts';

export type ScalerPresence =
  | { readonly kind: 'deployed' | 'absent' }
  | { readonly kind: 'unknown'; readonly reason: string };

/** Every kind of monitoring gives the node scaler one of these. CloudFormation puts an alarm's id into its name. */
function isOfScaler({ AlarmName = '' }: MetricAlarm): boolean {
  return /Monitoring(NodeScalerErrors|NodeGroupsFailing)/.test(AlarmName);
}

/**
 * Says whether a deployment in which no tick has run has a node scaler. Its table is no evidence, because that also
 * exists without a cluster.
 */
export async function readScalerPresence(connection: Connection): Promise<ScalerPresence> {
  const { env = {} } = connection;
  if (!hasCloudWatch(env)) {
    // The local engine has no alarms. It runs the node scaler whenever it simulates EKS.
    if ((env.AWS_ENDPOINT_URL_EKS ?? env.AWS_ENDPOINT_URL ?? NOWHERE) === NOWHERE) return { kind: 'absent' };
    if (isLocalEngine(env)) return { kind: 'deployed' };
    return { kind: 'unknown', reason: 'AWS_ENDPOINT_URL_CLOUDWATCH is not set' };
  }
  try {
    const { alarms, isCut } = await listAlarms(connection);
    if (alarms.some(isOfScaler)) return { kind: 'deployed' };
    if (isCut) return { kind: 'unknown', reason: 'the account has too many alarms to read them all' };
    return alarms.length > 0 ? { kind: 'absent' } : { kind: 'unknown', reason: 'the deployment has no alarms' };
  } catch (error) {
    return { kind: 'unknown', reason: String(error) };
  }
}

export function unknownScalerText(reason: string): string {
  return `no tick has run, and the alarms do not show whether a node scaler is deployed: ${reason}`;
}

/** The deployment may be healthy, so this fails no command. */
export function unknownScaler(reason: string): Unread {
  return { kind: 'groups', what: 'the node groups', reason: unknownScalerText(reason), cut: true };
}

/** The groups as a client gets them. A node scaler that has never run is not reported as missing. */
export async function readNodeGroups(connection: Connection, days: number): Promise<NodeGroups> {
  const { deployed, groups, unread, hasNoTicks } = await readGroups(connection, days);
  if (!hasNoTicks) return { deployed, groups, unread };
  const presence = await readScalerPresence(connection);
  if (presence.kind === 'absent') return { deployed: false, groups, unread };
  if (presence.kind === 'unknown') return { deployed: true, groups, unread: [unknownScaler(presence.reason)] };
  return {
    deployed: true,
    groups,
    unread: [{ kind: 'groups', what: 'the node groups', reason: 'no tick has run; see berth doctor' }],
  };
}
