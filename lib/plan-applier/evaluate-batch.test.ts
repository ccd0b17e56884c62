import { describe, expect, it } from 'vitest';
import { PoolInMemory, placement, placing, SIZES, taskRef } from '../../test/beds/pool-in-memory.ts';
import { taskOf } from '../../test/support/builders.ts';
import type { PlanInput } from '../model/plan.ts';

const old = taskOf('old', { resources: { cpu: 1 } });
const STOP = { stops: [taskRef('old')] };
const replacing = (replaces: string | null, taskId: string, nodeId = 'n1') => ({
  ...taskRef(taskId, nodeId),
  replaces,
});
const planOf = (...placements: NonNullable<PlanInput['placements']>) => ({ placements });

describe.each(SIZES)('a batch, $size,', ({ allowance }) => {
  it.each<[string, string, Partial<PlanInput>[]]>([
    ['an earlier plan has emptied', 'applied', [STOP, planOf(replacing(null, 'a'))]],
    ['an earlier plan has filled', 'rejected slot-taken', [STOP, placing('a'), planOf(replacing(null, 'b'))]],
    ['is beside a filled one', 'applied', [STOP, placing('a', 1, { slot: 2 }), planOf(replacing(null, 'b'))]],
    ['holds the updated task', 'applied', [planOf(replacing(null, 'old'))]],
    ['holds a task that is not stopped', 'rejected slot-taken', [planOf(replacing('old', 'a'))]],
    ['holds another task', 'rejected slot-taken', [{ ...STOP, ...planOf(replacing('other', 'a')) }]],
    ['two nodes ask for', 'partial slot-taken', [STOP, planOf(replacing(null, 'a'), replacing(null, 'b', 'n2'))]],
    ['one node asks for twice', 'rejected slot-taken', [STOP, planOf(replacing(null, 'a'), replacing(null, 'b'))]],
    [
      'its plan fills without a condition',
      'partial slot-taken',
      [STOP, planOf(replacing(null, 'a'), taskRef('b', 'n2'))],
    ],
  ])('checks `replaces` on a slot that %s, with the result "%s"', async (_how, verdict, plans) => {
    const pool = new PoolInMemory({ allowance, tasks: [old] });
    expect((await pool.verdicts(...plans)).at(-1)).toBe(verdict);
  });

  it('rejects a plan only if its fencing token is lower than an earlier one', async () => {
    const plans = [2, 2, 3, 2, undefined].map((fence, at) => ({ ...placing(`t${at}`), evalId: 'e', fence }));
    expect((await new PoolInMemory({ allowance }).verdicts(...plans)).join()).toBe(
      'applied,applied,applied,rejected stale-evaluation,applied',
    );
  });

  it.each([
    ['rejected node-down', { status: 'down' }, [placement('old', 0)]],
    ['rejected node-ineligible', { eligibility: 'ineligible' }, [placement('old', 2), placement('new')]],
  ] as const)(
    'gives an in-place update the result "%s" if the node changes just before the commit',
    async (verdict, change, placements) => {
      const pool = new PoolInMemory({ allowance, tasks: [old] });
      const account = pool.accounts.get('n1');
      // The first commit finds out that the task exists, and the second one carries the update.
      let commits = 0;
      pool.before = (request) => {
        if (account && (request === 'open' || (request === 'commit' && ++commits === 2))) {
          pool.accounts.set('n1', { ...account, ...change, version: 9 });
        }
      };
      expect(await pool.verdicts(planOf(...placements))).toEqual([verdict]);
    },
  );

  it.each<[string, Partial<PlanInput>]>([
    ['fence', { fence: 1 }],
    ['placements[0].serviceId', planOf({ ...taskRef('a'), serviceId: '' })],
    ['preemptions[0].nodeId', { preemptions: [taskRef('old', 'n2')] }],
    ['preemptions[0].preemptedBy', { ...placing('a'), preemptions: [{ ...taskRef('old'), preemptedBy: 'a' }] }],
  ])('goes on after a plan that is invalid at %s', async (path, plan) => {
    const pool = new PoolInMemory({ allowance, tasks: [old], settings: { stopRelease: 'terminal' } });
    expect(await pool.results(plan, placing('b'))).toMatchObject([
      { status: 'invalid', problems: [{ path }], committed: { placements: 0 }, ineligibleNodes: [], alreadyGone: [] },
      { status: 'applied' },
    ]);
  });
});
