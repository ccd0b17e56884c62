import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  byType,
  functionParts,
  type Resource,
  synthesized,
  type TemplateJson,
} from '../../../test/beds/synthesized.ts';
import type { AlarmProperties } from '../../../test/models/cloudwatch.ts';
import { fromProjectRoot } from '../../project-root.ts';

let functions: TemplateJson;
/** The same with a node scaler for one cluster. */
let withScaler: TemplateJson;
/** Logical ids of the functions. */
let ids: { readonly applier: string; readonly reaper: string; readonly sweeper: string };
beforeAll(() => {
  ({ functions } = synthesized());
  withScaler = synthesized({ clusters: [{ name: 'game', region: 'eu-central-1' }] }).functions;
  const idOf = (construct: string) => functionParts(functions, construct).functionId;
  ids = { applier: idOf('PlanApplier'), reaper: idOf('TaskReaper'), sweeper: idOf('TaskSweeper') };
});

const alarmsOf = (template: TemplateJson) => byType(template, 'AWS::CloudWatch::Alarm');

/** An alarm in one line: its metric or expression, the threshold, how many minutes of how many, and missing data. */
function lineOf({ Properties }: Resource): string {
  const of = Properties as unknown as AlarmProperties;
  const { Metrics = [], EvaluationPeriods, DatapointsToAlarm = EvaluationPeriods } = of;
  const what = of.MetricName ?? Metrics.find(({ Expression }) => Expression !== undefined)?.Expression;
  return `${what} >= ${of.Threshold}, ${DatapointsToAlarm} of ${EvaluationPeriods}, ${of.TreatMissingData}`;
}

test('the functions stack has these alarms', () => {
  const throttled = (...names: string[]) => names.map((name) => `throttled${name}`).join(' + ');
  const tables = (metric: string) =>
    ['nodes', 'tasks', 'plans', 'pools'].map((table) => `${table}${metric}`).join(' + ');
  const alarms = alarmsOf(functions);
  expect(
    Object.fromEntries(alarms.map(([id, alarm]) => [id.replace(/^Monitoring(.*).{8}$/, '$1'), lineOf(alarm)])),
  ).toEqual({
    PlanApplierFailing: 'errors + returned >= 1, 2 of 8, notBreaching',
    ReaperFailing: 'reaperErrors + sweeperErrors + returned >= 1, 2 of 14, notBreaching',
    PlanOpenTooLong: 'plan.open_seconds >= 300, 1 of 6, notBreaching',
    EventsNotSent: 'plan.events_overdue >= 1, 1 of 1, notBreaching',
    FunctionsNotStarted:
      `${throttled('Applier', 'Reaper', 'Sweeper')} + IF(polledPlans > 10 * invokedPlans, 1, 0) + ` +
      'IF(polledPages > 10 * invokedPages, 1, 0) + IF(failedRecords > 10 * invokedRecords, 1, 0) >= 1, 2 of 8, notBreaching',
    TriggersDropped: '2 * droppedStarts + failedStarts + 2 * droppedRecords >= 2, 1 of 1, notBreaching',
    TablesThrottled: `FILL(${tables('WriteThrottleEvents')} + ${tables('ReadThrottleEvents')}, 0) >= 1, 5 of 7, notBreaching`,
    TransactionConflicts: `FILL(${tables('TransactionConflict')}, 0) >= 600, 5 of 7, notBreaching`,
    PlansWaiting: 'ApproximateAgeOfOldestMessage >= 360, 3 of 3, notBreaching',
    PlanBacklog: 'ApproximateNumberOfMessagesVisible >= 40000, 1 of 1, notBreaching',
    PlansDeadLettered: 'waiting + hidden >= 1, 1 of 1, ignore',
    PlansQuarantined: 'waiting + hidden >= 1, 1 of 1, ignore',
    ReaperGaveUp: 'waiting + hidden >= 1, 1 of 1, ignore',
    PoolSilent: 'report.pool_silent >= 1, 2 of 3, notBreaching',
    ReporterFailing: 'errors + throttles + returned + unsent >= 1, 2 of 8, notBreaching',
    ReportsDeadLettered: 'waiting + hidden >= 1, 1 of 1, ignore',
    ReportsWaiting: 'ApproximateAgeOfOldestMessage >= 60, 4 of 4, notBreaching',
    SweepsWaiting: 'ApproximateAgeOfOldestMessage >= 3600, 3 of 3, notBreaching',
    StreamNotRead:
      'IF(upkeeps >= 3, 1, 0) * (IF(IF(tasksWrites > 0, 1, 0) > tasksPollsOfReaper, 1, 0)) >= 1, 1 of 1, notBreaching',
    ReaperLate: 'IteratorAge >= 1800000, 5 of 5, notBreaching',
  });
  for (const [, { Properties }] of alarms) {
    expect(JSON.stringify(Properties.AlarmDescription)).toMatch(
      / berth status --prefix Berth \(all problems\)\.\\naws logs tail ",\{"Ref":"\w+Logs\w+"\}," --since 1h/,
    );
    expect(Properties.ComparisonOperator).toBe('GreaterThanOrEqualToThreshold');
  }
});

test('the outputs name the log group of each function', () => {
  const groups = byType(functions, 'AWS::Logs::LogGroup').map(([Ref]) => ({ Value: { Ref } }));
  expect(Object.keys(functions.Outputs ?? {})).toContain('PlanApplierLogGroup');
  expect(Object.values(functions.Outputs ?? {})).toMatchObject(groups);
});

test('docs/alarms.md says for each alarm how long it takes to fire, and what to do', () => {
  const page = readFileSync(fromProjectRoot('docs/alarms.md'), 'utf8');
  const [, table = ''] = page.split('## When an alarm fires');
  const rows = table.split('\n').flatMap((line) => /^\| `(\w+)(?: …)?` \| [^|]+ \| [^|]+ \|$/.exec(line)?.[1] ?? []);
  const encryptionKeyArn = 'arn:aws:kms:eu-central-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab';
  const alarms = new Map([
    ...alarmsOf(withScaler),
    ...alarmsOf(synthesized({ scheduler: true, encryptionKeyArn }).functions),
  ]);
  const names = [...alarms].map(([id]) => id.replace(/^Monitoring(.*).{8}$/, '$1').replace('eucentral1game', ''));
  expect(rows.toSorted()).toEqual(names.toSorted());
});

test('no alarm has more than the ten metrics that CloudWatch allows, with a node scaler too', () => {
  for (const [id, { Properties }] of alarmsOf(withScaler)) {
    const { Metrics = [] } = Properties as unknown as AlarmProperties;
    expect([id, Metrics.filter(({ MetricStat }) => MetricStat).length <= 10]).toEqual([id, true]);
  }
});

test('an alarm topic is notified when an alarm starts and when it ends', () => {
  const topic = 'arn:aws:sns:eu-central-1:123456789012:alarms';
  const alarms = alarmsOf(synthesized({ alarmTopicArn: topic }).functions);
  expect(alarms).toHaveLength(20);
  for (const [, { Properties }] of alarms) {
    expect(Properties).toMatchObject({ AlarmActions: [topic], OKActions: [topic] });
  }
});

describe('the dashboard', () => {
  interface Widget {
    readonly type: string;
    readonly properties: { readonly title: string; readonly alarms?: string[]; readonly metrics?: unknown[][] };
  }

  /** The widgets, with `<id>` in place of a function's name and of an alarm's ARN. */
  function widgets(): Widget[] {
    const [[, dashboard] = [], ...more] = byType(functions, 'AWS::CloudWatch::Dashboard');
    expect(more).toEqual([]);
    const body = dashboard?.Properties.DashboardBody as { 'Fn::Join': [string, (string | object)[]] };
    const text = body['Fn::Join'][1].map((part) => (typeof part === 'string' ? part : `<${idIn(part)}>`)).join('');
    return JSON.parse(text).widgets;
  }

  const idIn = (part: object) => [Object.values(part)[0]].flat()[0];

  test('shows every alarm', () => {
    const [first] = widgets();
    expect(first?.type).toBe('alarm');
    expect(first?.properties.alarms).toEqual(alarmsOf(functions).map(([id]) => `<${id}>`));
  });

  test('shows the metrics of queues, functions and tables', () => {
    const graphs = widgets().slice(1);
    // Namespace, name, dimensions and statistic, as in a line of a dashboard's source.
    const lineOfMetric = (metric: unknown[]) =>
      metric
        .map((part) => {
          const { stat, expression } = part as { stat?: string; expression?: string };
          return typeof part === 'string' ? part : (expression ?? stat);
        })
        .join(' ');
    const shown = graphs.map(({ properties: { title, metrics = [] } }) => [title, metrics.map(lineOfMetric)]);
    const { applier, reaper, sweeper } = ids;
    const byPool = (name: string) => `SEARCH('{"Berth",pool,service} MetricName="plan.${name}"', 'Sum', 60)`;
    expect(shown[0]?.[0]).toBe('Plans by outcome');
    expect(Object.fromEntries(shown)).toEqual({
      'Plans by outcome': ['applied', 'partial', 'rejected', 'invalid', 'expired'].map(byPool),
      'Rejections by nodes': [byPool('node_rejected')],
      'Nodes made ineligible': ['node_marked_ineligible', 'node_mark_withheld'].map(byPool),
      'Plans waiting': [
        'AWS/SQS ApproximateNumberOfMessagesVisible QueueName Berth-plans.fifo Maximum',
        'AWS/SQS ApproximateNumberOfMessagesNotVisible QueueName Berth-plans.fifo Maximum',
        'AWS/SQS ApproximateNumberOfGroupsWithInflightMessages QueueName Berth-plans.fifo Maximum',
      ],
      'Age of the oldest plan (s)': ['AWS/SQS ApproximateAgeOfOldestMessage QueueName Berth-plans.fifo Maximum'],
      'Dead letters and quarantine': [
        'AWS/SQS ApproximateNumberOfMessagesVisible QueueName Berth-plans-dead.fifo Maximum',
        'AWS/SQS ApproximateNumberOfMessagesVisible QueueName Berth-quarantine Maximum',
      ],
      'Applier: invocations': [
        `AWS/Lambda Invocations FunctionName <${applier}> Sum`,
        `AWS/Lambda Errors FunctionName <${applier}> Sum`,
        `AWS/Lambda Throttles FunctionName <${applier}> Sum`,
      ],
      'Applier: duration (ms)': [
        `AWS/Lambda Duration FunctionName <${applier}> p50`,
        `AWS/Lambda Duration FunctionName <${applier}> p99`,
      ],
      'Write units by table': ['Nodes', 'Tasks', 'Plans', 'Pools'].map(
        (table) => `AWS/DynamoDB ConsumedWriteCapacityUnits TableName Berth-${table} Sum`,
      ),
      'Returned to the plan queue, by class': [
        `SEARCH('{"Berth",class,service} MetricName="plan.returned"', 'Sum', 60)`,
      ],
      'Returned by reaper and sweeper, by class': [
        `SEARCH('{"Berth",class,service} MetricName="reaper.returned"', 'Sum', 60)`,
      ],
      'Conflicts by table': ['Nodes', 'Tasks', 'Pools'].map(
        (table) => `AWS/DynamoDB TransactionConflict TableName Berth-${table} Sum`,
      ),
      'Reaper and sweeper: invocations': [
        `AWS/Lambda Invocations FunctionName <${reaper}> Sum`,
        `AWS/Lambda Errors FunctionName <${reaper}> Sum`,
        `AWS/Lambda Invocations FunctionName <${sweeper}> Sum`,
        `AWS/Lambda Errors FunctionName <${sweeper}> Sum`,
      ],
      'Reaper: behind the stream (ms)': [`AWS/Lambda IteratorAge FunctionName <${reaper}> Maximum`],
      'Age of the oldest report (s)': ['AWS/SQS ApproximateAgeOfOldestMessage QueueName Berth-reports Maximum'],
      Reports: ['applied', 'rejected', 'conflicts', 'returned'].map(
        (name) => `Berth report.${name} service task-reporter Sum`,
      ),
      Agents: ['disconnected', 'down', 'reconnected', 'cloned'].map(
        (name) => `Berth report.node_${name} service task-reporter Sum`,
      ),
      'Tasks deleted': [
        ...['history', 'removable', 'orphaned'].map(
          (rule) => `Berth reaper.tasks_deleted rule ${rule} service task-reaper Sum`,
        ),
        'Berth reaper.sweep_found service task-reaper Sum',
      ],
    });
  });
});
