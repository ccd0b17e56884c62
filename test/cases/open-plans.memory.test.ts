import { expect, it } from 'vitest';
import type { Way } from './outcome.ts';
import { PURE_WAY, runPlans } from './pure-way.ts';
import { casesOf, verdictOf } from './suite.ts';

const cases = casesOf('applier');

it.each([1, 5])(
  'every case ends the same in memory with open plans, in transactions of %i actions',
  async (allowance) => {
    const way: Way = { ...PURE_WAY, run: (planCase, now) => runPlans(planCase, now, allowance) };
    for (const one of cases.filter(({ kind }) => kind === 'plan'))
      expect.soft(await verdictOf(one, way), one.id).toEqual([]);
  },
);
