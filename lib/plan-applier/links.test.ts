import { describe, expect, it } from 'vitest';
import { PoolInMemory, placement, SIZES, taskRef } from '../../test/beds/pool-in-memory.ts';
import { checkPlan } from './check-plan.ts';

describe.each(SIZES)('a stop with replacedBy, $size,', ({ allowance }) => {
  it('is dropped if its replacement is rejected, while the rest of the plan is applied', async () => {
    const pool = new PoolInMemory({ nodes: { n1: {}, n2: {}, n3: {} }, allowance });
    await pool.results({ placements: [placement('old1'), placement('old2', 1, { slot: 2 })] });
    const placements = [
      placement('new1', 11, { nodeId: 'n2', replaces: 'old1' }),
      placement('new2', 1, { nodeId: 'n3', slot: 2, replaces: 'old2' }),
    ];
    const stops = [
      { ...taskRef('old1'), replacedBy: 'new1' },
      { ...taskRef('old2'), slot: 2, replacedBy: 'new2' },
    ];
    expect(await pool.results({ placements, stops })).toMatchObject([
      { status: 'partial', rejectedNodes: [{ nodeId: 'n2' }], committed: { placements: 1, stops: 1 } },
    ]);
    expect([...pool.tasks.values()].map(({ taskId, desiredState }) => `${taskId} ${desiredState}`).sort()).toEqual([
      'new2 running',
      'old1 running',
      'old2 shutdown',
    ]);
    expect(pool.freeCpu()).toBe(9);
  });
});

it('refuses a replacedBy that names no placement of the plan', () => {
  expect(checkPlan({ planId: 'p', pool: 'prod', stops: [{ ...taskRef('old'), replacedBy: 'new' }] })).toEqual({
    problems: [
      {
        path: 'stops[0].replacedBy',
        message: 'the plan has no placements of task new: name exactly one, or omit replacedBy',
      },
    ],
  });
});
