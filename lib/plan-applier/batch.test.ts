import { describe, expect, it } from 'vitest';
import { fail, PoolInMemory, placement, taskRef } from '../../test/beds/pool-in-memory.ts';
import { deliveryOf } from '../../test/support/plans.ts';
import { ConflictError, RetryError } from '../errors.ts';
import type { ServiceId } from '../ids.ts';
import type { PlanInput } from '../model/plan.ts';
import { APPLIER } from '../settings/settings.ts';
import { applyPlans, resumePool } from './apply-plans.ts';

const ALLOWANCE = 10;
const NODES = Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`n${at}`, {}]));
const newPool = () => new PoolInMemory({ nodes: NODES, allowance: ALLOWANCE });

/** Plans of two placements, each on nodes of its own. Eight of them are a backlog. */
function plansOf(count: number, more: (at: number) => Partial<PlanInput> = () => ({})): Partial<PlanInput>[] {
  return Array.from({ length: count }, (_, at) => ({
    planId: `p${at}`,
    placements: [2 * at, 2 * at + 1].map((slot) => placement(`t${slot}`, 6, { slot, nodeId: `n${slot}` })),
    ...more(at),
  }));
}

const indexesOf = async (pool: PoolInMemory, plans: readonly Partial<PlanInput>[]) =>
  (await pool.results(...plans)).map(({ index }) => index);

describe('a backlog of small plans', () => {
  it('is evaluated once, committed by one write, and written by parallel transactions that share no item', async () => {
    const pool = newPool();
    expect(await indexesOf(pool, plansOf(8))).toEqual(Array(8).fill(2));
    expect(pool.requests).toEqual([
      ...['pool', 'put plan', 'open', 'read account result', 'read task', 'put decision', 'decide'],
      ...Array(8).fill('part'),
      'end',
    ]);
    const parts = pool.commits.slice(2, -1);
    expect(parts.map((part) => part.pool)).toEqual(Array(8).fill(undefined));
    const keys = parts.flatMap(({ writes }) => writes.map(({ kind, key }) => `${kind} ${key}`));
    expect(new Set(keys).size).toBe(keys.length);
    expect(pool.commits.at(-1)?.record?.nodes).toHaveLength(16);
    expect(pool.tasks.get('web#15 t15')).toMatchObject({ planId: 'p7', nodeId: 'n15' });
  });

  it('is written in ordinary transactions if it is short', async () => {
    const pool = newPool();
    await pool.results(...plansOf(7));
    expect(new Set(pool.requests)).toEqual(new Set(['pool', 'commit']));
  });

  it('gives contested capacity to the earlier plan', async () => {
    const plans = [...plansOf(8), { placements: [placement('late', 6, { slot: 99, nodeId: 'n3' })] }];
    const results = await newPool().results(...plans);
    expect(results.at(-1)).toMatchObject({ index: 2, status: 'rejected', rejectedNodes: [{ code: 'cpu' }] });
  });

  it('is split where its results or fencing tokens would exceed one transaction', async () => {
    expect(await indexesOf(newPool(), plansOf(10))).toEqual([...Array(9).fill(2), 3]);
    const pool = newPool();
    const large = { placements: Array.from({ length: 10 }, (_, at) => placement(`l${at}`, 0, { slot: 50 + at })) };
    const fenced = plansOf(5, (at) => ({ evalId: `e${at}`, fence: 1 }));
    expect(await indexesOf(pool, [{ planId: 'large', ...large }, ...fenced])).toEqual([2, 2, 2, 2, 2, 3]);
    expect(pool.fences.size).toBe(5);
  });

  it('is split before a plan that names the same task as an earlier one', async () => {
    const stop = { stops: [{ ...taskRef('t0', 'n0'), slot: 0 }] };
    expect(await indexesOf(newPool(), [...plansOf(8), stop])).toEqual([...Array(8).fill(2), 3]);
  });

  it('is split before a plan that preempts a task of an earlier one', async () => {
    const preemptions = [{ ...taskRef('t0', 'n0'), slot: 0, preemptedBy: 'urgent' }];
    const plan = { placements: [placement('urgent', 6, { slot: 99, nodeId: 'n0' })], preemptions };
    const results = await newPool().results(...plansOf(8), plan);
    expect(results.at(-1)).toMatchObject({ index: 3, status: 'applied' });
  });

  it('stops the holder of a single-writer volume before it places the next one, even if the stop is throttled', async () => {
    const volumes = [{ source: 'v', mode: 'single-writer', scope: 'pool' } as const];
    const pool = newPool();
    await pool.results({ planId: 'first', placements: [placement('old', 1, { nodeId: 'n20', volumes })] });
    const holders: number[] = [];
    pool.after = () =>
      holders.push([...pool.tasks.values()].filter((task) => task.volumes.length > 0 && !task.released).length);
    pool.beforeNext('part', () => fail(new RetryError('slow down', { throttled: true })));
    const stop = { planId: 'stop', stops: [taskRef('old', 'n20')] };
    const next = { planId: 'next', placements: [placement('new', 1, { slot: 99, nodeId: 'n21', volumes })] };
    expect(await pool.verdicts(stop, ...plansOf(7), next)).toEqual(Array(9).fill('applied'));
    expect(Math.max(...holders)).toBe(1);
  });

  it('skips a plan that already has a result', async () => {
    const pool = newPool();
    const plans = plansOf(9);
    await pool.results(...plans.slice(4, 5));
    expect(await indexesOf(pool, plans)).toEqual([3, 3, 3, 3, 2, 3, 3, 3, 3]);
  });

  it.each(['account n9', 'task web#9 t9'])(
    'is applied except for the plan that needs the damaged item %s, which is quarantined',
    async (item) => {
      const pool = newPool();
      pool.damaged.add(item);
      const { decided, parked } = await pool.deliver(...plansOf(9));
      expect(parked.map(({ delivery }) => delivery.planId)).toEqual(['p4']);
      expect(decided.map(({ result }) => result.status)).toEqual(Array(8).fill('applied'));
    },
  );

  it('is applied except for a plan whose id another pool takes before the commit point', async () => {
    const pool = newPool();
    pool.beforeNext('decide', () => pool.plans.set('p4', { openIn: 'other' as typeof pool.item.pool }));
    const { decided, parked } = await pool.deliver(...plansOf(8));
    expect(parked).toMatchObject([{ reason: expect.stringContaining('p4 is open in pool other') }]);
    expect([decided.length, pool.tasks.has('web#8 t8')]).toEqual([7, false]);
  });

  it('has its first plan evaluated alone after several failed attempts', async () => {
    const pool = newPool();
    pool.before = (request) => request === 'decide' && fail();
    for (let tries = 0; tries < APPLIER.batchTries; tries++) await pool.deliver(...plansOf(8));
    pool.before = () => undefined;
    const [first, second] = await indexesOf(pool, plansOf(8));
    expect([first, second]).toEqual([2, 3]);
  });

  it('is finished by a resume message, which reports every plan', async () => {
    const pool = newPool();
    let parts = 0;
    pool.before = (request) => request === 'part' && ++parts > 3 && fail();
    const deliveries = plansOf(8).map((plan) => deliveryOf({ planId: '', pool: 'prod', ...plan }));
    expect((await applyPlans(deliveries, pool.context())).left).toHaveLength(8);
    expect(pool.tasks.size).toBe(6);
    pool.before = () => undefined;
    const { resumed } = await resumePool(pool.item.pool, pool.context());
    expect([resumed.length, pool.tasks.size, pool.item.open]).toEqual([8, 16, undefined]);
  });

  it('marks new tasks for removal if their service is removed while another applier writes them', async () => {
    const pool = newPool();
    const long = { placements: Array.from({ length: 20 }, (_, slot) => placement(`l${slot}`, 0, { slot: 50 + slot })) };
    pool.beforeNext('part', async () => {
      pool.before = (request) => request === 'end' && fail();
      await resumePool(pool.item.pool, pool.context());
      pool.before = () => undefined;
      pool.pool = { ...pool.item, index: pool.item.index + 1, removedServices: ['web' as ServiceId] };
    });
    await pool.results(long, ...plansOf(1));
    expect([...pool.tasks.values()].map(({ desiredState }) => desiredState)).toEqual(Array(22).fill('remove'));
  });

  it.each([
    ['an amount', {}],
    ['a port', { ports: [{ ip: '10.0.0.1', value: 80 }] }],
  ])(
    'retries no transaction that takes %s merely because a task has ended since the node was read',
    async (_what, wants) => {
      const pool = newPool();
      pool.beforeNext('part', () => {
        for (const [node, account] of pool.accounts) {
          pool.accounts.set(node, { ...account, free: { ...account.free, cpu: 11 }, version: account.version + 1 });
        }
      });
      await pool.results(
        ...plansOf(8).map(({ placements = [] }) => ({ placements: placements.map((one) => ({ ...one, ...wants })) })),
      );
      expect([pool.requests.filter((request) => request === 'part').length, pool.freeCpu()]).toEqual([8, 5]);
    },
  );

  it('retries a conflicting transaction without a pause', async () => {
    const pool = newPool();
    pool.beforeNext('part', () => fail(new ConflictError('busy')));
    await pool.results(...plansOf(8));
    expect([pool.pauses, pool.tasks.size]).toEqual([[], 16]);
  });

  it('backs off after a throttled transaction, retries only that one, and stores its progress', async () => {
    const pool = newPool();
    pool.beforeNext('part', () => fail(new RetryError('slow down', { throttled: true })));
    await pool.results(...plansOf(8));
    expect([pool.pauses.length, pool.requests.filter((request) => request === 'part').length]).toEqual([1, 9]);
    expect(pool.commits.at(-2)?.pool?.after.open).toMatchObject({ done: 14, total: 16 });
  });
});
