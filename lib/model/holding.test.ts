import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { steps } from '../../test/models/node-arbitraries.ts';
import { accountWith, placementOf } from '../../test/support/builders.ts';
import { withResourceChange } from './account.ts';
import { claimsOf } from './claims.ts';
import type { holdingOf } from './holding.ts';
import { differenceOf, keptDuringUpdate } from './holding.ts';
import type { Placement } from './placement.ts';

const spec = { cores: [0, 1, 2, 3, 4, 5], devices: ['d0', 'd1', 'd2', 'd3'].map((id) => ({ id })) };

/** Two placements of one task. */
const twice = steps(2).map((list) => {
  const [before = placementOf('t1'), after = placementOf('t1')] = list.flatMap(({ takes }) => takes);
  return [before, { ...after, taskId: before.taskId }] as const;
});

const plain = ({ resources, ...rest }: ReturnType<typeof holdingOf>) => ({
  ...rest,
  resources: Object.fromEntries(Object.entries(resources).filter(([, amount]) => amount > 0)),
});

describe('an update in place', () => {
  it('leaves the account as if the task had been placed like this', () => {
    fc.assert(
      fc.property(twice, ([before, after]) => {
        const { gives, takes } = differenceOf(before, after);
        const updated = withResourceChange(accountWith(spec, [before]), { gives: [gives], takes: [takes] });
        expect(updated).toEqual(accountWith(spec, [after]));
      }),
    );
  });

  it('has the same effect in two steps, first releasing and then taking', () => {
    fc.assert(
      fc.property(twice, ([before, after]) => {
        const left: Placement = { ...before, ...keptDuringUpdate(before, after) };
        const { gives, takes } = differenceOf(before, after);
        const given = withResourceChange(accountWith(spec, [before]), { gives: [gives], takes: [] });
        expect(given).toEqual(accountWith(spec, [left]));
        expect(differenceOf(left, after).gives).toEqual(expect.objectContaining({ resources: {}, claims: [] }));
        expect(plain(differenceOf(left, after).takes)).toEqual(plain(takes));
        expect(withResourceChange(given, { gives: [], takes: [differenceOf(left, after).takes] })).toEqual(
          accountWith(spec, [after]),
        );
      }),
    );
  });

  it('without a change releases nothing and takes nothing', () => {
    fc.assert(
      fc.property(twice, ([task]) => {
        const nothing = { taskId: task.taskId, resources: {}, claims: [] };
        expect(differenceOf(task, task)).toEqual({ gives: nothing, takes: nothing });
        expect(claimsOf({ ...task, ...keptDuringUpdate(task, task) })).toEqual(claimsOf(task));
      }),
    );
  });

  it('takes nothing for a second claim on a core that the task holds already', () => {
    const task = placementOf('t1', { cores: [0], devices: ['gpu'] });
    const { gives, takes } = differenceOf(task, { ...task, cores: [0, 0], devices: ['gpu', 'gpu'] });
    expect([gives.claims, takes.claims]).toEqual([[], []]);
  });
});
