import { describe, expect, it } from 'vitest';
import {
  aDrainingNode,
  aGroup,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  instanceOn,
  NOW,
} from '../../../test/beds/scaler-plain.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { TERMINATE_SUSPENDED } from './drain.ts';
import { planDown, planReplacements } from './scale-down.ts';

/** Tests which nodes are cordoned if a pool has more than its target. */

const KEPT = { annotations: { 'cluster-autoscaler.kubernetes.io/scale-down-disabled': 'true' } };

const active = (count: number) => Array.from({ length: count }, (_, at) => aPoolNode(`n${at + 1}`));
const names = (nodes: readonly PoolNode[]) => nodes.map(({ node }) => node.name);
const poolStateOf = (nodes: readonly PoolNode[], fields: Parameters<typeof aGroup>[1] = {}): PoolState =>
  aPoolState({ group: aGroup(names(nodes), fields) });

function cordonedOf(
  poolState: PoolState,
  nodes: readonly PoolNode[],
  target: number,
  more: Parameters<typeof aPool>[1] = {},
) {
  return planDown(poolState, aPool(nodes, more), target).planned.map(
    (intent) => 'node' in intent && intent.node.node.name,
  );
}

describe('nodes beyond the target', () => {
  it('are cordoned until the target is reached', () => {
    const nodes = active(3);
    const part = planDown(poolStateOf(nodes), aPool(nodes), 1);
    expect(part.planned.map(({ kind }) => kind)).toEqual(['cordon', 'cordon']);
    expect(part.findings).toEqual([]);
  });

  it('are not cordoned while the process Terminate is suspended, and a warning says so', () => {
    const nodes = active(3);
    const part = planDown(poolStateOf(nodes, { terminateSuspended: true }), aPool(nodes), 1);
    expect(part).toEqual({ planned: [], findings: [TERMINATE_SUSPENDED] });
  });

  it.each([
    ['the pool is at its target', active(2), 2],
    ['nodes are missing', active(2), 3],
    ['all surplus nodes are kept by their annotation', [aPoolNode('n1', { node: aNode('n1', KEPT) })], 0],
  ])('cause no warning about a suspended Terminate if %s', (_, nodes, target) => {
    const part = planDown(poolStateOf(nodes, { terminateSuspended: true }), aPool(nodes), target);
    expect(part).toMatchObject({ planned: [], findings: [] });
  });
});

describe("the number of cordoned nodes is limited by the group's minimum size", () => {
  it('if somebody has just lowered the desired capacity', () => {
    const nodes = active(4);
    expect(cordonedOf(poolStateOf(nodes, { desired: 4, min: 3 }), nodes, 2)).toHaveLength(1);
  });

  it('minus the nodes that are already being removed', () => {
    const nodes = [...active(3), aDrainingNode('n9')];
    expect(cordonedOf(poolStateOf(nodes, { desired: 4, min: 3 }), nodes, 2)).toEqual([]);
  });

  it('not counting nodes that are held or no longer count in the group', () => {
    const nodes = [...active(3), aDrainingNode('n8', 10, { live: false }), aPoolNode('n9', { class: 'held' })];
    expect(cordonedOf(poolStateOf(nodes, { desired: 4, min: 3 }), nodes, 2)).toHaveLength(1);
  });

  it('minus machines that are being removed and have no node', () => {
    const nodes = active(3);
    const orphans = [{ node: 'n9', uid: 'uid-n9', instance: instanceOn('n9'), since: NOW }];
    expect(cordonedOf(poolStateOf(nodes, { desired: 4, min: 3 }), nodes, 2, { orphans })).toEqual([]);
  });

  it('except with a provider that has no minimum', () => {
    expect(cordonedOf(aPoolState(), active(3), 0)).toHaveLength(3);
  });
});

describe('the nodes chosen to be cordoned', () => {
  const inZone = (name: string, zone: string, more: Partial<PoolNode> = {}) =>
    aPoolNode(name, { node: aNode(name, { labels: { 'topology.kubernetes.io/zone': zone } }), ...more });

  it('are always in the fullest zone, after the previous choice', () => {
    const nodes = [inZone('n1', 'a'), inZone('n2', 'a'), inZone('n3', 'a'), inZone('n4', 'b'), inZone('n5', 'b')];
    expect(cordonedOf(poolStateOf(nodes), nodes, 2)).toEqual(['n1', 'n2', 'n4']);
  });

  it('never include one with the annotation scale-down-disabled', () => {
    const nodes = [aPoolNode('n1', { node: aNode('n1', KEPT) }), aPoolNode('n2', { protectedServers: 3 })];
    expect(cordonedOf(poolStateOf(nodes), nodes, 0)).toEqual(['n2']);
  });
});

describe('nodes to replace', () => {
  it('are those that are active and ineligible and may be cordoned', () => {
    const ineligible = (name: string, more: Partial<PoolNode> = {}, fields: object = {}) =>
      aPoolNode(name, { node: aNode(name, { ineligible: true, ...fields }), ...more });
    const pool = aPool([
      aPoolNode('n1'),
      ineligible('n2'),
      ineligible('n3', {}, KEPT),
      ineligible('n4', { class: 'held' }),
    ]);
    expect(planReplacements(aPoolState({ replaceIneligible: true }), pool, true).replaced.size).toBe(1);
    expect(planReplacements(aPoolState(), pool, true).replaced.size).toBe(0);
  });
});
