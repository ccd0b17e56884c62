import { expect, it, onTestFinished } from 'vitest';
import { ZONE_LABEL } from '../../sim/eks/cluster-objects.ts';
import { HOST_LABEL, type Workload } from '../../sim/eks/workload.ts';
import { bindVolume, tiedTo } from '../beds/scaler-volumes.ts';
import { WorkloadBed, ZONES } from '../beds/scaler-workloads.ts';

/** Volumes that keep no machine from sleeping. */

const NIGHT = { sessions: 'none', ignoreBudgetsAtZero: true };

async function start(workloads: readonly Workload[]) {
  const bed = await WorkloadBed.start(3, workloads);
  onTestFinished(() => bed.world.close());
  const cluster = bed.world.outside.cluster();
  return { bed, cluster, nodes: cluster.machines.list().map(({ node }) => node) };
}

it('a group sleeps beside network volumes, a released local volume, and one of a lost node', async () => {
  const { bed, cluster, nodes } = await start([{ name: 'db', kind: 'StatefulSet', replicas: 3 }]);
  const local = { local: { path: '/data' } };
  bindVolume(cluster, 'efs', { csi: { driver: 'efs.csi.aws.com' } });
  bindVolume(cluster, 'one-zone', { csi: { driver: 'efs.csi.aws.com' }, ...tiedTo(ZONE_LABEL, ZONES[1]) });
  bindVolume(cluster, 'fsx', { csi: { driver: 'fsx.csi.aws.com' } });
  bindVolume(cluster, 'lost', { ...local, ...tiedTo(HOST_LABEL, 'gone') });
  bindVolume(cluster, 'released', { ...local, ...tiedTo(HOST_LABEL, nodes[0] ?? '') }, 'Released');
  bed.put(NIGHT);
  await bed.run(15);
  expect([bed.group.desired, bed.alarms()]).toEqual([0, []]);
});

it.each([
  ['/var/log/web', 0],
  ['/run/containerd', 0],
  ['/opt/agent.sock', 0],
  ['/var/logistics', 1],
])('a mounted hostPath volume of %s keeps %i machines', async (path, machines) => {
  const { bed, cluster } = await start([{ name: 'web', replicas: 1, volume: 'efs' }]);
  for (const { metadata } of cluster.store.list('persistentvolumes'))
    cluster.content.remove('persistentvolumes', metadata.name);
  bindVolume(cluster, 'data-web', { hostPath: { path } });
  bed.put(NIGHT);
  await bed.run(15);
  expect(bed.group.desired).toBe(machines);
});

it.each([
  ['alone', [], 0],
  ['beside a database with a local volume', [{ name: 'db', kind: 'StatefulSet', replicas: 1, volume: 'local' }], 1],
] as const)(
  'ephemeral volumes %s keep no machine, and cancel no drain while they outlive their pods',
  async (_, others, kept) => {
    const { bed, cluster, nodes } = await start(others);
    const { store, content } = cluster;
    const create = store.create.bind(store);
    const volumes = [{ name: 'scratch', ephemeral: { volumeClaimTemplate: { spec: {} } } }];
    store.create = (resource, object, ...rest) =>
      create(
        resource,
        object.metadata.labels?.app === 'cache' ? { ...object, spec: { ...(object.spec as object), volumes } } : object,
        ...rest,
      );
    const cache: Workload = { name: 'cache', replicas: 3, firstNodes: nodes, stopSeconds: 30, requests: { cpu: '3' } };
    bed.workloads.apply(cache);
    const lastUsed = new Map<string, number>();
    // Kubernetes deletes such a volume after its pod, here just after the next tick.
    const followPods = (minute: number): void => {
      for (const { metadata, spec } of bed.workloads.podsOf(cache).filter((pod) => pod.spec.nodeName)) {
        const name = `${metadata.name}-scratch`;
        if (!lastUsed.has(name)) bindVolume(cluster, name, { local: {}, ...tiedTo(HOST_LABEL, spec.nodeName) });
        lastUsed.set(name, minute);
      }
      for (const [name, at] of lastUsed) if (minute === at + 1) content.remove('persistentvolumes', name);
    };
    for (let minute = 0; minute < 2; minute++) bed.passMinute();
    followPods(0);
    expect(lastUsed.size).toBe(3);
    bed.put(NIGHT);
    for (let minute = 1; minute <= 20; minute++) {
      await bed.run(1);
      followPods(minute);
    }
    const actions = bed.objectOutcomes().flatMap(({ report }) => report.actions.map(({ kind }) => kind));
    expect(actions).toContain('cordoned');
    expect(actions).not.toContain('uncordoned');
    expect([bed.group.desired, bed.alarms()]).toEqual([kept, []]);
  },
);
