import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { afterCall, did, nextTick } from '../../../test/beds/scaler-pool.ts';
import { changeLedger, drainingNodePool } from '../../../test/beds/scaler-providers.ts';
import { pass, untouched } from '../../../test/beds/scaler-registered.ts';
import { failing } from '../../../test/doubles/failing-calls.ts';
import type { EpochMs } from '../../time.ts';
import { reopenPoolsOfDeletedObjects } from '../left-pools.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import { type KarpenterPool, POD_ANNOTATIONS } from '../state/observation.ts';
import type { KarpenterPools, Lease } from '../state/ports.ts';

type Limit = KarpenterPool['limitSetBy'];

/** The NodePool `apps` with the active node n1, beside the NodePool `old`. `limits` says who has closed each. */
async function nodePools(replicas: number, limits: Record<string, Limit>, closedPool?: string): Promise<ScalerBed> {
  const bed = drainingNodePool();
  const { world } = bed;
  const base = (await world.provider.readKarpenterPool?.()) as KarpenterPool;
  const poolOf = (name: string) => ({ ...base, name, isClosed: limits[name] !== undefined, limitSetBy: limits[name] });
  const karpenter: KarpenterPools = {
    list: async () => ['old', 'apps'].map(poolOf),
    setClosed: ({ name }, isClosed) =>
      world.intercept({ operation: 'karpenter', subject: name }, () => {
        if (isClosed) limits[name] = 'berth';
        else delete limits[name];
      }),
  };
  Object.assign(world.cluster, { karpenter });
  const { provider } = world;
  world.providerBy = () => ({ ...provider, readKarpenterPool: async () => poolOf('apps') });
  world.ledger = { version: 0, pendingDeletions: [] };
  if (closedPool) changeLedger(bed, { closedPool });
  bed.changeNode('n1', { unschedulable: false, annotations: {} });
  bed.replicas = replicas;
  return bed;
}

const CLOSED = { kind: 'pool-closed', pool: 'apps' };
const CORDONED = { kind: 'cordoned', node: 'n1' };

describe('a NodePool with a target of 0', () => {
  it.each<[string, Record<string, Limit>, string | undefined, object[], number]>([
    ['is open', {}, undefined, [CLOSED], 1],
    ['is recorded but open', {}, 'apps', [CLOSED], 0],
    ['is closed but not recorded', { apps: 'berth' }, undefined, [], 1],
    ['follows another', { old: 'berth' }, 'old', [{ kind: 'pool-opened', pool: 'old' }, CLOSED], 2],
    ['follows one that is gone', {}, 'gone', [CLOSED], 2],
  ])('that %s is closed and recorded before its nodes are cordoned', async (_, limits, recorded, actions, writes) => {
    const bed = await nodePools(0, limits, recorded);
    expect((await nextTick(bed)).report.actions).toEqual([...actions, CORDONED]);
    expect(limits).toEqual({ apps: 'berth' });
    expect(bed.world.ledger).toEqual({ version: writes, pendingDeletions: [], closedPool: 'apps' });
  });

  it.each([
    ['writeLedger', undefined, 'ledger'],
    ['karpenter', undefined, 'closePool'],
    ['karpenter', 'old', 'openPool'],
  ] as const)('keeps its nodes if the call %s fails while the ledger names %s', async (call, recorded, operation) => {
    const bed = await nodePools(0, { old: 'berth' }, recorded);
    const { report } = await nextTick(bed, failing(call, 'rejected').intercept);
    expect(report).toMatchObject({ actions: [], errors: [{ operation }] });
  });

  it('is not recorded after the deadline', async () => {
    const bed = await nodePools(0, {});
    await bed.tick(untouched, 0);
    expect(bed.world.ledger.closedPool).toBeUndefined();
  });

  it('is not closed if the time runs out while it is recorded', async () => {
    const bed = await nodePools(0, {});
    const stalls = afterCall('writeLedger', () => pass(bed));
    expect(await did(bed, stalls)).toEqual([]);
  });
});

describe('a NodePool that wakes', () => {
  it.each<[Limit, string | undefined, Limit, number]>([
    ['berth', 'apps', undefined, 1],
    ['berth', undefined, undefined, 0],
    ['others', 'apps', 'others', 1],
  ])('with a limit of %s and %s in the ledger keeps the limit of %s', async (limit, recorded, left, writes) => {
    const limits = { apps: limit };
    const bed = await nodePools(1, limits, recorded);
    expect((await nextTick(bed)).report.actions).toEqual(left ? [] : [{ kind: 'pool-opened', pool: 'apps' }]);
    expect([limits.apps, bed.world.ledger]).toEqual([left, { version: writes, pendingDeletions: [] }]);
  });

  it('stays closed once the opening of an earlier NodePool is throttled', async () => {
    const bed = await nodePools(1, { old: 'berth', apps: 'berth' }, 'old');
    const { intercept, times } = failing('karpenter', 'throttled');
    await nextTick(bed, intercept);
    expect([times('karpenter'), bed.world.ledger.closedPool]).toEqual([1, 'old']);
  });

  it.each([
    ['has lost the CRD', { list: async () => undefined }],
    ['can have none', undefined],
  ])('forgets an earlier NodePool if the cluster %s', async (_, karpenter) => {
    const bed = await nodePools(1, {}, 'old');
    Object.assign(bed.world.cluster, { karpenter });
    expect([await did(bed), bed.world.ledger.closedPool]).toEqual([[], undefined]);
  });
});

it('the NodePool of a deleted GameServerNode is opened and forgotten', async () => {
  const limits: Record<string, Limit> = { apps: 'berth' };
  const { world, now } = await nodePools(0, limits, 'apps');
  const lease: Lease = {
    ...{ ledgers: new Map([['game', world.ledger]]), memories: new Map(), announcements: [], lastTick: undefined },
    ledgerOf: () => world.ledgerStore,
    end: async () => [],
  };
  const ports = { cluster: world.cluster, clock: () => now, deadline: (now + 1) as EpochMs };
  await reopenPoolsOfDeletedObjects(lease, [], ports);
  expect([limits, world.ledger]).toEqual([{}, { version: 1, pendingDeletions: [] }]);
});

describe('the annotation do-not-disrupt', () => {
  const { doNotDisrupt } = POD_ANNOTATIONS;

  it.each([
    ['Berth sets with its cordon goes with it', {}, { [doNotDisrupt]: 'true', [NODE_ANNOTATIONS.guarded]: 'true' }],
    ['somebody else has set stays as it is', { [doNotDisrupt]: 'false' }, { [doNotDisrupt]: 'false' }],
  ])('that %s', async (_, before, during) => {
    const bed = await nodePools(0, { apps: 'berth' }, 'apps');
    bed.changeNode('n1', { annotations: before });
    expect(await did(bed)).toEqual(['cordoned n1']);
    expect(bed.world.nodes.get('n1')?.annotations).toMatchObject(during);
    bed.replicas = 1;
    expect(await did(bed)).toContain('uncordoned n1');
    expect(bed.world.nodes.get('n1')?.annotations).toEqual(before);
  });
});
