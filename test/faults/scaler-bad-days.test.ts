import { expect, it, onTestFinished, vi } from 'vitest';
import { withReplacementLimit } from '../../lib/node-scaler/plan/broken-nodes.ts';
import { offTarget } from '../../lib/node-scaler/report/off-target.ts';
import { PROVIDERS } from '../beds/scaler-bad-days.ts';
import { type BadDay, badDay, playBadDay } from '../models/scaler-bad-days.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';

vi.mock('../../lib/node-scaler/report/off-target.ts', { spy: true });
vi.mock('../../lib/node-scaler/plan/broken-nodes.ts', { spy: true });

/** One failure that lasts, while a group of three machines is to get this size. */
const lasting = (failure: string, target: number, minutes: 70 | 25 = 70): BadDay => ({
  machines: 3,
  steps: [{ target, failure, recovers: false, games: 1, gamesEnd: false, minutes }],
});

it.each(PROVIDERS)(
  'on %s no game session ends, no cancelled upgrade restarts, launches are bounded, and a missed target has an alarm',
  UNHURRIED,
  async (provider) => {
    const examples: [BadDay][] = [[lasting('longUpgrade', 0)], [lasting('cancelledUpgrade', 5, 25)]];
    await forHistories(
      badDay,
      async (day) => {
        expect(await playBadDay(provider, day)).toEqual([]);
      },
      { examples, unbiased: true, endOnFailure: true },
    );
  },
);

it('machines that arrive after the target has fallen to 0 are removed', async () => {
  const steps = [...lasting('noCapacity', 4, 25).steps, ...lasting('none', 0, 25).steps];
  const day = { machines: 0, steps: steps.map((step) => ({ ...step, recovers: true })) };
  expect(await playBadDay('eks', day)).toEqual([]);
});

it('a new surplus machine that appears just as the previous one is removed is not reported as a problem yet', async () => {
  const steps = [
    ...lasting('foreignCordon', 2).steps,
    ...lasting('none', 3).steps,
    { target: 3, failure: 'failingOperations', recovers: true, games: 0, gamesEnd: true, minutes: 70 },
    { target: 3, failure: 'foreignCordon', recovers: true, games: 0, gamesEnd: false, minutes: 10 },
  ] as const;
  expect(await playBadDay('gke', { machines: 3, steps: [...steps] })).toEqual([]);
});

it('a machine whose game has just ended is not reported as a problem once an older surplus has gone', async () => {
  const steps = [
    { target: 1, failure: 'failingOperations', recovers: false, games: 1, gamesEnd: false, minutes: 10 },
    { target: 0, failure: 'longUpgrade', recovers: true, games: 1, gamesEnd: false, minutes: 70 },
  ] as const;
  expect(await playBadDay('gke', { machines: 4, steps: [...steps] })).toEqual([]);
});

it('a node that somebody cordons just as an older surplus goes is not reported as a problem yet', async () => {
  const steps = [
    ...lasting('refusesToTerminate', 3).steps,
    { target: 3, failure: 'foreignCordon', recovers: true, games: 1, gamesEnd: false, minutes: 10 },
  ] as const;
  expect(await playBadDay('eks', { machines: 5, steps: [...steps] })).toEqual([]);
});

it('with the off-target check disabled, a group that is stuck in an upgrade stays too large without an alarm', async () => {
  const rule = vi.mocked(offTarget).mockReturnValue({ findings: [], memory: undefined });
  onTestFinished(() => void rule.mockReset());
  expect((await playBadDay('gke', lasting('longUpgrade', 0))).join()).toContain('no problem after');
});

it('with the limit on launch rounds disabled, machines with a broken image are launched again and again', async () => {
  const memory = { otherwise: undefined, afterOrder: undefined };
  const bound = vi.mocked(withReplacementLimit).mockImplementation((plan) => ({ plan, memory }));
  onTestFinished(() => void bound.mockReset());
  const day = { ...lasting('brokenImage', 5), machines: 0 };
  expect((await playBadDay('aks', day)).join()).toContain('machines were launched');
});
