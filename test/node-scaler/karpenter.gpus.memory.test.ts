import { describe, expect, it, onTestFinished } from 'vitest';
import { nodePoolInput } from '../../sim/eks/karpenter.ts';
import type { SimulatedCluster } from '../../sim/eks/simulated-cluster.ts';
import { KarpenterBed } from '../beds/scaler-karpenter.ts';
import { NightBed } from '../nights/bed.ts';
import { GPU, group } from '../nights/night.ts';

const MODEL = { name: 'model', replicas: 1, requests: { [GPU]: '1' } };
const TOMORROW = { schedules: [{ name: 'day', timezone: 'UTC', cron: '0 8 * * *', durationMinutes: 60, replicas: 1 }] };

describe.each([
  [['c', 'm', 'r'], false],
  [['m', 'g'], true],
])('a NodePool of the categories %j counts for a pod with a GPU (%s)', (values, counts) => {
  function limitCategories({ content }: SimulatedCluster): void {
    const requirements = [{ key: 'karpenter.k8s.aws/instance-category', operator: 'In', values }];
    content.change('nodepools', 'apps', (pool) => ({ ...pool, spec: { template: { spec: { requirements } } } }));
  }

  async function withoutMachines(): Promise<KarpenterBed> {
    const bed = await KarpenterBed.start([]);
    onTestFinished(() => bed.base.world.close());
    limitCategories(bed.cluster);
    bed.karpenter.failure = 'launch';
    bed.base.workloads.apply(MODEL);
    return bed;
  }

  it('in its own alarm', async () => {
    const bed = await withoutMachines();
    bed.put(1);
    await bed.run(18);
    expect(bed.said('Degraded')).toMatch(counts ? /^PodsPending/ : /^AsExpected/);
  });

  it('while it sleeps, in the alarm of another NodePool', async () => {
    const bed = await withoutMachines();
    bed.cluster.content.add('nodepools', nodePoolInput({ name: 'gpu' }));
    bed.put(0, TOMORROW);
    bed.put(1, { config: { nodepool: 'gpu' } }, 'gpu');
    await bed.run(18);
    expect(bed.said('Degraded', 'gpu')).toMatch(counts ? /^AsExpected/ : /^PodsPending/);
  });

  it('without a schedule, in the check of a node group', async () => {
    const bed = await NightBed.start({
      name: 'gpu',
      source: '',
      groups: { workers: group(1, 0) },
      hasNodePool: true,
      gpus: { each: 1, oneFailsAt: Number.POSITIVE_INFINITY },
      apps: [{ ...MODEL, on: [0] }],
    });
    onTestFinished(() => bed.world.close());
    bed.cluster.content.remove('gameservernodes', 'apps');
    limitCategories(bed.cluster);
    expect(/has no valid schedule[^"]*default\/model/.test(await bed.check('--json'))).toBe(counts);
  });
});
