import { describe, expect, it } from 'vitest';
import { aServer } from '../../test/beds/scaler-plain.ts';
import { bedWith } from '../../test/doubles/failing-calls.ts';
import { MemoryRegistry } from '../../test/doubles/memory-registry.ts';
import { cronTimes } from '../cron/croner.ts';
import type { EpochMs } from '../time.ts';
import { checkObjects, dryCluster, dryObjectPorts, dryRegistry, withApplied } from './dry-run.ts';

const at = (createdAt: number) => createdAt as EpochMs;

describe('ports of a dry run', () => {
  it('read the real cluster, and simulate changes to it without making them', async () => {
    const { world } = bedWith(1, 1);
    world.servers.set('default/g1', aServer('g1', 'n1'));
    const node = world.nodes.get('n1');
    if (node === undefined) throw new Error('the world has no node');
    const cluster = dryCluster(world.cluster);
    const patched = await cluster.patchNode(
      { ...node, annotations: { a: '1', b: '2' } },
      { annotations: { a: null, c: '3' } },
    );
    expect(patched).toMatchObject({ unschedulable: false, annotations: { b: '2', c: '3' } });
    expect(Object.keys(patched.annotations)).toEqual(['b', 'c']);
    expect(await cluster.patchNode(patched, { unschedulable: true, annotations: {} })).toMatchObject({
      unschedulable: true,
    });
    expect(await cluster.readNode('n1')).toMatchObject({ unschedulable: true });
    expect(await cluster.readGameServer({ namespace: 'default', name: 'g1' })).toEqual(aServer('g1', 'n1'));
    expect({ node: world.nodes.get('n1'), changes: world.log.changes }).toEqual({ node, changes: 0 });
  });

  it('read the real group, and keep changes of the ledger in memory', async () => {
    const { world } = bedWith(2, 1);
    const { ledger, provider } = dryObjectPorts({ ledger: world.ledgerStore, provider: () => world.provider });
    const one = provider({} as never);
    expect([await one.describe(), await one.inspect()]).toEqual([world.group, world.group]);
    const first = await ledger.read();
    const second = await ledger.write({ ...first, detectedProvider: 'eks' });
    expect(second).toEqual({ ...first, detectedProvider: 'eks', version: first.version + 1 });
    expect(await ledger.read()).toEqual(second);
    expect(world.ledger).toEqual(first);
  });

  it('report a registration as successful without calling the registry', async () => {
    const registry = new MemoryRegistry('eu');
    expect(await dryRegistry(registry).register([])).toEqual([]);
    expect(registry.takeCalls()).toEqual([]);
  });
});

describe('GameServerNodes that a user is about to apply', () => {
  const there = [
    { name: 'a', createdAt: at(5), spec: 'old' },
    { name: 'b', createdAt: at(9), spec: 'other' },
  ];

  it('keep their age and get the new spec if they exist', () => {
    expect(withApplied(there, [{ name: 'a', spec: 'new' }], at(7))).toEqual([{ ...there[0], spec: 'new' }, there[1]]);
  });

  it.each([
    [7, 10],
    [70, 70],
  ])(
    'are younger than all existing objects if they are new: applied at time %i, they get createdAt %i',
    (now, createdAt) => {
      expect(withApplied(there, [{ name: 'c', spec: 'new' }], at(now)).at(-1)).toEqual({
        name: 'c',
        createdAt,
        spec: 'new',
      });
    },
  );

  it('are checked without calls to a cluster or provider', async () => {
    const spec = { replicas: 1, provider: 'eks', config: { nodegroup: 'games' } };
    const objects = [
      { name: 'right', createdAt: at(1), spec },
      { name: 'second', createdAt: at(2), spec },
      { name: 'wrong', createdAt: at(3), spec: { replicas: -1 } },
      { name: 'auto', createdAt: at(4), spec: { replicas: 1 } },
    ];
    const outcomes = await checkObjects(objects, cronTimes);
    expect(outcomes.map(({ name, problems }) => [name, problems.map(({ path }) => path)])).toEqual([
      ['right', []],
      ['second', ['spec.config']],
      ['wrong', ['spec.replicas']],
      ['auto', []],
    ]);
    for (const { report } of outcomes) expect(report.actions).toEqual([]);
    expect(outcomes[0]?.status.degraded).toEqual(['ObservationFailed']);
  });
});
