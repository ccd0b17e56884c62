import { vi } from 'vitest';
import { PRICES, PRICES_OF } from '../../../bench/prices.ts';
import { InvocationMetrics } from '../../../functions/plan-applier/measure.ts';
import type { DeploymentInput } from '../../../infra/deployment.ts';
import { AGENT } from '../../../lib/agent/options.ts';
import { AGENTS_CLUSTER } from '../../../lib/model/agent-group.ts';
import { REPORTER } from '../../../lib/settings/reporter.ts';
import { synthesized, type TemplateJson } from '../../beds/synthesized.ts';
import { namesIn, tickOf } from '../../monitoring/tick.ts';
import { keepOutput } from '../../support/output.ts';
import { type Row, table } from '../reference/markdown.ts';
import {
  type AgentPace,
  ASSUMED,
  type Cost,
  costAtRest,
  IDLE_UNITS,
  idleNodeCost,
  privateCost,
  REFRESH_SECONDS,
  sourceMetricsCost,
  together,
} from './cost.ts';

const dollars = (value: number): string => value.toFixed(2);
const rowsOf = (cost: Cost): Row[] => Object.entries(cost).map(([what, value]) => [what, dollars(value)]);

interface Deployed {
  readonly template: TemplateJson;
  /** Its cost if each cluster has `pools`. */
  cost(pools?: readonly object[]): Cost;
}

function metricsOfUpkeep({ monitoring }: DeploymentInput): number {
  vi.stubEnv('BERTH_MONITORING', monitoring);
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
  const output = keepOutput();
  const measure = new InvocationMetrics();
  measure.recordOpenPlanAge(0);
  measure.countOverdueEvents(0);
  measure.publish();
  return namesIn(output.objects()).length;
}

export function deployed(clusters: number, settings: DeploymentInput = {}): Deployed {
  const named = Array.from({ length: clusters }, (_, at) => ({ name: `game${at}`, region: 'us-east-1' }));
  const template = synthesized({ clusters: named, ...settings }).functions;
  const ofUpkeep = settings.jobs?.includes('plan-applier') === false ? 0 : metricsOfUpkeep(settings);
  return {
    template,
    cost(pools) {
      const ofCluster = clusters === 0 ? 0 : namesIn(tickOf(template, pools)).length;
      return costAtRest(template, { clusters, metrics: ofUpkeep + clusters * ofCluster });
    },
  };
}

function deploymentTables(): Record<string, string> {
  const jobs: DeploymentInput['jobs'] = ['node-scaler'];
  const withAgents: DeploymentInput = { scheduler: true, clusters: [{ ...AGENTS_CLUSTER, pools: ['prod'] }] };
  const [none, one, two] = [deployed(0), deployed(1), deployed(2)];
  const kinds: Record<string, [clusters: number, DeploymentInput]> = {
    default: [0, {}],
    'with the scheduler': [0, { scheduler: true }],
    'with `BerthAgents`': [1, withAgents],
    'with a cluster': [1, {}],
    'node scaler alone': [1, { jobs }],
  };
  const columnsOf = (monitoring: DeploymentInput['monitoring']): Deployed[] =>
    Object.values(kinds).map(([clusters, settings]) =>
      deployed(clusters, { ...settings, ...(monitoring && { monitoring }) }),
    );
  const [minimal, essential, full] = [columnsOf('minimal'), columnsOf('essential'), columnsOf(undefined)];
  const totals = (columns: Deployed[]): string[] => columns.map(({ cost }) => dollars(together(cost())));
  const costs = minimal.map(({ cost }) => cost());
  const parts = Object.keys(none.cost())
    .filter((what) => costs.some((cost) => cost[what]))
    .map((what) => [what, ...costs.map((cost) => dollars(cost[what] ?? Number.NaN))]);
  const others = [
    ['`essential`', ...totals(essential)],
    ['`full`', ...totals(full)],
    [
      'with both, other metrics of event sources, at most',
      ...full.map(({ template }) => dollars(sourceMetricsCost(template))),
    ],
  ];
  const head = ['dollars a month', ...Object.keys(kinds)];
  const beyondOne = (cost: Cost): number => together(cost) - together(one.cost());
  const further = {
    'another cluster with one node group': beyondOne(two.cost()),
    'another node group': beyondOne(one.cost([{}, {}])),
    'the buffer of a node group': beyondOne(one.cost([{ buffer: { wanted: 1, free: 1, sessions: 1 } }])),
  };
  return {
    rest: table(head, [...parts, ['**together**', ...totals(minimal).map((total) => `**${total}**`)]], 1),
    others: table(head, others, 1),
    clusters: table(['', 'dollars a month'], rowsOf(further), 1),
    private: table(['', 'dollars a month'], rowsOf(privateCost(one.template)), 1),
  };
}

const PACES: readonly AgentPace[] = [
  { pollSeconds: AGENT.pollMs / 1000, heartbeatSeconds: AGENT.heartbeatMs / 1000 },
  { pollSeconds: AGENT.pollMs / 1000, heartbeatSeconds: AGENT.heartbeatMs / 1000, namesSeconds: AGENT.namesMs / 1000 },
  { pollSeconds: 1, heartbeatSeconds: 10 },
  { pollSeconds: 1 },
  { pollSeconds: 5, heartbeatSeconds: 20 },
  { pollSeconds: 10, heartbeatSeconds: 60 },
];

function agentsTable(): string {
  const rows = PACES.map((pace) => [
    `${pace.pollSeconds} s${pace.namesSeconds ? `, and of names every ${pace.namesSeconds} s` : ''}`,
    pace.heartbeatSeconds === undefined ? 'none' : `${pace.heartbeatSeconds} s`,
    ...[1, REPORTER.batchSize].map((batchSize) => dollars(together(idleNodeCost({ ...pace, batchSize })))),
  ]);
  return table(['a read every', 'a heartbeat every', 'dollars a month for a node', 'with full batches'], rows, 2);
}

function unitsTable(): string {
  const { poll, refresh, names, heartbeat, check } = IDLE_UNITS;
  const rows = Object.entries({
    '`tasksOf` while nothing changes': poll,
    [`besides, every ${REFRESH_SECONDS} s`]: refresh,
    '`serviceNames` while nothing changes, for any number of stacks': names,
    'a heartbeat': heartbeat,
    "a node's share of each check of heartbeats, among 100 nodes, at most": check,
  }).map(([what, { readUnits, writeUnits }]) => [what, String(readUnits), String(writeUnits)]);
  return table(['measured on the local engine', 'read units', 'write units'], rows, 1);
}

function assumedTable(): string {
  const { tick, tickWriteUnits, watch, run, heartbeats, pollsAMinute, metricsOfSource, podBytes, compressedShare } =
    ASSUMED;
  const rows = Object.entries({
    'a tick of the node scaler': `${tick.seconds} s, ${tick.logBytes} bytes of log, ${tickWriteUnits} write units for each cluster`,
    'a run of the watcher': `${watch.seconds} s, ${watch.logBytes} bytes of log, ${watch.readUnits} read units`,
    'another scheduled run': `${run.seconds} s, ${run.logBytes} bytes of log, ${run.readUnits} read units`,
    'a batch of heartbeats': `${heartbeats.seconds} s, ${heartbeats.logBytes} bytes of log; ${100 * heartbeats.tracedShare} % are traced`,
    'an idle queue': `${pollsAMinute} requests a minute by Lambda`,
    'an event source': `${metricsOfSource.queue} metrics for a queue, ${metricsOfSource.stream} for a stream; one has data at rest`,
    'a pod': `${podBytes} bytes, of which gzip leaves ${100 * compressedShare} %`,
  });
  return table(['assumed', ''], rows);
}

function pricesTable(): string {
  const million = (price: number): number => price * 1e6;
  const rows = Object.entries({
    'Lambda on arm64: a million GB-seconds, a million invocations': [PRICES.gbSecond, PRICES.invocation].map(million),
    'Scheduler: a million starts': [million(PRICES.scheduledStart)],
    'DynamoDB: a million write units, a million read units': [PRICES.writeUnit, PRICES.readUnit].map(million),
    'DynamoDB: a GB for a month, and its recovery': [PRICES.tableGb, PRICES.recoveryGb],
    'SQS: a million requests, standard and FIFO': [PRICES.queueRequest, PRICES.fifoRequest].map(million),
    'CloudWatch, a month: a metric, a metric that an alarm reads, a dashboard': [
      PRICES.customMetric,
      PRICES.alarmMetric,
      PRICES.dashboard,
    ],
    'CloudWatch: a million reads of a metric': [million(PRICES.metricRead)],
    'a GB of log, a million traces': [PRICES.logGb, million(PRICES.trace)],
    'NAT gateway: an hour, a GB': [PRICES.natHour, PRICES.natGb],
    'interface endpoint: an hour in a zone': [PRICES.endpointHour],
    'KMS: a key for a month, a million requests': [PRICES.key, million(PRICES.keyRequest)],
  }).map(([what, prices]) => [what, prices.map((price) => Number(price.toFixed(3))).join(', ')]);
  return table([`list prices of us-east-1, ${PRICES_OF}`, 'dollars'], rows, 1);
}

export function costTables(): Record<string, string> {
  const [agents, units, assumed, prices] = [agentsTable(), unitsTable(), assumedTable(), pricesTable()];
  return { ...deploymentTables(), agents, units, assumed, prices };
}

/** `text` with each of `tables` in the place of the table below the comment that names it. */
export function withTables(text: string, tables: Readonly<Record<string, string>>): string {
  return Object.entries(tables).reduce((page, [name, made]) => {
    const place = new RegExp(`(<!-- computed: ${name} -->\\n)(?:\\n(?:\\|.*\\n)+)?`);
    if (!place.test(page)) throw new Error(`the page has no line <!-- computed: ${name} -->`);
    return page.replace(place, (_, comment: string) => `${comment}\n${made}\n`);
  }, text);
}
