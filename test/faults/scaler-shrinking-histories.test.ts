import { expect, it } from 'vitest';
import { playShrinkingHistory, shrinkingHistory } from '../models/scaler-shrinking-histories.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';

it('a group that follows its pods ends no game, Job or local volume, and comes to rest', UNHURRIED, async () => {
  await forHistories(
    shrinkingHistory,
    async (history) => {
      expect(await playShrinkingHistory(history)).toEqual([]);
    },
    { endOnFailure: true },
  );
});
