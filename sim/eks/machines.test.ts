import { beforeEach, describe, expect, test } from 'vitest';
import { isCordoned, isReady } from './cluster-objects.ts';
import { ClusterTestBed, cordon, instanceOn, names, nodes, nodesOf } from './cluster-test-bed.ts';

let bed: ClusterTestBed;

beforeEach(() => {
  bed = new ClusterTestBed();
});

describe('machines', () => {
  test('an instance is Pending, then in service, and then its Node joins and becomes Ready', () => {
    const cluster = bed.clusterOf({ nodegroups: [{ name: 'games', max: 2, desired: 1, zones: ['eu-central-1b'] }] });
    const seen = () => [
      [...(bed.groups.get('eks-games')?.instances.values() ?? [])].map(({ state }) => state).join(),
      nodes(cluster).map(isReady).join(),
    ];
    bed.agenda.settle();
    expect(seen()).toEqual(['Pending', '']);
    bed.pass(39);
    expect(seen()).toEqual(['Pending', '']);
    bed.pass(1);
    expect(seen()).toEqual(['InService', '']);
    bed.pass(50);
    expect(seen()).toEqual(['InService', 'false']);
    bed.pass(10);
    expect(seen()).toEqual(['InService', 'true']);
    const [node] = nodes(cluster);
    expect(node?.metadata).toMatchObject({
      name: 'ip-10-0-0-1.eu-central-1.compute.internal',
      creationTimestamp: '2026-01-15T12:01:30Z',
      labels: { 'eks.amazonaws.com/nodegroup': 'games', 'topology.kubernetes.io/zone': 'eu-central-1b' },
    });
    expect(node?.spec.providerID).toBe(`aws:///eu-central-1b/${cluster.machines.list()[0]?.instance}`);
    expect(node?.status.allocatable).toEqual({ cpu: '3920m', memory: '15Gi', pods: '58', 'ephemeral-storage': '18Gi' });
  });

  test('when the clock moves by one large step, each event still happens at its own time', () => {
    const once = bed.running(3);
    bed.pass(3600);
    const at = nodes(once).map(({ metadata }) => metadata.creationTimestamp);
    expect(at).toEqual(Array(3).fill('2026-01-15T12:01:30Z'));
  });

  test('without a hook, an ended instance leaves its group, then its Node is deleted, then its pods', () => {
    const nodegroups = [{ name: 'games', max: 2, desired: 2, hasHook: false }];
    const cluster = bed.running(2, { nodegroups, fleets: [{ name: 'f', replicas: 1 }] });
    bed.pass(60);
    const [node = ''] = nodesOf(cluster);
    bed.groups.terminate(instanceOn(cluster, node), true);
    expect(bed.groups.get('eks-games')).toMatchObject({ desired: 1 });
    bed.pass(59);
    expect(bed.groups.get('eks-games')?.instances.size).toBe(2);
    bed.pass(1);
    expect(bed.groups.get('eks-games')?.instances.size).toBe(1);
    bed.pass(59);
    expect(names(nodes(cluster))).toContain(node);
    bed.pass(1);
    expect(names(nodes(cluster))).not.toContain(node);
    expect(cluster.store.list('pods').map(({ spec }) => spec.nodeName)).toContain(node);
    bed.pass(61);
    expect(cluster.store.list('pods').map(({ spec }) => spec.nodeName)).not.toContain(node);
  });

  test('a hook can keep a machine that has no Node, and does not drain the Node that joins meanwhile', () => {
    const cluster = bed.running(0, { nodegroups: [{ name: 'games', max: 1, hookSecondsWithoutNode: 1800 }] });
    const letJoin = cluster.machines.delayJoins();
    bed.groups.setDesiredCapacity('eks-games', 1);
    bed.pass(600);
    const [machine] = cluster.machines.list();
    bed.groups.terminate(machine?.instance ?? '', true);
    bed.pass(600);
    letJoin();
    bed.pass(1199);
    expect(nodes(cluster).map((node) => [isReady(node), isCordoned(node)])).toEqual([[true, false]]);
    expect(bed.groups.find(machine?.instance ?? '')?.instance.state).toBe('Terminating:Wait');
    bed.pass(61);
    expect(machine?.running).toBe(false);
  });

  test('a failed machine becomes Unknown and is replaced after the health check', () => {
    const cluster = bed.running(2);
    const [lost = ''] = names(nodes(cluster));
    cluster.machines.lose(instanceOn(cluster, lost));
    bed.pass(41);
    expect(nodes(cluster).map(isReady)).toEqual([false, true]);
    bed.pass(900);
    expect(names(nodes(cluster))).not.toContain(lost);
    expect(nodes(cluster).map(isReady)).toEqual([true, true]);
    expect(bed.groups.get('eks-games')).toMatchObject({ desired: 2 });
  });

  test('a machine can become not ready for a while, or never join', () => {
    const cluster = bed.running(1);
    const instance = instanceOn(cluster, names(nodes(cluster))[0]);
    cluster.machines.setReady(instance, 'False');
    expect(nodes(cluster).map(isReady)).toEqual([false]);
    cluster.machines.setReady(instance, 'True');
    cluster.machines.failNextJoins(1);
    bed.groups.setDesiredCapacity('eks-games', 3);
    bed.pass(3600);
    expect(nodes(cluster).map(isReady)).toEqual([true, true]);
    const inService = [...(bed.groups.get('eks-games')?.instances.values() ?? [])].map(({ state }) => state);
    expect(inService).toEqual(Array(3).fill('InService'));
  });

  test('if names are reused, a new machine takes over the cordoned Node of an old one and loses it later', () => {
    const timings = { leaseSeconds: 160, nodeRemovalSeconds: 200 };
    const cluster = bed.running(1, { reuseNames: true, timings });
    const [name = ''] = names(nodes(cluster));
    cordon(cluster, name);
    const before = cluster.store.get('nodes', name);
    bed.groups.terminate(instanceOn(cluster, name), true);
    bed.pass(61);
    bed.groups.setDesiredCapacity('eks-games', 1);
    bed.pass(110);
    expect(instanceOn(cluster, name)).not.toBe(before?.spec.providerID.split('/')[4]);
    expect(cluster.store.get('nodes', name)).toMatchObject({
      metadata: { uid: before?.metadata.uid },
      spec: before?.spec,
    });
    expect(nodes(cluster).map(isReady)).toEqual([true]);
    // The lease of the old machine has expired, and the new machine renews it.
    bed.pass(60);
    expect(nodes(cluster).map(isReady)).toEqual([true]);
    bed.pass(40);
    expect(nodes(cluster)).toEqual([]);
    bed.groups.setDesiredCapacity('eks-games', 2);
    bed.pass(110);
    expect(names(nodes(cluster))).toEqual(['ip-10-0-0-2.eu-central-1.compute.internal']);
  });
});

describe('the group itself', () => {
  const running = (capacityRebalance = true) => {
    const cluster = bed.running(1, { nodegroups: [{ name: 'games', max: 1, desired: 1, capacityRebalance }] });
    const events: unknown[] = [];
    cluster.machines.onEvent((event) => events.push(event['detail-type']));
    const machines = () => cluster.machines.list().map((machine) => machine.running);
    return { cluster, events, machines, instance: instanceOn(cluster, names(nodes(cluster))[0]) };
  };

  test('replaces an interrupted machine after its two minutes and a health check', () => {
    const { cluster, events, machines, instance } = running(false);
    cluster.machines.interrupt(instance);
    bed.pass(119);
    expect([events, machines()]).toEqual([['EC2 Spot Instance Interruption Warning'], [true]]);
    bed.pass(121);
    expect(machines()).toEqual([false, true]);
  });

  test('does not replace a stopped machine while its health check is suspended', () => {
    const { cluster, machines, instance } = running();
    bed.groups.get('eks-games')?.suspended.add('HealthCheck');
    cluster.machines.stop(instance);
    bed.pass(600);
    expect(machines()).toEqual([false]);
    expect(nodes(cluster)[0]?.spec.taints).toMatchObject([{ key: 'node.cloudprovider.kubernetes.io/shutdown' }]);
  });

  test('launches the replacement of a machine at risk first, even beyond its maximum', () => {
    const { cluster, machines, instance } = running();
    cluster.machines.announce(instance, 'rebalance-recommendation');
    bed.pass(160);
    expect(machines()).toEqual([true, true]);
    bed.pass(61);
    expect(machines()).toEqual([false, true]);
  });

  test('with Capacity Rebalancing, calls the hook for an interrupted machine and launches another at once', () => {
    const { cluster, events, machines, instance } = running();
    cluster.machines.interrupt(instance);
    bed.pass(10);
    expect([events.at(-1), machines()]).toEqual(['EC2 Instance-terminate Lifecycle Action', [true, true]]);
  });

  test.each([
    ['is late', { delaySeconds: 700 }, false, [true]],
    ['finds no better pool', { hasBetterPool: false }, false, [true]],
    ['launches for a protected machine', {}, true, [true, true]],
    ['launches nothing for a protected machine', { launchesForProtected: false }, true, [true]],
  ])('keeps a machine at risk for as long as Capacity Rebalancing %s', (_, conditions, isProtected, meanwhile) => {
    const { cluster, machines, instance } = running();
    const spot = Object.assign(bed.groups.get('eks-games')?.spot ?? {}, conditions);
    bed.groups.protect('eks-games', [instance], isProtected);
    cluster.machines.announce(instance, 'rebalance-recommendation');
    bed.pass(600);
    expect(machines()).toEqual(meanwhile);
    Object.assign(spot, { hasBetterPool: true });
    bed.groups.protect('eks-games', [instance], false);
    bed.pass(600);
    expect(machines()).toEqual([false, true]);
  });

  test('an update of the node group ends a machine that is protected from scale-in', () => {
    const { cluster, machines, instance } = running();
    bed.groups.protect('eks-games', [instance], true);
    cluster.updateNodegroup('games');
    bed.pass(1800);
    expect([machines(), cluster.nodegroups.get('games')?.status]).toEqual([[false, true], 'ACTIVE']);
  });

  test('replaces a detached machine, which runs on', () => {
    const { cluster, instance } = running();
    bed.groups.detach(instance, false);
    bed.pass(600);
    expect(nodes(cluster).map(isReady)).toEqual([true, true]);
  });
});
