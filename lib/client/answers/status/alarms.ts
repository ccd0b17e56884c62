import type { DescribeAlarmsInput, MetricAlarm } from '@aws-sdk/client-cloudwatch';
import { oneLine } from '../../../schema.ts';
import { ALARM_METRICS } from '../../../settings/alarm-metrics.ts';
import { alarmMark } from '../../../store/tables.ts';
import { shellWord } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { Connection, Env } from '../../connection.ts';
import { systemTime } from '../../system-time.ts';
import type { StatusProblem } from '../answers.ts';
import { byName, type Parts, prefixOf } from '../deployment.ts';
import { readAlarmCauses } from './alarm-causes.ts';
import { withCloudWatch } from './cloudwatch.ts';

/** Pages of a hundred alarms that are read. They are those of the whole account. */
const MOST_PAGES = { firing: 10, all: 50 };

/** False if the tables are not in AWS, as on the local engine, and no endpoint stands in for CloudWatch. */
export function hasCloudWatch(env: Env): boolean {
  const tables = env.AWS_ENDPOINT_URL_DYNAMODB || env.AWS_ENDPOINT_URL;
  return Boolean(env.AWS_ENDPOINT_URL_CLOUDWATCH) || !tables || /\.(amazonaws\.com|api\.aws)\b/.test(tables);
}

/** In Berth's own app, the name of every alarm begins with this. */
function ownAppNamePrefix(prefix: string): string {
  return `${prefix}Functions-Monitoring`;
}

/** A deployment may be older than this client, and its alarms then lack the mark. */
function isOf(prefix: string, { AlarmName = '', AlarmDescription = '' }: MetricAlarm): boolean {
  return AlarmDescription.includes(alarmMark(prefix)) || AlarmName.startsWith(ownAppNamePrefix(prefix));
}

function problemOf(
  prefix: string,
  { AlarmName = '', AlarmDescription = '', StateTransitionedTimestamp: at }: MetricAlarm,
): StatusProblem {
  const [description = '', ...commands] = AlarmDescription.replace(alarmMark(prefix), '').split('\n');
  const name = /Monitoring(\w+?)[0-9A-F]{8}-/.exec(AlarmName)?.[1] ?? AlarmName;
  // Whoever may write alarms could put any line there, and this one is for pasting.
  const logs = commands.find((line) => /^aws logs tail [\w./#-]+ --since 1h --region [\w-]+$/.test(line));
  return {
    code: 'alarm',
    subject: { kind: 'deployment' },
    message: `Alarm ${name} is firing: ${oneLine(description.trim(), 1_000)}`,
    next: logs ?? `aws cloudwatch describe-alarms --alarm-names ${shellWord(AlarmName)}`,
    ...(at && { since: at.getTime() as EpochMs }),
  };
}

/** True for the alarms of minimal monitoring whose causes the tables and queues may not show. */
function hasRecordedCauses({ MetricName }: MetricAlarm): boolean {
  return MetricName === ALARM_METRICS.Failing || MetricName === ALARM_METRICS.NeedsAttention;
}

interface ListedAlarms {
  readonly prefix: string;
  readonly alarms: readonly MetricAlarm[];
  /** True if the account has more alarms than were read. */
  readonly isCut: boolean;
}

/** The alarms of the deployment. In a user's own stack their names are not known, so the whole account is searched. */
export async function listAlarms(connection: Connection): Promise<ListedAlarms> {
  const AlarmNamePrefix = ownAppNamePrefix(requiredPrefix(connection));
  const named = await searchAlarms(connection, { AlarmNamePrefix }, MOST_PAGES.all);
  return named.alarms.length > 0 ? named : searchAlarms(connection, {}, MOST_PAGES.all);
}

function requiredPrefix(connection: Connection): string {
  const prefix = prefixOf(connection);
  if (prefix === undefined) throw new Error('the prefix of the deployment cannot be derived from the table names');
  return prefix;
}

async function searchAlarms(
  connection: Connection,
  filter: DescribeAlarmsInput,
  mostPages: number,
): Promise<ListedAlarms> {
  const prefix = requiredPrefix(connection);
  const { DescribeAlarmsCommand } = await import('@aws-sdk/client-cloudwatch');
  return withCloudWatch(connection, async (client) => {
    const alarms: MetricAlarm[] = [];
    let NextToken: string | undefined;
    for (let pages = 0; pages === 0 || (NextToken && pages < mostPages); pages++) {
      const page = await client.send(new DescribeAlarmsCommand({ ...filter, MaxRecords: 100, NextToken }));
      alarms.push(...(page.MetricAlarms ?? []).filter((alarm) => isOf(prefix, alarm)));
      NextToken = page.NextToken;
    }
    return { prefix, alarms, isCut: Boolean(NextToken) };
  });
}

/** A problem for each alarm of the deployment that is firing, and for its recorded causes. Mostly one request. */
export async function readAlarms(connection: Connection, parts: Parts): Promise<StatusProblem[]> {
  if (!hasCloudWatch(connection.env ?? {})) return [];
  const { prefix, alarms, isCut } = await searchAlarms(connection, { StateValue: 'ALARM' }, MOST_PAGES.firing);
  if (isCut)
    parts.add({
      kind: 'details',
      what: 'some alarms',
      reason: `more than ${MOST_PAGES.firing * 100} are firing in this account`,
      cut: true,
    });
  const readCauses = (): Promise<StatusProblem[]> =>
    withCloudWatch(connection, async (client) =>
      readAlarmCauses(client, { prefix, region: await client.config.region() }, systemTime(connection)),
    );
  const causes = alarms.some(hasRecordedCauses)
    ? await parts.read('details', 'the causes of the alarms', readCauses)
    : [];
  return [...(causes ?? []), ...alarms.map((alarm) => problemOf(prefix, alarm))].sort((a, b) =>
    byName(a.message, b.message),
  );
}
