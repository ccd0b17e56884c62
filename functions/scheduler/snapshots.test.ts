import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { SchedulerSnapshot } from '../../lib/scheduler/ports.ts';
import { PROD } from '../../test/support/builders.ts';
import { sharedSnapshots } from './snapshots.ts';

it('calls during a snapshot read either share it, or are merged into one later read', async () => {
  const reads: { options: unknown; resolve: (snapshot: SchedulerSnapshot) => void; reject: (error: Error) => void }[] =
    [];
  const snapshot = sharedSnapshots(
    (_pool, options) => new Promise((resolve, reject) => reads.push({ options, resolve, reject })),
  );
  const first = snapshot(PROD);
  await turn();
  const later = [snapshot(PROD, { atLeast: 7, nodes: ['n1'] }), snapshot(PROD, { atLeast: 3, nodes: ['n2'] })];
  await turn();
  const plain = snapshot(PROD);
  expect(reads).toHaveLength(1);
  reads[0]?.reject(new Error('throttled'));
  expect(await Promise.allSettled([first, plain])).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
  await turn();
  expect(reads.slice(1)).toMatchObject([{ options: { atLeast: 7, nodes: ['n1', 'n2'] } }]);
  reads[1]?.resolve({ index: 7 } as SchedulerSnapshot);
  expect(await Promise.all(later)).toEqual([{ index: 7 }, { index: 7 }]);
  void snapshot(PROD);
  await turn();
  expect(reads).toHaveLength(3);
});
