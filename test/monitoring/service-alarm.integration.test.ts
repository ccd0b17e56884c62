import { Logger } from '@aws-lambda-powertools/logger';
import { describe, expect, it, vi } from 'vitest';
import { publishServiceHealth } from '../../functions/scheduler/service-check.ts';
import { byType, synthesized } from '../beds/synthesized.ts';
import { type AlarmProperties, CloudWatch } from '../models/cloudwatch.ts';
import { Dice } from '../models/plan-histories.ts';
import { Bed } from '../scheduler/bed.ts';
import { crashAfter, only, tick } from '../scheduler/services.ts';
import type { ServiceSetup } from '../scheduler/world.ts';
import { PROD } from '../support/builders.ts';
import { keepOutput } from '../support/output.ts';
import { GROUP_HISTORIES, RUN_SEED } from '../support/tries.ts';
import { costAtRest, together } from '../tools/cost/cost.ts';

const { functions } = synthesized({ scheduler: true });
const named = (type: string, name: string) => byType(functions, type).find(([id]) => id.includes(name))?.[1].Properties;
const ALARM = named('AWS::CloudWatch::Alarm', 'ServicesUnhealthy') as unknown as AlarmProperties;
const EVERY = Number(/\d+/.exec(String(named('AWS::Scheduler::Schedule', 'ServiceCheck')?.ScheduleExpression)));
const logger = new Logger({ logLevel: 'SILENT' });

/** The deployed alarm, on the metric that the function writes at the times of the deployed schedule. */
class Watched extends Bed {
  readonly #cloud = new CloudWatch();
  #minute = 0;
  readonly checked = this.store();

  /** For each of the next minutes, whether the alarm fires. */
  async watch(minutes: number): Promise<boolean[]> {
    vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
    for (const end = this.#minute + minutes; this.#minute < end; this.#minute++) {
      await tick(this, 60, 10);
      if (this.#minute % EVERY !== 0) continue;
      const output = keepOutput();
      await publishServiceHealth(this.checked, async () => [PROD], this.now, logger);
      this.#cloud.record(this.#minute, output.objects());
    }
    return this.#cloud
      .states(ALARM, this.#minute)
      .slice(-minutes)
      .map((state) => state === 'ALARM');
  }

  get healths() {
    return this.published.flatMap(({ detail }) => detail.health ?? []);
  }
}

async function watched(service: ServiceSetup = {}) {
  const bed = new Watched({});
  bed.define('web', service);
  await bed.watch(1);
  return bed;
}

type Change = (bed: Watched) => unknown;
const apply =
  (service: ServiceSetup): Change =>
  (bed) =>
    bed.define('web', service);
const crash: Change = (bed) => bed.report(bed.live('web')[0], 'failed');
const crashing =
  (seconds: number): Change =>
  (bed) =>
    crashAfter(bed, seconds, (task) => bed.imageOf(task) !== 'fixed');
const status =
  (to: 'ready' | 'disconnected'): Change =>
  (bed) =>
    bed.changeNode('n1', { status: to });
const [NOTHING, FIX] = [() => undefined, apply({ image: 'fixed' })];

it.each<[string, string, ServiceSetup, Change, Change]>([
  ['a service that cannot start', 'failing', { image: 'bad' }, NOTHING, FIX],
  ['a quick crash loop', 'failing', {}, crashing(10), FIX],
  ['a slow crash loop', 'failing', {}, crashing(240), FIX],
  ['a crash without a restart', 'failing', { restart: { condition: 'none' } }, crash, FIX],
  ['a crash with a long restart delay', 'failing', { restart: { delaySeconds: 7_200 } }, crash, FIX],
  ['a migration that keeps failing', 'failing', { mode: 'replicated-job' }, crashing(20), FIX],
  [
    'a migration that has given up',
    'failing',
    { mode: 'replicated-job', image: 'bad', restart: { maxAttempts: 1 } },
    NOTHING,
    FIX,
  ],
  ['a global service that crashes', 'failing', { mode: 'global' }, crashing(10), FIX],
  [
    'a failed update that leaves the old task',
    'failing',
    { update: { order: 'start-first', failureAction: 'continue' } },
    apply({ image: 'bad' }),
    FIX,
  ],
  [
    'a global task that crashes until its node is down',
    'failing',
    { mode: 'global', restart: { condition: 'none' } },
    (bed) => bed.report(bed.live('web@n1')[0], 'failed'),
    (bed) => bed.changeNode('n1', { status: 'down' }),
  ],
  ['a service without room', 'blocked', { cpu: 5_000 }, NOTHING, apply({ cpu: 1 })],
  [
    'a global service that no node matches',
    'blocked',
    { mode: 'global', ...only('n9') },
    NOTHING,
    (bed) => bed.register('n9'),
  ],
  ['a paused update', 'paused', {}, apply({ image: 'bad' }), FIX],
  ['a disconnected node', 'unknown', only('n1'), status('disconnected'), status('ready')],
  ['a silent pool', 'unknown', only('n1'), (bed) => bed.unheard.add('n1'), (bed) => bed.unheard.clear()],
])('the alarm fires for %s, stays, and clears', async (_, health, service, fault, fix) => {
  const bed = await watched(service);
  fault(bed);
  await bed.watch(22);
  expect(await bed.watch(70)).not.toContain(false);
  expect([bed.status('web').condition, bed.healths]).toEqual([health, [health]]);
  fix(bed);
  expect((await bed.watch(21)).at(-1)).toBe(false);
  expect([bed.healths.at(-1), bed.troubles.size]).toEqual(['healthy', 0]);
});

it.each<[string, Change]>([
  ['a release that crashes too', apply({ image: 'v2' })],
  ['the loss of its node', (bed) => bed.changeNode(bed.where('web')[0] ?? '', { status: 'down' })],
])('a crash loop does not count as healthy after %s', async (_, change) => {
  const bed = await watched();
  crashing(30)(bed);
  await bed.watch(25);
  change(bed);
  expect(await bed.watch(30)).not.toContain(false);
  expect(bed.healths).toEqual(['failing']);
});

it.each<[string, number, Change]>([
  ['a crash', 18, crash],
  ['the loss of a node', 28, (bed) => bed.changeNode(bed.where('web')[0] ?? '', { status: 'down' })],
])('a pull that hangs after %s fires the alarm within %i minutes', async (_, minutes, change) => {
  const bed = await watched();
  await bed.watch(11);
  bed.agent = ({ state, createdAt }) =>
    state === 'assigned' && bed.now > createdAt + 305_000 ? 'preparing' : undefined;
  change(bed);
  const states = await bed.watch(minutes);
  expect([states.at(-10), states.at(-1), bed.status('web').condition]).toEqual([false, true, 'failing']);
});

it('the alarm stays for a crash loop of long and short runs', async () => {
  const bed = await watched();
  crashAfter(bed, 500, () => true);
  crashAfter(bed, 20, ({ sequence }) => sequence % 2 === 0);
  await bed.watch(30);
  const { length } = bed.healths;
  expect(await bed.watch(90)).not.toContain(false);
  expect(bed.healths.slice(length - 1)).toEqual(['failing']);
});

it('a short failure does not fire the alarm, even if a wait for machines follows it', async () => {
  const bed = await watched({ image: 'bad' });
  await bed.watch(3);
  FIX(bed);
  await bed.watch(4);
  bed.define('web', only('n9'));
  await bed.watch(14);
  expect([(await bed.watch(0)).includes(true), bed.healths]).toEqual([false, ['failing', 'blocked']]);
});

it('the alarm fires and stays for a service that goes from one trouble to the next', async () => {
  const bed = await watched({ cpu: 6, replicas: 3 });
  for (let turn = 0; turn < 12; turn++) {
    status(turn % 2 ? 'ready' : 'disconnected')(bed);
    await bed.watch(5);
  }
  expect((await bed.watch(0)).slice(37)).not.toContain(false);
});

it('the alarm clears only when the last service in trouble is gone', async () => {
  const bed = await watched({ image: 'bad' });
  bed.define('other', { image: 'bad' });
  await bed.watch(12);
  bed.remove('web');
  expect(await bed.watch(20)).not.toContain(false);
  bed.remove('other');
  expect([(await bed.watch(12)).at(-1), bed.healths]).toEqual([false, ['failing', 'failing', 'removed', 'removed']]);
});

it('a read that fails fires the alarm, and an item that was left behind does not', async () => {
  const bed = await watched();
  bed.troubles.set('web', { serviceId: 'web' as never, health: 'failing', since: 0, alarmAt: 0 });
  expect(await bed.watch(12)).not.toContain(true);
  bed.checked.readTroubles = () => Promise.reject(new Error('denied'));
  expect(await bed.watch(7)).toContain(true);
});

it('the alarm never fires in random histories without a lasting fault', async () => {
  // In the first, a slot would crash again after 58 minutes.
  for (const seed of [647879771, ...Array.from({ length: GROUP_HISTORIES }, (_, at) => RUN_SEED + at)]) {
    const dice = new Dice(seed);
    const update = { order: dice.pick(['stop-first', 'start-first']), delaySeconds: dice.pick([0, 600]) } as const;
    const bed = await watched({ replicas: 3, update });
    bed.define('logs', { mode: 'global' });
    const crashedAt = new Map<string, number>();
    const steps: ((step: number) => unknown)[] = [
      (step) => bed.define(dice.pick(['web', 'logs']), { image: `v${step}` }),
      () => bed.define('web', { replicas: dice.pick([1, 2, 5]) }),
      () => bed.changeNode('n1', { drain: dice.oneIn(2) }),
      async () => {
        await bed.watch(11);
        const settled = bed.live('web').filter(({ createdAt }) => createdAt < bed.now - 620_000);
        // A second crash of a slot within an hour is a lasting fault.
        const task = [...settled, ...bed.live('logs')].find(
          ({ slotKey }) => (crashedAt.get(slotKey) ?? 0) < bed.now - 3_660_000,
        );
        if (!task) return;
        crashedAt.set(task.slotKey, bed.now);
        bed.report(task, 'failed');
      },
      async (step) => {
        bed.define(`new${step}`, only(`m${step}`));
        await bed.watch(14);
        bed.register(`m${step}`);
      },
    ];
    for (let step = 2; step < 10; step++) {
      await dice.pick(steps)(step);
      await bed.watch(dice.pick([1, 6]));
    }
    await bed.watch(30);
    // Zero minutes give the whole history.
    expect(await bed.watch(0), `seed ${seed}`).not.toContain(true);
  }
});

it('the alarm costs at most 0.50 dollars a month, and its check reads nothing of healthy services', async () => {
  const others = Object.entries(functions.Resources).filter(([id]) => !/ServicesUnhealthy|ServiceCheck/.test(id));
  const without = costAtRest({ ...functions, Resources: Object.fromEntries(others) }, { clusters: 0, metrics: 0 });
  expect(together(costAtRest(functions, { clusters: 0, metrics: 1 })) - together(without)).toBeLessThan(0.5);
  const bed = await watched();
  const reads = Object.keys(bed.checked).map((name) => [name, vi.spyOn(bed.checked, name as 'send')] as const);
  await bed.watch(EVERY);
  expect(reads.flatMap(([name, spy]) => spy.mock.calls.map(() => name))).toEqual(['readTroubles', 'readUnheard']);
  expect(bed.troubles.size).toBe(0);
});

describe('the bus', () => {
  it.each([
    ['v2', 'pause', ['Rollout Finished']],
    ['bad', 'pause', ['Rollout Paused', 'Service Health Changed']],
    ['bad', 'rollback', ['Rollout Rolled Back']],
  ] as const)('hears of a rollout to %s with %s, even if it was down', async (image, failureAction, types) => {
    const bed = await watched({ update: { failureAction } });
    bed.isBusDown = true;
    bed.define('web', { image });
    await bed.watch(20);
    bed.isBusDown = false;
    await bed.watch(20);
    expect(bed.published.map(({ type }) => type)).toEqual(types);
    expect(Object.keys(bed.published[0]?.detail ?? {}).sort()).toEqual([
      'appliedAt',
      'pool',
      'sequence',
      'serviceId',
      'template',
    ]);
  });

  it('hears that a rollout has finished only when a task of it has run, and only once', async () => {
    const bed = await watched(only('n9'));
    const finished = () => bed.published.filter(({ type }) => type === 'Rollout Finished');
    bed.define('web', { image: 'v2' });
    await bed.watch(2);
    expect(finished()).toEqual([]);
    bed.register('n9');
    await bed.watch(2);
    bed.define('web', { replicas: 3 });
    await bed.watch(2);
    expect(finished()).toHaveLength(1);
  });

  it('hears nothing of a single restart', async () => {
    const bed = await watched();
    crash(bed);
    await bed.watch(20);
    expect(bed.published).toEqual([]);
  });
});
