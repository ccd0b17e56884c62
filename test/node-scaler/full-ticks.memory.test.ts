import { describe, expect, it, onTestFinished } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { podInput } from '../../sim/eks/cluster-objects.ts';
import { CLOUDS, CloudBed } from '../beds/scaler-clouds.ts';

/** Ticks whose work takes longer than they have, because each request to the cluster is slow. */

async function slowBed(name: (typeof CLOUDS)[number], machines: number) {
  const bed: CloudBed = await CloudBed[name](machines);
  onTestFinished(() => bed.close());
  const slowDown = (ms: number, afterEach = () => undefined as unknown) => {
    bed.cloud.intercept = async (_, act) => {
      bed.now = (bed.now + ms) as EpochMs;
      const answer = act();
      afterEach();
      return answer;
    };
  };
  return { bed, slowDown };
}

describe.each(CLOUDS)('on %s', (name) => {
  it.each([
    ['first', 0],
    ['last', 10],
  ])(
    'two empty machines that sort %s are terminated, although refused evictions use up every tick',
    async (_, from) => {
      const { bed, slowDown } = await slowBed(name, 12);
      const { machines, store } = bed.cloud;
      const nodes = [...machines.running].sort();
      const empty = nodes.splice(from, 2);
      const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'web' };
      for (const node of nodes) {
        for (const pod of ['a', 'b', 'c'])
          store.create('pods', podInput({ name: `${node}-${pod}`, node, labels: { app: 'web' }, owner }));
      }
      const metadata = { name: 'web', namespace: 'default' };
      const spec = { minAvailable: 99, selector: { matchLabels: { app: 'web' } } };
      store.create('poddisruptionbudgets', { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec });
      bed.retarget(0, { sessions: 'none' });
      await bed.tick();
      slowDown(1_000);
      const ticks = [];
      for (let count = 0; count < 4; count++) ticks.push(await bed.tick(3));
      bed.pass(3);
      expect(ticks).toMatchObject(Array(4).fill({ objects: [{ report: { outOfTime: true } }] }));
      expect(empty.filter((node) => machines.running.has(node))).toEqual([]);
    },
  );
});

it('events that cannot be sent before the deadline wait for the next tick, and no write fails', async () => {
  const { bed, slowDown } = await slowBed('gke', 10);
  bed.cloud.fleets.add({ name: 'f', replicas: 40 });
  const reach = bed.reach.bind(bed);
  bed.reach = () => {
    const [cutOff, end] = [new AbortController(), bed.now + 52_000];
    slowDown(1_000, () => bed.now >= end && cutOff.abort());
    return reach({ signal: cutOff.signal });
  };
  bed.retarget(0);
  for (let count = 0; count < 12; count++) expect(await bed.tick()).toMatchObject({ kind: 'done', errors: [] });
  const reasons = bed.cloud.store.list('events').map(({ reason }) => reason);
  expect(reasons.filter((reason) => reason === 'ServerDeleted')).toHaveLength(40);
});
