import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { accountOf } from '../../lib/model/account.ts';
import { applyPlans, resumePool } from '../../lib/plan-applier/apply-plans.ts';
import { readMessage } from '../../lib/plan-applier/plan-message.ts';
import { RACES } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import { fail, PoolInMemory, SIZES } from '../beds/pool-in-memory.ts';
import { node } from '../support/scenarios.ts';
import { sized } from '../support/tries.ts';

let count = 0;
const task = (nodeId: string, wants: object) => ({
  taskId: `t${++count}`,
  serviceId: 'web',
  slot: count,
  nodeId,
  ...wants,
});
const cpu = (amount: number) => ({ resources: { cpu: amount } });
const port = (number: number) => ({ ports: [{ ip: '10.0.0.1', value: number }] });
const stopOf = ({ taskId, serviceId, slot, nodeId }: ReturnType<typeof task>) => ({ taskId, serviceId, slot, nodeId });

/** Delivers one batch of plans that were sent at `sentAt`, and answers their statuses. */
async function send(pool: PoolInMemory, plans: object[], sentAt = pool.now) {
  const deliveries = plans.flatMap((plan) => {
    const body = JSON.stringify({ planId: `p${++count}`, pool: 'prod', ...plan });
    return readMessage({ body, group: 'prod', sentAt: sentAt as EpochMs }).deliveries;
  });
  pool.requests.length = 0;
  pool.commits.length = 0;
  const { decided } = await applyPlans(deliveries, pool.context());
  expect(decided).toHaveLength(plans.length);
  return decided.map(({ result }) => result.status);
}

const place = async (pool: PoolInMemory, wants: object, snapshotIndex = 0) =>
  (await send(pool, [{ snapshotIndex, placements: [task('n1', wants)] }]))[0];
const counted = (pool: PoolInMemory, node = 'n1') => pool.windows.get(node)?.times.length ?? 0;
const ineligible = (pool: PoolInMemory) =>
  [...pool.accounts.values()].filter(({ eligibility }) => eligibility === 'ineligible').map(({ nodeId }) => nodeId);

describe.each(SIZES)('a rejection, $size,', ({ allowance }) => {
  const newPool = () => new PoolInMemory({ allowance, nodes: { n1: { cores: [0], maxTasks: 3 } } });

  it.each([
    ['an amount', cpu(6)],
    ['a port', port(80)],
    ['a core', { cores: [0] }],
    ['a volume', { volumes: [{ source: 'data', mode: 'single-writer' }] }],
  ])(
    "does not count against the node if %s was taken after the worker's snapshot, but counts if before",
    async (_what, wants) => {
      const pool = newPool();
      const before = pool.item.index;
      await place(pool, wants);
      const after = pool.item.index;
      expect([await place(pool, wants, before), counted(pool)]).toEqual(['rejected', 0]);
      await place(pool, cpu(1));
      expect([await place(pool, wants, after), counted(pool)]).toEqual(['rejected', 1]);
    },
  );

  it('counts against the node if the plan has no snapshot index, or the pool sets countRaces', async () => {
    const pool = newPool();
    await place(pool, cpu(6));
    await place(pool, cpu(6), 0);
    expect(counted(pool)).toBe(1);
    pool.pool = { ...pool.item, countRaces: true, index: pool.item.index + 1 };
    await place(pool, cpu(6), 1);
    expect(counted(pool)).toBe(2);
  });

  it("counts if the worker's snapshot was stale for too long, but not if its plan only waited in the queue", async () => {
    const pool = newPool();
    await place(pool, cpu(6));
    const inTime = pool.now + RACES.excusedSeconds * 1000;
    pool.now += 50_000;
    await send(pool, [{ snapshotIndex: 1, placements: [task('n1', cpu(6))] }], inTime);
    expect(counted(pool)).toBe(0);
    await send(pool, [{ snapshotIndex: 1, placements: [task('n1', cpu(6))] }], inTime + 1);
    expect(counted(pool)).toBe(1);
  });

  it.each([
    ['an amount', cpu(10)],
    ['a port', port(80)],
  ])(
    'does not count if another worker got %s by stopping the same task, unless the snapshot showed that',
    async (_what, wants) => {
      const pool = newPool();
      const victim = task('n1', wants);
      await send(pool, [{ placements: [victim] }]);
      const replace = async (snapshotIndex: number) => {
        pool.now += 100;
        const [status] = await send(pool, [
          { snapshotIndex, stops: [stopOf(victim)], placements: [task('n1', wants)] },
        ]);
        return [status, counted(pool)];
      };
      const before = pool.item.index;
      expect(await replace(before)).toEqual(['applied', 0]);
      expect(await replace(before)).toEqual(['rejected', 0]);
      const after = pool.item.index;
      pool.now += 100;
      await place(pool, cpu(0));
      expect(await replace(after)).toEqual(['rejected', 1]);
    },
  );

  it('counts if the node is too small, although tasks have come and gone since the snapshot', async () => {
    const pool = newPool();
    const { index } = pool.item;
    const passing = task('n1', cpu(6));
    await send(pool, [{ placements: [passing] }]);
    await send(pool, [{ stops: [stopOf(passing)] }]);
    expect([await place(pool, cpu(11), index), counted(pool)]).toEqual(['rejected', 1]);
  });

  it('counts against the node if a competing plan explains only part of the shortage', async () => {
    const pool = newPool();
    await place(pool, { ...cpu(5), ...port(80) });
    const { index } = pool.item;
    await place(pool, cpu(2));
    await place(pool, cpu(6), index);
    await place(pool, { ...cpu(4), ...port(80) }, index);
    expect(counted(pool)).toBe(2);
  });
});

describe('the rejections of workers that lose a race', () => {
  const numbers = (length: number) => Array.from({ length }, (_, at) => at);
  const KINDS = {
    ports: (at: number) => port(7000 + at),
    cores: (at: number) => ({ cores: [at] }),
    devices: (at: number) => ({ devices: [`d${at}`] }),
    resources: (at: number) => ({ resources: { [`r${at % 20}`]: 1 } }),
  };
  const newPool = (tasks: number) => {
    const capacity = Object.fromEntries(numbers(20).map((at) => [`r${at}`, tasks / 20]));
    const devices = numbers(tasks).map((at) => ({ id: `d${at}` }));
    return new PoolInMemory({ nodes: { n1: { capacity, cores: numbers(tasks), devices, reservedPorts: '80' } } });
  };

  describe.each(Object.entries(KINDS))('for %s', (_kind, wants) => {
    it.each([
      [40, 40],
      [120, 120],
      [40, 8],
      [40, 1],
    ])('do not count against the node if the winner has placed %i tasks, %i in each commit', async (tasks, each) => {
      for (const crowdedUntil of [0, 1_000]) {
        const pool = newPool(tasks);
        pool.pool = { ...pool.item, crowdedUntil };
        const winners = numbers(tasks).map((at) => task('n1', wants(at)));
        while (winners.length > 0) await send(pool, [{ placements: winners.splice(0, each) }]);
        const losers = numbers(tasks).map((at) => ({ snapshotIndex: 1, placements: [task('n1', wants(at))] }));
        expect([new Set(await send(pool, losers)), counted(pool)]).toEqual([new Set(['rejected']), 0]);
        // No race explains a reserved port, or a mistake on a current snapshot.
        await place(pool, port(80), 1);
        await place(pool, wants(0), pool.item.index);
        expect(counted(pool)).toBe(2);
      }
    });
  });

  it('do not count against the node if the port has passed to a third task, and the node has registered again', async () => {
    const pool = new PoolInMemory();
    pool.pool = { ...pool.item, crowdedUntil: 1_000 };
    const winner = task('n1', port(80));
    await send(pool, [{ placements: [winner] }]);
    await send(pool, [{ stops: [stopOf(winner)], placements: [task('n1', port(80))] }]);
    pool.accounts.set('n1', accountOf(node('n1'), pool.accounts.get('n1')));
    expect([await place(pool, port(80), 1), counted(pool)]).toEqual(['rejected', 0]);
    expect([await place(pool, port(80), 2), counted(pool)]).toEqual(['rejected', 1]);
  });

  it.each([1, 2])('do not count against the node if %i slow open plans kept their snapshots stale', async (plans) => {
    const pool = new PoolInMemory({ allowance: 1 });
    for (const name of ['n1', 'n2'].slice(0, plans)) {
      pool.beforeNext('end', () => fail());
      await pool.deliver({ placements: [task(name, cpu(1))] });
      pool.now += 180_000;
      await resumePool(pool.item.pool, pool.context());
    }
    const rivals = [1, 2].map(() => ({ snapshotIndex: 1, placements: [task('n1', cpu(6))] }));
    expect([await send(pool, rivals, pool.now - 180_000 * plans + 60_000), counted(pool)]).toEqual([
      ['applied', 'rejected'],
      0,
    ]);
  });
});

describe('the rejection tracker', () => {
  it('makes a node ineligible if a worker never refreshes its snapshot, even while other tasks come and go', async () => {
    const pool = new PoolInMemory();
    for (let round = 0; round < 150 && ineligible(pool).length === 0; round++) {
      const winner = task('n1', cpu(10));
      await send(pool, [{ placements: [winner] }]);
      await place(pool, cpu(10), 1);
      await send(pool, [{ stops: [stopOf(winner)] }]);
      pool.now += 400;
    }
    expect(ineligible(pool)).toEqual(['n1']);
    expect(pool.accounts.get('n1')?.taken?.length).toBeLessThanOrEqual(RACES.commits);
  });

  it('makes three bad nodes and no healthy one ineligible while 16 workers race for hundreds of rounds', async () => {
    const rounds = sized(300, 1_000);
    const random = fc.sample(fc.nat(), 4_001);
    let drawn = 0;
    const next = (below: number) => ((random[drawn++ % random.length] ?? 0) >> 3) % below;
    const nodes = {
      ...Object.fromEntries(['h0', 'h1'].map((name) => [name, {}])),
      // Each keeps taking other tasks. The workers know nothing of what is wrong with it.
      port: { reservedPorts: '80', capacity: { cpu: 100 } },
      held: { capacity: { cpu: 100 } },
      small: { capacity: { cpu: 5 } },
    };
    const pool = new PoolInMemory({ nodes });
    await send(pool, [{ placements: [task('held', port(80))] }]);
    const lost: string[] = [];
    for (let round = 0; round < rounds; round++) {
      const snapshotIndex = pool.item.index;
      const bad = ['port', 'held', 'small'][round % 3] as string;
      const placed = [task(bad, cpu(1)), task(bad, bad === 'small' ? cpu(8) : port(80))];
      while (placed.length < 16) placed.push(task(`h${next(2)}`, next(3) === 0 ? port(80) : cpu(1 + next(10))));
      const statuses: string[] = [];
      while (statuses.length < placed.length) {
        const batch = placed.slice(statuses.length, statuses.length + 1 + next(10));
        statuses.push(
          ...(await send(
            pool,
            batch.map((one) => ({ snapshotIndex, placements: [one] })),
          )),
        );
      }
      for (const [at, { nodeId }] of placed.entries()) if (statuses[at] === 'rejected') lost.push(nodeId);
      await send(pool, [{ stops: placed.filter((_one, at) => statuses[at] === 'applied').map(stopOf) }]);
      pool.tasks.clear();
      pool.now += 100;
    }
    expect(ineligible(pool)).toEqual(['port', 'held', 'small']);
    expect(lost.filter((node) => /^h\d/.test(node)).length).toBeGreaterThan(5 * rounds);
  }, 120_000);
});
