import { Logger } from '@aws-lambda-powertools/logger';
import { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { InvocationMetrics } from '../../functions/plan-applier/measure.ts';
import { publishRedeliveryMetrics } from '../../functions/returned.ts';
import { publishServiceHealth } from '../../functions/scheduler/service-check.ts';
import { Telemetry } from '../../functions/task-reporter/telemetry.ts';
import type { DeploymentInput } from '../../infra/deployment.ts';
import { applyPlans } from '../../lib/plan-applier/apply-plans.ts';
import { readMessage } from '../../lib/plan-applier/plan-message.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { setOpenPlan } from '../beds/set-open-plan.ts';
import { byType, synthesized } from '../beds/synthesized.ts';
import { metricId, metricsOf } from '../models/cloudwatch.ts';
import { lacking, permissionsOf, rolePolicies } from '../permissions/policies.ts';
import { RequestLog } from '../permissions/request-log.ts';
import { invocationAt } from '../support/plans.ts';
import { DAY_ENDS, FAULT_BEGINS, FAULT_ENDS, type Fault, mockAws, WatchedDay } from './watched-day.ts';

const CLUSTERS = [{ name: 'game', region: 'eu-central-1' }];
const KEY = 'arn:aws:kms:eu-central-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab';
const EVERYTHING: DeploymentInput = { scheduler: true, clusters: CLUSTERS, encryptionKeyArn: KEY };
const logger = new Logger({ logLevel: 'SILENT' });

let bed: BerthBed;
let day: WatchedDay;
let lateBy: (fn: 'task-reaper' | 'scheduler-forwarder', seconds: number) => Promise<unknown>;

beforeAll(async () => {
  bed = await startBerthBed('Berth');
  const { berth } = bed;
  await berth.registerPool({ pool: 'prod', settings: { tracker: { threshold: 1 } } });
  await berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: { cpu: 1000 }, maxTasks: 0 });
  await berth.registerPool({ pool: 'other' });
  const stubEnv = () => Object.entries(bed.env).forEach(([name, value]) => void vi.stubEnv(name, value));
  stubEnv();
  const handlers = {
    'task-reaper': (await import('../../functions/task-reaper/handler.ts')).handler,
    'scheduler-forwarder': (await import('../../functions/scheduler-forwarder/handler.ts')).handler,
  };
  lateBy = (fn, seconds) => {
    stubEnv();
    const Records = [{ eventSourceARN: '', dynamodb: { ApproximateCreationDateTime: Date.now() / 1000 - seconds } }];
    return handlers[fn]({ Records }, { getRemainingTimeInMillis: () => 30_000 } as never);
  };
  day = new WatchedDay(bed, mockAws(), EVERYTHING);
}, 120_000);

afterAll(async () => {
  day.close();
  await bed.stop();
});

/** The tracker makes the only node of the pool ineligible, or an operator brings it back. */
async function closePool(isOn: boolean): Promise<void> {
  if (!isOn) return void (await bed.berth.setEligibility('prod', 'n1', 'eligible'));
  const task = { taskId: 't', serviceId: 'web', slot: 1, nodeId: 'n1', resources: { cpu: 1 } };
  const body = JSON.stringify({
    apiVersion: 'berth/v1',
    kind: 'Plan',
    planId: 'rejected',
    pool: 'prod',
    placements: [task],
  });
  const { dynamo, tables, rejectionsTable } = bed.connection;
  const store = planStore(dynamo, { ...tables, rejections: rejectionsTable() });
  await applyPlans(readMessage({ body, group: 'prod', sentAt: bed.now }).deliveries, {
    store,
    ...invocationAt(bed.now),
  });
}

async function openPlan(isOn: boolean): Promise<void> {
  bed.now = (Date.now() - 400_000) as EpochMs;
  await setOpenPlan(bed, 'other', isOn);
  bed.now = Date.now() as EpochMs;
}

function overdueEvents(): void {
  const measure = new InvocationMetrics();
  measure.countOverdueEvents(3);
  measure.publish();
}

const reported = (act: (telemetry: Telemetry) => void) => () => {
  const telemetry = new Telemetry(logger);
  act(telemetry);
  telemetry.publish();
};
const returned = (...parts: Parameters<typeof publishRedeliveryMetrics>) => ({
  write: () => publishRedeliveryMetrics(...parts),
});
const ofTasks = (name: string) => metricId('AWS/DynamoDB', name, [{ Name: 'TableName', Value: 'Berth-Tasks' }]);
const dropped = metricId('AWS/Scheduler', 'InvocationDroppedCount', [{ Name: 'ScheduleGroup', Value: 'Berth' }]);
const parked = (queue: string): Row[2] => ({ queue: [queue, 1] });
const degraded = (reason: string): Row[2] => ({ group: { degraded: [reason] } });
const unhealthy = () => publishServiceHealth({} as never, () => Promise.reject(new Error('denied')), 0, logger);

/** `berth status` reads the problems of groups, services and silent nodes from their records, which other tests cover. */
type Row = [today: string, minimal: string, fault: Fault, statusCode?: string];

const ROWS: Row[] = [
  ['PlanApplierFailing', 'Failing', { every: 3, ...returned('plan-applier', ['denied']) }, 'function-failing'],
  ['PlanApplierFailing', 'Failing', { every: 3, lambda: ['PlanApplier', 'Errors'] }, 'function-failing'],
  ['PlanOpenTooLong', 'Failing', { openSeconds: 400, store: openPlan }, 'plan-stuck'],
  ['PlansWaiting', 'Failing', { queue: ['plans.fifo', 3, 400] }, 'queue-late'],
  ['PlanBacklog', 'Failing', { queue: ['plans.fifo', 40_000] }, 'queue-full'],
  ['PlansDeadLettered', 'NeedsAttention', parked('plans-dead.fifo'), 'messages-parked'],
  ['PlansQuarantined', 'NeedsAttention', parked('quarantine'), 'messages-parked'],
  ['EventsNotSent', 'NeedsAttention', { every: 5, write: overdueEvents }, 'events-unsent'],
  ['EventsDeadLettered', 'NeedsAttention', parked('events-dead'), 'events-dead'],
  ['FunctionsNotStarted', 'Failing', { lambda: ['PlanApplier', 'Throttles'] }, 'function-idle'],
  ['FunctionsNotStarted', 'Failing', { lambda: ['TaskReaper', 'Throttles'] }, 'function-throttled'],
  [
    'FunctionsNotStarted',
    'Failing',
    { lambda: ['TaskSweeper', 'Throttles'], queue: ['sweep', 1] },
    'function-throttled',
  ],
  ['TriggersDropped', 'Failing', { metric: [dropped, 1] }, 'schedule-dropped'],
  [
    'TablesThrottled',
    'Failing',
    { metric: [ofTasks('WriteThrottleEvents'), 9], ...returned('task-reporter', ['throttled']) },
    'function-failing',
  ],
  [
    'TransactionConflicts',
    'Failing',
    { metric: [ofTasks('TransactionConflict'), 600], ...returned('plan-applier', ['conflict']) },
    'function-failing',
  ],
  ['StreamNotRead', 'Failing', { mapping: ['oldTasks', { State: 'Disabled' }] }, 'mapping-off'],
  [
    'StreamNotRead',
    'Failing',
    { mapping: ['oldTasks', { LastProcessingResult: 'PROBLEM: Cannot access stream' }] },
    'mapping-off',
  ],
  ['ReporterFailing', 'Failing', { lambda: ['TaskReporter', 'Errors'] }, 'function-failing'],
  ['ReporterFailing', 'Failing', { write: reported((one) => one.count('events_unsent', 1)) }, 'function-failing'],
  ['ReportsWaiting', 'Failing', { queue: ['reports', 5, 90] }, 'queue-late'],
  ['ReportsDeadLettered', 'NeedsAttention', parked('reports-dead'), 'messages-parked'],
  [
    'PoolSilent',
    'Failing',
    { write: reported((one) => one.recordEvent({ type: 'Pool Silent', detail: {} } as never)) },
  ],
  ['ReaperFailing', 'Failing', { lambda: ['TaskReaper', 'Errors'] }, 'function-failing'],
  [
    'ReaperFailing',
    'Failing',
    { every: 6, lambda: ['TaskSweeper', 'Errors'], queue: ['sweep', 1] },
    'function-failing',
  ],
  ['ReaperFailing', 'Failing', { every: 6, ...returned('task-reaper', ['bug']) }, 'function-failing'],
  ['ReaperGaveUp', 'NeedsAttention', parked('reaper-failures'), 'messages-parked'],
  [
    'ReaperLate',
    'Failing',
    { lambda: ['TaskReaper', 'IteratorAge', 1_900_000], write: () => lateBy('task-reaper', 1900) },
    'stream-late',
  ],
  ['SweepsWaiting', 'Failing', { queue: ['sweep', 1, 3600] }, 'queue-late'],
  ['ServicesUnhealthy', 'ServicesUnhealthy', { every: 6, write: unhealthy }],
  ['SchedulerFailing', 'Failing', returned('scheduler', ['store']), 'function-failing'],
  ['SchedulerFailing', 'Failing', { lambda: ['SchedulerForwarder', 'Errors'] }, 'function-failing'],
  ['EvaluationsWaiting', 'Failing', { queue: ['evaluations.fifo', 1, 130] }, 'queue-late'],
  [
    'ForwarderLate',
    'Failing',
    { lambda: ['SchedulerForwarder', 'IteratorAge', 130_000], write: () => lateBy('scheduler-forwarder', 130) },
    'stream-late',
  ],
  ['ForwarderThrottled', 'Failing', { lambda: ['SchedulerForwarder', 'Throttles'] }, 'function-throttled'],
  ['TimersWaiting', 'Failing', { queue: ['scheduler-timers', 1, 1100] }, 'queue-late'],
  ['EvaluationsDeadLettered', 'NeedsAttention', parked('evaluations-dead.fifo'), 'messages-parked'],
  ['ChangesNotForwarded', 'NeedsAttention', parked('scheduler-failures'), 'messages-parked'],
  ['NodeScalerErrors', 'Failing', { lambda: ['NodeScaler', 'Errors'] }, 'function-failing'],
  ['ClusterUnobserved', 'Failing', { lambda: ['NodeScaler', 'stopped'] }, 'function-idle'],
  ['ClusterUnobserved', 'NodeGroupsFailing', degraded('ObservationFailed')],
  ['InvalidObject', 'NodeGroupsFailing', { group: { conditions: [{ type: 'Valid', status: 'False' }] } }],
  ...[
    'DrainBlocked',
    'NodesNotJoining',
    'NodesNotReady',
    'ProviderFrozen',
    'WritesFailing',
    'CapacityShortage',
    'TerminateRefused',
  ].map((name): Row => [name, 'NodeGroupsFailing', degraded(name)]),
  ['AtProviderMaximum', 'NeedsAttention', degraded('AtProviderMaximum')],
  ['PoolDegraded', 'NeedsAttention', degraded('PodsPending')],
];

function expectToFireAndClear({ full, minimal }: WatchedDay, today: string, name: string): void {
  expect([minimal.fired(), minimal.episodesOf(name)]).toEqual([[name], 1]);
  expect(full.firesAt(today)).toBeGreaterThanOrEqual(FAULT_BEGINS);
  expect(minimal.firesAt(name)).toBeGreaterThanOrEqual(FAULT_BEGINS);
  expect(minimal.firesAt(name)).toBeLessThanOrEqual(full.firesAt(today) + 20);
  expect([FAULT_ENDS - 1, DAY_ENDS - 1].map((minute) => minimal.firingAt(minute))).toEqual([[name], []]);
}

describe('minimal monitoring', () => {
  test('has five alarms of one metric each, and the table has a row for each of the others', () => {
    const { full, minimal } = day;
    expect([...minimal.alarms.keys()].sort()).toEqual([
      'Failing',
      'NeedsAttention',
      'NodeGroupsFailing',
      'ServicesUnhealthy',
      'Silent',
    ]);
    for (const { Metrics, AlarmDescription } of minimal.alarms.values()) {
      expect(Metrics?.filter(({ MetricStat }) => MetricStat).length ?? 1).toBe(1);
      expect(AlarmDescription).toMatch(/berth status --prefix Berth.*\naws logs tail /);
    }
    expect(new Set(ROWS.map(([today]) => today))).toEqual(new Set(full.alarms.keys()));
  });

  test.each(ROWS)('the fault of %s fires %s, row %#', async (today, name, fault, statusCode) => {
    const problems = await day.play(fault);
    expectToFireAndClear(day, today, name);
    expect(new Set(problems.map(({ code }) => code))).toEqual(new Set([statusCode ?? 'alarm', 'alarm']));
  });

  test('a pool that the tracker has closed is an outage, but not one that an operator has', async () => {
    const problems = await day.play({ store: closePool });
    expect([day.minimal.fired(), day.minimal.firingAt(DAY_ENDS - 1)]).toEqual([['Failing'], []]);
    expect(problems.map(({ code }) => code)).toContain('pool-unschedulable');
    await day.play({ store: (isOn) => bed.berth.setEligibility('prod', 'n1', isOn ? 'ineligible' : 'eligible') });
    expect(day.minimal.fired()).toEqual([]);
  });

  test('the status names the log of the function that fails', async () => {
    const [problem] = await day.play({ lambda: ['TaskReaper', 'Errors'] });
    expect(problem).toMatchObject({
      message: expect.stringContaining('The task reaper fails'),
      next: expect.stringMatching(/^aws logs tail TaskReaper\w*Logs\w+ --since 1h/),
      severity: 'critical',
    });
  });

  test.each(['cloudWatch', 'lambda', 'sqs', 'stopped'] as const)(
    'Silent fires if the watcher is without %s',
    async (watcher) => {
      await day.play({ watcher });
      expect([day.minimal.fired(), day.minimal.firingAt(FAULT_ENDS - 1), day.minimal.firingAt(DAY_ENDS - 1)]).toEqual([
        ['Silent'],
        ['Silent'],
        [],
      ]);
      expect(day.minimal.firesAt('Silent')).toBeLessThanOrEqual(FAULT_BEGINS + 20);
    },
  );

  test.each<[string, Fault]>([
    ['at rest', {}],
    ['with a busy queue', { queue: ['plans.fifo', 500, 20] }],
    [
      'with a failure now and then',
      { every: 40, lambda: ['TaskReaper', 'Errors'], ...returned('plan-applier', ['conflict']) },
    ],
    ['with a failure and its retry', { every: 3, times: 2, ...returned('plan-applier', ['conflict']) }],
    ['with two crashes in a row', { times: 2, lambda: ['TaskReporter', 'Errors'] }],
    ['with one start that a schedule has dropped', { times: 1, metric: [dropped, 1] }],
    ['with a throttled invocation now and then', { every: 7, lambda: ['SchedulerForwarder', 'Throttles'] }],
    ['with large plans that go on', returned('plan-applier', ['continues'])],
    [
      'with the last word of a failure that has ended',
      { mapping: ['oldTasks', { LastProcessingResult: 'PROBLEM: Function call failed' }] },
    ],
    ['with a mapping that a deployment updates', { mapping: ['plans', { State: 'Updating' }] }],
  ])('an ordinary day %s fires nothing, also if metrics are three minutes late', async (_, fault) => {
    for (const late of [1, 3]) {
      await day.play(fault, late);
      expect(day.minimal.fired()).toEqual([]);
    }
  });

  test('after the first minute, no metric is written while all is well', async () => {
    await day.play({});
    const first = day.lines.findLastIndex((line) => line.code === 'function-idle');
    expect(day.lines.slice(first + 1).flatMap(metricsOf)).toEqual([]);
  });

  test('the watcher only reads, with the permissions of its role, and reads no tasks', async () => {
    await day.play({});
    day.mocks.sqs.resetHistory();
    const log = new RequestLog();
    const { send } = DynamoDBDocumentClient.prototype;
    vi.spyOn(DynamoDBDocumentClient.prototype, 'send').mockImplementation(function (
      this: unknown,
      ...parts: unknown[]
    ) {
      log.add('dynamodb', parts[0] as never);
      return (send as (...all: unknown[]) => unknown).apply(this, parts);
    });
    await day.watch();
    for (const { args } of day.mocks.sqs.calls()) log.add('sqs', args[0] as never);
    const policies = rolePolicies(
      synthesized({ ...EVERYTHING, monitoring: 'minimal' }).functions,
      'MonitoringWatcherChecks',
    );
    expect(lacking(policies, permissionsOf(log.requests))).toEqual([]);
    expect(new Set(log.requests.flatMap(({ input }) => input.TableName ?? []))).toEqual(
      new Set(['Berth-Pools', 'Berth-Nodes']),
    );
    const actions = JSON.stringify(policies).match(/(?<=")(dynamodb|sqs|lambda|cloudwatch):[A-Z]\w+/g) ?? [];
    expect(actions.filter((action) => !/:(Get|List|Query|Scan)/.test(action))).toEqual([]);
  });
});

describe('the node scaler alone', () => {
  test.each<Row>([
    ['NodeScalerErrors', 'Silent', { lambda: ['NodeScaler', 'Errors'] }],
    ['ClusterUnobserved', 'Silent', { lambda: ['NodeScaler', 'stopped'] }],
    ['TriggersDropped', 'Silent', { lambda: ['NodeScaler', 'stopped'], metric: [dropped, 1] }],
  ])('needs no watcher: the fault of %s fires %s', async (today, name, fault) => {
    const alone = new WatchedDay(bed, day.mocks, { jobs: ['node-scaler'], clusters: CLUSTERS });
    await alone.play(fault);
    expect([...alone.minimal.alarms.keys()]).toHaveLength(3);
    expectToFireAndClear(alone, today, name);
  });
});

test('a change of the setting leaves the tables and queues as they are, and keeps every function', () => {
  const [full, ...others] = ([undefined, 'essential', 'minimal'] as const).map((monitoring) =>
    synthesized({ ...EVERYTHING, ...(monitoring && { monitoring }) }),
  );
  const kept = ({ Resources }: { Resources: object }) =>
    Object.keys(Resources).filter((id) => !id.startsWith('Monitoring'));
  for (const { state, functions } of others) {
    expect(state.Resources).toEqual(full?.state.Resources);
    expect(kept(functions)).toEqual(kept(full?.functions as never));
  }
  const { functions } = others[1] as (typeof others)[number];
  expect(JSON.stringify(functions)).not.toMatch(/"Mode":"Active"|"EventCount"/);
  expect(byType(functions, 'AWS::CloudWatch::Dashboard')).toEqual([]);
  for (const [, alarm] of byType(functions, 'AWS::CloudWatch::Alarm')) {
    expect(alarm).toHaveProperty('DependsOn', expect.arrayContaining([expect.stringContaining('WatcherWatches')]));
  }
});
