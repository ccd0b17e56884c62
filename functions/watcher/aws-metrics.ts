import type { Metric } from '@aws-sdk/client-cloudwatch';
import { queueLabel } from '../../lib/client/answers/status/backlog.ts';
import type { MetricMinute } from '../../lib/client/answers/status/cloudwatch.ts';
import type { AlarmCause } from '../../lib/settings/alarm-metrics.ts';
import type { Watched, WatchedFunction } from '../../lib/settings/watched.ts';
import { type QueueName, queuePhysicalName } from '../../lib/store/tables.ts';
import type { EpochMs } from '../../lib/time.ts';

/** Decides which of AWS's own metrics the watcher reads, and what they mean. Pure. */

export interface MetricCheck {
  readonly metric: Metric;
  causesIn(minutes: readonly MetricMinute[], now: EpochMs): AlarmCause[];
}

/** How many minutes must have errors before a function counts as failing. A single error may be transient. */
const FAILED_MINUTES = 2;

/**
 * How many minutes must have throttles before they are reported. An account with a low quota throttles now and then.
 */
const THROTTLED_MINUTES = 5;

/**
 * How late a CloudWatch data point can be: it is dated to the start of its minute, and may take three more to arrive.
 */
const LAG_MINUTES = 4;

/** Failures older than this count as over. At most two watcher runs see each, which is too few to fire the alarm. */
const RECENT_MINUTES = 10;

const metricOf = (Namespace: string, MetricName: string, Name: string, Value: string): Metric => ({
  Namespace,
  MetricName,
  Dimensions: [{ Name, Value }],
});

const countAboveZero = (minutes: readonly MetricMinute[]): number => minutes.filter(({ value }) => value > 0).length;

const hasRecentFailure = (minutes: readonly MetricMinute[], now: EpochMs): boolean =>
  minutes.some(({ at, value }) => value > 0 && now - at < RECENT_MINUTES * 60_000);

/**
 * Reading a metric in every run costs nine cents a month, so those about a queue are read only while it has messages.
 *
 * @param busy the queues that have messages
 */
export function metricChecksOf({ prefix, functions }: Watched, busy: ReadonlySet<QueueName>): MetricCheck[] {
  const dropped: MetricCheck = {
    metric: metricOf('AWS/Scheduler', 'InvocationDroppedCount', 'ScheduleGroup', prefix),
    causesIn: (minutes, now) => (hasRecentFailure(minutes, now) ? [{ code: 'schedule-dropped', subject: prefix }] : []),
  };
  return [
    dropped,
    ...functions.flatMap((fn) => {
      const hasMessages = fn.queue !== undefined && busy.has(fn.queue.name);
      const hasWork = hasMessages || fn.readsStream === true;
      return [
        ...(hasWork || fn.everyMinutes !== undefined ? [errorsCheck(fn)] : []),
        ...(hasWork ? [throttlesCheck(fn)] : []),
        ...(fn.queue && hasMessages ? [queueAgeCheck(prefix, fn.queue, fn.logGroup)] : []),
      ];
    }),
  ];
}

/**
 * Checks whether a function is failing or has stopped running. Lambda writes `Errors` for every invocation, even as 0.
 */
function errorsCheck({ label: subject, functionName, logGroup, everyMinutes }: WatchedFunction): MetricCheck {
  return {
    metric: metricOf('AWS/Lambda', 'Errors', 'FunctionName', functionName),
    causesIn(minutes, now) {
      if (countAboveZero(minutes) >= FAILED_MINUTES && hasRecentFailure(minutes, now))
        return [{ code: 'function-failing', subject, logGroup }];
      const isIdle = everyMinutes !== undefined && now - (minutes[0]?.at ?? 0) > (everyMinutes + LAG_MINUTES) * 60_000;
      return isIdle ? [{ code: 'function-idle', subject }] : [];
    },
  };
}

function throttlesCheck({ label: subject, functionName, logGroup }: WatchedFunction): MetricCheck {
  return {
    metric: metricOf('AWS/Lambda', 'Throttles', 'FunctionName', functionName),
    causesIn: (minutes) =>
      countAboveZero(minutes) >= THROTTLED_MINUTES ? [{ code: 'function-throttled', subject, logGroup }] : [],
  };
}

function queueAgeCheck(
  prefix: string,
  { name, lateSeconds }: NonNullable<WatchedFunction['queue']>,
  logGroup: string,
): MetricCheck {
  return {
    metric: metricOf('AWS/SQS', 'ApproximateAgeOfOldestMessage', 'QueueName', queuePhysicalName(prefix, name)),
    causesIn: ([latest]) =>
      (latest?.value ?? 0) >= lateSeconds ? [{ code: 'queue-late', subject: queueLabel(name), logGroup }] : [],
  };
}
