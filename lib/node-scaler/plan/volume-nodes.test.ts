import { expect, it } from 'vitest';
import { aDrainingNode, aGamePod, aNode, aPoolNode, aSnapshot } from '../../../test/beds/scaler-plain.ts';
import { findNeededForVolumes, needsZoneIn } from './volume-nodes.ts';

it('does not let two pods with volumes count on the same free room', () => {
  const active = aPoolNode('n1', { node: aNode('n1', { allocatable: { cpu: '4' } }) });
  const database = { ownerKind: 'StatefulSet', labels: {}, hasClaim: true, requests: { cpu: 3_000, memory: 0 } };
  const draining = ['n2', 'n3'].map((name) => aDrainingNode(name, 10, { plainPods: [aGamePod(name, database)] }));
  const needed = findNeededForVolumes(draining, [active], aSnapshot());
  expect([...needed].map(({ node }) => node.name)).toEqual(['n3']);
});

it('needs no node for a pod without a volume, and counts on the room of a node that comes back before', () => {
  const draining = [
    aDrainingNode('n1', 10, { plainPods: [aGamePod('n1')] }),
    aDrainingNode('n2', 10, { plainPods: [aGamePod('n2', { hasClaim: true })] }),
  ];
  expect(findNeededForVolumes(draining, [], aSnapshot()).size).toBe(0);
});

it.each([
  ['on the same node', 'n1', true],
  ['Pending', undefined, true],
  ['on another node', 'n2', false],
])('a claim counts as shared only if another node uses it, and here its other pod is %s', (_, nodeName, needsZone) => {
  const pod = aGamePod('n1', { hasClaim: true, claims: ['data'] });
  expect(needsZoneIn(aSnapshot({ pods: [pod, { ...pod, name: 'other', nodeName }] }))(pod)).toBe(needsZone);
});
