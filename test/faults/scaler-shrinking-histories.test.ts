import { expect, it } from 'vitest';
import { playShrinkingHistory, shrinkingHistory } from '../models/scaler-shrinking-histories.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';

it(
  'a group that scales on pod demand loses no game, Job or local volume, and settles at a stable size',
  UNHURRIED,
  async () => {
    await forHistories(
      shrinkingHistory,
      async (history) => {
        expect(await playShrinkingHistory(history)).toEqual([]);
      },
      { endOnFailure: true },
    );
  },
);
