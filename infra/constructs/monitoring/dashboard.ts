import type * as cloudwatch from 'aws-cdk-lib/aws-cloudwatch';
import type { HistoryKeepers, Monitored } from './alarms.ts';
import { type Consumer, graph, MINUTE, math, ownMetric, queueMetric, tableMetric } from './parts.ts';

/** Rows of the dashboard, without those of the node scaler. */
export function rowsOf(props: Monitored): cloudwatch.IWidget[][] {
  const { prefix, planApplier, history } = props;
  if (planApplier === undefined) return [];
  return [
    outcomes(prefix),
    queues(props),
    applier(prefix, planApplier),
    failures(props),
    ...(history ? [reaper(prefix, history)] : []),
  ];
}

/** What became of the users' plans, with one line for each pool that had such a thing. */
function outcomes(prefix: string): cloudwatch.IWidget[] {
  const byPool = (name: string) => {
    const search = `SEARCH('{"${prefix}",pool,service} MetricName="plan.${name}"', 'Sum', 60)`;
    return math(name, search, {});
  };
  return [
    graph('Plans by outcome', ['applied', 'partial', 'rejected', 'invalid', 'expired'].map(byPool)),
    graph('Rejections by nodes', [byPool('node_rejected')]),
    graph('Nodes made ineligible', [byPool('node_marked_ineligible'), byPool('node_mark_withheld')]),
  ];
}

function queues({ prefix }: Monitored): cloudwatch.IWidget[] {
  return [
    graph('Plans waiting', [
      queueMetric(prefix, 'plans', 'ApproximateNumberOfMessagesVisible'),
      queueMetric(prefix, 'plans', 'ApproximateNumberOfMessagesNotVisible'),
      // Pools whose plans are being applied. A large backlog beside a small number here comes from few pools.
      queueMetric(prefix, 'plans', 'ApproximateNumberOfGroupsWithInflightMessages'),
    ]),
    graph('Age of the oldest plan (s)', [queueMetric(prefix, 'plans', 'ApproximateAgeOfOldestMessage')]),
    graph('Dead letters and quarantine', [
      queueMetric(prefix, 'plansDead', 'ApproximateNumberOfMessagesVisible'),
      queueMetric(prefix, 'quarantine', 'ApproximateNumberOfMessagesVisible'),
    ]),
  ];
}

function applier(prefix: string, { fn }: Consumer): cloudwatch.IWidget[] {
  const period = { period: MINUTE };
  return [
    graph('Applier: invocations', [fn.metricInvocations(period), fn.metricErrors(period), fn.metricThrottles(period)]),
    graph('Applier: duration (ms)', [
      fn.metricDuration({ ...period, statistic: 'p50' }),
      fn.metricDuration({ ...period, statistic: 'p99' }),
    ]),
    graph(
      'Write units by table',
      (['nodes', 'tasks', 'plans', 'pools'] as const).map((table) =>
        tableMetric(prefix, table, 'ConsumedWriteCapacityUnits'),
      ),
    ),
  ];
}

function failures({ prefix, history }: Monitored): cloudwatch.IWidget[] {
  return [
    graph('Returned to the plan queue, by class', [byClass(prefix, 'plan.returned')]),
    ...(history ? [graph('Returned by reaper and sweeper, by class', [byClass(prefix, 'reaper.returned')])] : []),
    graph(
      'Conflicts by table',
      (['nodes', 'tasks', 'pools'] as const).map((table) => tableMetric(prefix, table, 'TransactionConflict')),
    ),
  ];
}

function reaper(prefix: string, { reaper: { fn }, sweeper }: HistoryKeepers): cloudwatch.IWidget[] {
  const period = { period: MINUTE };
  const service = 'task-reaper';
  return [
    graph('Reaper and sweeper: invocations', [
      fn.metricInvocations(period),
      fn.metricErrors(period),
      sweeper.fn.metricInvocations(period),
      sweeper.fn.metricErrors(period),
    ]),
    graph('Reaper: behind the stream (ms)', [fn.metric('IteratorAge', { ...period, statistic: 'Maximum' })]),
    graph('Tasks deleted', [
      ...['history', 'removable', 'orphaned'].map((rule) =>
        ownMetric(prefix, 'reaper.tasks_deleted', { service, rule }),
      ),
      ownMetric(prefix, 'reaper.sweep_found', { service }),
    ]),
  ];
}

/** One line for each class that has occurred. */
function byClass(prefix: string, metricName: string): cloudwatch.MathExpression {
  return math('', `SEARCH('{"${prefix}",class,service} MetricName="${metricName}"', 'Sum', 60)`, {});
}
