import { describe, expect, it } from 'vitest';
import { PoolInMemory, placement, placing, SIZES } from '../beds/pool-in-memory.ts';
import { taskOf } from '../support/builders.ts';

const once = { ifNew: true } as const;
const settings = { tracker: { threshold: 1 } };

describe.each(SIZES)('a placement with ifNew, $size,', ({ allowance }) => {
  it.each([
    ['runs', { state: 'running' }],
    ['has ended', { state: 'complete', released: true }],
    ['is marked for deletion', { state: 'complete', desiredState: 'remove', released: true }],
  ] as const)(
    'is rejected if its task %s, and does not count against the node even if it is too large',
    async (_what, fields) => {
      const task = taskOf('job', {}, fields);
      const pool = new PoolInMemory({ allowance, settings, tasks: [task] });
      for (const plan of [
        placing('job', 1, once),
        placing('job', 99, once),
        placing('job', 1, { ...once, nodeId: 'n2' }),
      ]) {
        expect(await pool.verdicts(plan)).toEqual(['rejected task-conflict']);
      }
      expect(pool.task('job')).toEqual(task);
      expect(await pool.verdicts(placing('next', 1, once))).toEqual(['applied']);
    },
  );

  it('is committed once if several plans of a batch have it, and keeps its device', async () => {
    const devices = [{ id: 'gpu/0' }, { id: 'gpu/1' }];
    const pool = new PoolInMemory({ allowance, settings, nodes: { n1: { devices } } });
    const on = (id: string, gpu: number) => placing(id, 1, { ...once, replaces: null, devices: [`gpu/${gpu}`] });
    expect(await pool.verdicts(on('job', 0), on('job', 1), placing('other', 1, { devices: ['gpu/0'] }))).toEqual([
      'applied',
      'rejected task-conflict',
      'rejected device-oversubscribed',
    ]);
  });

  it("does not block its plan's other nodes when it is rejected", async () => {
    const pool = new PoolInMemory({ allowance, tasks: [taskOf('a')] });
    const placements = [placement('a', 1, once), placement('b', 1, { ...once, nodeId: 'n2' })];
    expect(await pool.verdicts({ placements })).toEqual(['partial task-conflict']);
  });

  it('keeps its result if its plan is delivered again', async () => {
    const pool = new PoolInMemory({ allowance });
    const plan = { ...placing('job', 1, once), planId: 'same' };
    expect([...(await pool.verdicts(plan)), ...(await pool.verdicts(plan))]).toEqual(['applied', 'applied']);
  });

  it('is not stored on the task, and updates in place if it is false', async () => {
    const pool = new PoolInMemory({ allowance });
    for (const [cpu, ifNew] of [
      [1, true],
      [2, false],
    ] as const) {
      await pool.results(placing('job', cpu, { ifNew }));
      expect(pool.task('job')).toMatchObject({ resources: { cpu } });
      expect(pool.task('job')).not.toHaveProperty('ifNew');
    }
  });
});

it('a new task with ifNew costs the same requests and writes as one without', async () => {
  const costOf = async (more: object) => {
    const pool = new PoolInMemory();
    await pool.results(placing('a', 1, more), placing('b', 1, more));
    return { requests: pool.requests, writes: pool.commits.flatMap(({ writes }) => writes.map(({ key }) => key)) };
  };
  const cost = await costOf(once);
  expect(cost).toEqual(await costOf({}));
  expect(cost.requests).toEqual(['pool', 'commit']);
});
