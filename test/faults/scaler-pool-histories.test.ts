import { expect, it } from 'vitest';
import { playPoolHistory, poolHistory } from '../models/scaler-pool-histories.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';

it(
  'no game ends, and a NodePool may launch nodes by day but not at night, even if ticks crash',
  UNHURRIED,
  async () => {
    await forHistories(
      poolHistory,
      async (history) => {
        expect(await playPoolHistory(history)).toEqual([]);
      },
      { endOnFailure: true },
    );
  },
);
