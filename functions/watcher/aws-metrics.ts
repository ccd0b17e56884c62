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

/** One failure may have been a conflict or a bad machine of Lambda. */
const FAILED_MINUTES = 2;

/** A small account throttles now and then. */
const THROTTLED_MINUTES = 5;

/** A value is dated to the beginning of its minute, and may take three more to arrive. */
const LAG_MINUTES = 4;

/** A failure that is older has ended. At most two runs see it, which is too few for the alarm. */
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

/** Lambda writes `Errors` for every invocation, as 0 if it succeeds. */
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
