import { expect, it } from 'vitest';
import { type GameHistory, gameHistory, playGameHistory } from '../models/scaler-game-histories.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';
import { HTTP_HISTORIES } from '../support/tries.ts';

async function keepsItsPromises(history: GameHistory): Promise<void> {
  expect(await playGameHistory(history)).toEqual([]);
}

it('no game ends or loses its add-ons to a drain, and every group reaches its target after the games', UNHURRIED, () =>
  forHistories(gameHistory, keepsItsPromises, { numRuns: 3 * HTTP_HISTORIES, endOnFailure: true }),
);

it('two node groups with games and add-ons both scale to zero after the last game ends', UNHURRIED, () => {
  const addOn = { replicas: 2, minAvailable: 1 } as const;
  return keepsItsPromises({
    ...{ seed: 0, failing: 0, nodes: 3, layout: 'add-ons apart', after: 'Ready' },
    ...{ dns: addOn, agones: addOn, app: { replicas: 0, priority: 0 } },
    steps: [{ a: 0, b: 0, filled: [0], gamesEnding: 0, minutes: 9 }],
  });
});
