import { expect, it } from 'vitest';
import { type JoinStep, joinHistory, playJoins } from '../models/scaler-join-histories.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';
import { TICK_HISTORIES } from '../support/tries.ts';

it(
  'machines that never join are replaced, but none that works, and none takes players while it ends',
  UNHURRIED,
  async () => {
    const wait: JoinStep = { happens: 'nothing', minutes: 20, call: 0 };
    const joinsInHook: JoinStep = { ...wait, happens: 'a terminated machine joins' };
    const examples = (['a machine joins', 'a machine takes over a Node', 'a crash'] as const).flatMap((happens) =>
      [...Array(9).keys()].map((call): [JoinStep[]] => [
        [wait, wait, wait, wait, { ...wait, happens, call }, joinsInHook],
      ]),
    );
    await forHistories(
      joinHistory,
      async (steps) => {
        expect(await playJoins(steps)).toEqual([]);
      },
      { examples, numRuns: examples.length + TICK_HISTORIES },
    );
  },
);
