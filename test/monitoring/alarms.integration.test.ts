import { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import type { Context, SQSRecord } from 'aws-lambda';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { publishScalerMetrics } from '../../functions/node-scaler/metrics.ts';
import type { ClusterReport } from '../../functions/node-scaler/telemetry.ts';
import { publishRedeliveryMetrics } from '../../functions/returned.ts';
import { CallError } from '../../lib/errors.ts';
import { sqsRecordOf } from '../beds/berth.ts';
import { changeOf, messageOf } from '../beds/reaper.ts';
import { byType, functionParts, synthesized, type TemplateJson } from '../beds/synthesized.ts';
import { type AlarmProperties, type AlarmState, CloudWatch, metricId } from '../models/cloudwatch.ts';
import { keepOutput } from '../support/output.ts';

type Lines = readonly Readonly<Record<string, unknown>>[];

const CLUSTER = { name: 'game', region: 'eu-central-1' };
let template: TemplateJson;
let alarms: ReadonlyMap<string, AlarmProperties>;
/** The lines that each function writes in an invocation in which its role lacks the rights to the tables. */
let denied: Readonly<Record<'applier' | 'reaper' | 'sweeper', Lines>>;

beforeAll(async () => {
  template = synthesized({ clusters: [CLUSTER] }).functions;
  alarms = new Map(
    byType(template, 'AWS::CloudWatch::Alarm').map(([id, { Properties }]) => [
      id.replace(/^Monitoring(.*).{8}$/, '$1'),
      Properties as unknown as AlarmProperties,
    ]),
  );
  for (const construct of ['TaskSweeper', 'TaskReaper', 'PlanApplier']) {
    const { Variables } = functionParts(template, construct).properties.Environment as {
      Variables: Record<string, unknown>;
    };
    for (const [name, value] of Object.entries(Variables)) process.env[name] = String(value);
  }
  const context = { getRemainingTimeInMillis: () => 30_000 } as Context;
  const rejects = vi.spyOn(DynamoDBDocumentClient.prototype, 'send').mockImplementation(async ({ input }) => {
    if ((input as { Key?: { pool?: string } }).Key?.pool === '#format') return { Item: { format: 2 } };
    throw Object.assign(new Error('not authorized'), { name: 'AccessDeniedException' });
  });
  const linesOf = async (invoke: () => Promise<unknown>): Promise<Lines> => {
    const output = keepOutput();
    await invoke();
    return output.objects();
  };
  const applier = await import('../../functions/plan-applier/handler.ts');
  const reaper = await import('../../functions/task-reaper/handler.ts');
  const sweeper = await import('../../functions/task-sweeper/handler.ts');
  const plan = sqsRecordOf({ planId: 'p', pool: 'prod' }, { MessageGroupId: 'prod' });
  const page: SQSRecord = messageOf({ apiVersion: 'berth/v1', kind: 'SweepPage', sweepId: 's', reason: 'schedule' });
  denied = {
    applier: await linesOf(() => applier.handler({ Records: [plan] }, context)),
    reaper: await linesOf(() => reaper.handler({ Records: [changeOf('prod#web#1')] }, context)),
    sweeper: await linesOf(() => sweeper.handler({ Records: [page] }, context)),
  };
  rejects.mockRestore();
});

function statesOf(name: string, cloud: CloudWatch, minutes = 60): AlarmState[] {
  const alarm = alarms.get(name);
  if (alarm === undefined) throw new Error(`there is no alarm ${name}, only ${[...alarms.keys()].join(', ')}`);
  return cloud.states(alarm, minutes);
}

/** CloudWatch with the lines of a try at each of the times, in seconds. */
function triesAt(seconds: readonly number[], lines: Lines, more = 2): CloudWatch {
  const cloud = new CloudWatch({ more });
  for (const second of seconds) cloud.record(Math.floor(second / 60), lines);
  return cloud;
}

/** Times from `first` on, a fixed time apart, within an hour. */
function every(seconds: number, first: number): number[] {
  return Array.from({ length: Math.ceil((3600 - first) / seconds) }, (_, at) => first + at * seconds);
}

/** Seconds from `first` until an alarm rings. CloudWatch evaluates it once a minute, after the minute has ended. */
function secondsUntil(states: readonly AlarmState[], first: number): number {
  return states.includes('ALARM') ? (states.indexOf('ALARM') + 2) * 60 - first : Number.POSITIVE_INFINITY;
}

/** Something that fails may do so at any second of a minute, and nobody knows how far back CloudWatch looks. */
const MOMENTS = [0, 1, 29, 58, 59].flatMap((first) => [1, 2, 7].map((more) => [first, more] as const));

describe('a function that can do nothing', () => {
  it.each<[name: string, fn: 'applier' | 'reaper' | 'sweeper', second: number, again: number]>([
    // A message comes again after its visibility time-out, and Lambda may need some seconds to receive it.
    ['PlanApplierFailing', 'applier', 180, 180],
    ['PlanApplierFailing', 'applier', 180, 185],
    ['ReaperFailing', 'reaper', 30, 30],
    ['ReaperFailing', 'sweeper', 120, 360],
    ['ReaperFailing', 'sweeper', 120, 365],
  ])(
    'rings %s within five minutes: the %s, tried again after %i seconds and then every %i',
    (name, fn, second, again) => {
      for (const [first, more] of MOMENTS) {
        const states = statesOf(name, triesAt([first, ...every(again, first + second)], denied[fn], more));
        expect(secondsUntil(states, first)).toBeLessThanOrEqual(300);
        // The alarm does not end and begin again between two tries.
        expect(new Set(states.slice(states.indexOf('ALARM')))).toEqual(new Set(['ALARM']));
      }
    },
  );

  it.each<[name: string, fn: 'applier' | 'reaper' | 'sweeper']>([
    ['PlanApplierFailing', 'applier'],
    ['ReaperFailing', 'reaper'],
    ['ReaperFailing', 'sweeper'],
  ])('does not ring %s if it fails once: the %s', (name, fn) => {
    for (const [first, more] of MOMENTS) {
      expect(statesOf(name, triesAt([first + 600], denied[fn], more))).not.toContain('ALARM');
    }
  });

  it('does not ring while a large plan goes on from one invocation to the next', () => {
    const output = keepOutput();
    publishRedeliveryMetrics('plan-applier', ['continues']);
    const lines = output.objects();
    expect(lines).toHaveLength(1);
    expect(statesOf('PlanApplierFailing', triesAt(every(25, 0), lines))).not.toContain('ALARM');
  });

  it('rings FunctionsNotStarted if Lambda reads plans and hands none over', () => {
    const polled = new CloudWatch();
    const mapping = functionParts(template, 'PlanApplier').source;
    const [sourceId] = Object.entries(template.Resources).find(([, one]) => one === mapping) ?? [];
    const id = (name: string) =>
      metricId('AWS/Lambda', name, [{ Name: 'EventSourceMappingUUID', Value: { Ref: sourceId } }]);
    for (let minute = 0; minute < 60; minute++) {
      polled.put(id('PolledEventCount'), minute, minute % 3 === 0 ? 1 : 0);
      if (minute < 20) polled.put(id('InvokedEventCount'), minute, minute % 3 === 0 ? 1 : 0);
    }
    const states = statesOf('FunctionsNotStarted', polled);
    expect(states.indexOf('ALARM')).toBe(24);
  });
});

describe('a cluster of the node scaler', () => {
  const done: ClusterReport['outcome'] = { kind: 'done', objects: [], errors: [], abandoned: [], leaving: [] };
  const lost: ClusterReport['outcome'] = { kind: 'unobserved', error: new CallError('denied', '401', 'no') };
  const ticks = (outcomes: readonly (ClusterReport['outcome'] | undefined)[], looksAt = {}) => {
    const cloud = new CloudWatch(looksAt);
    outcomes.forEach((outcome, minute) => {
      if (outcome === undefined) return;
      const output = keepOutput();
      publishScalerMetrics({ cluster: 'eu-central-1/game', seconds: 1, outcome });
      cloud.record(minute, output.objects());
    });
    return statesOf('ClusterUnobservedeucentral1game', cloud, outcomes.length);
  };
  const times = <T>(count: number, value: T): T[] => Array.from({ length: count }, () => value);

  it.each([
    ['one more minute than it evaluates', { more: 1, late: 0 }],
    ['many more minutes', { more: 7, late: 0 }],
    ['values that come a minute late', { more: 2, late: 1 }],
  ])('rings when ticks stop, not before the first one, and ends with the next, if CloudWatch has %s', (_, looksAt) => {
    const outcomes = [...times(10, undefined), ...times(10, done), ...times(20, undefined), ...times(5, done)];
    const states = ticks(outcomes, looksAt);
    const end = 40 + looksAt.late;
    expect([states.indexOf('ALARM'), states.indexOf('OK', 23), states.lastIndexOf('ALARM')]).toEqual([
      23,
      end,
      end - 1,
    ]);
  });

  it('rings after four minutes without an observation, and not for three', () => {
    const states = ticks([...times(5, done), ...times(3, lost), ...times(5, done), ...times(6, lost)]);
    expect(states.indexOf('ALARM')).toBe(16);
  });
});

it.each([
  ['AtProviderMaximum', 'scaler.at_provider_maximum', 12],
  ['DrainBlocked', 'scaler.drain_blocked', 0],
])('%s rings and stays on though single ticks are missing', (name, metric, from) => {
  const cloud = new CloudWatch();
  const values = { service: 'node-scaler', cluster: 'eu-central-1/game' };
  const dimensions = Object.entries(values).map(([Name, Value]) => ({ Name, Value }));
  for (let minute = 0; minute < 60; minute++)
    if (minute % 8 !== 5) cloud.put(metricId('Berth', metric, dimensions), minute, 1);
  const states = statesOf(`${name}eucentral1game`, cloud);
  expect([states.indexOf('ALARM'), states.lastIndexOf('OK')]).toEqual([from, from - 1]);
});

describe('the alarm of a queue of parked messages', () => {
  it.each([
    ['PlansDeadLettered', 'Berth-plans-dead.fifo'],
    ['PlansQuarantined', 'Berth-quarantine'],
    ['ReaperGaveUp', 'Berth-reaper-failures'],
  ])('stays on while SQS reports nothing or a listing hides the messages: %s', (name, queue) => {
    const cloud = new CloudWatch();
    const put = (from: number, to: number, waiting: number, hidden: number) => {
      const id = (metric: string) => metricId('AWS/SQS', metric, [{ Name: 'QueueName', Value: queue }]);
      for (let minute = from; minute < to; minute++) {
        cloud.put(id('ApproximateNumberOfMessagesVisible'), minute, waiting);
        cloud.put(id('ApproximateNumberOfMessagesNotVisible'), minute, hidden);
      }
    };
    put(5, 10, 1, 0);
    // Nobody uses the queue from minute 10 to 40. Then somebody lists its messages, and empties it at last.
    put(40, 42, 0, 1);
    put(42, 45, 1, 0);
    put(45, 60, 0, 0);
    const states = statesOf(name, cloud);
    expect([states.indexOf('ALARM'), states.indexOf('OK', 5), states.lastIndexOf('ALARM')]).toEqual([5, 45, 44]);
  });
});

describe('a new deployment', () => {
  const ringing = (cloud: CloudWatch) => [...alarms.keys()].filter((name) => statesOf(name, cloud).includes('ALARM'));

  it('rings no alarm while AWS reports nothing about it', () => {
    expect(alarms.size).toBeGreaterThan(10);
    expect(ringing(new CloudWatch())).toEqual([]);
  });

  it('rings no alarm while it is idle and every metric is 0', () => {
    const cloud = new CloudWatch();
    for (const { Namespace = '', MetricName = '', Dimensions, Metrics = [] } of alarms.values()) {
      const used = [
        { Namespace, MetricName, Dimensions },
        ...Metrics.flatMap(({ MetricStat }) => MetricStat?.Metric ?? []),
      ];
      for (const metric of used) {
        const id = metricId(metric.Namespace, metric.MetricName, metric.Dimensions);
        for (let minute = 0; minute < 60; minute++) cloud.put(id, minute, 0);
      }
    }
    expect(ringing(cloud)).toEqual([]);
  });
});

it.each([0, 1, 2])('an alarm about tables rings and ends, though DynamoDB reports only what is wrong (%i)', (late) => {
  const cloud = new CloudWatch({ late });
  const id = metricId('AWS/DynamoDB', 'WriteThrottleEvents', [{ Name: 'TableName', Value: 'Berth-Nodes' }]);
  for (let minute = 10; minute < 20; minute++) cloud.put(id, minute, 3);
  const states = statesOf('TablesThrottled', cloud);
  expect([states.indexOf('ALARM'), states.lastIndexOf('ALARM')]).toEqual([14 + late, 21]);
});
