import { Logger } from '@aws-lambda-powertools/logger';
import { beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { publishScalerMetrics } from '../../functions/node-scaler/metrics.ts';
import type { ClusterReport } from '../../functions/node-scaler/telemetry.ts';
import { InvocationMetrics, PoolMetrics } from '../../functions/plan-applier/measure.ts';
import { publishRedeliveryMetrics } from '../../functions/returned.ts';
import { publishReaperMetrics } from '../../functions/slot-telemetry.ts';
import { Telemetry } from '../../functions/task-reporter/telemetry.ts';
import { CallError } from '../../lib/errors.ts';
import type { TaskId } from '../../lib/ids.ts';
import { PLAN_STATUSES } from '../../lib/model/result.ts';
import type { SlotKey } from '../../lib/model/task.ts';
import type { ApplyResult } from '../../lib/plan-applier/apply-plans.ts';
import type { SlotOutcome } from '../../lib/task-reaper/reap-slots.ts';
import type { ReporterEvent } from '../../lib/task-reporter/events.ts';
import { synthesized, type TemplateJson } from '../beds/synthesized.ts';
import { metricsOf } from '../models/cloudwatch.ts';
import { keepOutput } from '../support/output.ts';
import { idOf, type NamedMetric, namedMetrics } from './named-metrics.ts';

/** The metrics of AWS that Berth uses, by namespace and by their only dimension. */
const OF_AWS: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  // Lambda Developer Guide, "Types of metrics for Lambda functions".
  'AWS/Lambda': {
    FunctionName: ['Invocations', 'Errors', 'Throttles', 'Duration', 'IteratorAge', 'AsyncEventsDropped'],
    EventSourceMappingUUID: ['PolledEventCount', 'InvokedEventCount', 'FailedInvokeEventCount', 'DroppedEventCount'],
  },
  // SQS Developer Guide, "Available CloudWatch metrics for Amazon SQS".
  'AWS/SQS': {
    QueueName: [
      'ApproximateAgeOfOldestMessage',
      'ApproximateNumberOfMessagesVisible',
      'ApproximateNumberOfMessagesNotVisible',
      'ApproximateNumberOfGroupsWithInflightMessages',
    ],
  },
  // DynamoDB Developer Guide, "DynamoDB metrics and dimensions". `ThrottledRequests` would need an operation as well.
  'AWS/DynamoDB': {
    TableName: ['ConsumedWriteCapacityUnits', 'ReadThrottleEvents', 'WriteThrottleEvents', 'TransactionConflict'],
  },
  // EventBridge Scheduler User Guide, "Monitoring with Amazon CloudWatch".
  'AWS/Scheduler': { ScheduleGroup: ['InvocationDroppedCount', 'TargetErrorCount'] },
};

const CLUSTER = { name: 'game', region: 'eu-central-1' };
let template: TemplateJson;
beforeAll(() => {
  template = synthesized({ clusters: [CLUSTER] }).functions;
});
beforeEach(() => {
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
});

/** The metrics that `write` writes, with the values of their dimensions. */
function written(write: () => void): Set<string> {
  const output = keepOutput();
  write();
  const ids = output.objects().flatMap((line) => metricsOf(line).map(({ id }) => id));
  vi.restoreAllMocks();
  return new Set(ids);
}

const applier = () => {
  const measure = new InvocationMetrics();
  measure.countReturned(new Error('not now'), 1);
  measure.countOverdueEvents(1);
  measure.recordOpenPlanAge(0);
  measure.publish();
  const node = { nodeId: 'n1', code: 'cpu', score: 1 };
  const resumed = PLAN_STATUSES.map((status) => ({
    result: { status, rejectedNodes: [node], ineligibleNodes: [] },
    marked: [node],
    withheld: [node],
  }));
  const ofPool = new PoolMetrics('prod');
  ofPool.applied({ resumed, decided: [], parked: [], left: [], pool: {} } as unknown as ApplyResult);
  ofPool.publish();
};

const slot = (rule: SlotOutcome['deleted'][number]['rule']): SlotOutcome => ({
  slotKey: 'web#1' as SlotKey,
  deleted: [{ taskId: 't' as TaskId, rule }],
  marked: [],
  remaining: 1,
  conflicts: 0,
  malformed: [],
  unknown: false,
  error: undefined,
});
const reaper = () => {
  publishReaperMetrics([slot('history'), slot('removable'), slot('orphaned')], { found: 0 });
  publishRedeliveryMetrics('task-reaper', ['bug']);
};

const reporter = () => {
  const telemetry = new Telemetry(new Logger({ logLevel: 'SILENT' }));
  for (const type of [
    'Report Rejected',
    'Node Cloned',
    'Node Disconnected',
    'Node Down',
    'Node Reconnected',
    'Pool Silent',
  ]) {
    telemetry.recordEvent({ type, detail: { rejectedCount: 1 } } as ReporterEvent);
  }
  telemetry.count('applied', 1);
  telemetry.count('conflicts', 1);
  telemetry.unsent(new Error('not now'));
  telemetry.publish();
  publishRedeliveryMetrics('task-reporter', ['bug']);
};

const nodes = { active: 1, pending: 0, draining: 0, held: 0, notReady: 0 };
const status = {
  effectiveTarget: 1,
  targetSource: 'base',
  protectedServers: 0,
  drains: [],
  nodes,
  conditions: [],
} as const;
const report = { actions: [], errors: [], findings: [], outOfTime: false };
const done = { kind: 'done', errors: [], abandoned: [], leaving: [] } as const;
/** Every way in which a tick of a cluster can end that has run. */
const TICKS: readonly ClusterReport['outcome'][] = [
  { ...done, objects: [{ name: 'pool', status, problems: [], report }] },
  { ...done, objects: [] },
  { kind: 'no-kind' },
  { kind: 'unobserved', error: new CallError('denied', '401', 'no') },
  { kind: 'failed', failure: new Error('a bug') },
];
const tick = (outcome: ClusterReport['outcome']) => () =>
  publishScalerMetrics({ cluster: 'eu-central-1/game', seconds: 1, outcome });

/** True if `other` is the metric `named`, of which a search may leave the values of dimensions open. */
function isSame(named: string, other: string): boolean {
  const [parts, others] = [named.split(' '), other.split(' ')];
  const isOpen = (part: string, value = '') =>
    part.endsWith('=undefined') && value.startsWith(part.slice(0, -'undefined'.length));
  return parts.length === others.length && parts.every((part, at) => part === others[at] || isOpen(part, others[at]));
}

/** The metrics of a template that nobody writes, or not always although a missing value rings an alarm. */
function unwritten(of: TemplateJson): string[] {
  const ticks = TICKS.map((outcome) => written(tick(outcome)));
  const all = new Set([
    ...written(applier),
    ...written(reaper),
    ...written(reporter),
    ...ticks.flatMap((ids) => [...ids]),
  ]);
  const isWritten = (metric: NamedMetric) => {
    if (metric.namespace.startsWith('AWS/')) {
      const [dimension = '', ...more] = Object.keys(metric.dimensions);
      return more.length === 0 && OF_AWS[metric.namespace]?.[dimension]?.includes(metric.name) === true;
    }
    const id = idOf(metric);
    if (metric.required) return ticks.every((ids) => ids.has(id));
    return [...all].some((one) => isSame(id, one));
  };
  return [
    ...new Set(
      namedMetrics(of)
        .filter((metric) => !isWritten(metric))
        .map(idOf),
    ),
  ];
}

it('every metric that an alarm or the dashboard names is written, with these dimensions', () => {
  expect(namedMetrics(template).length).toBeGreaterThan(60);
  expect(unwritten(template)).toEqual([]);
});

it.each([
  ['a misspelt metric of Berth', 'plan.returned', 'plan.retuned'],
  ['a misspelt metric of AWS', 'PolledEventCount', 'PolledEvents'],
  ['a metric of AWS by another dimension', 'EventSourceMappingUUID', 'FunctionName'],
  ['a dimension that is not written', '"Name":"service"', '"Name":"function"'],
  ['a metric that only some ticks write', 'scaler.cluster_unobserved', 'scaler.target'],
  ['a dimension that a search needs', 'cluster,pool,service}', 'cluster,service}'],
])('the check finds %s', (_, right, wrong) => {
  const text = JSON.stringify(template);
  expect(text).toContain(right);
  expect(unwritten(JSON.parse(text.replaceAll(right, wrong)))).not.toEqual([]);
});
