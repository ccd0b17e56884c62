import { PRICES } from '../../../bench/prices.ts';
import { metricChecksOf } from '../../../functions/watcher/aws-metrics.ts';
import { WATCH_MINUTES } from '../../../lib/settings/alarm-metrics.ts';
import { REPORTER } from '../../../lib/settings/reporter.ts';
import { WATCHED_ENV } from '../../../lib/settings/watched.ts';
import { deployedValue } from '../../beds/agents-stack.ts';
import { byType, type TemplateJson } from '../../beds/synthesized.ts';

/** Dollars a month, by what they pay for. */
export type Cost = Readonly<Record<string, number>>;

const HOURS = 730;
const MINUTES = HOURS * 60;
const SECONDS = MINUTES * 60;

/** What neither the template nor the local engine can tell. docs/contributing/performance.md lists these. */
export const ASSUMED = {
  tick: { seconds: 1, logBytes: 4096 },
  /** For each cluster. */
  tickWriteUnits: 4,
  watch: { seconds: 1, logBytes: 1024, readUnits: 2 },
  /** Any other scheduled run. */
  run: { seconds: 0.2, logBytes: 1024, readUnits: 2 },
  heartbeats: { seconds: 0.05, logBytes: 512, tracedShare: 0.05 },
  /** Five long polls of 20 seconds each. */
  pollsAMinute: 15,
  metricsOfSource: { queue: 5, stream: 6 },
  podBytes: 6144,
  /** What gzip leaves of a list of pods. */
  compressedShare: 0.1,
} as const;

/** DynamoDB's units for a node without tasks. test/tools/cost/cost.integration.test.ts measures them. */
export const IDLE_UNITS = {
  /** `tasksOf` while nothing changes. */
  poll: { readUnits: 1, writeUnits: 0 },
  /** What it reads besides, every `REFRESH_SECONDS`. */
  refresh: { readUnits: 1.5, writeUnits: 0 },
  /** `serviceNames` while nothing changes, for any number of stacks. */
  names: { readUnits: 0.5, writeUnits: 0 },
  /** A heartbeat that is alone in its batch, in a warm function. */
  heartbeat: { readUnits: 2, writeUnits: 1 },
  /** A node's share of the check that runs every minute, in a pool of a hundred. */
  check: { readUnits: 0.2, writeUnits: 0.01 },
} as const;

export const REFRESH_SECONDS = 300;

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
export const together = (cost: Cost): number => sum(Object.values(cost));

const unitsCost = ({ readUnits = 0, writeUnits = 0 }): number =>
  readUnits * PRICES.readUnit + writeUnits * PRICES.writeUnit;
const runCost = (memoryMiB: number, seconds: number): number =>
  (memoryMiB / 1024) * seconds * PRICES.gbSecond + PRICES.invocation;
const logCost = (bytes: number): number => (bytes / 2 ** 30) * PRICES.logGb;

const all = (template: TemplateJson, type: string) => byType(template, type).map(([, { Properties }]) => Properties);

export function runsAMonth(expression: string): number {
  const [, minutes] = /^rate\((\d+) minutes?\)$/.exec(expression) ?? [];
  if (minutes !== undefined) return MINUTES / Number(minutes);
  if (expression === 'rate(1 hour)') return HOURS;
  if (/^cron\(\d+ \d+ \* \* \? \*\)$/.test(expression)) return HOURS / 24;
  throw new Error(`test/tools/cost/cost.ts cannot count the runs of ${expression}`);
}

/** What a deployment uses that its template cannot tell. */
export interface Use {
  readonly clusters: number;
  /** Metrics, each with its dimensions, that have values all month. */
  readonly metrics: number;
}

/** What a functions stack costs while no plan and no report comes. */
export function costAtRest(template: TemplateJson, { clusters, metrics }: Use): Cost {
  const functions = byType(template, 'AWS::Lambda::Function');
  const largest = Math.max(...functions.map(([, { Properties }]) => Number(Properties.MemorySize)));
  const runs = all(template, 'AWS::Scheduler::Schedule').map(({ ScheduleExpression, Target }) => {
    const target = JSON.stringify((Target as { Arn: unknown }).Arn);
    const [id = '', fn] = functions.find(([one]) => target.includes(one)) ?? [];
    const use = id.includes('Scaler')
      ? { ...ASSUMED.tick, writeUnits: clusters * ASSUMED.tickWriteUnits }
      : ASSUMED[id.includes('Watcher') ? 'watch' : 'run'];
    // A schedule that sends to a queue is charged as if the largest function got its message.
    const memoryMiB = Number(fn?.Properties.MemorySize ?? largest);
    const trace = JSON.stringify(fn ?? functions).includes('"Mode":"Active"') ? PRICES.trace : 0;
    const count = runsAMonth(String(ScheduleExpression));
    return {
      run: count * (runCost(memoryMiB, use.seconds) + PRICES.scheduledStart),
      rest: count * (unitsCost(use) + logCost(use.logBytes) + trace),
    };
  });
  const polls = all(template, 'AWS::Lambda::EventSourceMapping')
    .map(({ EventSourceArn }) => JSON.stringify(EventSourceArn))
    .filter((arn) => arn.includes(':sqs:'))
    .map((arn) => (arn.includes('.fifo') ? PRICES.fifoRequest : PRICES.queueRequest));
  const read = all(template, 'AWS::CloudWatch::Alarm').flatMap(({ Metrics = [{ MetricStat: true }] }) =>
    (Metrics as readonly object[]).filter((one) => 'MetricStat' in one),
  );
  return {
    'functions and schedules': sum(runs.map(({ run }) => run)),
    'tables, logs and traces': sum(runs.map(({ rest }) => rest)),
    'polling of idle queues': MINUTES * ASSUMED.pollsAMinute * sum(polls),
    'requests of the watcher': watcherRequestsCost(template),
    alarms: read.length * PRICES.alarmMetric,
    metrics: metrics * PRICES.customMetric,
    // Lambda writes `PolledEventCount` for empty polls too.
    'poll metrics of event sources': metricsOfSources(template).length * PRICES.customMetric,
    dashboard: all(template, 'AWS::CloudWatch::Dashboard').length * PRICES.dashboard,
  };
}

/** In each run, the watcher counts every queue that it may, and reads the metrics that it needs while they are empty. */
function watcherRequestsCost(template: TemplateJson): number {
  const [fn, role] = ['AWS::Lambda::Function', 'AWS::IAM::Role'].map(
    (type) => byType(template, type).find(([id]) => id.includes('WatcherChecks'))?.[1].Properties,
  );
  if (fn === undefined) return 0;
  const { Variables } = deployedValue<{ Variables: Record<string, string> }>(fn.Environment, {});
  const metrics = metricChecksOf(JSON.parse(Variables[WATCHED_ENV] ?? ''), new Set());
  const queues = JSON.stringify(deployedValue(role, {})).match(/:sqs:[^"]*/g) ?? [];
  const requests = queues.map((arn) => (arn.endsWith('.fifo') ? PRICES.fifoRequest : PRICES.queueRequest));
  return (MINUTES / WATCH_MINUTES) * (metrics.length * PRICES.metricRead + sum(requests));
}

/** The number of metrics of each event source that has any. */
function metricsOfSources(template: TemplateJson): number[] {
  const metered = all(template, 'AWS::Lambda::EventSourceMapping').filter(({ MetricsConfig }) =>
    JSON.stringify(MetricsConfig ?? {}).includes('EventCount'),
  );
  return metered.map(({ StartingPosition }) => ASSUMED.metricsOfSource[StartingPosition ? 'stream' : 'queue']);
}

/** What the other metrics of the event sources cost if each has values all month. */
export function sourceMetricsCost(template: TemplateJson): number {
  return sum(metricsOfSources(template).map((count) => count - 1)) * PRICES.customMetric;
}

export interface AgentPace {
  /** Seconds between two calls of `tasksOf`. */
  readonly pollSeconds: number;
  /** Seconds between two heartbeats. Default: there are none. */
  readonly heartbeatSeconds?: number | undefined;
  /** Seconds between two calls of `serviceNames`. Default: there are none. */
  readonly namesSeconds?: number | undefined;
  /** Heartbeats of a pool that share an invocation. Default 1, which costs most. */
  readonly batchSize?: number;
}

/** What a node costs while nothing changes. */
export function idleNodeCost({ pollSeconds, heartbeatSeconds, namesSeconds, batchSize = 1 }: AgentPace): Cost {
  const { poll, refresh, names, heartbeat, check } = IDLE_UNITS;
  const { seconds, logBytes, tracedShare } = ASSUMED.heartbeats;
  const invocation = runCost(REPORTER.memoryMiB, seconds) + logCost(logBytes) + tracedShare * PRICES.trace;
  // Each message is sent alone. Receive and delete are for the whole batch.
  const one = unitsCost(heartbeat) + PRICES.queueRequest + (2 * PRICES.queueRequest + invocation) / batchSize;
  const refreshes = SECONDS / Math.max(pollSeconds, REFRESH_SECONDS);
  return {
    reads: (SECONDS / pollSeconds) * unitsCost(poll) + refreshes * unitsCost(refresh),
    names: namesSeconds === undefined ? 0 : (SECONDS / namesSeconds) * unitsCost(names),
    heartbeats: heartbeatSeconds === undefined ? 0 : (SECONDS / heartbeatSeconds) * one + MINUTES * unitsCost(check),
  };
}

/** What a private deployment adds. The node scaler of `template` lists the pods. */
export function privateCost(template: TemplateJson): Cost {
  const [, schedule] = byType(template, 'AWS::Scheduler::Schedule').find(([id]) => id.includes('Scaler')) ?? [];
  const ticks = runsAMonth(String(schedule?.Properties.ScheduleExpression));
  const endpoints = (count: number): number => count * 2 * HOURS * PRICES.endpointHour;
  return {
    'a NAT gateway': HOURS * PRICES.natHour,
    'each 1,000 pods that the node scaler lists through it':
      ((ticks * 1000 * ASSUMED.podBytes * ASSUMED.compressedShare) / 2 ** 30) * PRICES.natGb,
    'instead, the three interface endpoints of the node scaler in two zones': endpoints(3),
    'the five interface endpoints of all functions in two zones': endpoints(5),
    'your own key': PRICES.key,
    'with it, the alarm `EventsDeadLettered`': 2 * PRICES.alarmMetric,
    'with it, each sender to a queue: two requests in five minutes': (MINUTES / 5) * 2 * PRICES.keyRequest,
  };
}
