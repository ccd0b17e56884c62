import fc from 'fast-check';
import { expect, it } from 'vitest';
import { AUTOSCALER, startSharedGroup, web } from '../beds/scaler-shared.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';

const WRITES = [
  'DeleteTags',
  'CreateOrUpdateTags',
  'SetDesiredCapacity',
  'TerminateInstanceInAutoScalingGroup',
  'patch nodes',
  'create pods/eviction',
  'delete nodes',
];
const FAILURES = [
  { kind: 'reject', code: 'InternalError', status: 500 },
  { kind: 'cut', effect: true },
] as const;

const step = fc.record({
  /** Undefined deletes the object. */
  floor: fc.constantFrom(0, 0, 1, 3, 6, undefined),
  pods: fc.nat(5),
  /** The tick dies just before or just after such a write, or the `nth` request of any kind. The ledger is written in between. */
  death: fc.oneof(
    fc.record({ operation: fc.constantFrom(...WRITES), after: fc.boolean() }),
    fc.record({ nth: fc.integer({ min: 1, max: 40 }), after: fc.boolean() }),
  ),
  minutes: fc.constantFrom(1, 2, 4, 12),
});
const history = fc.record({
  seed: fc.nat(1_000),
  failing: fc.constantFrom(0, 0.04),
  steps: fc.array(step, { minLength: 1, maxLength: 5 }),
});

it(
  'no machine is terminated undrained, and Cluster Autoscaler may grow a shared group only by day, even if ticks crash',
  UNHURRIED,
  async () => {
    await forHistories(
      history,
      async ({ seed, failing, steps }) => {
        // A critical pod runs until the applications have left, so the autoscaler sees them wait.
        const shared = await startSharedGroup([{ ...AUTOSCALER, priority: 2_000_000_000 }]);
        const { bed, eks, cluster, autoscaler, share, state, undrained } = shared;
        try {
          for (const [at, { floor, pods, death, minutes }] of steps.entries()) {
            if (floor !== undefined) share(floor);
            else if (cluster.store.get('gameservernodes', 'a')) cluster.content.remove('gameservernodes', 'a');
            bed.workloads.apply(web(pods));
            const { after, ...rule } = death;
            eks.faults.add({ ...rule, fault: { kind: 'meanwhile', after, act: () => bed.killTick() } });
            eks.faults.addRandom({ seed: seed + at, share: failing, faults: FAILURES });
            await bed.run(minutes);
            eks.faults.clear();
          }
          await bed.run(6);
          expect(state().isOpen).toBe(steps.at(-1)?.floor !== 0);
          share(0);
          await bed.run(2);
          const { launches } = autoscaler;
          await bed.run(14);
          expect([state(), autoscaler.launches]).toEqual([{ size: 0, isOpen: false, pins: 0 }, launches]);
          share(2);
          await bed.run(12);
          expect(state()).toMatchObject({ isOpen: true, pins: 2 });
          expect([bed.unscheduled(), undrained(), bed.harm()]).toEqual([[], [], []]);
        } finally {
          await bed.world.close();
        }
      },
      { endOnFailure: true },
    );
  },
);
