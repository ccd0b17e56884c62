import { describe, expect, it } from 'vitest';
import type { ObservedPod } from '../../lib/node-scaler/state/observation.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { ClusterBed, MINUTE_MS } from '../beds/scaler-cluster.ts';
import { changeGroup, did, settledPool } from '../beds/scaler-pool.ts';

const ZONE = 'topology.kubernetes.io/zone';
type Pod = Partial<ObservedPod>;

const cores = (count: number): Pod => ({ requests: { cpu: count * 1000, memory: 0 } });
const DB: Pod = { ...cores(2), hasClaim: true };
const APART: Pod = { ...cores(1), exclusive: ['web'] };
const IN_A: Pod = { constraints: { nodeSelector: { [ZONE]: 'a' }, tolerations: [] } };

/** Gives each node four cores, a letter of `zones`, and its pods, which are named n1-0, n1-1, … */
function fill(bed: ScalerBed, zones: string, pods: readonly (readonly Pod[])[]): void {
  for (const [at, { name, labels }] of [...bed.world.nodes.values()].entries()) {
    bed.changeNode(name, { labels: { ...labels, [ZONE]: zones.charAt(at) }, allocatable: { cpu: '4' } });
    for (const [index, pod] of (pods[at] ?? []).entries()) bed.addPod(name, `${name}-${index}`, pod);
  }
}

function cordoned({ world }: ScalerBed): string[] {
  return [...world.nodes.values()].filter(({ unschedulable }) => unschedulable).map(({ name }) => name);
}

it.each<[string, string, Pod[][], string[]]>([
  ['the last node in the zone of a volume', 'abb', [[DB], [DB, {}], [DB, {}, {}]], ['n2']],
  ['one node in the zone of a volume if several go', 'aabb', [[DB], [DB], [DB, {}], [DB, {}]], ['n1', 'n3']],
  ['a node with a volume, if one without can go', 'aa', [[DB], [{}, {}]], ['n2']],
  ['a node whose pod has no room elsewhere', 'aaa', [[cores(3)], [cores(1), cores(1)], [cores(2), {}, {}]], ['n2']],
  ['replicas that cannot share a node', 'aaa', [[APART], [APART], [cores(2), cores(2)]], ['n3']],
  ['the only node that a pod accepts', 'ab', [[IN_A], [{}, {}]], ['n2']],
  [
    'a volume before another pod, if one must be left without a node',
    'ba',
    [[DB], [IN_A, { ownerKind: 'Job' }]],
    ['n2'],
  ],
  ['a node with a running Job', 'aa', [[{ ownerKind: 'Job' }], [{}, {}]], ['n2']],
])('a shrinking group keeps %s', async (_, zones, pods, going) => {
  const bed = settledPool(zones.length, zones.length - going.length);
  fill(bed, zones, pods);
  await did(bed);
  expect(cordoned(bed)).toEqual(going);
});

it('a node with a database and Jobs is drained before a node with a game session', async () => {
  const bed = settledPool(2, 1);
  const job = { annotations: { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'on-completion' } };
  fill(bed, 'ab', [[], [DB, job, job]]);
  bed.addServer('n1', 'Allocated');
  expect(await did(bed)).toEqual(['cordoned n2']);
});

describe('a drain that a disruption budget blocks', () => {
  async function blocked(other: Pod = {}): Promise<ClusterBed> {
    const bed = new ClusterBed();
    fill(bed, 'ab', [[{}], [other, {}]]);
    bed.world.budgeted.add('n1-0');
    Object.assign(bed, { replicas: 1, extra: { evictionSeconds: 60 } });
    await bed.pass(3);
    expect(cordoned(bed)).toEqual(['n1']);
    return bed;
  }

  it('is swapped for another node, and is not chosen again on the next day even if that one is blocked too', async () => {
    const bed = await blocked();
    await bed.pass();
    expect(cordoned(bed)).toEqual(['n2']);
    bed.replicas = 2;
    await bed.pass();
    bed.later(24 * 60 * MINUTE_MS);
    bed.replicas = 1;
    bed.world.budgeted.add('n2-0').delete('n1-0');
    for (let minute = 0; minute < 6; minute++) {
      await bed.pass();
      expect(cordoned(bed)).toEqual(['n2']);
    }
  });

  it('is not swapped while a budget would block the other node too, and nothing is evicted there', async () => {
    const bed = await blocked();
    bed.world.budgeted.add('n2-1');
    await bed.pass(3);
    expect([cordoned(bed), bed.world.pods.get('default/n2-0')?.deleting]).toEqual([['n1'], undefined]);
    bed.world.budgeted.delete('n2-1');
    await bed.pass(8);
    expect(cordoned(bed)).toEqual(['n2']);
  });

  it.each<[string, Pod]>([
    ['a volume that cannot move', DB],
    ['a Job', { ownerKind: 'Job' }],
    ['a session', { annotations: { 'karpenter.sh/do-not-disrupt': 'true' } }],
  ])('stays and is reported if the other node has %s', async (_, pod) => {
    const bed = await blocked(pod);
    await bed.pass(2);
    expect([cordoned(bed), bed.condition('Degraded')?.reason]).toEqual([['n1'], 'DrainBlocked']);
  });
});

it('a desired capacity that rises with the minimum is not blamed on another autoscaler', async () => {
  const bed = new ClusterBed();
  await bed.pass();
  bed.replicas = 3;
  changeGroup(bed, { min: 3, desired: 3 });
  await bed.pass();
  expect(bed.condition('Degraded')?.status).toBe('False');
});

it('after three increases by another autoscaler, a group does not shrink for two hours, but can still grow', async () => {
  const bed = new ClusterBed();
  await bed.pass();
  for (const left of [2, 2, 3]) {
    changeGroup(bed, { desired: 3 });
    await bed.pass();
    bed.addNode({ grow: false });
    await bed.pass(2);
    expect(bed.world.nodes.size).toBe(left);
  }
  expect(bed.condition('Degraded')).toMatchObject({
    reason: 'ChangedByOthers',
    message: expect.stringContaining('suspended until'),
  });
  bed.replicas = 4;
  await bed.pass();
  expect(bed.world.group?.desired).toBe(4);
  bed.addNode({ grow: false });
  bed.replicas = 2;
  bed.later(115 * MINUTE_MS);
  await bed.pass();
  expect(cordoned(bed)).toEqual([]);
  await bed.pass();
  expect(cordoned(bed)).toHaveLength(2);
});
