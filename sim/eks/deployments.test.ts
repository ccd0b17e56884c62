import { expect, test } from 'vitest';
import { CONTROLLER_LABELS } from './agones-controller.ts';
import { ClusterTestBed, cordon, names, nodes } from './cluster-test-bed.ts';
import { Deployments, type Workload } from './deployments.ts';

/** Two nodes, each in a zone of its own, whose pods have started. */
function running(workload: Workload) {
  const bed = new ClusterTestBed();
  const cluster = bed.running(2, { nodegroups: [{ name: 'a', max: 2, desired: 2, zones: ['zone-a', 'zone-b'] }] });
  const deployments = new Deployments(cluster, [workload]);
  const pass = (minutes: number): void => {
    for (let minute = 0; minute < minutes; minute++) {
      bed.pass(60);
      deployments.advance(bed.now);
    }
  };
  pass(2);
  const waiting = () =>
    cluster.store.list('pods').flatMap(({ spec, status }) => (spec.nodeName ? [] : status.conditions));
  return { bed, cluster, deployments, pass, waiting };
}

test.each([
  ['cpu', '1960m'],
  ['memory', '7Gi'],
])('a pod waits if no node has the %s that it requests', (resource, quantity) => {
  const web = { name: 'web', replicas: 5, requests: { [resource]: quantity } };
  const { deployments, pass, waiting } = running(web);
  pass(3);
  expect(deployments.available(web)).toBe(4);
  const message = `0/2 nodes are available: 2 Insufficient ${resource}.`;
  expect(waiting()).toMatchObject([{ reason: 'Unschedulable', lastTransitionTime: '2026-01-15T12:03:00Z', message }]);
});

test.each([
  [0, 0, []],
  [1_000, 1, [{ cause: 'its pod was deleted' }]],
])('a pod of priority %i that finds no room preempts %i games', (priority, available, killed) => {
  const { bed, cluster, deployments, pass } = running({ name: 'none', replicas: 0 });
  for (const [at, node] of names([...nodes(cluster), ...nodes(cluster)]).entries()) {
    cluster.content.addGameServer({ name: `game-${at}`, state: 'Allocated', node, requests: { cpu: '1960m' } });
  }
  const dns = { name: 'dns', replicas: 1, priority, requests: { cpu: '100m' } };
  deployments.apply(dns);
  pass(2);
  expect(deployments.available(dns)).toBe(available);
  expect(bed.verdicts.killedSessions).toMatchObject(killed);
});

test('a pod gets ready startSeconds after it has started on its node', () => {
  const web = { name: 'web', replicas: 1, startSeconds: 120 };
  const { deployments, pass } = running(web);
  pass(1);
  expect(deployments.available(web)).toBe(0);
  pass(1);
  expect(deployments.available(web)).toBe(1);
});

test('Agones removes a server that has ended only while a pod of its controller runs', () => {
  const agones = { name: 'agones', replicas: 1, labels: CONTROLLER_LABELS };
  const { cluster, deployments, pass } = running(agones);
  cluster.content.addGameServer({ name: 'match', state: 'Allocated', node: names(nodes(cluster))[0] as string });
  deployments.apply({ ...agones, replicas: 0 });
  pass(1);
  cluster.fleets.endGame('match');
  pass(10);
  expect(names(cluster.store.list('pods'))).toEqual(['match']);
  deployments.apply(agones);
  pass(3);
  expect(cluster.store.list('gameservers')).toEqual([]);
});

test('the pod of a StatefulSet returns only to the zone of its volume', () => {
  const { cluster, pass, waiting } = running({ name: 'db', kind: 'StatefulSet', replicas: 1 });
  const node = cluster.store.get('pods', 'db-0', 'default')?.spec.nodeName;
  expect(cluster.store.get('nodes', node)?.status.volumesAttached).toHaveLength(1);
  cordon(cluster, node);
  cluster.content.markDeleted('pods', 'db-0', undefined, 'default');
  pass(1);
  expect(waiting()[0].message).toContain("1 node(s) didn't match PersistentVolume's node affinity");
  expect(cluster.store.get('nodes', node)?.status.volumesAttached).toHaveLength(0);
});

test.each(['StatefulSet', 'Job'])('a volume that exists already shows its zone while the pod of a %s waits', (kind) => {
  const { cluster, waiting } = running({ name: 'db', kind, replicas: 1, volumeZone: 'zone-c' });
  expect(waiting()[0].message).toContain("2 node(s) didn't match PersistentVolume's node affinity");
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions: [{ values: ['zone-c'] }] }] } };
  expect(cluster.store.list('persistentvolumes')).toMatchObject([
    { spec: { nodeAffinity, claimRef: { namespace: 'default', name: 'data-db-0' } } },
  ]);
});

test('a Job completes once, and loses the work of a pod that is deleted', () => {
  const job: Workload = { name: 'job', kind: 'Job', replicas: 2, runSeconds: 300 };
  const { cluster, deployments, pass } = running(job);
  cluster.content.markDeleted('pods', 'job-1', undefined, 'default');
  pass(5);
  expect(deployments.completions(job)).toBe(1);
  pass(20);
  expect(deployments.completions(job)).toBe(2);
});

test('the container of a healthy pod is ready', () => {
  const { cluster } = running({ name: 'web', replicas: 1 });
  const pod = cluster.store.list('pods').find(({ metadata }) => metadata.name.startsWith('web'));
  expect(pod?.status.containerStatuses).toMatchObject([{ ready: true }]);
});

test.each([
  ['one zone', 4, 2, 'zone-a'],
  ['one zone', 6, 1, 'zone-a'],
  ['every zone', 30, 2, undefined],
])('if %s is silent for %i minutes, %i of two pods survive', (_, minutes, survivors, zone) => {
  const web = { name: 'web', replicas: 2, avoids: 'web' };
  const { cluster, deployments, pass } = running(web);
  const before = names(deployments.podsOf(web));
  const repair = cluster.silentNodes.cutOff(zone);
  pass(minutes);
  expect(deployments.available(web)).toBe(zone === undefined ? 0 : 1);
  repair();
  pass(3);
  expect(deployments.available(web)).toBe(2);
  expect(names(deployments.podsOf(web)).filter((name) => before.includes(name))).toHaveLength(survivors);
});

test.each([
  [5, [2, 5]],
  [0, [1, 6]],
])('pods of a lower priority are preempted first, unless their budget is exhausted: it allows %i', (allowed, left) => {
  const spread = { requests: { cpu: '980m' }, spreadBy: 'topology.kubernetes.io/zone' };
  const db = { name: 'db', replicas: 2, priority: 10, ...spread };
  const web = { name: 'web', replicas: 6, minAvailable: 6 - allowed, ...spread };
  const { cluster, deployments, pass } = running(db);
  deployments.apply(web);
  pass(3);
  for (const budget of cluster.store.list('poddisruptionbudgets'))
    cluster.store.updateStatus('poddisruptionbudgets', { ...budget, status: { disruptionsAllowed: allowed } });
  deployments.apply({ name: 'dns', replicas: 1, priority: 1_000, requests: { cpu: '100m' } });
  pass(1);
  expect([deployments.available(db), deployments.available(web)]).toEqual(left);
});
