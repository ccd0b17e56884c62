import {
  CloudWatchClient,
  DescribeAlarmsCommand,
  GetMetricDataCommand,
  ListMetricsCommand,
  type Metric,
} from '@aws-sdk/client-cloudwatch';
import { LambdaClient, ListEventSourceMappingsCommand } from '@aws-sdk/client-lambda';
import { GetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { mockClient } from 'aws-sdk-client-mock';
import { vi } from 'vitest';
import { InvocationMetrics } from '../../functions/plan-applier/measure.ts';
import { publishReaperMetrics } from '../../functions/slot-telemetry.ts';
import type { DeploymentInput } from '../../infra/deployment.ts';
import { readStatus } from '../../lib/client/answers/status/status.ts';
import { MAPPINGS, type MappingName } from '../../lib/client/doctor/mappings.ts';
import { queuePhysicalName, tablePhysicalName } from '../../lib/store/tables.ts';
import { deployedValue } from '../beds/agents-stack.ts';
import type { BerthBed } from '../beds/berth.ts';
import { byType, synthesized, type TemplateJson } from '../beds/synthesized.ts';
import { type AlarmProperties, CloudWatch, metricId } from '../models/cloudwatch.ts';
import { keepOutput } from '../support/output.ts';
import { tickOf } from './tick.ts';

/** The beginnings of the functions' logical ids, with the minutes between the runs of their schedules. */
const FUNCTIONS = {
  PlanApplier: 5,
  TaskReaper: 0,
  TaskSweeper: 0,
  TaskReporter: 1,
  SchedulerFunction: 6,
  SchedulerForwarder: 60,
  NodeScaler: 1,
};
type FunctionId = keyof typeof FUNCTIONS;
type Lines = Record<string, unknown>[];

/** What is different while a fault lasts. */
export interface Fault {
  /** Minutes between two occurrences of `lambda` and `write`. Default 1. */
  readonly every?: number;
  /** The most occurrences. */
  readonly times?: number;
  /** Metrics of Lambda. A function that is `stopped` is not invoked. */
  readonly lambda?: readonly [FunctionId, 'Errors' | 'Throttles' | 'IteratorAge' | 'stopped', value?: number];
  readonly queue?: readonly [suffix: string, messages: number, ageSeconds?: number];
  readonly mapping?: readonly [MappingName, { State?: string; LastProcessingResult?: string }];
  /** Another metric of AWS. */
  readonly metric?: readonly [id: string, value: number];
  /** Calls the code with which a function reports it. */
  write?(): unknown;
  /** The status of a node group, or the outcome of its tick. */
  readonly group?: object;
  readonly openSeconds?: number;
  /** Changes Berth's tables, when the fault begins and when it ends. */
  store?(isOn: boolean): Promise<unknown>;
  /** A request of the watcher that fails, or `stopped` if it does not run. */
  readonly watcher?: 'cloudWatch' | 'lambda' | 'sqs' | 'stopped';
}

export const [FAULT_BEGINS, FAULT_ENDS, DAY_ENDS] = [31, 76, 116];
const ENV = { AWS_REGION: 'eu-central-1' };
const KNOWN = { 'AWS::URLSuffix': 'amazonaws.com', 'AWS::Partition': 'aws' };

/** A deployment under one setting of `monitoring`, with the metrics that it has written. */
class Deployed {
  readonly template: TemplateJson;
  readonly alarms: ReadonlyMap<string, AlarmProperties & { AlarmDescription: string }>;
  cloud = new CloudWatch();

  constructor(settings: DeploymentInput) {
    this.template = deployedValue(synthesized(settings).functions, ENV, KNOWN);
    const nameOf = (id: string) => id.replace(/^Monitoring(.*?)(eucentral1game)?.{8}$/, '$1');
    this.alarms = new Map(
      byType(this.template, 'AWS::CloudWatch::Alarm').map(([id, one]) => [nameOf(id), one.Properties as never]),
    );
  }

  idOf(type: string, start: string): string | undefined {
    return byType(this.template, type).find(([id]) => id.startsWith(start))?.[0];
  }

  variablesOf(start: string): Record<string, string> {
    const id = this.idOf('AWS::Lambda::Function', start) ?? '';
    return (
      (this.template.Resources[id]?.Properties.Environment as { Variables: Record<string, string> })?.Variables ?? {}
    );
  }

  /** The lines that `write` gives with the functions' setting. */
  async linesOf(write: () => unknown): Promise<Lines> {
    vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
    vi.stubEnv('AWS_LAMBDA_LOG_GROUP_NAME', 'OwnLogs');
    vi.stubEnv('BERTH_MONITORING', this.variablesOf('PlanApplier').BERTH_MONITORING);
    const output = keepOutput();
    await write();
    return output.objects();
  }

  firesAt(name: string): number {
    return this.cloud.states(this.alarms.get(name) as AlarmProperties, DAY_ENDS).indexOf('ALARM');
  }

  /** How often the alarm begins to fire. */
  episodesOf(name: string): number {
    const states = this.cloud.states(this.alarms.get(name) as AlarmProperties, DAY_ENDS);
    return states.filter((state, minute) => state === 'ALARM' && states[minute - 1] !== 'ALARM').length;
  }

  firingAt(minute: number): string[] {
    return [...this.alarms]
      .filter(([, alarm]) => this.cloud.states(alarm, minute + 1)[minute] === 'ALARM')
      .map(([name]) => name);
  }

  /** The alarms that ever fire. */
  fired(): string[] {
    return [...this.alarms.keys()].filter((name) => this.firesAt(name) >= 0);
  }
}

export const mockAws = () => ({
  cloudWatch: mockClient(CloudWatchClient),
  lambda: mockClient(LambdaClient),
  sqs: mockClient(SQSClient),
});

/**
 * Plays two hours of one deployment under full and under minimal monitoring. The functions' own code writes their metrics,
 * and the real watcher runs every five minutes, on the tables of `bed`. Only what AWS itself would report is given.
 */
export class WatchedDay {
  readonly full: Deployed;
  readonly minimal: Deployed;
  readonly mocks: ReturnType<typeof mockAws>;
  /** The lines of minimal monitoring. */
  lines: Lines = [];
  readonly #bed: BerthBed;
  #fault: Fault = {};
  #minute = 0;

  constructor(bed: BerthBed, mocks: ReturnType<typeof mockAws>, settings: DeploymentInput) {
    this.mocks = mocks;
    this.#bed = bed;
    this.full = new Deployed(settings);
    this.minimal = new Deployed({ ...settings, monitoring: 'minimal' });
  }

  /** Returns the problems of `berth status` at the last minute of the fault. */
  async play(fault: Fault, late = 1) {
    for (const one of [this.full, this.minimal]) one.cloud = new CloudWatch({ late });
    this.lines = [];
    this.#answerAsAws();
    const [full, minimal] = [await this.#writer(this.full, fault), await this.#writer(this.minimal, fault)];
    let problems: Awaited<ReturnType<typeof readStatus>>['problems'] = [];
    for (this.#minute = 0; this.#minute < DAY_ENDS; this.#minute++) {
      const minute = this.#minute;
      const isOn = minute >= FAULT_BEGINS && minute < FAULT_ENDS;
      if (minute === FAULT_BEGINS || minute === FAULT_ENDS) await fault.store?.(isOn);
      this.#fault = isOn ? fault : {};
      full(isOn);
      this.lines.push(...minimal(isOn));
      if (minute % 5 === 0 && this.#fault.watcher !== 'stopped') await this.watch();
      if (minute === FAULT_ENDS - 1 && fault.watcher === undefined) problems = await this.#status();
    }
    return problems;
  }

  /** One run of the watcher, if the deployment has one. */
  async watch(): Promise<void> {
    const id = this.minimal.idOf('AWS::Lambda::Function', 'MonitoringWatcher');
    if (id === undefined) return;
    const env = { ...this.minimal.variablesOf('MonitoringWatcher'), ...this.#bed.env };
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    const { handler } = await import('../../functions/watcher/handler.ts');
    let errors = 0;
    const lines = await this.minimal.linesOf(() => handler().catch(() => errors++));
    this.lines.push(...lines);
    this.minimal.cloud.record(this.#minute, lines);
    this.minimal.cloud.put(lambdaMetric('Errors', id), this.#minute, errors);
  }

  async #status() {
    const env = { ...this.#bed.env, AWS_ENDPOINT_URL_CLOUDWATCH: 'http://127.0.0.1:9', BERTH_CLUSTERS: '' };
    return (await readStatus({ ...this.#bed.connection, env }, undefined)).problems;
  }

  /** Returns what puts the metrics of one minute. */
  async #writer(deployed: Deployed, fault: Fault): Promise<(isOn: boolean) => Lines> {
    const { template } = deployed;
    const has = (fn: string) => deployed.idOf('AWS::Lambda::Function', fn);
    const upkeepOf = (seconds: number) =>
      deployed.linesOf(() => {
        const measure = new InvocationMetrics();
        measure.recordOpenPlanAge(seconds);
        measure.countOverdueEvents(0);
        measure.publish();
        publishReaperMetrics([], { found: 0, neverSet: 0 });
      });
    const upkeeps = [await upkeepOf(0), await upkeepOf(fault.openSeconds ?? 0)];
    const ticks = has('NodeScaler') ? [tickOf(template), tickOf(template, [fault.group ?? {}])] : [];
    const written = await deployed.linesOf(() => fault.write?.());
    return (isOn) => {
      const [minute, { cloud }] = [this.#minute, deployed];
      const {
        lambda: [faulty, kind, value = 1] = [],
        queue,
        mapping,
        metric,
        every = 1,
        times = FAULT_ENDS,
      } = isOn ? fault : ({} as Fault);
      const isDue = isOn && (minute - FAULT_BEGINS) % every === 0 && minute < FAULT_BEGINS + times * every;
      const runs = (fn: FunctionId) =>
        has(fn) !== undefined &&
        minute % FUNCTIONS[fn] === 0 &&
        !(fn === faulty && kind !== 'IteratorAge' && minute < FAULT_BEGINS + times * every);
      for (const fn of Object.keys(FUNCTIONS) as FunctionId[])
        if (runs(fn)) cloud.put(lambdaMetric('Errors', has(fn)), minute, 0);
      if (faulty && kind && isDue) cloud.put(lambdaMetric(kind, has(faulty)), minute, value);
      if (metric && isDue) cloud.put(metric[0], minute, metric[1]);
      if (fault.queue) {
        const [, messages = 0, age = 0] = queue ?? [];
        const QueueName = [{ Name: 'QueueName', Value: `Berth-${fault.queue[0]}` }];
        cloud.put(metricId('AWS/SQS', 'ApproximateNumberOfMessagesVisible', QueueName), minute, messages);
        cloud.put(metricId('AWS/SQS', 'ApproximateAgeOfOldestMessage', QueueName), minute, age);
      }
      cloud.put(
        metricId('AWS/DynamoDB', 'ConsumedWriteCapacityUnits', [{ Name: 'TableName', Value: 'Berth-Tasks' }]),
        minute,
        1,
      );
      for (const [Value] of byType(template, 'AWS::Lambda::EventSourceMapping')) {
        if (mapping?.[0] === 'oldTasks' && Value.startsWith('TaskReaper')) continue;
        cloud.put(metricId('AWS/Lambda', 'PolledEventCount', [{ Name: 'EventSourceMappingUUID', Value }]), minute, 0);
      }
      const lines = [
        ...(runs('PlanApplier') ? (upkeeps[Number(isOn)] ?? []) : []),
        ...(runs('NodeScaler') ? (ticks[Number(isOn)] ?? []) : []),
        ...(isDue ? written : []),
      ];
      cloud.record(minute, lines);
      return lines;
    };
  }

  #answerAsAws(): void {
    const { cloudWatch, lambda, sqs } = this.mocks;
    const { minimal } = this;
    const unless = <T>(service: Fault['watcher'], answer: T): T | Promise<never> =>
      this.#fault.watcher === service ? Promise.reject(new Error('not authorized')) : answer;
    for (const mock of [cloudWatch, lambda, sqs]) mock.reset();
    sqs.on(GetQueueAttributesCommand).callsFake(({ QueueUrl }) => {
      const [suffix, count] = this.#fault.queue ?? [];
      return unless('sqs', {
        Attributes: { ApproximateNumberOfMessages: String(QueueUrl.endsWith(`Berth-${suffix}`) ? count : 0) },
      });
    });
    lambda.on(ListEventSourceMappingsCommand).callsFake(() =>
      unless('lambda', {
        EventSourceMappings: Object.entries(MAPPINGS).map(([name, { source }]) => ({
          State: 'Enabled',
          ...('queue' in source
            ? { EventSourceArn: `arn:aws:sqs:r:1:${queuePhysicalName('Berth', source.queue)}` }
            : {
                EventSourceArn: `arn:aws:dynamodb:r:1:table/${tablePhysicalName('Berth', source.table)}/stream/1`,
                DestinationConfig: {
                  OnFailure: { Destination: `arn:aws:sqs:r:1:${queuePhysicalName('Berth', source.failures)}` },
                },
              }),
          ...(this.#fault.mapping?.[0] === name && this.#fault.mapping[1]),
        })),
      }),
    );
    cloudWatch.on(GetMetricDataCommand).callsFake(({ StartTime, EndTime, MetricDataQueries }) =>
      unless('cloudWatch', {
        MetricDataResults: (MetricDataQueries as { Id: string; MetricStat: { Metric: Required<Metric> } }[]).map(
          ({ Id, MetricStat }) => {
            const { Namespace = '', MetricName = '', Dimensions } = MetricStat.Metric;
            const found = minimal.cloud.recent(
              metricId(Namespace, MetricName, Dimensions as never),
              this.#minute,
              (EndTime - StartTime) / 60_000,
            );
            const Timestamps = found.map((one) => new Date(EndTime - (this.#minute - one.minute) * 60_000));
            return { Id, StatusCode: 'Complete', Timestamps, Values: found.map(({ value }) => value) };
          },
        ),
      }),
    );
    cloudWatch.on(ListMetricsCommand).callsFake(({ Namespace, MetricName }) => {
      const dimensionsOf = (line: Record<string, unknown>) =>
        ['service', 'code', 'subject', 'logGroup'].flatMap((Name) => (Name in line ? { Name, Value: line[Name] } : []));
      const all = this.lines.filter((line) => MetricName in line).map((line) => JSON.stringify(dimensionsOf(line)));
      return { Metrics: [...new Set(all)].map((text) => ({ Namespace, MetricName, Dimensions: JSON.parse(text) })) };
    });
    cloudWatch.on(DescribeAlarmsCommand).callsFake(() => ({
      MetricAlarms: minimal
        .firingAt(this.#minute)
        .map((AlarmName) => ({ ...minimal.alarms.get(AlarmName), AlarmName })),
    }));
  }

  close(): void {
    for (const mock of Object.values(this.mocks)) mock.restore();
  }
}

const lambdaMetric = (name: string, Value: string | undefined) =>
  metricId('AWS/Lambda', name, [{ Name: 'FunctionName', Value }]);
