import { type Monitored, parkedIn, twoTries } from './alarms.ts';
import { type BerthAlarm, MINUTE, ownMetric, queueMetric, sumOf } from './parts.ts';

/** The alarms of the scheduler. Each has an answer in `docs/monitoring.md`. */
export function schedulerAlarms({ prefix, settings, scheduler }: Monitored): BerthAlarm[] {
  if (scheduler === undefined) return [];
  const sum = { period: MINUTE, statistic: 'Sum' };
  return [
    {
      id: 'SchedulerFailing',
      alarmDescription:
        'The scheduler or its forwarder fails again and again, so tasks are not restarted. Their logs have the cause.',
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
        'Evaluations wait for more than two minutes, so services are not looked after. Look for throttles of the scheduler.',
      metric: queueMetric(prefix, 'evaluations', 'ApproximateAgeOfOldestMessage'),
      threshold: 120,
      evaluationPeriods: 3,
    },
    {
      id: 'EvaluationsDeadLettered',
      alarmDescription:
        'Evaluations have failed too often. Remove the cause that the log of the scheduler names, and purge the queue: the hourly pass makes up for them.',
      ...parkedIn(prefix, 'evaluationsDead'),
    },
    {
      id: 'ChangesNotForwarded',
      alarmDescription:
        'Changes or timers did not reach the scheduler. Remove the cause that the log of the forwarder names, and purge the queue: the hourly pass makes up for them.',
      ...parkedIn(prefix, 'schedulerFailures'),
    },
  ];
}
