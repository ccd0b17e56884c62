import fc from 'fast-check';
import { expect, it } from 'vitest';
import { playWorkloadHistory, workloadHistory } from '../models/scaler-workload-histories.ts';
import { HTTP_HISTORIES } from '../support/tries.ts';

const TIME = { timeout: 600_000 + HTTP_HISTORIES * 60_000 };

it('no game ends, waiting pods and a missed zero are reported, and steady demand changes nothing', TIME, async () => {
  await fc.assert(
    fc.asyncProperty(workloadHistory, async (history) => {
      expect(await playWorkloadHistory(history)).toEqual([]);
    }),
    { numRuns: HTTP_HISTORIES, endOnFailure: true },
  );
});
