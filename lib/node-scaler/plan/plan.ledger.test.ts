import { describe, expect, it } from 'vitest';
import {
  aCordonedNode,
  aGamePod,
  aGroup,
  ago,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  aSnapshot,
  NOW,
} from '../../../test/beds/scaler-plain.ts';
import type { PoolState } from '../state/observation.ts';
import { planLedger } from './plan.ts';

/** Tests how entries that earlier ticks left in the ledger are continued. */

describe('a removal that an earlier tick began', () => {
  const entry = { node: 'n1', uid: 'uid-n1', instance: 'i-1', since: ago(10) };
  const poolStateOf = (snapshot: Partial<PoolState['snapshot']>) =>
    aPoolState({
      snapshot: aSnapshot(snapshot),
      ledger: { version: 1, pendingDeletions: [entry] },
      group: aGroup(['n1']),
    });
  const lives = aPool([], { orphans: [entry] });

  it('needs no repair while its node is still cordoned by this GameServerNode', () => {
    const poolState = poolStateOf({ nodes: [aNode('n2'), aCordonedNode('n1')] });
    expect(planLedger(poolState, aPool([]))).toEqual({ planned: [], findings: [] });
  });

  it.each([
    ['somebody has uncordoned its node', [aCordonedNode('n1', 10, { unschedulable: false })]],
    ['the cordon of its node is somebody else’s now', [aNode('n1', { unschedulable: true })]],
    ['its node is gone, and its machine as well', []],
    ['its machine is gone and another node has its name', [aCordonedNode('n1', 10, { uid: 'uid-other' })]],
  ])('is deleted from the ledger if %s', (_, nodes) => {
    expect(planLedger(poolStateOf({ nodes }), aPool([])).planned).toEqual([{ kind: 'forget', entry }]);
  });

  it('terminates the machine if its node is gone and the machine still runs', () => {
    const finish = { planned: [{ kind: 'finish', entry }], findings: [] };
    expect(planLedger(poolStateOf({}), lives)).toEqual(finish);
    expect(planLedger(poolStateOf({ pods: [aGamePod('n2'), aGamePod('n1', { phase: 'Failed' })] }), lives)).toEqual(
      finish,
    );
  });

  it('does not terminate the machine while pods are still bound to its deleted node', () => {
    expect(planLedger(poolStateOf({ nodes: [aNode('n2')], pods: [aGamePod('n1')] }), lives).planned).toEqual([]);
  });

  it('terminates the machine if the pods belong to another node with the same name', () => {
    const poolState = poolStateOf({
      nodes: [aNode('n2'), aNode('n1', { uid: 'uid-other', providerId: '' })],
      pods: [aGamePod('n1')],
    });
    expect(planLedger(poolState, lives).planned).toEqual([{ kind: 'finish', entry }]);
  });
});

describe('a request for machines to a custom hook', () => {
  const pendingIncrease = { count: 3, since: ago(15), baseline: ['uid-n1'] };
  const poolState = aPoolState({ ledger: { version: 1, pendingDeletions: [], pendingIncrease } });
  const forgotten = [{ kind: 'forget-order' }];

  it('causes no action if the ledger has none', () => {
    expect(planLedger(aPoolState(), aPool([]))).toEqual({ planned: [], findings: [] });
  });

  it('stays in the ledger while machines are pending', () => {
    expect(planLedger(poolState, aPool([], { pending: 1 }))).toEqual({ planned: [], findings: [] });
  });

  it('is deleted from the ledger once it is filled, without a warning', () => {
    const joined = ['n1', 'n2', 'n3', 'n4'].map((name) => aPoolNode(name));
    expect(planLedger(poolState, aPool(joined))).toEqual({ planned: forgotten, findings: [] });
  });

  it('is deleted from the ledger after 15 minutes, with a warning about the missing nodes', () => {
    const { planned, findings } = planLedger(poolState, aPool([aPoolNode('n1'), aPoolNode('n2')]));
    expect(planned).toEqual(forgotten);
    expect(findings).toEqual([
      { reason: 'NodesNotJoining', message: expect.stringMatching(/^2 of 3 nodes .* within 15 minutes/) },
    ]);
  });

  it('is deleted from the ledger, without a warning, once the provider reports a group', () => {
    expect(planLedger({ ...poolState, group: aGroup([]), now: NOW }, aPool([]))).toEqual({
      planned: forgotten,
      findings: [],
    });
  });
});
