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
  bed.reach = async () => {
    const [cutOff, end] = [new AbortController(), bed.now + 52_000];
    const cutOffIfLate = () => bed.now >= end && cutOff.abort();
    slowDown(1_000, cutOffIfLate);
    const reached = await reach({ signal: cutOff.signal });
    const createEvent = reached.objects.createEvent.bind(reached.objects);
    // Events are sent side by side, so their seconds overlap instead of adding up.
    reached.objects.createEvent = async (event) => {
      const answeredAt = bed.now + 1_000;
      slowDown(0, () => {
        bed.now = Math.max(bed.now, answeredAt) as EpochMs;
        cutOffIfLate();
      });
      await createEvent(event);
    };
    return reached;
  };
  bed.retarget(0);
  const sent = () => bed.cloud.store.list('events').filter(({ reason }) => reason === 'ServerDeleted').length;
  const deleted = () => 40 - bed.cloud.store.list('gameservers').filter(({ status }) => status?.nodeName).length;
  const waiting: number[] = [];
  for (let count = 0; count < 12; count++) {
    expect(await bed.tick()).toMatchObject({ kind: 'done', errors: [] });
    waiting.push(deleted() - sent());
  }
  expect(Math.max(...waiting)).toBeGreaterThan(0);
  expect(sent()).toBe(40);
});
