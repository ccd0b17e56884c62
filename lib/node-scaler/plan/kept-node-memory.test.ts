import { expect, it } from 'vitest';
import {
  aCordonedNode,
  aDrainingNode,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  aSnapshot,
} from '../../../test/beds/scaler-plain.ts';
import type { ClusterSnapshot, ObservedNode } from '../state/observation.ts';
import { keptNodesToUncordon, rememberLocalData, unlistedVolumeFindings } from './kept-node-memory.ts';
import { noCandidateText } from './shrink-messages.ts';

const CONTROLLER = { keptBy: "Karpenter's controller" };
const VOLUME = { localData: { kind: 'volumes', claims: ['shop/db'] } } as const;
const active = (name: string, fields: Partial<ObservedNode> = {}) => aPoolNode(name, { node: aNode(name, fields) });

it("a draining node returns at once for Karpenter's controller, but not when its volume is first seen", () => {
  const draining = [CONTROLLER, VOLUME].map((fields, at) =>
    aDrainingNode(`n${at}`, 10, { node: aCordonedNode(`n${at}`, 10, fields) }),
  );
  expect([...keptNodesToUncordon(aPoolState(), aPool(draining)).values()]).toEqual(["it holds Karpenter's controller"]);
});

it('a failed list is remembered even if some machines go anyway', () => {
  const pool = aPool([active('n1', { localData: { kind: 'unknown' } }), active('n2')]);
  const plan = { pool, floor: 1 } as Parameters<typeof rememberLocalData>[1];
  expect(rememberLocalData(aPoolState(), plan).volumeListFailed).toBe(true);
});

it('a group at its size remembers neither a failed list nor a dead node, even beside a machine that is ending', () => {
  const dead = active('n1', { ready: false, localData: { kind: 'unknown' } });
  const pool = aPool([dead, aPoolNode('n2', { live: false })]);
  expect(rememberLocalData(aPoolState(), { pool, floor: 1 })).toEqual({});
});

it('a group whose volumes were listed gets no finding about them', () => {
  const state = aPoolState({ memory: { volumeListFailed: true } });
  expect(unlistedVolumeFindings(state, aPool([active('n1', VOLUME)]))).toEqual([]);
});

it('the reason for which no node is cordoned names only the nodes that hold something', () => {
  expect(noCandidateText(aPoolState(), [active('n1', VOLUME), active('n2')])).toBe(
    'node n1 holds the local volume of shop/db',
  );
  expect(noCandidateText(aPoolState(), [active('n2')])).toBe('no active node can be cordoned');
});

it('an agent group leaves the nodes that it keeps to its own rules', () => {
  const state = aPoolState({ snapshot: aSnapshot({ demand: {} as ClusterSnapshot['demand'] }) });
  const draining = aDrainingNode('n1', 10, { node: aCordonedNode('n1', 10, { keptBy: 'a volume' }) });
  expect(keptNodesToUncordon(state, aPool([draining])).size).toBe(0);
  expect(noCandidateText(state, [active('n1', { keptBy: 'a volume' })])).toBe('no active node can be cordoned');
});
