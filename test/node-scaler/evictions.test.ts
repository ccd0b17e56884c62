import { expect, test } from 'vitest';
import { podInput } from '../../sim/eks/cluster-objects.ts';
import { access, SimulatedEksBed } from '../beds/simulated-eks.ts';

const bed = SimulatedEksBed.use();

test('the cluster client reads attached volumes, and a dry-run eviction names the blocking budget and evicts nothing', async () => {
  await bed.start({ dynamics: false, clusters: [{ name: 'game', access }] });
  const cluster = await bed.connect();
  const { content } = bed.simulation;
  content.addNode({ name: 'n1' });
  const volumesAttached = [{ name: 'disk', devicePath: '' }];
  content.change('nodes', 'n1', (node) => ({ ...node, status: { ...node.status, volumesAttached } }));
  expect(await cluster.readNode('n1')).toMatchObject({ attachedVolumes: 1 });

  const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  for (const name of ['db', 'web'])
    content.add('pods', { ...podInput({ name, node: 'n1', labels: { name } }), status });
  content.add('poddisruptionbudgets', {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'quorum', namespace: 'default' },
    spec: { minAvailable: 1, selector: { matchLabels: { name: 'db' } } },
  });
  const pods = await cluster.podsOn('n1');
  const answers: string[] = [];
  const results = await Promise.all(pods.map((pod) => cluster.checkEviction?.(pod, (answer) => answers.push(answer))));
  expect(results).toEqual(['blocked', 'evicted']);
  expect(answers).toEqual([expect.stringContaining('budget quorum needs 1 healthy pods and has 1')]);
  expect(await cluster.podsOn('n1')).toEqual(pods);
});
