import type * as cloudwatch from 'aws-cdk-lib/aws-cloudwatch';
import { type Monitored, parkedIn, twoTries } from './alarms.ts';
import { lateSecondsOf } from './limits.ts';
import { type BerthAlarm, graph, MINUTE, ownMetric, queueMetric, sumOf } from './parts.ts';

const SERVICE = { service: 'task-reporter' };

/** The alarms of the task reporter. Each has an answer in `docs/alarms.md`. */
export function reporterAlarms({ prefix, settings, reporter }: Monitored): BerthAlarm[] {
  if (reporter === undefined) return [];
  const sum = { period: MINUTE, statistic: 'Sum' };
  return [
    {
      id: 'ReporterFailing',
      alarmDescription:
        'The task reporter repeatedly returns reports to the queue, fails, is throttled or cannot send events. Its logs show the cause, and the metric report.returned shows the class of failure.',
      metric: sumOf('failures', {
        errors: reporter.fn.metricErrors(sum),
        throttles: reporter.fn.metricThrottles(sum),
        returned: ownMetric(prefix, 'report.returned', SERVICE),
        unsent: ownMetric(prefix, 'report.events_unsent', SERVICE),
      }),
      threshold: 1,
      ...twoTries(settings.reporter.visibilitySeconds),
    },
    {
      id: 'ReportsWaiting',
      alarmDescription:
        "Reports have been waiting for more than a minute: ended tasks keep their resources, and failed nodes are not detected. Check the task reporter's logs.",
      metric: queueMetric(prefix, 'reports', 'ApproximateAgeOfOldestMessage'),
      threshold: lateSecondsOf(settings).reports,
      // Longer than one visibility time-out, for which a message waits after a single crash.
      evaluationPeriods: 4,
    },
    {
      id: 'ReportsDeadLettered',
      alarmDescription:
        'Reports could not be applied, or are invalid: see berth reports list, fix the cause, then run berth reports redrive or discard.',
      ...parkedIn(prefix, 'reportsDead'),
    },
    {
      id: 'PoolSilent',
      alarmDescription:
        'More agents of a pool are silent than its maxLostPercent allows, so no node is marked. Check whether the agents can reach the reports queue.',
      metric: ownMetric(prefix, 'report.pool_silent', SERVICE),
      threshold: 1,
      datapointsToAlarm: 2,
      evaluationPeriods: 3,
    },
  ];
}

/** The task reporter's row of the dashboard, if it is deployed. */
export function reporterRows({ prefix, reporter }: Monitored): cloudwatch.IWidget[][] {
  if (reporter === undefined) return [];
  const own = (names: string[]) => names.map((name) => ownMetric(prefix, `report.${name}`, SERVICE));
  const row = [
    graph('Age of the oldest report (s)', [queueMetric(prefix, 'reports', 'ApproximateAgeOfOldestMessage')]),
    graph('Reports', own(['applied', 'rejected', 'conflicts', 'returned'])),
    graph('Agents', own(['node_disconnected', 'node_down', 'node_reconnected', 'node_cloned'])),
  ];
  return [row];
}
