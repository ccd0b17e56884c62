import { expect, it } from 'vitest';
import { groupNamed, managedTags } from '../../test/doubles/scaler/recorded-aws.ts';
import { checkGroup } from './group-checks.ts';

type Group = Parameters<typeof groupNamed>[2];
type Nodegroup = NonNullable<Parameters<typeof checkGroup>[0]['nodegroup']>;

function check(managed: boolean, more: Group, nodegroup?: Nodegroup) {
  const group = groupNamed('g', { 'i-1': 'InService' }, more);
  return checkGroup({ name: 'g', group, nodegroup }, { cluster: 'game', managed, path: 'spec.config.it' });
}

const managed = (more: Group, nodegroup?: Nodegroup) =>
  check(true, { ...more, Tags: [...managedTags('game', 'fast'), ...(more?.Tags ?? [])] }, nodegroup).warnings;
const own = (more: Group) => check(false, more);

it('checkGroup has no problem and no warning for a group that is set up well', () => {
  expect(own({})).toEqual({ problems: [], warnings: [] });
  expect(managed({})).toEqual([]);
});

const OVERRIDES = { LaunchTemplate: { Overrides: [{ InstanceType: 'm7i.large', WeightedCapacity: '4' }] } };

it.each([
  [
    'Spot by its policy',
    { MixedInstancesPolicy: { InstancesDistribution: { OnDemandPercentageAboveBaseCapacity: 50 } } },
    /Spot .*OnDemandPercentageAboveBaseCapacity/,
  ],
  ['minimum and maximum', { MinSize: 3, MaxSize: 3 }, /both 3.*aws autoscaling update-auto-scaling-group .*--min-size/],
  [
    'balanced zones',
    { AvailabilityZones: ['a', 'b'] },
    /1 of 1 are not protected.*--new-instances-protected-from-scale-in.*set-instance-protection/,
  ],
  [
    'Launch',
    { SuspendedProcesses: [{ ProcessName: 'Launch' }] },
    /Launch .*do not start.*aws autoscaling resume-processes/,
  ],
  [
    'Terminate',
    { SuspendedProcesses: [{ ProcessName: 'Terminate' }] },
    /Terminate .*not removed.*aws autoscaling resume-processes/,
  ],
  ['ReplaceUnhealthy', { SuspendedProcesses: [{ ProcessName: 'ReplaceUnhealthy' }] }, /broken machines stay/],
  [
    'another autoscaler',
    { Tags: [{ Key: 'k8s.io/cluster-autoscaler/enabled', Value: 'true' }] },
    /Cluster Autoscaler .*aws autoscaling delete-tags/,
  ],
  ['a maximum lifetime', { MaxInstanceLifetime: 86_400 }, /lifetime of 86400 s.*rotate\.olderThanSeconds/],
  ['capacity rebalancing', { CapacityRebalance: true }, /--no-capacity-rebalance/],
  ['health checks of a load balancer', { HealthCheckType: 'EBS,ELB' }, /--health-check-type EC2/],
  ['a warm pool', { WarmPoolConfiguration: { InstanceReusePolicy: { ReuseOnScaleIn: true } } }, /ReuseOnScaleIn/],
  ['an instance outside of its one zone', { AvailabilityZones: ['b'] }, /balance its zones.*protectFromScaleIn/],
  [
    'a policy that retains machines',
    { InstanceLifecyclePolicy: { RetentionTriggers: { TerminateHookAbandon: 'retain' } } },
    /billed until.*TerminateHookAbandon/,
  ],
  [
    'a retained machine',
    { Instances: [{ InstanceId: 'i-7', LifecycleState: 'Terminating:Retained' }] },
    /still billed \(i-7\): check with `kubectl get pods/,
  ],
  ['an operator', { Operator: { Principal: 'ec2.example' } }, /only ec2\.example may change.*aws autoscaling describe/],
] as const)('checkGroup warns about %s, and says what to do', (_, more, warning) => {
  expect(own(more as Group)).toEqual({ problems: [], warnings: [expect.stringMatching(warning)] });
});

it('checkGroup advises commands of EKS for a managed group', () => {
  expect(managed({ MinSize: 3, MaxSize: 3 })).toEqual([
    expect.stringContaining('aws eks update-nodegroup-config --cluster-name game --nodegroup-name fast'),
  ]);
  expect(managed({}, { capacityType: 'SPOT' })).toEqual([expect.stringContaining('--capacity-type ON_DEMAND')]);
  expect(managed({ AvailabilityZones: ['a', 'b'], SuspendedProcesses: [{ ProcessName: 'AZRebalance' }] })).toEqual([
    expect.stringMatching(/AZRebalance .*updates .* may fail/),
  ]);
  expect(managed({ Tags: [{ Key: 'k8s.io/cluster-autoscaler/enabled' }] })).toEqual([]);
  expect(managed({}, { nodeRepairConfig: { enabled: true } })).toEqual([
    expect.stringMatching(/local volumes: .* sessions or local volumes, .*--node-repair-config enabled=false/),
  ]);
});

it('checkGroup does not warn about balanced zones if no instance can be ended for that', () => {
  const zones = { AvailabilityZones: ['a', 'b'] };
  const group = groupNamed('g', { 'i-1': 'InService' });
  const Instances = (group.Instances ?? []).map((one) => ({ ...one, ProtectedFromScaleIn: true }));

  expect(own({ ...zones, SuspendedProcesses: [{ ProcessName: 'AZRebalance' }] }).warnings).toEqual([]);
  expect(own({ ...zones, Instances, NewInstancesProtectedFromScaleIn: true }).warnings).toEqual([]);
  expect(own({ ...zones, Instances }).warnings).toHaveLength(1);
});

it.each([
  ['of a managed node group', { Tags: managedTags('game', 'fast') }, /node group fast.*set provider to eks/],
  [
    'of another cluster',
    { Tags: [{ Key: 'kubernetes.io/cluster/other', Value: 'owned' }] },
    /tagged for cluster other, but this is cluster game/,
  ],
  ['of agents', { Tags: [{ Key: 'berth:agents-of', Value: 'Berth' }] }, /is an agent group of Berth/],
  ['that counts processors', { DesiredCapacityType: 'vcpu' }, /counted in vcpu/],
  ['that counts weights', { MixedInstancesPolicy: OVERRIDES }, /counted in weights/],
] as const)('checkGroup has a problem with a group %s', (_, more, problem) => {
  expect(own(more as unknown as Group).problems).toEqual([
    { path: 'spec.config.it', message: expect.stringMatching(problem) },
  ]);
});

it('checkGroup accepts a group that this cluster shares with another', () => {
  const Tags = [{ Key: 'kubernetes.io/cluster/other' }, { Key: 'kubernetes.io/cluster/game' }];
  expect(own({ Tags }).problems).toEqual([]);
});
