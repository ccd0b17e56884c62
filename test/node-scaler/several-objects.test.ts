import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import type { EpochMs } from '../../lib/time.ts';
import { OBJECT, ScalerBed } from '../beds/scaler.ts';

/** Tests that objects of one cluster neither delay each other nor act on each other's nodes. */

function bedWith(nodes: number, replicas: number, kind: 'eks' | 'custom' | 'minikube' = 'eks'): ScalerBed {
  const bed = new ScalerBed(kind, replicas);
  for (let at = 0; at < nodes; at++) bed.addNode();
  return bed;
}

describe('several GameServerNodes', () => {
  it('are independent: an invalid one stops no other, and the older one of two gets a shared pool', async () => {
    const bed = bedWith(1, 2);
    const spec = bed.spec();
    const outcomes = await reconcilePools(
      [
        { name: 'wrong', createdAt: 0 as EpochMs, spec: { replicas: -1 } },
        { name: 'younger', createdAt: 2 as EpochMs, spec: { ...spec, replicas: 9 } },
        { name: OBJECT, createdAt: 1 as EpochMs, spec },
      ],
      {
        cluster: bed.world.cluster,
        portsOf: () => ({ ledger: bed.world.ledgerStore, provider: () => bed.world.provider }),
        times: cronTimes,
        clock: () => bed.now,
        deadline: (bed.now + 1000) as EpochMs,
      },
    );
    const reasons = outcomes.map(({ name, status }) => [name, status.conditions[0]?.reason]);
    expect(Object.fromEntries(reasons)).toEqual({
      wrong: 'InvalidSpec',
      younger: 'ConflictingGameServerNode',
      [OBJECT]: 'Accepted',
    });
    expect(bed.takeLog().increaseBy).toBe(1);
  });
});

describe('an older invalid GameServerNode', () => {
  const younger = { name: 'younger', createdAt: 2 as EpochMs };
  const older = { name: 'older', createdAt: 1 as EpochMs };
  const cron = { name: 'a', timezone: 'UTC', cron: '0 0 17 * * FRI', durationMinutes: 60, replicas: 5 };

  async function reasonsOf(wrong: object, right: object): Promise<(string | undefined)[]> {
    const bed = bedWith(3, 1);
    const outcomes = await reconcilePools(
      [
        { ...older, spec: wrong },
        { ...younger, spec: right },
      ],
      {
        cluster: bed.world.cluster,
        portsOf: () => ({ ledger: bed.world.ledgerStore, provider: () => bed.world.provider }),
        times: cronTimes,
        clock: () => bed.now,
        deadline: (bed.now + 50_000) as EpochMs,
      },
    );
    const valid = outcomes.map(({ status }) => status.conditions.find(({ type }) => type === 'Valid')?.reason);
    if (valid[1] === 'ConflictingGameServerNode') expect(bed.takeLog().changes).toBe(0);
    return valid;
  }

  const games = { replicas: 1, provider: 'eks', config: { nodegroup: 'games' } };

  it('keeps its pool: a typing error must not let a younger object shrink it', async () => {
    expect(await reasonsOf({ ...games, schedules: [cron] }, games)).toEqual([
      'InvalidSpec',
      'ConflictingGameServerNode',
    ]);
    expect(await reasonsOf({ ...games, replicas: -1, provider: 'oke' }, games)).toEqual([
      'InvalidSpec',
      'ConflictingGameServerNode',
    ]);
  });

  it('keeps the nodes that its selector names', async () => {
    const selector = 'eks.amazonaws.com/nodegroup=games';
    const wrong = { replicas: 1, provider: 'custom', config: { nodeSelector: selector } };
    expect(await reasonsOf(wrong, games)).toEqual(['InvalidSpec', 'ConflictingGameServerNode']);
  });

  it.each([[{}], [{ ...games, config: null }], [{ ...games, config: { nodegroup: ['games'] } }], [null]])(
    'claims nothing if it names no pool: %j',
    async (wrong) => {
      expect((await reasonsOf(wrong as object, games))[1]).toBe('Accepted');
    },
  );
});
