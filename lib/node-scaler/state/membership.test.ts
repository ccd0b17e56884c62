import { describe, expect, it } from 'vitest';
import { instanceOf, membershipOf, poolKeyOf, type Selection, unknownInstances } from './membership.ts';
import type { Group, ObservedNode } from './observation.ts';

const node = (fields: Partial<ObservedNode> = {}): ObservedNode => ({
  name: 'n1',
  uid: 'uid-n1',
  resourceVersion: '1',
  providerId: 'aws:///eu-west-1a/i-1',
  labels: { 'eks.amazonaws.com/nodegroup': 'games' },
  annotations: {},
  taints: [],
  unschedulable: false,
  ready: true,
  createdAt: 0 as ObservedNode['createdAt'],
  deleting: false,
  ineligible: false,
  allocatable: {},
  ...fields,
});

const group: Group = {
  steady: true,
  desired: 1,
  min: 0,
  max: 9,
  instances: new Map([['i-1', 'InService']]),
  terminateSuspended: false,
};

const eks: Selection = { spec: { provider: 'eks', config: { nodegroup: 'games' } }, group, locations: new Map() };
const kindOf = (one: ObservedNode, selection: Selection = eks) => membershipOf(one, selection).kind;

describe('the instance of a node', () => {
  it.each([
    ['aws:///eu-west-1a/i-0abc', 'i-0abc'],
    ['aws:///eu-west-1a/0a1b/fargate-ip-10-0-0-1.eu-west-1.compute.internal', undefined],
    ['eks-hybrid:///eu-west-1/cluster/mi-1', undefined],
    ['gce://project/zone/name', 'name'],
    [
      'azure:///subscriptions/s/resourceGroups/MC_x/providers/Microsoft.Compute/virtualMachineScaleSets/aks-A-1-vmss/virtualMachines/10',
      'aks-a-1-vmss_10',
    ],
    ['azure:///subscriptions/s/resourceGroups/x/providers/Microsoft.Compute/virtualMachines/vm', undefined],
    ['', undefined],
  ])('with provider id "%s" is %s', (providerId, expected) => {
    expect(instanceOf({ providerId })).toBe(expected);
  });
});

describe('a node', () => {
  it('is a member if its machine is in the group, whatever its labels say', () => {
    expect(kindOf(node({ labels: {} }))).toBe('member');
  });

  it('is a stray if it is labelled as a member and its machine is in another group', () => {
    const elsewhere = { ...eks, locations: new Map([['i-2', 'elsewhere' as const]]) };
    expect(kindOf(node({ providerId: 'aws:///a/i-2' }), elsewhere)).toBe('stray');
  });

  it('is a member if it is labelled as one and its machine is in no group any more', () => {
    const gone = { ...eks, locations: new Map([['i-2', 'gone' as const]]) };
    expect(membershipOf(node({ providerId: 'aws:///a/i-2' }), gone)).toEqual({ kind: 'member', instance: 'i-2' });
  });

  it('is left out if its machine joined after the group was read', () => {
    const here = { ...eks, locations: new Map([['i-2', 'here' as const]]) };
    expect(kindOf(node({ providerId: 'aws:///a/i-2' }), here)).toBe('foreign');
  });

  it.each(['agones.dev/agones-system', 'agones.dev/agones-metrics'])(
    'belongs to no node group if it has the taint %s',
    (taint) => {
      expect(kindOf(node({ taints: [{ key: taint, effect: 'NoSchedule' }] }))).toBe('foreign');
    },
  );

  it('is selected by labels with provider custom, except for the control plane', () => {
    const custom: Selection = {
      spec: { provider: 'custom', config: { nodeSelector: 'role=game' } },
      locations: new Map(),
    };
    expect(kindOf(node({ labels: { role: 'game' } }), custom)).toBe('member');
    expect(kindOf(node({ labels: { role: 'web' } }), custom)).toBe('foreign');
    const plane = { role: 'game', 'node-role.kubernetes.io/control-plane': '' };
    expect(kindOf(node({ labels: plane }), custom)).toBe('foreign');
  });
});

it('locates only the machines of labelled nodes that are missing in the group', () => {
  const nodes = [
    node(),
    node({ providerId: 'aws:///a/i-2' }),
    node({ providerId: 'aws:///a/i-3', labels: {} }),
    node({ providerId: '' }),
  ];
  expect(unknownInstances(nodes, eks.spec, group)).toEqual(['i-2']);
});

it('compares pools by their group, or by their selector in any order', () => {
  const key = (provider: 'auto' | 'eks' | 'custom' | 'minikube', config: Record<string, string>) =>
    poolKeyOf({ provider, config });
  expect(key('auto', { nodegroup: 'a' })).toBe(key('eks', { nodegroup: 'a' }));
  expect(key('eks', { nodegroup: 'a' })).not.toBe(key('eks', { nodegroup: 'b' }));
  expect(key('custom', { nodeSelector: 'a=1,b=2' })).toBe(key('custom', { nodeSelector: 'b=2, a=1' }));
  expect(key('custom', { nodeSelector: 'a=1' })).not.toBe(key('custom', {}));
  expect(key('custom', { nodeSelector: 'a=1,bc=2' })).not.toBe(key('custom', { nodeSelector: 'a=1b,c=2' }));
  expect(key('custom', { nodegroup: 'a' })).not.toBe(key('eks', { nodegroup: 'a' }));
});
