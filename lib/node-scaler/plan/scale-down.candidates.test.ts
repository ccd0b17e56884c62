import { describe, expect, it } from 'vitest';
import { aGroup, ago, aNode, aPoolNode, aSpec, NOW } from '../../../test/beds/scaler-plain.ts';
import { cordonedAtOf, NODE_ANNOTATIONS } from '../state/annotations.ts';
import { detectProvider, isDetectionReusable } from '../state/detect-provider.ts';
import { instanceOf, mayBelongByLabels, membershipOf, poolKeyOf, unknownInstances } from '../state/membership.ts';
import { byUncordonOrder } from './node-order.ts';

/** Tests which pool a node belongs to, and which node is chosen first. */

const auto = (config: Record<string, string>) => aSpec({ provider: 'auto', config });
const nodeBy = (name: string, providerId: string) => aNode(name, { providerId });

describe('the provider found for provider auto', () => {
  it.each([
    ['eks', { nodegroup: 'games' }, ['aws:///a/i-1', 'aws:///b/i-2']],
    ['asg', { autoScalingGroup: 'own' }, ['aws:///a/i-1']],
    ['minikube', {}, ['']],
    ['minikube', {}, ['kind://docker/kind/kind-worker']],
  ])('is %s with config %o and provider ids %o', (provider, config, ids) => {
    const nodes = ids.map((id, at) => nodeBy(`n${at}`, id));
    expect(detectProvider(nodes, auto(config))).toEqual({ provider });
  });

  it.each([
    ['the node group has no node that shows its provider: set spec.provider', {}, []],
    [
      'the nodes of the node group belong to several providers (aws, minikube): set spec.provider',
      {},
      ['', 'aws:///a/i-1'],
    ],
    ['there is no built-in provider for nodes of oci://: use provider custom with a hook', {}, ['oci://p/z/n']],
    [
      'there is no built-in provider for nodes of Metal+aws://x://: use provider custom with a hook',
      {},
      ['Metal+aws://x'],
    ],
    ['there is no built-in provider for nodes of bare://: use provider custom with a hook', {}, ['bare']],
    [
      'the nodes run on AWS, but config does not name their group: set config.nodegroup (a managed node group, provider eks) or config.autoScalingGroup (any other group, provider asg)',
      {},
      ['aws:///a/i-1'],
    ],
  ])('is missing with a problem: %s', (problem, config, ids) => {
    const nodes = ids.map((id, at) => nodeBy(`n${at}`, id));
    expect(detectProvider(nodes, auto(config))).toEqual({ problem });
  });

  it('depends only on the nodes of the pool', () => {
    const nodes = [aNode('n1'), nodeBy('n2', 'gce://p/z/n')].map((node, at) => ({
      ...node,
      labels: { role: `${at}` },
    }));
    expect(detectProvider(nodes, auto({ autoScalingGroup: 'own', nodeSelector: 'role=0' }))).toEqual({
      provider: 'asg',
    });
  });

  it('stays valid while config names its kind of group; minikube never does', () => {
    const [named, own] = [{ config: { nodegroup: 'games' } }, { config: { autoScalingGroup: 'own' } }];
    expect([isDetectionReusable('eks', named), isDetectionReusable('eks', own)]).toEqual([true, false]);
    expect([isDetectionReusable('asg', named), isDetectionReusable('asg', own)]).toEqual([false, true]);
    expect(isDetectionReusable('minikube', { config: { ...named.config, ...own.config } })).toBe(false);
  });
});

describe('the time of a cordon', () => {
  const timeOf = (at: number) =>
    cordonedAtOf({ annotations: { [NODE_ANNOTATIONS.cordonedAt]: new Date(at).toISOString() } }, NOW);

  it('is accepted up to one minute ahead of the clock', () => {
    expect(timeOf(ago(-0.5))).toBe(ago(-0.5));
    expect(timeOf(ago(-1))).toBe(ago(-1));
    expect(timeOf(ago(-1) + 1)).toBeUndefined();
  });
});

describe('the pool of a node', () => {
  const group = aGroup(['n1']);

  it.each(['xaws:///eu-west-1a/i-1', 'aws:///eu-west-1a/i-1/more'])(
    'is not derived from the malformed provider id %s',
    (providerId) => {
      expect(instanceOf({ providerId })).toBeUndefined();
    },
  );

  it('is not looked up at the provider if config has neither a node group nor a selector', () => {
    const spec = aSpec({ provider: 'asg', config: { autoScalingGroup: 'own' } });
    expect(unknownInstances([aNode('n2')], spec, group)).toEqual([]);
    const locations = new Map([['i-2', 'gone' as const]]);
    expect(membershipOf(aNode('n2'), { spec, group, locations })).toEqual({ kind: 'foreign' });
  });

  it('is looked up at the provider if the selector of the group matches the node', () => {
    const spec = aSpec({ provider: 'asg', config: { autoScalingGroup: 'own', nodeSelector: 'role=game' } });
    const nodes = [aNode('n2', { labels: { role: 'game' } }), aNode('n3', { labels: { role: 'web' } })];
    expect(unknownInstances(nodes, spec, group)).toEqual(['i-2']);
  });

  it('does not include a labelled node until the location of its machine is known', () => {
    expect(membershipOf(aNode('n2'), { spec: aSpec(), group, locations: new Map() })).toEqual({ kind: 'foreign' });
    const hybrid = aNode('n2', { providerId: 'eks-hybrid:///eu-west-1/c/mi-1' });
    expect(membershipOf(hybrid, { spec: aSpec(), group, locations: new Map() })).toEqual({ kind: 'foreign' });
  });

  it('includes the control plane with provider minikube, but not with custom', () => {
    const plane = aNode('n1', { labels: { 'node-role.kubernetes.io/control-plane': '' } });
    const selection = (provider: 'custom' | 'minikube') => ({ spec: { provider, config: {} }, locations: new Map() });
    expect(membershipOf(plane, selection('minikube')).kind).toBe('member');
    expect(membershipOf(plane, selection('custom')).kind).toBe('foreign');
  });

  it('is selected by nodeSelector alone with provider custom', () => {
    const spec = { provider: 'custom' as const, config: { nodegroup: 'other', nodeSelector: 'role=game' } };
    const node = aNode('n1', { labels: { role: 'game' } });
    expect(membershipOf(node, { spec, locations: new Map() }).kind).toBe('member');
  });

  it.each([
    ['custom', {}, true],
    ['minikube', {}, true],
    ['asg', { autoScalingGroup: 'own' }, false],
    ['eks', { nodegroup: 'games' }, true],
  ] as const)(
    'while the provider does not answer, with provider %s and config %o, includes the node: %s',
    (provider, config, claimed) => {
      expect(mayBelongByLabels(aNode('n1'), { provider, config })).toBe(claimed);
      expect(
        mayBelongByLabels(aNode('n1', { taints: [{ key: 'agones.dev/agones-system', effect: 'NoSchedule' }] }), {
          provider,
          config,
        }),
      ).toBe(false);
    },
  );
});

it('gives objects the same pool key if they select the same group, the same labels, or minikube', () => {
  const key = (provider: 'auto' | 'asg' | 'custom' | 'minikube', config: Record<string, string>) =>
    poolKeyOf({ provider, config });
  expect(key('auto', { autoScalingGroup: 'own' })).toBe(key('asg', { autoScalingGroup: 'own' }));
  expect(key('asg', { autoScalingGroup: 'own' })).not.toBe(key('asg', { autoScalingGroup: 'other' }));
  expect(key('custom', { autoScalingGroup: 'own' })).toBe(key('custom', {}));
  expect(key('auto', {})).toBe(key('minikube', {}));
  expect(key('custom', {})).not.toBe(key('minikube', {}));
  expect(key('minikube', {})).toBe('nodes minikube ');
  // An invalid object keeps the pool that it names.
  expect(key('minikube', { nodeSelector: '=' })).toBe('nodes minikube ');
});

it('uncordons eligible nodes first, then by most games, most sessions, age and name', () => {
  const of = (name: string, node: object, more: object = {}) => aPoolNode(name, { node: aNode(name, node), ...more });
  const ordered = [
    of('n9', {}, { gamePods: 2 }),
    of('n8', {}, { gamePods: 1, protectedServers: 1 }),
    of('n7', { createdAt: ago(900) }, { gamePods: 1 }),
    of('n1', {}, { gamePods: 1 }),
    of('n2', {}, { gamePods: 1 }),
    of('n0', { ineligible: true }, { gamePods: 9 }),
  ];
  expect([...ordered].reverse().sort(byUncordonOrder)).toEqual(ordered);
});
