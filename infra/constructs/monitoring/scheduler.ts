import { LATE_STREAM_SECONDS } from '../../../lib/settings/alarm-metrics.ts';
import { SERVICE_CHECK_MINUTES } from '../../../lib/settings/scheduler.ts';
import { type Monitored, parkedIn, twoTries } from './alarms.ts';
import { lateSecondsOf } from './limits.ts';
import { type BerthAlarm, MINUTE, ownMetric, queueMetric, sumOf } from './parts.ts';

export function servicesUnhealthy(prefix: string): BerthAlarm {
  return {
    id: 'ServicesUnhealthy',
    alarmDescription:
      "A service has stayed failing, blocked, unknown or paused. Run berth status to see which, and why. The scheduler's log names it too.",
    metric: ownMetric(prefix, 'scheduler.services_unhealthy', { service: 'scheduler' }),
    threshold: 1,
    datapointsToAlarm: 1,
    // A check may start up to a minute late, and its metric arrives later still.
    evaluationPeriods: SERVICE_CHECK_MINUTES + 3,
  };
}

/** The alarms of the scheduler. Each has an answer in `docs/alarms.md`. */
export function schedulerAlarms({ prefix, settings, scheduler }: Monitored): BerthAlarm[] {
  if (scheduler === undefined) return [];
  const sum = { period: MINUTE, statistic: 'Sum' };
  return [
    servicesUnhealthy(prefix),
    {
      id: 'SchedulerFailing',
      alarmDescription:
        'The scheduler or its forwarder is failing repeatedly, so tasks are not restarted. Their logs show the cause.',
      metric: sumOf('failures', {
        errors: scheduler.fn.metricErrors(sum),
        forwarderErrors: scheduler.forwarder.metricErrors(sum),
        returned: ownMetric(prefix, 'scheduler.returned', { service: 'scheduler' }),
      }),
      threshold: 1,
      ...twoTries(settings.scheduler.visibilitySeconds),
    },
    {
      id: 'EvaluationsWaiting',
      alarmDescription:
        'Evaluations have been waiting for more than two minutes, so services are not being reconciled. Check whether the scheduler is throttled.',
      metric: queueMetric(prefix, 'evaluations', 'ApproximateAgeOfOldestMessage'),
      threshold: lateSecondsOf(settings).evaluations,
      evaluationPeriods: 3,
    },
    {
      id: 'ForwarderLate',
      alarmDescription:
        'The forwarder is more than two minutes behind a stream, so tasks are restarted late. Check its logs, and whether it is throttled.',
      metric: scheduler.forwarder.metric('IteratorAge', { period: MINUTE, statistic: 'Maximum' }),
      threshold: LATE_STREAM_SECONDS.forwarder * 1000,
      evaluationPeriods: 5,
    },
    {
      id: 'ForwarderThrottled',
      alarmDescription:
        'Lambda has throttled the forwarder for five minutes, so tasks are restarted late. Check its reserved concurrency and the quota of the account.',
      metric: scheduler.forwarder.metricThrottles(sum),
      threshold: 1,
      // A small account throttles it now and then. Lambda's pauses between tries may leave a minute without one.
      datapointsToAlarm: 5,
      evaluationPeriods: 7,
    },
    {
      id: 'TimersWaiting',
      alarmDescription:
        'Timers of the scheduler are overdue, so rollouts and retries are stalled. Check that the event source mapping of the timer queue is enabled.',
      metric: queueMetric(prefix, 'schedulerTimers', 'ApproximateAgeOfOldestMessage'),
      threshold: lateSecondsOf(settings).schedulerTimers,
      evaluationPeriods: 3,
    },
    {
      id: 'EvaluationsDeadLettered',
      alarmDescription:
        "Evaluations have failed too often. Fix the cause shown in the scheduler's logs, and purge the queue: the hourly pass catches up.",
      ...parkedIn(prefix, 'evaluationsDead'),
    },
    {
      id: 'ChangesNotForwarded',
      alarmDescription:
        "Changes or timers did not reach the scheduler. Fix the cause shown in the forwarder's logs, and purge the queue: the hourly pass catches up.",
      ...parkedIn(prefix, 'schedulerFailures'),
    },
  ];
}
