import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { CallError } from '../../lib/errors.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import { registrationsIn } from '../../lib/node-scaler/registration/sync.ts';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import type { Ledger } from '../../lib/node-scaler/state/observation.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerBed } from '../beds/scaler.ts';
import { MemoryRegistry } from '../doubles/memory-registry.ts';
import { Killed } from '../doubles/scaler/faults.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

/** Tests that no task loses its node while the machine may run, and that none keeps a node whose machine has ended. */

const untouched: Intercept = async (_, act) => act();

/** A pool of two nodes that are registered in pool `eu`, with two tasks on n1. */
async function poolOf(kind: 'eks' | 'custom') {
  const bed = new ScalerBed(kind, 2);
  for (const machineId of ['a', 'b']) bed.changeNode(bed.addNode(), { machineId });
  const config = kind === 'eks' ? { nodegroup: 'games' } : {};
  bed.extra = { config: { ...config, pool: 'eu' } };
  const registry = new MemoryRegistry('eu');
  bed.registry = registry;
  await bed.tick(untouched);
  registry.change('eu', 'n1', { tasks: 2 });
  registry.takeCalls();
  return { bed, registry, eu: registry.nodesOf('eu') };
}

function degradedOf(outcome: ObjectOutcome | undefined): string {
  return outcome?.status.conditions.find(({ type }) => type === 'Degraded')?.message ?? '';
}

/** Sets the state of n1's machine in the group. Undefined removes the machine from it. */
function stateOf(bed: ScalerBed, state: string | undefined): void {
  const { group } = bed.world;
  if (group === undefined) throw new Error('the pool has no group');
  const instances = new Map(group.instances);
  if (state === undefined) instances.delete('i-1');
  else instances.set('i-1', state);
  bed.world.group = { ...group, instances };
}

const KEPT = { drain: true, status: 'down', tasks: 2 };

describe.each(['eks', 'custom'] as const)('a registered node (provider %s)', (kind) => {
  it('keeps its tasks if it is deleted and the kubelet of the same machine registers it again', async () => {
    const { bed, eu } = await poolOf(kind);
    const before = bed.world.nodes.get('n1');
    bed.world.nodes.delete('n1');
    await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject(KEPT);
    if (before) bed.world.nodes.set('n1', { ...before, uid: 'uid-again' });
    await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject({ drain: false, status: 'ready', tasks: 2 });
  });

  it('keeps its tasks while the cluster answers with no nodes, and takes new ones afterwards', async () => {
    const { bed, eu } = await poolOf(kind);
    const nodes = new Map(bed.world.nodes);
    bed.world.nodes.clear();
    for (const _ of [1, 2, 3]) await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject(KEPT);
    for (const [name, node] of nodes) bed.world.nodes.set(name, node);
    for (const _ of [1, 2]) await bed.tick(untouched);
    const all = [...eu.values()].map(({ nodeId, drain, status, tasks }) => [nodeId, drain, status, tasks]);
    expect(all.sort()).toEqual([
      ['n1', false, 'ready', 2],
      ['n2', false, 'ready', 0],
    ]);
  });

  it('keeps its tasks however much clocks differ', async () => {
    const { bed, registry, eu } = await poolOf(kind);
    const before = eu.get('n1');
    for (const minutes of [-600, 1200]) {
      bed.now = (bed.now + minutes * 60_000) as EpochMs;
      await bed.tick(untouched);
    }
    expect(eu.get('n1')).toBe(before);
    expect(registry.takeCalls()).toEqual(['read', 'read']);
  });
});

describe('with a provider that cannot be asked about machines', () => {
  it('a node that is gone keeps its tasks, is reported, and is removed when they have ended', async () => {
    const { bed, registry, eu } = await poolOf('custom');
    bed.world.nodes.delete('n1');
    bed.replicas = 1;
    await bed.tick(untouched);
    expect(degradedOf(await bed.tick(untouched))).toMatch(
      /n1 is gone .* it is not known .*berth node show n1 --pool eu/,
    );
    expect(eu.get('n1')).toMatchObject(KEPT);
    registry.change('eu', 'n1', { tasks: 0 });
    expect(degradedOf(await bed.tick(untouched))).toBe('');
    expect([...eu.keys()]).toEqual(['n2']);
  });

  it('tasks are orphaned if another machine takes over the name of their node', async () => {
    const { bed, eu } = await poolOf('custom');
    bed.changeNode('n1', { uid: 'uid-again', machineId: 'c' });
    const outcome = await bed.tick(untouched);
    expect(outcome?.report.actions).toContainEqual({ kind: 'unregistered', node: 'n1', pool: 'eu', orphaned: 2 });
    expect(eu.get('n1')).toMatchObject({ drain: false, tasks: 0 });
  });

  it('tasks are kept if only the uid of their node changes', async () => {
    const { bed, registry, eu } = await poolOf('custom');
    const { machineId: _, ...nameless } = bed.world.nodes.get('n1') ?? {};
    bed.world.nodes.set('n1', { ...nameless, uid: 'uid-again' } as never);
    for (const _again of [1, 2]) await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject(KEPT);
    registry.change('eu', 'n1', { tasks: 0 });
    await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject({ drain: false, status: 'ready', labels: { 'berth/node-uid': 'uid-again' } });
  });

  it('a node that comes back during the tick keeps its tasks until the next one', async () => {
    const { bed, eu } = await poolOf('custom');
    bed.world.ledger = { ...bed.world.ledger, registration: { pool: 'eu', ended: ['uid-n1'] } };
    const { machineId: _, ...nameless } = bed.world.nodes.get('n1') ?? {};
    bed.world.nodes.delete('n1');
    await bed.tick(async ({ operation }, act) => {
      const seen = act();
      if (operation === 'snapshot') bed.world.nodes.set('n1', { ...nameless, uid: 'uid-again' } as never);
      return seen;
    });
    expect(eu.get('n1')).toMatchObject({ tasks: 2 });
  });

  it('a terminated machine stays in the ledger until its node has left Berth, wherever the tick crashes', async () => {
    let deaths = 0;
    for (let after = 0, dead = true; dead; after++) {
      const { bed, registry, eu } = await poolOf('custom');
      bed.addServer('n2', 'Allocated');
      bed.replicas = 1;
      bed.drain('n1');
      bed.extra.drainTasksSeconds = 0;
      let left = after;
      const die = () => {
        left -= 1;
        if (left < 0) throw new Killed();
      };
      registry.before = die;
      await bed.tick(async (_, act) => {
        die();
        return act();
      });
      dead = left < 0;
      if (dead) deaths += 1;
      registry.before = () => undefined;
      for (const _ of [1, 2, 3]) await bed.tick(untouched);
      expect([...eu.keys()], `dead after ${after} calls`).toEqual(['n2']);
      expect(bed.world.ledger.registration).toEqual({ pool: 'eu', digest: expect.any(String) });
    }
    expect(deaths).toBeGreaterThan(12);
  });
});

describe('a machine of a group', () => {
  it('keeps its tasks while it is being detached, because it runs on', async () => {
    const { bed, eu } = await poolOf('eks');
    stateOf(bed, 'Detaching');
    bed.world.nodes.delete('n1');
    await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject(KEPT);
  });

  it('does not count as terminated while another group has it', async () => {
    const { bed, eu } = await poolOf('eks');
    stateOf(bed, undefined);
    bed.world.elsewhere.add('i-1');
    bed.world.nodes.delete('n1');
    for (const _ of [1, 2]) await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject(KEPT);
    bed.world.elsewhere.delete('i-1');
    await bed.tick(untouched);
    expect(eu.has('n1')).toBe(false);
  });

  it('does not count as terminated if its location cannot be read', async () => {
    const { bed, eu } = await poolOf('eks');
    stateOf(bed, undefined);
    bed.world.nodes.delete('n1');
    await bed.tick(async ({ operation }, act) => {
      if (operation === 'locate') throw new CallError('unknown', 'Timeout', 'no answer');
      return act();
    });
    expect(eu.get('n1')).toMatchObject(KEPT);
    await bed.tick(untouched);
    expect(eu.has('n1')).toBe(false);
  });

  it('does not count as terminated because it is in no group, if it never was in one', async () => {
    const { bed, eu } = await poolOf('custom');
    for (const name of ['n1', 'n2']) bed.changeNode(name, { providerId: `aws:///z/i-${name}` });
    await bed.tick(untouched);
    bed.world.group = { steady: true, desired: 1, min: 0, max: 9, instances: new Map(), terminateSuspended: false };
    bed.world.nodes.delete('n1');
    for (const _ of [1, 2]) await bed.tick(untouched);
    expect(eu.get('n1')).toMatchObject(KEPT);
  });
});

it('two GameServerNodes that swap their pools of Berth, and then their nodes, orphan no task', async () => {
  const bed = new ScalerBed('minikube', 1);
  const registry = new MemoryRegistry('eu', 'us');
  const ledgers = new Map<string, Ledger>();
  for (const side of ['left', 'right']) bed.changeNode(bed.addNode(), { labels: { side } });
  /** `left` is the older object. */
  const tick = (pools: readonly [string, string], sides: readonly [string, string]) =>
    reconcilePools(
      ['left', 'right'].map((name, at) => ({
        name,
        createdAt: (bed.now + at) as EpochMs,
        spec: {
          replicas: 1,
          provider: 'minikube',
          config: { nodeSelector: `side=${sides[at]}`, pool: pools[at] ?? '' },
        },
      })),
      {
        cluster: bed.world.cluster,
        portsOf: (name) => ({
          ledger: {
            read: async () => ledgers.get(name) ?? { version: 0, pendingDeletions: [] },
            write: async (next) => {
              ledgers.set(name, { ...next, version: next.version + 1 });
              return { ...next, version: next.version + 1 };
            },
          },
          provider: () => bed.world.provider,
        }),
        registrations: registrationsIn(registry),
        times: cronTimes,
        clock: () => bed.now,
        deadline: (bed.now + 50_000) as EpochMs,
      },
    );
  const places = () =>
    ['eu', 'us'].map((pool) =>
      [...registry.nodesOf(pool).values()].map(({ nodeId, tasks, drain }) => `${nodeId} ${tasks} ${drain}`),
    );
  const ends = (pool: string, node: string) => registry.change(pool, node, { tasks: 0 });

  await tick(['eu', 'us'], ['left', 'right']);
  registry.change('eu', 'n1', { tasks: 3 });
  registry.change('us', 'n2', { tasks: 4 });
  for (const _ of [1, 2, 3]) await tick(['us', 'eu'], ['left', 'right']);
  expect(places()).toEqual([['n1 3 true'], ['n2 4 true']]);
  ends('eu', 'n1');
  ends('us', 'n2');
  for (const _ of [1, 2]) await tick(['us', 'eu'], ['left', 'right']);
  expect(places()).toEqual([['n2 0 false'], ['n1 0 false']]);

  registry.change('eu', 'n2', { tasks: 4 });
  registry.change('us', 'n1', { tasks: 3 });
  for (const _ of [1, 2, 3]) await tick(['us', 'eu'], ['right', 'left']);
  expect(places().map((pool) => pool.toSorted())).toEqual([
    ['n1 0 false', 'n2 4 true'],
    ['n1 3 true', 'n2 0 false'],
  ]);
});

it('an incomplete snapshot of the cluster changes no registration', async () => {
  const { bed, registry, eu } = await poolOf('custom');
  const before = new Map(eu);
  bed.world.nodes.clear();
  await bed.tick(async ({ operation }, act) => {
    const seen = act();
    if (operation === 'snapshot') throw new CallError('unknown', 'Timeout', 'no answer');
    return seen;
  });
  expect(new Map(eu)).toEqual(before);
  expect(registry.takeCalls()).toEqual([]);
});
