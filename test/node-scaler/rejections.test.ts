import { describe, expect, it } from 'vitest';
import {
  rejectClearAnnotations,
  rejectCordon,
  rejectDrain,
  rejectRemoval,
  rejectTermination,
  rejectUncordon,
} from '../../lib/node-scaler/act/validation.ts';
import { spareServersOn } from '../../lib/node-scaler/plan/drain.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { ObservedNode } from '../../lib/node-scaler/state/observation.ts';
import {
  aCordonedNode,
  aDrainingNode,
  aGamePod,
  aGroup,
  aNode,
  aServer,
  aSpec,
  NOW,
  OBJECT,
} from '../beds/scaler-plain.ts';

/** Tests the checks right before each action. Each condition has to be enough to stop it. */

const planned = aDrainingNode('n1');
const EMPTY = { pods: [], servers: [] };
const ours = (fields: Partial<ObservedNode> = {}, minutes = 10) => aCordonedNode('n1', minutes, fields);
const TAINT = { taints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }] };
const { annotations: CORDONED } = ours();
const PENDING = { annotations: { ...CORDONED, [NODE_ANNOTATIONS.pendingDelete]: 'i-1' } };
const DO_NOT_DISRUPT = { annotations: { ...CORDONED, 'karpenter.sh/do-not-disrupt': 'true' } };

const cordon = (fresh?: ObservedNode) => rejectCordon(fresh, planned, OBJECT);
const uncordon = (fresh?: ObservedNode) => rejectUncordon(fresh, planned, OBJECT);
const clear = (fresh?: ObservedNode) => rejectClearAnnotations(fresh, planned);
const drain = (fresh?: ObservedNode) => rejectDrain(fresh, planned, OBJECT);
const removal = (fresh?: ObservedNode) =>
  rejectRemoval(fresh, EMPTY, planned, { object: OBJECT, spec: aSpec(), now: NOW });

describe.each([
  ['cordoned', cordon, aNode('n1')],
  ['uncordoned', uncordon, ours()],
  ['cleared of annotations', clear, aNode('n1', { annotations: CORDONED })],
  ['drained', drain, ours()],
  ['removed', removal, ours()],
] as const)('a node may be %s', (_, reject, right) => {
  it('if it has not changed since the tick was planned', () => {
    expect(reject(right)).toBeUndefined();
  });

  it('unless it is gone, is another one, or is being deleted', () => {
    expect(reject(undefined)).toBe('the node is gone');
    expect(reject({ ...right, uid: 'uid-other' })).toBe('another node has its name');
    expect(reject({ ...right, deleting: true })).toBe('the node is being deleted');
  });
});

it.each([
  ['cordoned', 'somebody else cordoned it', cordon, aNode('n1', { unschedulable: true })],
  ['cordoned', 'another tool holds it', cordon, aNode('n1', TAINT)],
  ['cordoned again to add the time', undefined, cordon, ours()],
  ['uncordoned', 'it is already uncordoned', uncordon, ours({ unschedulable: false })],
  ['uncordoned', 'its cordon no longer belongs to Berth', uncordon, ours({ annotations: {} })],
  ['uncordoned', 'its machine is about to be terminated', uncordon, ours(PENDING)],
  ['uncordoned', 'another tool holds it', uncordon, ours(TAINT)],
  ['cleared of annotations', 'it is cordoned', clear, ours()],
  ['drained', 'it is no longer cordoned by Berth', drain, ours({ unschedulable: false })],
  ['drained', 'it is no longer cordoned by Berth', drain, ours({ annotations: {} })],
  ['drained', 'another tool holds it', drain, ours(TAINT)],
  ['removed', 'it is no longer cordoned by Berth', removal, ours({ unschedulable: false })],
  ['removed', 'its cordon is too recent', removal, ours({}, 0)],
  ['removed', 'its cordon is too recent', removal, ours({ annotations: { [NODE_ANNOTATIONS.cordonedBy]: OBJECT } })],
  ['removed', 'it must not be disrupted', removal, ours(DO_NOT_DISRUPT)],
  ['removed', undefined, removal, ours(PENDING)],
])('the check just before a node is %s gives the objection: %s', (_, reason, reject, fresh) => {
  expect(reject(fresh)).toBe(reason);
});

describe('a node may be removed', () => {
  const rejectionOf = (pods: readonly ReturnType<typeof aGamePod>[], servers: readonly ReturnType<typeof aServer>[]) =>
    rejectRemoval(ours(), { pods, servers }, planned, { object: OBJECT, spec: aSpec(), now: NOW });

  it('unless a game pod runs on it or a server with a session names it', () => {
    expect(rejectionOf([aGamePod('n1')], [])).toBe('games are running on it');
    expect(rejectionOf([], [aServer('g1', 'n1', 'Allocated')])).toBe('games are running on it');
  });

  it('if its pods have finished and its servers have no session', () => {
    const servers = [aServer('g1', 'n1'), aServer('g2', 'n2', 'Allocated')];
    const development = { ...aServer('g3', 'n1', 'Allocated'), development: true };
    expect(rejectionOf([aGamePod('n1', { phase: 'Succeeded' })], [...servers, development])).toBeUndefined();
  });
});

describe('the check before a machine is terminated', () => {
  const group = aGroup(['n1', 'n2'], { min: 1 });

  it.each([
    ['of a provider that cannot be asked', undefined, undefined],
    ['above the minimum', group, undefined],
    ['at the minimum', { ...group, min: 2 }, 'the group is at its minimum of 2'],
    ['of a group that its provider changes', { ...group, steady: false }, 'the provider is changing the group'],
    [
      'of a group whose Terminate process is suspended',
      { ...group, terminateSuspended: true },
      "the group's Terminate process is suspended",
    ],
    [
      'that is already leaving its group',
      { ...group, instances: new Map([['i-1', 'Terminating']]) },
      'its machine is already being removed',
    ],
  ])('for a machine %s, gives the objection: %s', (_, now, reason) => {
    expect(rejectTermination('i-1', now)).toBe(reason);
  });

  it('rejects one without an instance id', () => {
    expect(rejectTermination(undefined, group)).toBe('its machine is already being removed');
  });
});

it('deletes the servers of a node that have no session, in the order of their names', () => {
  const other = { ...aServer('a', 'n1'), namespace: 'another' };
  const servers = [
    aServer('g3', 'n1'),
    aServer('g1', 'n1'),
    aServer('g2', 'n1'),
    other,
    aServer('g4', 'n2'),
    aServer('g5', 'n1', 'Reserved'),
    { ...aServer('g6', 'n1'), deleting: true },
    { ...aServer('g7', 'n1'), development: true },
  ];
  expect(spareServersOn([planned], servers, aSpec()).map(({ name }) => name.split('/')[1])).toEqual([
    'a',
    'g1',
    'g2',
    'g3',
  ]);
});
