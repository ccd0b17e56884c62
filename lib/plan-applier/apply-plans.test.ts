import { describe, expect, it } from 'vitest';
import { itemBytes } from '../../sim/dynamodb/item-size.ts';
import { fail, PoolInMemory, placement, placing, taskRef } from '../../test/beds/pool-in-memory.ts';
import { accountWith, NOW, taskOf } from '../../test/support/builders.ts';
import { deliveryOf } from '../../test/support/plans.ts';
import { BugError, ConflictError, PermanentError, RetryError } from '../errors.ts';
import type { PoolName } from '../ids.ts';
import { APPLIER } from '../settings/settings.ts';
import { marshall } from '../store/dynamo.ts';
import { type ApplyResult, applyPlans } from './apply-plans.ts';

const names = (count: number) => Array.from({ length: count }, (_, at) => `n${at}`);
const nodesOf = (count: number) => Object.fromEntries(names(count).map((name) => [name, {}]));
const three = [placing('a'), placing('b', 1, { nodeId: 'n2' }), placing('c')];
const fatesOf = ({ decided, parked, left }: ApplyResult) => ({
  decided: decided.map(({ delivery }) => delivery.planId),
  parked: parked.map(({ delivery, reason }) => `${delivery.planId}: ${reason}`),
  left: left.map(({ planId }) => planId),
});

describe('a batch of plans', () => {
  it('sends no request without plans', async () => {
    const pool = new PoolInMemory();
    await pool.deliver();
    expect(pool.requests).toEqual([]);
  });

  it("places tasks without reading nodes or tasks, and writes each node's account once", async () => {
    const pool = new PoolInMemory();
    await pool.results(...three, { ...placing('d'), allAtOnce: true });
    expect(pool.requests).toEqual(['pool', 'commit']);
    expect(pool.commits[0]?.writes.filter(({ kind }) => kind === 'account')).toHaveLength(2);
    expect(pool.freeCpu()).toBe(7);
  });

  it('reads the tasks that it stops in one request, and increments their versions once', async () => {
    const pool = new PoolInMemory({ tasks: [taskOf('a'), taskOf('b')] });
    await pool.results(
      { stops: [taskRef('a')] },
      { stops: [taskRef('b'), { ...taskRef('a'), desiredState: 'remove' }] },
    );
    expect(pool.requests).toEqual(['pool', 'read task', 'commit']);
    expect(pool.task('a')?.version).toBe(4);
  });

  it('puts nine plans of five placements on five nodes into one transaction', async () => {
    const pool = new PoolInMemory({ nodes: nodesOf(50) });
    const all = names(50).map((nodeId) => placement(nodeId, 1, { nodeId }));
    const results = await pool.results(...names(10).map((_, at) => ({ placements: all.slice(5 * at, 5 * at + 5) })));
    expect(results.map(({ index }) => index)).toEqual([...Array(9).fill(2), 3]);
  });

  it.each([
    [97, false],
    [98, true],
  ])('with %i placements on one node needs several transactions: %s', async (count, isOpened) => {
    const pool = new PoolInMemory();
    await pool.results({ placements: names(count).map((id) => placement(id, 0)) });
    expect(pool.requests.includes('open')).toBe(isOpened);
  });

  it.each([4, 6, 100])(
    'evaluates each plan after the effects of the earlier ones, with %i actions per transaction',
    async (allowance) => {
      const pool = new PoolInMemory({ allowance });
      const plans = [placing('a', 6), placing('b', 6), { stops: [taskRef('a')] }, placing('c', 10), placing('d')];
      expect(await pool.verdicts(...plans)).toEqual(['applied', 'rejected cpu', 'applied', 'applied', 'rejected cpu']);
      expect(Math.max(...pool.commits.map(({ writes }) => writes.length))).toBeLessThan(allowance);
    },
  );

  it('reads node accounts before writing, for some commits after a node was full', async () => {
    const pool = new PoolInMemory();
    await pool.results(placing('a', 11));
    pool.requests.length = 0;
    for (const id of names(APPLIER.crowdedCommits + 2)) await pool.results(placing(id, 0));
    expect(pool.requests.filter((request) => request === 'read account')).toHaveLength(APPLIER.crowdedCommits);
  });

  it('only reads the result of a plan that is delivered again', async () => {
    const pool = new PoolInMemory();
    await pool.results(placing('a'));
    await applyPlans(
      [{ ...deliveryOf({ planId: 'p1', pool: 'prod', ...placing('a') }), redelivered: true }],
      pool.context(),
    );
    expect(pool.requests).toEqual(['pool', 'commit', 'read result']);
  });
});

describe("the pool's item", () => {
  it('is read again once its cached copy has expired', async () => {
    const pool = new PoolInMemory();
    for (const ms of [0, APPLIER.poolCurrentMs, APPLIER.poolCurrentMs + 1]) {
      pool.now += ms;
      await pool.results({});
    }
    expect(pool.requests).toEqual(['pool', 'commit', 'commit', 'pool', 'commit']);
  });

  it('invalidates the cached accounts and tasks when another writer changes its index', async () => {
    const pool = new PoolInMemory({ nodes: { n1: { capacity: {} } } });
    await pool.results(placing('a'));
    pool.beforeNext('commit', () => {
      pool.pool = { ...pool.item, index: 9 };
      pool.tasks.set('web#1 late', taskOf('late'));
      pool.accounts.set('n1', accountWith({ capacity: { cpu: 1 } }, [taskOf('late')]));
    });
    expect(await pool.results(placing('a'), { stops: [taskRef('late')] })).toMatchObject([
      { status: 'applied', index: 10 },
      { committed: { stops: 1 } },
    ]);
  });

  it.each([
    [1, 20],
    [5, 8],
    [45, 1],
  ])(
    'stays within one write unit when each commit changes %i nodes, and the change log stays complete',
    async (count, atLeast) => {
      const pool = new PoolInMemory({ nodes: nodesOf(count) });
      const nodes = names(count).sort();
      for (const taskId of names(60)) {
        await pool.results({ placements: nodes.map((nodeId) => ({ taskId, serviceId: 'logs', nodeId })) });
        expect(itemBytes(marshall(pool.item))).toBeLessThanOrEqual(1024);
      }
      const { recent = [], log } = pool.item;
      const writes = pool.commits.flatMap((commit) => commit.writes).filter((write) => write.kind === 'result');
      const pages = writes.flatMap(({ value }) => ('result' in value && value.changes) || []);
      const uncopied = recent.filter(({ index }) => index > (log?.page?.index ?? 0));
      expect([...pages.flatMap(({ commits }) => commits), ...uncopied]).toEqual(
        names(60).map((_, at) => ({ index: at + 2, nodes })),
      );
      expect(recent.length).toBeGreaterThanOrEqual(atLeast);
      expect(log).toMatchObject({ commits: 60, reads: 60 * count + pages.length });
      expect(pool.commits.filter(({ record }) => record)).toEqual([]);
    },
  );
});

describe('a database that is busy', () => {
  it('is retried with exponential back-off until the deadline, and never after it', async () => {
    const pool = new PoolInMemory();
    const cause = new ConflictError('busy');
    pool.before = () => fail(pool.now < NOW + 25_000 ? cause : new Error('too late'));
    const { error, left } = await pool.deliver(...three);
    expect(pool.pauses.slice(0, 14)).toEqual([10, 10, 10, 10, 10, 10, 20, 40, 80, 160, 320, 640, 1000, 1000]);
    expect(error).toMatchObject({ name: 'OutOfTimeError', progressed: false, cause });
    expect([left.length, pool.now]).toEqual([3, NOW + 25_000]);
  });

  it('is retried after the delay that it asks for, and a commit resets the back-off', async () => {
    const pool = new PoolInMemory({ allowance: 4 });
    const errors = [
      undefined,
      new RetryError('busy'),
      new RetryError('wait', { afterMs: 5000 }),
      undefined,
      new RetryError('busy'),
    ];
    pool.before = () => {
      const error = errors.shift();
      if (error) throw error;
    };
    await pool.results(...three);
    expect(pool.pauses).toEqual([10, 5000, 10]);
  });

  it.each([4, 100])(
    'may lose the response to every commit of %i actions, and an ineligible node is still reported once',
    async (allowance) => {
      const pool = new PoolInMemory({ allowance, settings: { tracker: { threshold: 1 } } });
      let seen = 0;
      pool.after = (request) => {
        // A try can be written twice, so it is repeated until it is answered.
        const isLost = pool.commits.length > seen && request !== 'try';
        seen = pool.commits.length;
        if (isLost) throw new RetryError('the answer is lost');
      };
      const { decided, resumed } = await pool.deliver(placing('a', 11));
      expect(decided).toMatchObject([{ stored: false, marked: [{ nodeId: 'n1' }] }]);
      expect([resumed, pool.item.marks?.left]).toEqual([[], 9]);
    },
  );
});

describe('when applying fails,', () => {
  it('a timeout leaves the remaining plans for redelivery, and reports that there was progress', async () => {
    const pool = new PoolInMemory({ allowance: 4 });
    pool.beforeNext('commit', () => (pool.now += 25_000));
    const applied = await pool.deliver(...three);
    expect(fatesOf(applied)).toEqual({ decided: ['p1'], parked: [], left: ['p2', 'p3'] });
    expect(applied.error).toMatchObject({ progressed: true });
  });

  it.each([new BugError('denied'), new TypeError('a bug')])(
    'an error such as %s is not retried, and no plan is quarantined',
    async (error) => {
      const pool = new PoolInMemory({ allowance: 4 });
      pool.before = () => pool.commits.length > 0 && fail(error);
      const applied = await pool.deliver(...three);
      expect(fatesOf(applied)).toEqual({ decided: ['p1'], parked: [], left: ['p2', 'p3'] });
      expect([applied.error, pool.pauses, pool.cache.size]).toEqual([error, [], 0]);
    },
  );

  it.each(['account n2', 'task web#1 b', 'result p2'])(
    'the damaged item %s quarantines only the plan that needs it',
    async (item) => {
      for (const allowance of [1, 100]) {
        const pool = new PoolInMemory({ allowance });
        pool.damaged.add(item);
        expect(fatesOf(await pool.deliver(...three))).toEqual({
          decided: ['p1', 'p3'],
          parked: [`p2: ${item} is damaged`],
          left: [],
        });
        expect([pool.freeCpu('n2'), pool.item.open]).toEqual([10, undefined]);
      }
    },
  );

  it('a damaged account does not quarantine a plan whose stop on that node changes nothing', async () => {
    const pool = new PoolInMemory();
    const stops = [taskRef('a')];
    await pool.deliver(placing('a', 1), { stops });
    pool.damaged.add('account n1');
    const applied = await pool.deliver(placing('b', 1), { stops, placements: [placement('c', 1, { nodeId: 'n2' })] });
    expect(fatesOf(applied)).toEqual({ decided: ['p4'], parked: ['p3: account n1 is damaged'], left: [] });
  });

  it('a permanent error quarantines only the plan that causes it', async () => {
    const pool = new PoolInMemory();
    pool.before = (_, commit) => commit?.writes.some(({ key }) => key === 'n2') && fail(new PermanentError('never'));
    expect(fatesOf(await pool.deliver(...three))).toEqual({ decided: ['p1', 'p3'], parked: ['p2: never'], left: [] });
  });

  it('an oversized transaction is retried as smaller ones', async () => {
    const devices = names(256).map((id) => ({ id: id.padEnd(128, 'x') }));
    const pool = new PoolInMemory({ nodes: Object.fromEntries(names(40).map((name) => [name, { devices }])) });
    pool.before = (_, commit) => (commit?.writes.length ?? 0) > 70 && fail(new PermanentError('more than 4 MB'));
    expect(await pool.verdicts({ placements: names(40).map((nodeId) => taskRef(nodeId, nodeId)) })).toEqual([
      'applied',
    ]);
  });

  it('a plan is quarantined if an open plan of another pool has its id', async () => {
    const pool = new PoolInMemory();
    pool.plans.set('p2', { openIn: 'other' as PoolName });
    expect(fatesOf(await pool.deliver(...three))).toEqual({
      decided: ['p1', 'p3'],
      parked: [expect.stringContaining('is open in pool other')],
      left: [],
    });
  });
});
