import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { LeaseBed } from '../beds/scaler-lease.ts';
import { Functions, runHistory } from '../models/run-scaler-history.ts';
import { happen } from '../models/scaler-happenings.ts';
import {
  historyOf,
  type Run,
  type ScalerFault,
  type ScalerHistory,
  type ScalerStep,
  troubledHistoryOf,
  UNLEASED_FAULTS,
} from '../models/scaler-histories.ts';
import { afterQuietTicks } from '../models/scaler-quiet.ts';
import { TICK_HISTORIES } from '../support/tries.ts';

const TIME = { timeout: 600_000 + TICK_HISTORIES * 60 };

const due = (...faults: ScalerFault[]): Run => ({ tick: 'due', faults });

const step = (minutes: number, runs: readonly Run[], order = [0]): ScalerStep => {
  return { events: [], minutes, runs, order, wake: false };
};

/** Histories that once broke an invariant. */
const KNOWN: [ScalerHistory][] = [
  // The answer to the write of an intent is lost, and two runs find the intent. Both make twelve calls in turns. Then one has
  // annotated the node. The other failed to, and deleted the intent of both.
  [
    {
      ...{ isLeased: false, kind: 'eks', nodes: 1, replicas: 0, min: 0, span: 0, limit: undefined, servers: [] },
      steps: [
        step(0, [due()]),
        step(2, [due({ kind: 'lost', call: 11 })]),
        step(0, [due(), due()], [...Array(12).fill([0, 1]).flat(), 1, 1, 1]),
      ],
    },
  ],
  // A tick ends both machines of a full group. Only the repeated tick has room to order two.
  [
    {
      ...{ isLeased: false, kind: 'eks', nodes: 2, replicas: 0, min: 0, span: 0, limit: undefined, servers: [] },
      steps: [
        step(0, [due()]),
        {
          ...step(1, [due({ kind: 'rejected', call: 0 })]),
          events: [
            { kind: 'toggle-ready', at: 0 },
            { kind: 'toggle-ready', at: 1 },
            { kind: 'retarget', replicas: 2 },
          ],
        },
      ],
    },
  ],
];

describe('over random histories without a lease', () => {
  it('every invariant holds, and the pool reaches its target once nothing disturbs it', TIME, async () => {
    await fc.assert(
      fc.asyncProperty(historyOf(UNLEASED_FAULTS, false), async (one) => {
        const { bed, violations } = await runHistory(one);
        expect(violations).toEqual([]);
        expect(await afterQuietTicks(bed)).toEqual([]);
      }),
      { numRuns: TICK_HISTORIES, examples: KNOWN },
    );
  });

  it('exactly the missing machines are ordered, whatever happens to the orders', TIME, async () => {
    // After each of these faults it is certain whether the order was placed.
    const kinds = UNLEASED_FAULTS.filter((kind) => !['late', 'race'].includes(kind));
    const fault = fc.record({ kind: fc.constantFrom(...kinds), call: fc.nat(14) });
    const run = fc.array(fault, { maxLength: 2 }).map((faults) => due(...faults));
    const step = fc.record({
      runs: fc.array(run, { minLength: 1, maxLength: 2 }),
      order: fc.array(fc.nat(1), { minLength: 1, maxLength: 8 }),
      wake: fc.constant(false),
      join: fc.boolean(),
    });
    const kind = fc.constantFrom<'eks' | 'custom'>('eks', 'custom');
    const steps = fc.array(step, { maxLength: 6 });
    await fc.assert(
      fc.asyncProperty(kind, fc.nat(3), fc.nat(6), steps, async (of, nodes, missing, all) => {
        const bed = new LeaseBed(of, nodes + missing, false);
        for (let at = 0; at < nodes; at++) bed.addNode();
        const functions = new Functions(bed);
        for (const { join, ...one } of all) {
          await functions.step(one);
          if (join) happen(bed, { kind: 'join' });
          bed.now = (bed.now + 60_000) as EpochMs;
        }
        expect(bed.world.log.increaseBy).toBeLessThanOrEqual(missing);
        expect(await afterQuietTicks(bed)).toEqual([]);
        expect(bed.world.log.increaseBy).toBeGreaterThanOrEqual(missing);
      }),
      { numRuns: Math.ceil(TICK_HISTORIES / 5) },
    );
  });
});

it('every invariant holds with holds, taints, announced ends, other pods and replacements', TIME, async () => {
  await fc.assert(
    fc.asyncProperty(troubledHistoryOf([...UNLEASED_FAULTS, 'bind', 'operator']), async (one) => {
      const { bed, violations } = await runHistory(one);
      expect(violations).toEqual([]);
      expect(await afterQuietTicks(bed)).toEqual([]);
    }),
    { numRuns: TICK_HISTORIES },
  );
});
