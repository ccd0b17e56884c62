import { expect, it } from 'vitest';
import { unregisterDeletedObjects } from '../../lib/node-scaler/registration/deleted-objects.ts';
import type { Ledger } from '../../lib/node-scaler/state/observation.ts';
import type { EpochMs } from '../../lib/time.ts';
import { NOW } from '../beds/scaler-plain.ts';
import { bedWith } from '../doubles/failing-calls.ts';
import { MemoryRegistry } from '../doubles/memory-registry.ts';

/** Tests the reports about deleted objects, each on its own. */

const REGISTERED: Ledger = { version: 0, pendingDeletions: [], registration: { pool: 'eu' } };

async function leave(ledgers: readonly Ledger[], secondsPerList = 0) {
  const beds = ledgers.map(() => bedWith(0, 0));
  const registry = new MemoryRegistry('eu');
  let now = NOW;
  registry.before = () => {
    now = (now + secondsPerList * 1_000) as EpochMs;
  };
  const outcomes = await unregisterDeletedObjects(
    ledgers.map((ledger, at) => ({ object: String(at), ledger })),
    {
      cluster: bedWith(0, 0).world.cluster,
      ledgerOf: (object) => (beds[Number(object)] ?? bedWith(0, 0)).world.ledgerStore,
      locate: async () => new Map(),
      registry,
      clock: () => now,
      deadline: (NOW + 10_000) as EpochMs,
    },
  );
  return { outcomes, calls: registry.calls, written: beds.map(({ world }) => world.ledger.version) };
}

it('a deleted GameServerNode whose nodes have all left Berth has no findings, and its ledger is updated', async () => {
  const { outcomes, written } = await leave([REGISTERED]);
  expect(outcomes).toEqual([{ name: '0', report: { actions: [], errors: [], findings: [], outOfTime: false } }]);
  expect(written).toEqual([1]);
});

it('a deleted GameServerNode without registered nodes causes no call', async () => {
  const { registration: _, ...ledger } = REGISTERED;
  const { calls, written } = await leave([ledger]);
  expect({ calls, written }).toEqual({ calls: [], written: [0] });
});

it('a deleted GameServerNode that is reached too late reports that time ran out, and causes no call', async () => {
  const { outcomes, calls } = await leave([REGISTERED, REGISTERED], 20);
  expect(outcomes.map(({ report }) => report.outOfTime)).toEqual([false, true]);
  expect(calls).toEqual(['list eu']);
});
