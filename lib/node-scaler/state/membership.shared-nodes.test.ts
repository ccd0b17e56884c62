import { describe, expect, it } from 'vitest';
import { aGroup, aNode } from '../../../test/beds/scaler-plain.ts';
import { type ObjectClaim, sharedNodes } from './membership.ts';

const nodes = [aNode('n1', { labels: { role: 'game' } }), aNode('n2', { labels: { role: 'game', zone: 'a' } })];

const byHook = (name: string, nodeSelector: string): ObjectClaim => {
  return { name, spec: { provider: 'custom', config: { nodeSelector } }, group: undefined };
};
const byGroup = (name: string, group: ReturnType<typeof aGroup>, config: Record<string, string> = {}): ObjectClaim => {
  return { name, spec: { provider: 'asg', config: { autoScalingGroup: 'own', ...config } }, group };
};

describe('a GameServerNode conflicts over nodes', () => {
  it('with an older object, even if the two select them differently', () => {
    const shared = sharedNodes([byHook('old', 'zone=a'), byHook('new', 'role=game')], nodes);
    expect([...shared]).toEqual([['new', { node: 'n2', owner: 'old' }]]);
  });

  it('and, once rejected, does not block a younger object from its other nodes', () => {
    const third = byGroup('third', aGroup(['n1']));
    const shared = sharedNodes([byHook('old', 'zone=a'), byHook('new', 'role=game'), third], nodes);
    expect([...shared.keys()]).toEqual(['new']);
  });

  it('by the machines of its group, or by its labels if the provider did not answer', () => {
    const old = byHook('old', 'role=game');
    expect([...sharedNodes([old, byGroup('new', aGroup(['n2']))], nodes).values()]).toEqual([
      { node: 'n2', owner: 'old' },
    ]);
    expect(sharedNodes([old, byGroup('new', aGroup(['n7']), { nodeSelector: 'role=game' })], nodes).size).toBe(0);
    const { group: _, ...unanswered } = byGroup('new', aGroup([]), { nodeSelector: 'zone=a' });
    expect([...sharedNodes([old, unanswered], nodes).keys()]).toEqual(['new']);
    // Without labels in its config the object claims no node.
    const { group: __, ...unlabelled } = byGroup('new', aGroup([]));
    expect(sharedNodes([old, unlabelled], nodes).size).toBe(0);
  });

  it('with no object whose spec is invalid, because such an object selects no nodes', () => {
    expect(sharedNodes([{ name: 'wrong', spec: undefined }, byHook('new', 'role=game')], nodes).size).toBe(0);
  });
});
