import { expect, it } from 'vitest';
import { aPendingPod, NOW } from '../../../test/beds/scaler-plain.ts';
import { aWebhook } from '../../../test/doubles/scaler/webhooks.ts';
import type { OpenCluster } from './changes.ts';
import { waitUntilAwake } from './wait-until-awake.ts';

const MINUTE_MS = 60_000;
const SPECS = {
  group: { provider: 'eks', config: { nodegroup: 'system' } },
  pool: { provider: 'karpenter', config: { nodepool: 'apps' } },
};

function anAwakeObject(name: keyof typeof SPECS) {
  const conditions = ['Valid', 'AtTarget'].map((type) => ({
    type,
    status: 'True',
    reason: type,
    message: '',
    observedGeneration: 1,
  }));
  const status = { observedGeneration: 1, conditions, nodes: { active: 1 } };
  return { name, generation: 1, spec: { replicas: 1, ...SPECS[name] }, status };
}

it.each([
  [['group'], 0],
  [['pool', 'group'], 2],
  [['group', 'pool'], 2],
] as const)(
  'a wake of %j waits %i minutes for a Pending webhook, which only a NodePool gives a node',
  async (names, waits) => {
    let elapsed = 0;
    const connection = {
      clock: () => NOW + elapsed,
      elapsed: () => elapsed,
      async sleep(ms: number) {
        elapsed += ms;
      },
    };
    const pod = aPendingPod('injector', { labels: { app: 'injector' } });
    const cluster = {
      readPodWebhooks: async () => ({ webhooks: [aWebhook()] }),
      snapshot: async () => ({ pods: [{ ...pod, ready: elapsed >= 2 * MINUTE_MS }] }),
    };
    const reached = { cluster, objects: { list: async () => names.map(anAwakeObject) } };
    const sizes = new Map(names.map((name) => [name, { replicas: 1 }]));
    const changes = await waitUntilAwake({ connection, reached } as unknown as OpenCluster, sizes, {
      timeoutMs: 10 * MINUTE_MS,
    });
    expect(changes).toMatchObject(names.map((name) => ({ name, outcome: 'done' })));
    expect(elapsed).toBe(waits * MINUTE_MS);
  },
);
