import { describe, expect, it } from 'vitest';
import type { PlanInput } from '../../lib/model/plan.ts';
import { resultIn } from '../beds/judged-pool.ts';
import {
  abandoning,
  deadLettered,
  discarding,
  finished,
  killed,
  momentsOf,
  redriven,
  type Scenario,
  settled,
  started,
  type World,
  worldOf,
  written,
} from '../beds/stepped-appliers.ts';
import type { OtherWrite } from '../models/pool-model.ts';
import { CLAIMS, node, place, plan, task } from '../support/scenarios.ts';

// The bed checks every property after each write. These tests add what they expect besides.

/** T uses all of n1. A transaction holds the pool's item and four others. */
function poolWith(plans: readonly PlanInput[], more: Partial<Scenario> = {}): World {
  const given = [plan('given', [place('T', 'n1', 10, CLAIMS)])];
  return worldOf({ nodes: [node('n1'), node('n2'), node('n3')], allowance: 5, given, plans, ...more });
}

/** The worlds in which the applier of the first message is killed before one of its requests, and that is a dead letter. */
function leftAtEachRequest(world: World): World[] {
  const moments = momentsOf(started(world, 1));
  // After its last request the applier may still die before the message is deleted.
  return moments.map((moment) => deadLettered({ ...killed(moment), queue: world.queue }));
}

const isOpen = ({ pool }: World) => pool.state.pool.open !== undefined;
const statusOf = ({ pool }: World, planId: string) => resultIn(pool, planId)?.status;

function holdersOf({ pool }: World, nodeId: string): string[] {
  return [...pool.state.tasks.values()]
    .filter((one) => one.nodeId === nodeId && !one.released)
    .map(({ taskId }) => taskId);
}

const STOP_T = { stops: [task('T', 'n1')] };
const A = plan('A', [place('U', 'n1', 10, CLAIMS), place('A1', 'n2', 3), place('A2', 'n2', 3)], {
  ...STOP_T,
  allAtOnce: true,
});
const ON_N3 = ['B1', 'B2', 'B3'].map((id) => place(id, 'n3', 1));

describe('a large plan that stops task T and places task U, and is interrupted half way,', () => {
  it('overcommits nothing if a second plan stops T too, and its other node goes down', () => {
    const left = leftAtEachRequest(poolWith([A, plan('B', ON_N3, { ...STOP_T, allAtOnce: true })])).filter(isOpen);
    const ends = left
      .flatMap((world) => momentsOf(started(world)))
      .map((world) => settled(redriven(written(world, { do: 'down', node: 'n3' }))));
    for (const end of ends) {
      expect(resultIn(end.pool, 'A')).toMatchObject({ status: 'applied', committed: { stops: 1 } });
      expect([holdersOf(end, 'n1'), end.pool.state.accounts.get('n1')?.free.cpu]).toEqual([['U'], 0]);
    }
    expect(new Set(ends.map((end) => statusOf(end, 'B')))).toEqual(new Set(['rejected', 'applied']));
  });

  it.each(['plan', 'terminal'] as const)(
    'leaves U assigned if a plan that stops U is also interrupted, and then abandoned (stopRelease: %s)',
    (stopRelease) => {
      const plans = [A, plan('B', ON_N3, { stops: [task('U', 'n1')], allAtOnce: true })];
      const ends = leftAtEachRequest(poolWith(plans, { stopRelease, given: [] }))
        .filter(isOpen)
        .flatMap(leftAtEachRequest)
        .filter(({ pool }) => pool.state.pool.open?.planId === 'B')
        .map((world) => settled(redriven(abandoning(world))));
      const outcomes = ends.map((end) => {
        const { state, desiredState } = end.pool.state.tasks.get('U#1 U') ?? {};
        return `${statusOf(end, 'B')}: ${state}, ${desiredState}`;
      });
      expect(new Set(outcomes)).toEqual(new Set(['rejected: assigned, running', 'applied: assigned, shutdown']));
    },
  );

  it('gives the cpu and the port of T to another plan only once the stop is committed', () => {
    const plans = [plan('A', ON_N3, { ...STOP_T, allAtOnce: true }), plan('B', [place('V', 'n1', 10, CLAIMS)])];
    const outcomes = leftAtEachRequest(poolWith(plans)).map((world) => {
      const end = settled(abandoning(world));
      return `${statusOf(end, 'B')}: ${holdersOf(end, 'n1')}, T ${end.pool.state.tasks.get('T#1 T')?.desiredState}`;
    });
    expect(new Set(outcomes)).toEqual(new Set(['rejected: T, T running', 'applied: V, T shutdown']));
  });
});

const FIRST = {
  'an all-at-once plan': A,
  'a plan that goes node by node': { ...A, allAtOnce: false },
  'a plan of one transaction': plan('A', [place('U', 'n1', 10, CLAIMS)], STOP_T),
};

const AFTERWARDS = {
  redriven,
  abandoned: (world: World) => finished(discarding(finished(abandoning(world)))),
  'left alone': (world: World) => world,
};

/** Plans on the same tasks or nodes, with the status that each has if nothing happens in between. */
const SECOND = [
  ['applied', plan('B', ON_N3, { stops: [task('T', 'n1'), task('U', 'n1')] })],
  ['rejected', plan('B', [...ON_N3, place('V', 'n1', 11)], { ...STOP_T, allAtOnce: true })],
  ['applied', plan('B', [place('V', 'n2', 4)])],
  ['rejected', plan('B', [place('V', 'n1', 1, CLAIMS)])],
] as const;

const BETWEEN: readonly (readonly OtherWrite[])[] = [
  [],
  [{ do: 'end', task: 'T#1 T' }],
  [{ do: 'drain', node: 'n1' }],
  [{ do: 'remove', node: 'n1' }],
  [
    { do: 'remove', node: 'n2' },
    { do: 'register', spec: node('n2') },
  ],
  [{ do: 'register', spec: node('n1') }],
  [{ do: 'register', spec: node('n1', 5) }],
];

describe.each(Object.entries(FIRST))('%s that is interrupted after any request', (_kind, first) => {
  it.each(Object.entries(AFTERWARDS))(
    'and then %s keeps all invariants beside other plans and writers',
    (name, afterwards) => {
      for (const [status, second] of SECOND) {
        for (const left of leftAtEachRequest(poolWith([first, second]))) {
          for (const writes of BETWEEN) {
            const end = settled(afterwards(writes.reduce(written, left)));
            expect(statusOf(end, 'B')).toEqual(writes.length === 0 ? status : expect.any(String));
            // Only a dead letter that was never begun waits for an operator.
            const waits = name === 'left alone' && !isOpen(left) && !statusOf(left, 'A');
            expect(statusOf(end, 'A') === undefined).toBe(waits);
          }
        }
      }
    },
  );
});
