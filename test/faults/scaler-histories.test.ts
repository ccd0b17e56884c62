import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type Invariant, ScalerLog } from '../../sim/invariants/node-scaler.ts';
import { CLUSTER, LeaseBed } from '../beds/scaler-lease.ts';
import { Functions, runHistory } from '../models/run-scaler-history.ts';
import { happen } from '../models/scaler-happenings.ts';
import {
  FAULTS,
  historyOf,
  type Run,
  type ScalerFault,
  type ScalerHistory,
  type ScalerStep,
  troubledHistoryOf,
  UNLEASED_FAULTS,
} from '../models/scaler-histories.ts';
import { afterQuietTicks } from '../models/scaler-quiet.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';
import { TICK_HISTORIES } from '../support/tries.ts';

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
  // A tick dies after it has recorded a termination, and somebody then fixes the group at its size.
  [
    {
      ...{ isLeased: false, kind: 'eks', nodes: 4, replicas: 0, min: 0, span: 0, limit: undefined, servers: [] },
      steps: [
        step(0, [due()]),
        step(2, [due({ kind: 'killed-after', call: 20 })]),
        { ...step(0, [due()]), events: [{ kind: 'limits', min: 3, span: 0 }] },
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

it.each([
  ['without a lease', historyOf(UNLEASED_FAULTS, false), KNOWN],
  ['with functions that start twice, pause, die and miss answers', historyOf(FAULTS), []],
  [
    'with holds, taints, announced ends, other pods and replacements',
    troubledHistoryOf([...UNLEASED_FAULTS, 'bind', 'operator']),
    [],
  ],
])(
  '%s every invariant holds, and an undisturbed pool reaches its target',
  UNHURRIED,
  async (_, histories, examples) => {
    const check = async (history: ScalerHistory): Promise<void> => {
      const { bed, violations } = await runHistory(history);
      expect(violations).toEqual([]);
      expect(await afterQuietTicks(bed)).toEqual([]);
    };
    await forHistories(histories, check, { numRuns: TICK_HISTORIES, examples });
  },
);

it.each([
  ['with', true],
  ['without', false],
])(
  '%s a lease exactly the missing machines are requested, however the scale-up requests fail',
  UNHURRIED,
  async (_, isLeased) => {
    // After each of these faults it is certain whether the order was placed.
    const kinds = [...(isLeased ? FAULTS : UNLEASED_FAULTS)].filter(
      (kind) => !['late', 'race', 'bind', 'operator'].includes(kind),
    );
    const fault = fc.record({ kind: fc.constantFrom(...kinds), call: fc.nat(14) });
    const run = fc.array(fault, { maxLength: 2 }).map((faults) => due(...faults));
    const step = fc.record({
      runs: fc.array(run, { minLength: 1, maxLength: 2 }),
      order: fc.array(fc.nat(1), { minLength: 1, maxLength: 8 }),
      wake: fc.boolean(),
      join: fc.boolean(),
      minutes: isLeased ? fc.constantFrom(1, 1, 2, 16) : fc.constant(1),
    });
    const growth = fc.record({
      kind: fc.constantFrom('eks', 'custom'),
      nodes: fc.nat(3),
      missing: fc.nat(6),
      steps: fc.array(step, { maxLength: 6 }),
    });
    await forHistories(
      growth,
      async ({ kind, nodes, missing, steps }) => {
        const bed = new LeaseBed(kind, nodes + missing, isLeased);
        for (let at = 0; at < nodes; at++) bed.addNode();
        const functions = new Functions(bed);
        for (const { join, minutes, ...one } of steps) {
          await functions.step(one);
          if (join) happen(bed, { kind: 'join' });
          bed.now = (bed.now + minutes * 60_000) as EpochMs;
        }
        await functions.wakeAll();
        if (isLeased) expect(bed.world.log.violations).toEqual([]);
        // Machines that a hook never delivered are ordered again after 15 minutes.
        const mayOrderAgain = kind === 'custom' && isLeased;
        if (!mayOrderAgain) expect(bed.world.log.increaseBy).toBeLessThanOrEqual(missing);
        expect(await afterQuietTicks(bed)).toEqual([]);
        expect(bed.world.log.increaseBy).toBeGreaterThanOrEqual(missing);
        if (kind === 'eks') expect(bed.world.log.increaseBy).toBe(missing);
      },
      { numRuns: Math.ceil(TICK_HISTORIES / 4) },
    );
  },
);

describe('a request that arrives after the lease of its sender has expired', () => {
  /**
   * Invariants that a late request may break. They depend on a second object or on another service, which the service
   * that receives the request does not check.
   */
  const NEEDS_LEASE: readonly Invariant[] = ['draining', 'games', 'target', 'lease'];

  it('breaks no invariant, apart from those that depend on the lease', UNHURRIED, async () => {
    await forHistories(
      historyOf([...FAULTS, 'in-flight', 'in-flight', 'in-flight']),
      async (one) => {
        const { bed, violations } = await runHistory(one, ...NEEDS_LEASE);
        expect(violations).toEqual([]);
        bed.world.log = new ScalerLog();
        expect(await afterQuietTicks(bed)).toEqual([]);
      },
      { numRuns: Math.ceil(TICK_HISTORIES / 4) },
    );
  });

  it('may delete a server on a node that another run has uncordoned, but never one with a session', async () => {
    const outcomes = [];
    for (const allocated of [false, true]) {
      const bed = new LeaseBed('eks', 0);
      bed.drain(bed.addNode());
      const server = bed.addServer('n1', 'Ready');
      const functions = new Functions(bed);
      const deletion = await callOf('deleteGameServer', bed);
      await functions.step({ runs: [due({ kind: 'in-flight', call: deletion })], order: [0], wake: false });
      bed.now = (bed.now + 2 * 60_000) as EpochMs;
      bed.replicas = 1;
      await functions.step({ runs: [due()], order: [0], wake: false });
      if (allocated) bed.changeServer(server, { state: 'Allocated' });
      await functions.wakeAll();
      const { uncordoned, gameServersDeleted, violations } = bed.world.log;
      outcomes.push({ uncordoned, gameServersDeleted, violations });
    }
    expect(outcomes).toEqual([
      {
        uncordoned: ['n1'],
        gameServersDeleted: ['g2'],
        violations: [expect.stringContaining('on node n1, which the scaler has not cordoned')],
      },
      { uncordoned: ['n1'], gameServersDeleted: [], violations: [] },
    ]);
  });
});

/** The index of the first call of `operation` in a tick over a pool like that of `bed`. */
async function callOf(operation: string, like: LeaseBed): Promise<number> {
  const bed = new LeaseBed(like.kind, like.replicas);
  bed.drain(bed.addNode());
  bed.addServer('n1', 'Ready');
  const asked: string[] = [];
  const soon = (bed.now + 1) as EpochMs;
  const tick = { cluster: CLUSTER, holder: 'f', scheduledAt: bed.now, until: soon, deadline: soon };
  await reconcileCluster(
    tick,
    bed.portsBy(async (call, act) => {
      asked.push(call.operation);
      return act();
    }),
  );
  return asked.indexOf(operation);
}
