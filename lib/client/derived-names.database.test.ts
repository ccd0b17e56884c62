import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { type RunningBerth, startRunningBerth } from '../../test/beds/running-berth.ts';
import { type Berth, connect, NoSchedulerError } from './index.ts';

const HASH = '0'.repeat(32);
const NODE = { pool: 'q', nodeId: 'spare', capacity: { cpu: 1000 } };
const TASK = { taskId: 't1', serviceId: 'own', slot: 1, nodeId: 'spare' };
const PLAN = { planId: 'first', pool: 'q', placements: [TASK] };
const web = (image: string) => [{ serviceId: 'web', stack: 'shop', template: { image } }];

let bed: RunningBerth;
let env: Record<string, string>;
let berth: Berth;
beforeAll(async () => {
  bed = await startRunningBerth('Berth');
  await bed.addPool({ pool: 'p' }, 1);
  // The scripted agents run only the scheduler's tasks, so plans go to another pool.
  await bed.berth.registerPool({ pool: 'q', shards: 1 });
  const ofAws = Object.entries(bed.env).filter(([name]) => name.startsWith('AWS_'));
  env = { ...Object.fromEntries(ofAws), ...JSON.parse((await bed.command('env --prefix Berth --json')).out) };
  const { clock, sleep } = bed.connection;
  berth = connect({ env, clock, sleep, onWarning: (message) => expect.soft(message).toBeUndefined() });
});
afterAll(async () => {
  berth.close();
  await bed.stop();
});

async function firstOf<T>(values: AsyncIterable<T>): Promise<T | undefined> {
  for await (const value of values) return value;
  return undefined;
}

/** Every call, in an order in which each succeeds. The type makes a new call need a row. */
const CALLS: Record<Exclude<keyof Berth, 'close'>, () => Promise<unknown>> = {
  apply: () => berth.apply('p', web('web:1')),
  waitForServices: () => berth.waitForServices('p', ['web']),
  serviceStatus: () => berth.serviceStatus('p', 'web'),
  serviceStatuses: () => berth.serviceStatuses('p'),
  serviceOverview: () => berth.serviceOverview('p', 'web'),
  serviceEndpoints: () => berth.serviceEndpoints('p', 'web'),
  serviceTargets: () => berth.serviceTargets('p', 'web'),
  serviceNames: () => berth.serviceNames('p', ['shop']),
  serviceSummaries: () => berth.serviceSummaries('p'),
  serviceDetails: () => berth.serviceDetails('p', 'web'),
  template: () => berth.template('p', HASH),
  release: () => berth.release('p', HASH),
  stacks: () => berth.stacks('p'),
  explainStack: () => berth.explainStack('p', 'shop'),
  explainService: () => berth.explainService('p', 'web'),
  rollbackService: () => berth.apply('p', web('web:2')).then(() => berth.rollbackService('p', 'web')),
  restartService: () => berth.restartService('p', 'web'),
  restartDependents: () => berth.restartDependents('p', 'web'),
  scaleReplicas: () => berth.scaleReplicas('p', 'web', 0),
  removeStack: () => berth.removeStack('p', 'shop'),
  volumes: () => berth.volumes('p'),
  forgetVolume: () => expect(berth.forgetVolume('p', 'data')).rejects.toThrow(/volume data/),
  registerPool: () => berth.registerPool({ pool: 'other' }),
  changePool: () => berth.changePool('other', { stopRelease: 'terminal' }),
  removePool: () => berth.removePool('other'),
  pools: () => berth.pools(),
  pool: () => berth.pool('q'),
  registerNode: () => berth.registerNode(NODE),
  registerNodes: () => berth.registerNodes([NODE]),
  check: () => berth.check(PLAN),
  push: () => berth.push(PLAN),
  waitForResult: () => berth.waitForResult('first'),
  submit: () => berth.submit(PLAN),
  result: () => berth.result('first'),
  planRecord: () => berth.planRecord('first'),
  resumePlan: () => berth.resumePlan('q'),
  abandonPlan: () => berth.abandonPlan('q'),
  snapshot: () => berth.snapshot('q'),
  watch: () => firstOf(berth.watch('q')),
  report: () => berth.report('q', 'spare', [{ kind: 'status', status: 'ready' }]),
  reportTask: () => berth.reportTask({ pool: 'q', ...TASK }, { state: 'running' }),
  tasks: () => firstOf(berth.tasks('q')),
  tasksOf: () => berth.tasksOf('q', 'spare'),
  tasksByNode: () => berth.tasksByNode('q', 'spare'),
  tasksByService: () => berth.tasksByService('q', 'own'),
  listTasks: () => berth.listTasks('q'),
  findTask: () => berth.findTask('q', 't1'),
  stopTask: () => berth.stopTask('q', 't1'),
  taskHistory: () => berth.taskHistory('q', 'own#1'),
  setService: () => berth.setService({ pool: 'q', serviceId: 'own', mode: 'replicated' }),
  services: () => berth.services(),
  scaleService: () => berth.scaleService('q', 'own', [[2, 3]]),
  removeService: () => berth.removeService('q', 'own'),
  setHistoryLimit: () => berth.setHistoryLimit(3),
  historyLimit: () => berth.historyLimit(),
  sweep: () => berth.sweep(),
  sweepRecord: async () => berth.sweepRecord(await berth.sweep()),
  waitForSweep: async () => berth.waitForSweep(await berth.sweep()),
  node: () => berth.node('q', 'spare'),
  nodeMap: () => berth.nodeMap('q'),
  explainNode: () => berth.explainNode('q', 'spare'),
  labelNode: () => berth.labelNode('q', 'spare', { rack: 'a' }),
  setEligibility: () => berth.setEligibility('q', 'spare', 'ineligible'),
  setDrain: () => berth.setDrain('q', 'spare', true),
  setNodeStatus: () => berth.setNodeStatus('q', 'spare', 'disconnected'),
  removeNode: () => berth.removeNode('q', 'spare', { force: true }),
  audit: () => berth.audit('q'),
  quarantine: () => berth.quarantine.list(),
  deadLetters: () => berth.deadLetters.list(),
  deadReports: () => berth.deadReports.list(),
  status: () => berth.status(),
  searchTasks: () => berth.searchTasks('t'),
  pulse: () => berth.pulse(['q']),
  events: () => berth.events({ since: 0 }),
  followEvents: () => firstOf(berth.followEvents({ since: 0 })),
  nodeGroups: () => berth.nodeGroups(),
  groupUsage: () => berth.groupUsage(),
  wakeGroups: () => expect(berth.wakeGroups('all')).rejects.toThrow('deployment Berth has no cluster'),
  sleepGroups: () => expect(berth.sleepGroups('all')).rejects.toThrow('deployment Berth has no cluster'),
};

it('every call of the client works with the output of berth env', async () => {
  const failures: string[] = [];
  for (const [name, call] of Object.entries(CALLS)) await call().catch((error) => failures.push(`${name}: ${error}`));
  expect(failures).toEqual([]);
});

it("a change stores no event, since a worker's role may not write them", async () => {
  for (const [pool, client] of Object.entries({ silent: berth, told: bed.berth })) {
    await client.registerPool({ pool });
    await client.changePool(pool, { stopRelease: 'terminal' });
  }
  const pools = (await berth.events({ since: 0 })).events.map(({ pool }) => pool);
  expect(pools).toContain('told');
  expect(pools).not.toContain('silent');
});

it("an agent's calls throw NoSchedulerError if the derived table does not exist", async () => {
  const other = connect({ env: { ...env, BERTH_TABLE_POOLS: 'Other-Pools' } });
  onTestFinished(() => other.close());
  await expect(other.template('q', HASH)).rejects.toThrow(NoSchedulerError);
  await expect(other.release('q', HASH)).rejects.toThrow(NoSchedulerError);
  await expect(other.serviceTargets('q', 'web')).rejects.toThrow(NoSchedulerError);
  await expect(other.serviceNames('q', ['shop'])).rejects.toThrow(NoSchedulerError);
});
