import type { CloudWatchClient, Metric } from '@aws-sdk/client-cloudwatch';
import { oneLine } from '../../../schema.ts';
import { type AlarmCause, CAUSE_METRIC } from '../../../settings/alarm-metrics.ts';
import { shellWord } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { StatusProblem } from '../answers.ts';
import { readRecentMinutes } from './cloudwatch.ts';

/** The causes of the alarms of minimal monitoring that the functions have recorded as metrics. */

/** Where the commands of a problem apply. */
export interface AlarmPlace {
  readonly prefix: string;
  readonly region: string;
}

const TEXTS: Readonly<Record<AlarmCause['code'], (subject: string) => string>> = {
  'function-failing': (label) => `The ${label} fails, times out or returns its work. Its log shows why.`,
  'function-throttled': (label) =>
    `Lambda throttles the ${label}. Check its reserved concurrency and the quota of the account.`,
  'function-idle': (label) => `The ${label} has stopped running. Check its schedule, and whether Lambda throttles it.`,
  'mapping-off': (label) => `The event source mapping from ${label} is disabled, missing or unable to read.`,
  'queue-late': (queue) => `Messages wait too long in queue ${queue}, because they fail or arrive too fast.`,
  'queue-full': (queue) =>
    `Queue ${queue} is so long that SQS will soon delay all pools. Stop the workers that fill it.`,
  'stream-late': (label) => `The ${label} is far behind the changes of its tables.`,
  'schedule-dropped': (group) =>
    `A schedule of the group ${group} could not start its job. Check the schedules and their roles.`,
  'events-unsent': (label) => `The event bus does not accept the events of the ${label}, which keeps retrying them.`,
  'events-dead': (queue) =>
    `The event bus could not use your key, and has put events into queue ${queue}. Fix the key, and purge the queue.`,
};

export const ALARM_CAUSE_CODES: readonly string[] = Object.keys(TEXTS);

function commandFor({ code, subject, logGroup }: AlarmCause, { prefix, region }: AlarmPlace): string {
  if (code === 'function-idle' || code === 'schedule-dropped') {
    return `aws scheduler list-schedules --group-name ${prefix} --region ${region}`;
  }
  if (code === 'events-dead') return `aws sqs get-queue-url --queue-name ${shellWord(subject)} --region ${region}`;
  return logGroup === undefined ? 'berth doctor' : `aws logs tail ${shellWord(logGroup)} --since 1h --region ${region}`;
}

export function causeProblem(cause: AlarmCause, place: AlarmPlace): StatusProblem {
  const message = TEXTS[cause.code](oneLine(cause.subject, 200));
  return { code: cause.code, subject: { kind: 'deployment' }, message, next: commandFor(cause, place) };
}

/** Causes that are read. A deployment has fewer, so more were written by somebody else. */
const MOST_CAUSES = 100;

function causeIn({ Dimensions = [] }: Metric): AlarmCause | undefined {
  const { code = '', subject, logGroup } = Object.fromEntries(Dimensions.map(({ Name = '', Value }) => [Name, Value]));
  // Whoever may write metrics could put anything there, and the name goes into a command for pasting.
  const isSafe = logGroup === undefined || /^[\w./][\w./#-]*$/.test(logGroup);
  return Object.hasOwn(TEXTS, code) && subject && isSafe
    ? { code: code as AlarmCause['code'], subject, logGroup }
    : undefined;
}

/** A problem for each cause of the last minutes. It takes two requests. */
export async function readAlarmCauses(
  client: CloudWatchClient,
  place: AlarmPlace,
  now: EpochMs,
): Promise<StatusProblem[]> {
  const { ListMetricsCommand } = await import('@aws-sdk/client-cloudwatch');
  const list = new ListMetricsCommand({ Namespace: place.prefix, MetricName: CAUSE_METRIC, RecentlyActive: 'PT3H' });
  const metrics = ((await client.send(list)).Metrics ?? []).slice(0, MOST_CAUSES);
  const minutes = await readRecentMinutes(client, metrics, now);
  return metrics.flatMap((metric, at) => {
    const cause = minutes[at]?.length ? causeIn(metric) : undefined;
    return cause === undefined ? [] : [causeProblem(cause, place)];
  });
}
