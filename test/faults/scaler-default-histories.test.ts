import fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { protectBeforeTermination } from '../../lib/node-scaler/act/protection.ts';
import { planProtection } from '../../lib/node-scaler/plan/protection.ts';
import { EMPTY_PLAN } from '../../lib/node-scaler/state/actions.ts';
import { firingAlarms } from '../beds/scaler-alarms.ts';
import {
  type DefaultHistory,
  defaultHistory,
  type Played,
  playDefaultHistory,
} from '../models/scaler-default-histories.ts';
import { FIXED_SEED } from '../support/fixed-seed.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';

vi.mock('../../lib/node-scaler/act/protection.ts', { spy: true });
vi.mock('../../lib/node-scaler/plan/protection.ts', { spy: true });

/** Four nodes shrink to two while all games are in one zone. Both tests begin with it, which spares a long search. */
const LOPSIDED: DefaultHistory = {
  seed: 0,
  zones: 2,
  nodes: 4,
  min: 0,
  failing: 0,
  isShort: false,
  deployment: { name: 'web', replicas: 4, minAvailable: 0, graceSeconds: 30 },
  steps: [{ target: 2, zone: 0, begins: [], ends: 0, seconds: [0, 59, 0, 0, 0, 0] }],
};

/** An evicted pod's replacement is scheduled just before its new node is cordoned. */
const SHRINKS_TWICE: DefaultHistory = {
  ...LOPSIDED,
  nodes: 6,
  min: 2,
  steps: [
    { target: 4, zone: 0, begins: [], ends: 1, seconds: [30, 0] },
    { target: 3, zone: 0, begins: [], ends: 0, seconds: [30, 0, 0, 0] },
  ],
};

const ringing = ({ outcomes }: Played) => firingAlarms(outcomes).at(-1) ?? [];

it(
  'with a default spec no game session ends, no grace period is cut short, and a long-missed target has an alarm',
  UNHURRIED,
  async () => {
    await forHistories(
      defaultHistory,
      async (history) => {
        const played = await playDefaultHistory(history);
        expect(played.harm).toEqual([]);
        if (!played.missesTarget) return;
        expect(ringing(played)).not.toEqual([]);
        expect(ringing(played).join()).not.toContain('Unobserved');
      },
      { examples: [[LOPSIDED], [SHRINKS_TWICE]], endOnFailure: true },
    );
  },
);

it('without scale-in protection, the same random scenarios lose a game session to AZRebalance', UNHURRIED, async () => {
  const stubs = [
    vi.mocked(protectBeforeTermination).mockResolvedValue(true),
    vi.mocked(planProtection).mockReturnValue(EMPTY_PLAN),
  ];
  onTestFinished(() => {
    for (const stub of stubs) stub.mockReset();
  });
  const { failed } = await fc.check(
    fc.asyncProperty(defaultHistory, async (history) => {
      const { harm } = await playDefaultHistory(history, 0);
      return !harm.some((one) => /was lost: .* by AZRebalance/.test(one));
    }),
    { numRuns: 40, examples: [[LOPSIDED]], seed: FIXED_SEED, endOnFailure: true },
  );
  expect(failed).toBe(true);
});
