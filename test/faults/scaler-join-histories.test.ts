import { expect, it } from 'vitest';
import { type JoinStep, joinHistory, playJoins } from '../models/scaler-join-histories.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';
import { TICK_HISTORIES } from '../support/tries.ts';

it('machines that never join are replaced, but none that has had a Node or has just joined', UNHURRIED, async () => {
  const wait: JoinStep = { happens: 'nothing', minutes: 20, call: 0 };
  const examples = (['a machine joins', 'a crash'] as const).flatMap((happens) =>
    [...Array(9).keys()].map((call): [JoinStep[]] => [[wait, wait, wait, wait, { ...wait, happens, call }]]),
  );
  await forHistories(
    joinHistory,
    async (steps) => {
      expect(await playJoins(steps)).toEqual([]);
    },
    { examples, numRuns: examples.length + TICK_HISTORIES },
  );
});
