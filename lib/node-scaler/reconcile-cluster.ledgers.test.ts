import { beforeEach, describe, expect, test } from 'vitest';
import { OBJECT } from '../../test/beds/scaler.ts';
import { ClusterBed, LEASE_MS, MINUTE_MS } from '../../test/beds/scaler-cluster.ts';
import { CLUSTER } from '../../test/beds/scaler-lease.ts';
import type { EpochMs } from '../time.ts';
import type { Ledger } from './state/observation.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
});

describe('the ledger of a deleted GameServerNode', () => {
  const remember = async (ledger: Omit<Ledger, 'version'>) => {
    const begun = await bed.leases.begin({
      cluster: CLUSTER,
      scheduledAt: bed.now,
      holder: 'test',
      now: bed.now,
      until: (bed.now + LEASE_MS) as EpochMs,
    });
    if (begun.kind !== 'begun') throw new Error(begun.kind);
    await begun.lease.ledgerOf('gone').write({ version: 0, ...ledger });
    await begun.lease.ledgerOf(OBJECT).write({ version: 0, pendingDeletions: [] });
    await begun.lease.end([]);
    bed.later(MINUTE_MS);
  };
  const remembered = () => [...(bed.leases.clusters.get(CLUSTER)?.ledgers.keys() ?? [])];
  const DAY_MS = 24 * 60 * MINUTE_MS;

  test('is deleted at once if it is empty; other ledgers stay', async () => {
    await remember({ pendingDeletions: [], detectedProvider: 'eks' });
    expect(await bed.run()).toMatchObject({ abandoned: [] });
    expect(remembered()).toEqual([OBJECT]);
  });

  test('is kept for a week if something is unfinished, and then reported as abandoned', async () => {
    const since = bed.now;
    await remember({ pendingDeletions: [{ node: 'n', uid: 'u', since }] });
    expect(await bed.run()).toMatchObject({ abandoned: [] });
    bed.now = (since + 7 * DAY_MS - 1) as EpochMs;
    await bed.run();
    expect(remembered()).toEqual(['gone', OBJECT]);
    bed.now = (since + 7 * DAY_MS) as EpochMs;
    expect(await bed.run()).toMatchObject({ abandoned: ['gone'] });
    expect(remembered()).toEqual([OBJECT]);
  });

  test('is kept while its nodes may be registered with Berth', async () => {
    await remember({ pendingDeletions: [], registration: { pool: 'prod' } });
    await bed.run();
    expect(remembered()).toEqual(['gone', OBJECT]);
  });

  test('is kept if the objects could not be read', async () => {
    await remember({ pendingDeletions: [] });
    bed.reject('listObjects');
    await bed.run();
    expect(remembered()).toEqual(['gone', OBJECT]);
  });
});
