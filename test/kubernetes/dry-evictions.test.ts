import { expect, it, onTestFinished } from 'vitest';
import { connectToApi } from '../../lib/kubernetes/api.ts';
import { clusterOf } from '../../lib/kubernetes/cluster.ts';
import type { ObservedPod } from '../../lib/node-scaler/state/observation.ts';
import { admissionDenied } from '../../sim/kubernetes/api-error.ts';
import { pod, startApiTestBed } from '../../sim/kubernetes/api-test-bed.ts';

it("a webhook like Strimzi's restarts a broker for an eviction, but not for the check of one", async () => {
  const restarted: string[] = [];
  const bed = await startApiTestBed({
    evictionWebhook({ name, dryRun }) {
      if (!dryRun) restarted.push(name);
      throw admissionDenied('drain-cleaner.example.com', 'the operator moves this pod');
    },
  });
  onTestFinished(() => bed.close());
  const token = { get: async () => bed.api.token, renew: async () => undefined };
  const api = connectToApi({ server: bed.api.url, ca: bed.api.caPem }, { token });
  onTestFinished(() => api.close());
  bed.store.create('pods', pod('kafka-0', 'n1'));
  const broker = { namespace: 'default', name: 'kafka-0' } as ObservedPod;

  await expect(clusterOf(api).checkEviction?.(broker)).rejects.toThrow('the operator moves this pod');
  expect(restarted).toEqual([]);
  await expect(clusterOf(api).evictPod(broker)).rejects.toThrow('the operator moves this pod');
  expect(restarted).toEqual(['kafka-0']);
});
