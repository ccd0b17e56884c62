import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import type { DeploymentInput } from '../../../infra/deployment.ts';
import { AGENT } from '../../../lib/agent/options.ts';
import { berthOver } from '../../../lib/client/berth.ts';
import { openConnection } from '../../../lib/client/connection.ts';
import type { EpochMs } from '../../../lib/time.ts';
import { Meter } from '../../../local/dynamodb/meter.ts';
import { totalUsage, usageBetween } from '../../../local/dynamodb/usage.ts';
import { startBerthBed } from '../../beds/berth.ts';
import { reporterOver } from '../../beds/reporter.ts';
import { storeName } from '../../beds/service-names.ts';
import { synthesized } from '../../beds/synthesized.ts';
import { blockWith } from '../../support/code-blocks.ts';
import { newPool, upTo } from '../../task-reporter/pool.ts';
import {
  costAtRest,
  IDLE_UNITS,
  idleNodeCost,
  REFRESH_SECONDS,
  runsAMonth,
  sourceMetricsCost,
  together,
} from './cost.ts';
import { costTables, deployed, withTables } from './cost-page.ts';

it('the tables of costs are what templates, units and prices give', { timeout: 180_000 }, () => {
  const { units = '', assumed = '', prices = '', ...results } = costTables();
  const pages = { 'docs/reference/cost.md': results, 'docs/contributing/performance.md': { units, assumed, prices } };
  for (const [page, tables] of Object.entries(pages)) {
    const computed = withTables(readFileSync(page, 'utf8'), tables);
    if (process.env.WRITE_COST) writeFileSync(page, computed);
    expect(readFileSync(page, 'utf8'), `${page} is stale: run npm run cost`).toBe(computed);
  }
});

it("the README's settings synthesize, and each price is that of the deployment beside it", () => {
  const shown = [
    deployed(1, { jobs: ['node-scaler'], monitoring: 'minimal' }),
    deployed(1, JSON.parse(blockWith('README.md', 'json', 'clusters'))),
  ];
  const prices = readFileSync('README.md', 'utf8').match(/(?<=\$)\d+\.\d\d/g);
  expect(prices).toEqual(shown.map(({ cost }) => together(cost()).toFixed(2)));
});

it.each<[number, number, DeploymentInput]>([
  [2, 0, {}],
  [2, 1, { jobs: ['node-scaler'] }],
  [3, 0, { scheduler: true }],
])('minimal monitoring costs at most %i dollars at rest, with %i clusters and %j', (most, clusters, settings) => {
  const { template, cost } = deployed(clusters, { ...settings, monitoring: 'minimal' });
  expect(together(cost())).toBeLessThanOrEqual(most);
  expect([cost().metrics, sourceMetricsCost(template)]).toEqual([0, 0]);
});

it('an idle node uses the units that its cost is computed from', { timeout: 120_000 }, async () => {
  const bed = await startBerthBed();
  const meter = new Meter(bed.database.url);
  const env = { ...bed.env, AWS_ENDPOINT_URL_DYNAMODB: await meter.endpointFor('node') };
  const connection = openConnection({ env, clock: () => bed.now });
  const [berth, reporter] = [berthOver(connection), reporterOver(connection)];
  onTestFinished(async () => {
    berth.close();
    await meter.close();
    await bed.stop();
  });
  const unitsOf = async (work: () => Promise<unknown>) => {
    const before = meter.read();
    await work();
    const { readUnits, writeUnits } = totalUsage(usageBetween(before, meter.read()).node);
    return { readUnits, writeUnits };
  };
  const p = await newPool(bed, { heartbeatSeconds: 60 }, 100);
  await bed.deliver(...upTo(100).map((n) => p.message(`n${n}`)));
  await reporter.deliver(p.message('n1'));
  const heartbeat = await unitsOf(() => reporter.deliver(p.message('n1')));
  const check = await unitsOf(() => reporter.checkHeartbeats());

  let since = await berth.tasksOf(p.pool, 'n1');
  const pollAfter = (seconds: number) =>
    unitsOf(async () => {
      bed.now = (bed.now + seconds * 1000) as EpochMs;
      since = await berth.tasksOf(p.pool, 'n1', { since });
    });
  await pollAfter(3600);
  const poll = await pollAfter(REFRESH_SECONDS - 1);
  const full = await pollAfter(1);
  const refresh = { readUnits: full.readUnits - poll.readUnits, writeUnits: full.writeUnits };

  const stacks = upTo(20).map((n) => `stack${n}`);
  for (const stack of stacks) await storeName(bed.connection, p.pool, stack, ['10.0.0.1']);
  const known = await berth.serviceNames(p.pool, stacks);
  const names = await unitsOf(() => berth.serviceNames(p.pool, stacks, { since: known }));

  const mend = 'mend IDLE_UNITS in test/tools/cost/cost.ts, and run npm run cost';
  const share = { readUnits: Math.ceil(check.readUnits / 10) / 10, writeUnits: check.writeUnits / 100 };
  expect({ poll, refresh, names, heartbeat, check: share }, mend).toEqual(IDLE_UNITS);
});

it('an agent at rest that follows names costs at most 50 cents a month, with 2 for its reads of the pool', () => {
  const [pollSeconds, heartbeatSeconds, namesSeconds] = [
    AGENT.pollMs / 1000,
    AGENT.heartbeatMs / 1000,
    AGENT.namesMs / 1000,
  ];
  const parts = Object.values(idleNodeCost({ pollSeconds, heartbeatSeconds, namesSeconds }));
  expect(parts.reduce((sum, part) => sum + part, 0.02)).toBeLessThanOrEqual(0.5);
});

it('a read a second is 2,628,000 read units a month, and no heartbeats cost nothing', () => {
  const { reads = 0, heartbeats } = idleNodeCost({ pollSeconds: 1 });
  expect(reads).toBeCloseTo(0.3285, 2);
  expect(heartbeats).toBe(0);
});

it('each of two queues and four streams has one metric at rest, and together they have 34 at most', () => {
  const { functions } = synthesized({ scheduler: true });
  expect(costAtRest(functions, { clusters: 0, metrics: 0 })['poll metrics of event sources']).toBeCloseTo(6 * 0.3);
  expect(sourceMetricsCost(functions)).toBeCloseTo((34 - 6) * 0.3);
});

it('a schedule of an unknown form is not taken for free', () => {
  expect([runsAMonth('rate(5 minutes)'), runsAMonth('cron(17 3 * * ? *)')]).toEqual([8760, 730 / 24]);
  expect(() => runsAMonth('rate(1 day)')).toThrow('cannot count');
});

it('a stale table is replaced, and nothing around it', () => {
  const page = (table: string) => `A\n\n<!-- computed: a -->\n\n${table}\n\n| kept |\n`;
  expect(withTables(page('| 1 |\n| 2 |'), { a: '| $1 |' })).toBe(page('| $1 |'));
  expect(() => withTables('', { a: '' })).toThrow('computed: a');
});
