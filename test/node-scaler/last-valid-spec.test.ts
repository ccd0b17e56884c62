import { beforeEach, expect, test } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import type { GameServerNodeSpec } from '../../lib/node-scaler/gameservernode/spec.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import { ClusterBed } from '../beds/scaler-cluster.ts';
import { ago, OBJECT } from '../beds/scaler-plain.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
});

const schedule = { name: 'noon', timezone: 'UTC', cron: '3 12 * * *', durationMinutes: 60, replicas: 4 };

/** Lets a tick see a schedule that opens in three minutes, and then saves a typing error with other sizes. */
async function spoil(more: object = {}): Promise<void> {
  bed.extra = { schedules: [schedule] };
  await bed.run();
  bed.objects = bed.objects?.map((one) => ({ ...one, generation: 2 }));
  bed.extra = { replicas: 9, schedules: [{ ...schedule, cron: '3 12 * * 5-1', replicas: 9 }], ...more };
}

test('a GameServerNode that becomes invalid reports that, and keeps scaling by its last valid spec', async () => {
  await spoil();
  await bed.pass(3);
  expect(bed.world.group?.desired).toBe(4);
  expect(bed.takeEvents()).toEqual(['Warning InvalidSpec', 'Normal NodesOrdered']);
  expect(bed.condition('Valid')).toMatchObject({
    status: 'False',
    message: expect.stringMatching(/^spec.schedules\[0\].cron: .* last valid spec \(generation 1\)$/),
  });
});

test('an invalid GameServerNode can still be paused', async () => {
  await spoil({ paused: true });
  await bed.pass(3);
  expect([bed.world.group?.desired, bed.condition('AtTarget')?.reason]).toEqual([2, 'Paused']);
});

test('a new object does not inherit the spec of a deleted one of its name', async () => {
  await spoil();
  bed.objects = [bed.objectOf(OBJECT, { uid: 'another' })];
  await bed.pass(3);
  expect(bed.calls).not.toContain('snapshot');
});

/** Runs a tick for an object whose spec was `last`. The provider knows only the node group games. */
async function tickOf(
  spec: object,
  last: Record<string, unknown>,
  more: { older?: object; withoutAgones?: boolean } = {},
) {
  const { cluster, provider, ledgerStore } = bed.world;
  const missing = { problems: [{ path: 'spec.config.nodegroup', message: 'no such group' }], warnings: [] };
  const providerOf = ({ config }: GameServerNodeSpec) =>
    config.nodegroup === 'games' ? provider : { ...provider, validate: async () => missing };
  const older = more.older ? [{ name: 'older', createdAt: ago(9), spec: more.older }] : [];
  const outcomes = await reconcilePools([...older, { name: OBJECT, uid: 'u', createdAt: ago(1), spec }], {
    cluster: {
      ...cluster,
      snapshot: async () => ({ ...(await cluster.snapshot()), withoutAgones: more.withoutAgones ?? false }),
    },
    portsOf: () => ({ ledger: ledgerStore, provider: providerOf }),
    memories: new Map([['u', { lastValid: { generation: 1, spec: last } }]]),
    times: cronTimes,
    clock: () => bed.now,
    deadline: ago(-1),
  });
  return outcomes.at(-1);
}

test.each([
  ['the provider', { config: { nodegroup: 'gmaes' } }, 'spec.config.nodegroup'],
  ['a cluster without Agones', { buffer: { places: 1 } }, 'spec.buffer'],
])('a spec that only %s finds wrong does not replace the last valid one', async (_, mistake, path) => {
  const last = { ...bed.spec(), replicas: 3, sessions: { podSelector: 'game' } };
  expect(await tickOf({ ...last, replicas: 9, ...mistake }, last, { withoutAgones: true })).toMatchObject({
    problems: [{ path }],
    report: { actions: [{ kind: 'increased', by: 1 }] },
    memory: { lastValid: { spec: last } },
  });
});

test('the last valid spec is not used for a pool that an older object has by now', async () => {
  const outcome = await tickOf({ replicas: -1 }, { ...bed.spec(), replicas: 3 }, { older: bed.spec() });
  expect(outcome).toMatchObject({ problems: [{ path: 'spec.replicas' }], report: { actions: [] } });
  expect(JSON.stringify(outcome)).not.toContain('last valid');
});

test.each(['validate', 'snapshot'])(
  'while %s fails, the status keeps its numbers, their time and their generation',
  async (call) => {
    await bed.run();
    bed.objects = bed.objects?.map((one) => ({ ...one, generation: 2 }));
    bed.reject(call);
    await bed.pass(3);
    expect(bed.status()).toMatchObject({
      nodes: { active: 2 },
      observedGeneration: 1,
      lastObservedAt: '2026-01-15T12:00:00.000Z',
    });
    bed.recover();
    await bed.pass();
    expect([bed.status().observedGeneration, bed.status().lastObservedAt]).toEqual([2, undefined]);
  },
);
