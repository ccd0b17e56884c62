import { CLAIMS, node, POOL_VOLUME, place, plan, task } from '../support/scenarios.ts';
import type { Search } from './interleavings.ts';

/** A search at its small size, and the changes that make its large sizes. */
export interface SizedSearch extends Search {
  readonly about: string;
  /** Statuses of the plans, with which some histories must end. They show that the search reaches what it is about. */
  readonly ends: readonly string[];
  readonly large: readonly Partial<Search>[];
}

/** T fills n1. A transaction holds the pool's item and four others. */
const FULL = { nodes: [node('n1'), node('n2')], allowance: 5, given: [plan('given', [place('T', 'n1', 10, CLAIMS)])] };
const STOP_T = { stops: [task('T', 'n1')] };
const END_T = { do: 'end', task: 'T#1 T' } as const;
const DRAIN = { do: 'drain', node: 'n2' } as const;

const A = plan('A', [place('U', 'n1', 10, CLAIMS), place('V', 'n2', 5)], { ...STOP_T, allAtOnce: true });
const B = plan('B', [place('W', 'n1', 10), place('X', 'n2', 5), place('Y', 'n2', 0)], {
  stops: [task('T', 'n1'), task('U', 'n1')],
});
const C = plan('C', [place('Z', 'n1', 10, CLAIMS)], STOP_T);

/** Two plans that name no common task, so that they are decided together. The second replaces T on another node. */
const WIDE = plan('A', [place('U', 'n1', 1), place('V', 'n2', 1), place('S', 'n3', 1)]);
const BATCH = {
  nodes: [node('n1'), node('n2'), node('n3')],
  allowance: 5,
  given: [plan('given', [place('T', 'n1', 1)])],
  plans: [WIDE, plan('B', [place('W', 'n3', 1, { serviceId: 'T', replaces: 'T' })], STOP_T)],
};

const TWO = { rivals: 1, crashes: 1, lostAnswers: 1, tornReads: 1 };
/** For lanes beside other writers, where both together have more states than fit into Node's heap. */
const RIVAL_OR_FAULTS = [{ budget: { rivals: 1 } }, { budget: { ...TWO, rivals: 0 } }];

export const SEARCHES = {
  rivals: {
    about: 'two large plans and an ordinary one on the same tasks, with two appliers',
    ...FULL,
    plans: [A, B, C],
    ends: ['applied applied rejected'],
    budget: { rivals: 1, crashes: 1, lostAnswers: 1 },
    large: [{ writes: [END_T, DRAIN] }],
  },
  operator: {
    about: 'three plans with an agent, and an operator who drains and abandons',
    ...FULL,
    plans: [A, B, C],
    writes: [END_T, DRAIN],
    ends: ['applied partial rejected', 'rejected applied rejected'],
    budget: { crashes: 1, lostAnswers: 1, abandons: 1 },
    large: [{ budget: { crashes: 2, lostAnswers: 2, tornReads: 2, abandons: 1 } }],
  },
  abandons: {
    about: 'a large plan and an ordinary one with two appliers, an agent, and an operator who abandons',
    ...FULL,
    plans: [A, C],
    writes: [END_T],
    ends: ['applied rejected', 'rejected applied'],
    budget: { rivals: 1, abandons: 1 },
    large: [{ budget: { ...TWO, abandons: 1 } }],
  },
  deadLetters: {
    about: 'three plans with dead letters, which are redriven or discarded',
    ...FULL,
    plans: [A, B, C],
    ends: ['applied applied rejected', 'rejected applied rejected'],
    budget: { crashes: 1, deadLetters: 1, abandons: 1 },
    large: [{ writes: [END_T], budget: { crashes: 1, lostAnswers: 1, deadLetters: 2, abandons: 1 } }],
  },
  three: {
    about: 'three appliers',
    ...FULL,
    plans: [A, C],
    ends: ['applied rejected'],
    budget: { rivals: 2 },
    large: [{ budget: { rivals: 2, crashes: 1, lostAnswers: 1 } }],
  },
  largeNode: {
    about: 'a node that takes several transactions, where updates in place hand over a port, a core and a device',
    ...FULL,
    allowance: 4,
    given: [plan('given', [place('T', 'n1', 6, CLAIMS), place('U', 'n1', 2), place('S', 'n1', 2)])],
    plans: [
      plan('A', [place('U', 'n1', 5, CLAIMS), place('V', 'n1', 3), place('W', 'n1', 1), place('T', 'n1', 1)], {
        stops: [task('S', 'n1')],
      }),
    ],
    writes: [
      END_T,
      { do: 'start', task: 'U#1 U' },
      { do: 'register', spec: { ...node('n1', 8), cores: [], devices: [] } },
    ],
    ends: ['applied', 'rejected'],
    budget: { crashes: 1, tornReads: 1 },
    large: [{ budget: TWO }],
  },
  tooMuch: {
    about: 'a plan that would fit only if the room of a task that ends counted twice',
    ...FULL,
    given: [plan('given', [place('T', 'n1', 5), place('S', 'n1', 5)])],
    plans: [plan('A', [place('U', 'n1', 15), place('V', 'n2', 5)], { stops: [task('T', 'n1'), task('S', 'n1')] })],
    writes: [END_T, { do: 'end', task: 'S#1 S' }],
    ends: ['partial'],
    budget: { tornReads: 2 },
    large: [{ budget: { ...TWO, tornReads: 2 } }],
  },
  crowded: {
    about: 'a batch in a crowded pool that hands on the room and the volume of a task, which ends and is reaped',
    ...FULL,
    allowance: 100,
    given: [plan('given', [place('T', 'n1', 10, POOL_VOLUME)]), plan('crowding', [place('S', 'n1', 1)])],
    plans: [plan('A', [], STOP_T), plan('B', [place('U', 'n1', 10), place('V', 'n2', 1, POOL_VOLUME)])],
    writes: [END_T, { do: 'reap', task: 'T#1 T' }],
    ends: ['applied applied'],
    budget: { lostAnswers: 1, tornReads: 2 },
    large: [{ budget: { ...TWO, tornReads: 2, deadLetters: 1 } }],
  },
  marks: {
    about: 'two nodes that reach the threshold with one mark left, and an operator who sets the eligibility',
    ...FULL,
    allowance: 4,
    threshold: 1,
    // Both name V, so the second is decided after the first has ended.
    plans: [plan('A', [place('U', 'n1', 1), place('V', 'n2', 11)]), plan('B', [place('V', 'n2', 11)])],
    writes: [
      { do: 'ineligible', node: 'n1' },
      { do: 'eligible', node: 'n1' },
    ],
    ends: ['rejected rejected'],
    budget: { crashes: 1, lostAnswers: 1 },
    large: [{ budget: TWO }],
  },
  slots: {
    about: 'two plans that replace one task, the first on another node',
    ...FULL,
    allowance: 4,
    given: [plan('given', [place('T', 'n2', 1)])],
    plans: [
      plan('A', [place('U', 'n1', 1, { serviceId: 'T', replaces: 'T' })], {
        preemptions: [{ ...task('T', 'n2'), preemptedBy: 'U' }],
      }),
      plan('B', [place('V', 'n2', 1, { serviceId: 'T', replaces: 'T' })], { stops: [task('T', 'n2')] }),
    ],
    ends: ['applied rejected', 'rejected applied'],
    budget: { rivals: 1, deadLetters: 1 },
    large: [{ budget: { ...TWO, deadLetters: 1 } }],
  },
  volume: {
    about: 'a volume of the pool that moves to another node while its writer ends',
    ...FULL,
    given: [plan('given', [place('T', 'n2', 1, POOL_VOLUME)])],
    plans: [
      plan('A', [place('U', 'n1', 1, POOL_VOLUME)], { stops: [task('T', 'n2')] }),
      plan('B', [place('V', 'n2', 1, POOL_VOLUME)]),
    ],
    writes: [END_T],
    ends: ['applied rejected'],
    budget: { lostAnswers: 1, tornReads: 1 },
    large: [{ budget: TWO }],
  },
  stoppingWriter: {
    about: 'a volume of the pool that two plans claim on another node, while its stopped writer starts and ends',
    ...FULL,
    given: [plan('given', [place('T', 'n2', 1, POOL_VOLUME)])],
    plans: [
      plan('A', [place('U', 'n1', 1, POOL_VOLUME)], { stops: [task('T', 'n2')] }),
      plan('B', [place('V', 'n1', 1, POOL_VOLUME)]),
    ],
    writes: [{ do: 'start', task: 'T#1 T' }, END_T],
    ends: ['applied rejected', 'partial rejected', 'partial applied'],
    budget: { lostAnswers: 1 },
    large: [{ budget: { ...TWO, tornReads: 1 } }],
  },
  volumeInPlace: {
    about: 'a volume of the pool that an update in place gives up while its task ends',
    ...FULL,
    given: [plan('given', [place('T', 'n2', 1, POOL_VOLUME)])],
    plans: [plan('A', [place('U', 'n1', 1, POOL_VOLUME), place('T', 'n2', 1)])],
    writes: [END_T],
    ends: ['applied', 'partial'],
    budget: { lostAnswers: 1, tornReads: 1 },
    large: [{ budget: TWO }],
  },
  fences: {
    about: 'fenced plans beside another pool, and a change of the settings',
    ...FULL,
    plans: [{ ...A, evalId: 'e', fence: 2 }, plan('B', [place('W', 'n2', 1)], { evalId: 'e', fence: 1 })],
    writes: [
      { do: 'fence', evalId: 'e', fence: 3 },
      { do: 'configure', stopRelease: 'terminal' },
    ],
    ends: ['applied rejected', 'rejected rejected'],
    budget: { lostAnswers: 1, deadLetters: 1 },
    large: [{ budget: TWO }],
  },
  removal: {
    about: 'a node that is removed by force and registered again, and a service that is removed',
    ...FULL,
    plans: [A, C],
    writes: [
      { do: 'remove', node: 'n1' },
      { do: 'register', spec: node('n1') },
      { do: 'remove-service', service: 'V' },
    ],
    ends: ['applied applied', 'rejected rejected'],
    budget: { lostAnswers: 1, tornReads: 1 },
    large: [{ budget: TWO }],
  },
  lanes: {
    about: 'a plan in three lanes and the plan behind it, which replaces a task on another node, with two appliers',
    ...BATCH,
    ends: ['applied applied'],
    budget: { rivals: 1 },
    large: [{ budget: { ...TWO, throttles: 1 } }],
  },
  laneMoves: {
    about: 'two moves behind a plan that has lanes on their nodes, while a moved task ends',
    ...BATCH,
    allowance: 6,
    given: [plan('given', [place('T', 'n1', 1), place('R', 'n1', 1)])],
    plans: [...BATCH.plans, plan('C', [place('X', 'n2', 1, { serviceId: 'R' })], { stops: [task('R', 'n1')] })],
    writes: [END_T],
    ends: ['applied applied applied'],
    budget: { crashes: 1, throttles: 1 },
    large: RIVAL_OR_FAULTS,
  },
  laneSlot: {
    about: 'a batch in which one plan stops a task, and the next fills its slot on another node',
    ...BATCH,
    plans: [{ ...WIDE, ...STOP_T }, plan('B', [place('W', 'n3', 1, { serviceId: 'T', replaces: null })])],
    ends: ['applied applied'],
    budget: { crashes: 1 },
    large: RIVAL_OR_FAULTS,
  },
  laneFaults: {
    about: 'the same plans with a crash, a lost answer and throttling, while tasks end and are reaped',
    ...BATCH,
    writes: [
      { do: 'end', task: 'V#1 V' },
      { do: 'reap', task: 'V#1 V' },
    ],
    ends: ['applied applied'],
    budget: { crashes: 1, lostAnswers: 1, throttles: 1 },
    large: [{ budget: { crashes: 2, lostAnswers: 2, throttles: 2, tornReads: 1, abandons: 1, deadLetters: 1 } }],
  },
  laneRemovals: {
    about: 'lanes while a service is removed, and a node that rejects a plan is removed by force',
    ...BATCH,
    plans: [WIDE, plan('B', [place('W', 'n3', 11)])],
    writes: [
      { do: 'remove-service', service: 'V' },
      { do: 'remove', node: 'n3' },
      { do: 'register', spec: node('n3') },
    ],
    ends: ['applied rejected', 'partial rejected'],
    budget: { lostAnswers: 1 },
    large: RIVAL_OR_FAULTS,
  },
  laneVolume: {
    about: 'a batch that hands a volume of the pool on, and marks a node whose eligibility an operator sets',
    ...BATCH,
    threshold: 1,
    given: [plan('given', [place('T', 'n1', 1, POOL_VOLUME)])],
    plans: [
      plan('A', [place('U', 'n1', 1), place('V', 'n2', 1)], STOP_T),
      plan('B', [place('W', 'n3', 1, POOL_VOLUME), place('X', 'n2', 11)]),
    ],
    writes: [END_T, { do: 'ineligible', node: 'n2' }, { do: 'eligible', node: 'n2' }],
    ends: ['applied partial'],
    budget: { crashes: 1 },
    large: RIVAL_OR_FAULTS,
  },
} satisfies Record<string, SizedSearch>;
