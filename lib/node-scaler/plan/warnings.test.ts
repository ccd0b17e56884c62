import { describe, expect, it } from 'vitest';
import {
  aCordonedNode,
  aDrainingNode,
  aGroup,
  ago,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  aSnapshot,
  instanceOn,
} from '../../../test/beds/scaler-plain.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import { duplicateNodesOf } from '../state/membership.ts';
import { planDown } from './scale-down.ts';
import { cordonsOfDeletedObjects, warningsOf } from './warnings.ts';

/** Tests the problems that only a person can solve. */

const by = (object: string) => ({ annotations: { [NODE_ANNOTATIONS.cordonedBy]: object } });
const messagesOf = (...of: Parameters<typeof warningsOf>) => warningsOf(...of).map(({ message }) => message);

describe('a cordon whose drain is never finished', () => {
  const left = (...nodes: ReturnType<typeof aNode>[]) =>
    messagesOf(aPoolState({ snapshot: aSnapshot({ nodes }) }), aPool([]));

  it('is reported if the node has left the pool of this GameServerNode', () => {
    expect(left(aCordonedNode('n1'))).toEqual([
      expect.stringContaining('no longer belong to its node group: n1. Their'),
    ]);
  });

  it.each([
    ['that is not cordoned', aCordonedNode('n1', 10, { unschedulable: false })],
    ['that somebody else cordoned', aNode('n1', { unschedulable: true })],
    ['that is not ready', aCordonedNode('n1', 10, { ready: false })],
    ['that is being deleted', aCordonedNode('n1', 10, { deleting: true })],
  ])('is not reported for a node %s', (_, node) => {
    expect(left(node)).toEqual([]);
  });

  it('has the reason LeftCordoned, whichever object cordoned the node', () => {
    const own = warningsOf(aPoolState({ snapshot: aSnapshot({ nodes: [aCordonedNode('n1')] }) }), aPool([]));
    const node = aNode('n1', { unschedulable: true, ...by('other') });
    const others = warningsOf(aPoolState(), aPool([aPoolNode('n1', { class: 'held', node })]));
    expect([...own, ...others].map(({ reason }) => reason)).toEqual(['LeftCordoned', 'LeftCordoned']);
  });

  it('is reported with a few node names', () => {
    const nodes = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'].map((name) => aCordonedNode(name));
    expect(left(...nodes.slice(0, 5))[0]).toContain('its node group: n1, n2, n3, n4, n5. Their');
    expect(left(...nodes)[0]).toContain('its node group: n1, n2, n3, n4, n5 and 2 more. Their');
  });

  it('is reported if another GameServerNode cordoned a node of this pool', () => {
    const held = (fields: object, more: object = {}) =>
      aPoolNode('n1', { class: 'held', node: aNode('n1', { unschedulable: true, ...fields }), ...more });
    const warningsAbout = (node: ReturnType<typeof held>) => messagesOf(aPoolState(), aPool([node]));
    expect(warningsAbout(held(by('other')))).toEqual([expect.stringContaining('n1 (by other). Uncordon')]);
    expect(warningsAbout(held({}))).toEqual([]);
    // Another tool is about to remove the node, so it is held whoever cordoned it.
    expect(warningsAbout(held(by('game')))).toEqual([]);
    expect(warningsAbout(held({ ...by('other'), unschedulable: false }))).toEqual([]);
    expect(warningsAbout(held(by('other'), { class: 'leaving' }))).toEqual([]);
  });
});

describe('a cordon of a deleted GameServerNode', () => {
  const left = (...nodes: ReturnType<typeof aNode>[]) => [
    ...cordonsOfDeletedObjects(nodes, new Set(['there']), (object, { name }) => object === 'gone' && name === 'going'),
  ];
  const cordoned = (name: string, object: string, fields: object = {}) =>
    aNode(name, { unschedulable: true, ...by(object), ...fields });

  it('is found, sorted by object and node', () => {
    const nodes = [cordoned('n2', 'gone'), cordoned('n1', 'gone'), cordoned('n3', 'also')];
    for (const listed of [nodes, nodes.toReversed()]) {
      expect(left(...listed)).toEqual([
        ['also', ['n3']],
        ['gone', ['n1', 'n2']],
      ]);
    }
  });

  it.each([
    ['that an existing object cordoned', cordoned('n1', 'there')],
    ['that no object cordoned', aNode('n1', { unschedulable: true })],
    ['that is not cordoned any more', cordoned('n1', 'gone', { unschedulable: false })],
    ['that is not ready', cordoned('n1', 'gone', { ready: false })],
    ['that is being deleted', cordoned('n1', 'gone', { deleting: true })],
    ['whose machine is being terminated', cordoned('going', 'gone')],
  ])('is not found for a node %s', (_, node) => {
    expect(left(node)).toEqual([]);
  });
});

describe('nodes with the same machine', () => {
  const on = (name: string, fields: object = {}) => aNode(name, { providerId: 'aws:///a/i-1', ...fields });
  const counting = (...nodes: ReturnType<typeof aNode>[]) => {
    return [...duplicateNodesOf(nodes)].filter(([, { counts }]) => counts).map(([uid]) => uid);
  };

  it.each([
    ['is ready', on('n2'), on('n1', { ready: false, createdAt: ago(1) })],
    ['is younger', on('n2', { createdAt: ago(1) }), on('n1', { createdAt: ago(9) })],
    ['is the first by name', on('n2'), on('n3')],
  ])('count once, as the one that %s, in whatever order they come', (_, one, other) => {
    expect(counting(one, other)).toEqual([one.uid]);
    expect(counting(other, one)).toEqual([one.uid]);
  });

  it('are listed with the names of the others; nodes with a machine of their own are not', () => {
    const duplicates = duplicateNodesOf([
      on('n1'),
      aNode('n5'),
      on('n2'),
      aNode('n6', { providerId: '' }),
      aNode('n7', { providerId: '' }),
    ]);
    expect([...duplicates].map(([uid, { others }]) => [uid, others])).toEqual([
      ['uid-n1', ['n2']],
      ['uid-n2', ['n1']],
    ]);
  });
});

describe('a group with more machines than its desired capacity', () => {
  const nodes = ['n1', 'n2', 'n3'].map((name) => aPoolNode(name));
  const findings = (desired: number, min: number, target: number, pool = aPool(nodes)) =>
    planDown(aPoolState({ group: aGroup(['n1', 'n2', 'n3'], { desired, min }) }), pool, target).findings;

  it('is reported if the minimum keeps surplus nodes', () => {
    expect(findings(2, 1, 1)).toMatchObject([
      { reason: 'TerminateRefused', message: expect.stringContaining('has 3 machines') },
    ]);
  });

  it('is told to set its desired capacity to the number of machines that run, without those that are terminating', () => {
    const instances = new Map([...aGroup(['n1', 'n2', 'n3']).instances, ['i-9', 'Terminating']]);
    const group = aGroup([], { desired: 2, min: 1, instances });
    const [finding] = planDown(aPoolState({ group }), aPool(nodes), 1).findings;
    expect(finding?.message).toContain('Set the desired capacity to 3 ');
  });

  it('is not reported if all surplus nodes can go, or if there are none', () => {
    expect(findings(2, 0, 1)).toEqual([]);
    expect(findings(3, 1, 0)).toEqual([]);
  });

  it('is also reported if one of its machines is being removed and has no node', () => {
    const orphans = [{ node: 'n9', uid: 'uid-n9', instance: instanceOn('n9'), since: ago(1) }];
    expect(findings(3, 2, 1, aPool([...nodes.slice(0, 2), aDrainingNode('n3')], { orphans }))).toHaveLength(1);
  });
});
