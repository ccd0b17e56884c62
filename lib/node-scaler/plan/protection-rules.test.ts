import { describe, expect, it } from 'vitest';
import {
  aGroup,
  aNode,
  aPendingPod,
  aPool,
  aPoolNode,
  aPoolState,
  aSnapshot,
  aSpec,
} from '../../../test/beds/scaler-plain.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { Group, LocalData } from '../state/observation.ts';
import { decideProtection, machinesToProtect } from './protection-rules.ts';

type Situation = Parameters<typeof decideProtection>[0];

const GAME = { gamePods: 1, protectedServers: 1 };
const VOLUME: LocalData = { kind: 'volumes', claims: ['shop/db'] };
const REPLICA: LocalData = { kind: 'replicas', claims: ['shop/db'] };
const UPDATING = { steady: false, updating: true };
const holding = (localData: LocalData) => ({ node: aNode('n1', { localData }) });
const ofTwo = (fields: Partial<Group> = {}) => aGroup(['n1', 'n2'], fields);
/** A list of two groups, with one machine each. */
const listOf = (first: Partial<Group>, second: Partial<Group>) =>
  ofTwo({
    steady: first.steady !== false && second.steady !== false,
    parts: new Map([
      ['a', aGroup(['n1'], first)],
      ['b', aGroup(['n2'], second)],
    ]),
  });

/** The wanted and the kept machines of a group whose second node is idle. */
function decide(first: Partial<PoolNode>, group: Group, more: Partial<Situation> = {}): string[][] {
  const pool = aPool([aPoolNode('n1', first), aPoolNode('n2')]);
  const { wanted, kept } = decideProtection({
    ...aPoolState(),
    group,
    pool,
    target: 2,
    released: undefined,
    uneven: [],
    ...more,
  });
  return [[...wanted], [...kept].sort()];
}

const NONE = [[], []];
const WANTED = [['i-1'], ['i-1']];
const ONLY_KEPT = [[], ['i-1']];

describe('a machine with data', () => {
  it.each<[string, LocalData, Group, string[][], Partial<Situation>?]>([
    ['a volume', VOLUME, ofTwo(), WANTED],
    ['a volume, in a plain Auto Scaling group', VOLUME, ofTwo(), WANTED, { spec: { ...aSpec(), provider: 'asg' } }],
    ['a volume, in another cloud', VOLUME, ofTwo(), NONE, { spec: { ...aSpec(), provider: 'gke' } }],
    ['a volume, in an update', VOLUME, ofTwo(UPDATING), ONLY_KEPT],
    ['a volume, in a group with a maximum of 0', VOLUME, ofTwo({ max: 0 }), NONE],
    ['a volume, in a list of groups', VOLUME, listOf({}, {}), WANTED],
    ['a volume, while its group of a list is deleted', VOLUME, listOf({ steady: false }, {}), NONE],
    ['a volume, while another group of the list is deleted', VOLUME, listOf({}, { steady: false }), ONLY_KEPT],
    ['a volume, while the object is deleted', VOLUME, ofTwo(), NONE, { deleting: true }],
    ['unlisted volumes', { kind: 'unknown' }, ofTwo(), ONLY_KEPT],
    ['a replica', REPLICA, ofTwo(), NONE],
    ['a replica, in an update', REPLICA, ofTwo(UPDATING), ONLY_KEPT],
  ])('is protected as far as its group allows: %s', (_, localData, group, expected, more) => {
    expect(decide(holding(localData), group, more)).toEqual(expected);
  });

  it('is given up by a group whose maximum is 0', () => {
    const pool = aPool([aPoolNode('n1', holding(VOLUME))]);
    const protectedAt = (max: number) => machinesToProtect(aGroup(['n1'], { desired: 0, max }), new Set(), pool, 0);
    expect([protectedAt(1), protectedAt(0)]).toEqual([['i-1'], []]);
  });
});

describe('a machine with a session', () => {
  const always = { spec: aSpec({ protectFromScaleIn: true }) };

  it.each<[string, Group, string[][], Partial<Situation>?]>([
    ['a steady group', ofTwo(), NONE],
    ['a group with protectFromScaleIn: true', ofTwo(), WANTED, always],
    ['a list of which one group changes', listOf({}, UPDATING), ONLY_KEPT],
    ['a group whose object is deleted', ofTwo(), ONLY_KEPT, { deleting: true }],
  ])('is protected only for a reason, in %s', (_, group, expected, more) => {
    expect(decide(GAME, group, more)).toEqual(expected);
  });

  it('is the only one to be protected while an uneven group is updated', () => {
    const group = ofTwo(UPDATING);
    expect(decide(GAME, group, { ...always, uneven: [group] })).toEqual(WANTED);
  });

  it('is left to Auto Scaling in an uneven group if Berth ignores its recommendation', () => {
    const group = ofTwo();
    const atRisk = { ...GAME, ignoredRecommendation: { needsProtection: false } };
    expect(decide(atRisk, group, { ...always, uneven: [group] })).toEqual([['i-2'], ['i-2']]);
  });
});

it("no protection is lifted while Berth's tasks cannot be read", () => {
  expect(decide({}, ofTwo(), { snapshot: aSnapshot({ tasksUnknown: true }) })).toEqual([[], ['i-1', 'i-2']]);
});

it.each<[string, Partial<PoolNode>, boolean, string[]]>([
  ['is drained', { ours: true }, true, ['i-2']],
  ['still has a game', { ours: true, ...GAME }, true, ['i-1', 'i-2']],
  ['is not cordoned', {}, true, ['i-1', 'i-2']],
  ['is drained for maintenance instead', { ours: true }, false, ['i-1', 'i-2']],
])(
  'beside its replacement, a machine with a recommendation that %s leaves these protected',
  (_, fields, isRecommendation, expected) => {
    const node = aNode('n1', {
      announced: { kind: 'at-risk', what: 'a notice', ...(isRecommendation && { isRecommendation }) },
    });
    const pool = aPool([aPoolNode('n1', { node, class: 'draining', ...fields }), aPoolNode('n2')]);
    expect(machinesToProtect(ofTwo({ desired: 1 }), new Set(), pool, 2)).toEqual(expected);
  },
);

it('a group above its desired capacity keeps the protection of the machine that it needs', () => {
  expect(decide({ class: 'draining', ours: true }, ofTwo({ desired: 1 }), { target: 1 })).toEqual([[], ['i-2']]);
});

it('a drained machine with a recommendation stays protected until it has a replacement', () => {
  const node = aNode('n1', { announced: { kind: 'at-risk', what: 'a notice', isRecommendation: true } });
  const pool = aPool([aPoolNode('n1', { node, class: 'draining', ours: true }), aPoolNode('n2')]);
  expect(machinesToProtect(ofTwo(), new Set(), pool, 2)).toEqual(['i-1', 'i-2']);
});

it.each<[string, boolean, boolean[], string, boolean]>([
  ['needs it, in an overfull zone', true, [], 'a', true],
  ['has one pod with a volume, in an overfull zone', false, [false, true], 'a', true],
  ['has no pod with a volume, in an overfull zone', false, [false], 'a', false],
  ['has a pod with a volume, in even zones', false, [true], 'b', false],
])(
  'a machine whose recommendation Berth ignores keeps its protection, or not, if it %s',
  (_, needsProtection, claims, secondZone, isProtected) => {
    const plainPods = claims.map((hasClaim) => aPendingPod('db', { hasClaim }));
    const pool = aPool([aPoolNode('n1', { ignoredRecommendation: { needsProtection }, plainPods }), aPoolNode('n2')]);
    const zones = { enabled: ['a', 'b'], ofInstances: new Map(Object.entries({ 'i-1': 'a', 'i-2': secondZone })) };
    expect(machinesToProtect(ofTwo({ zones }), new Set(), pool, 2).includes('i-1')).toBe(isProtected);
  },
);
