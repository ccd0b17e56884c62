import { describe, expect, it } from 'vitest';
import type { ObservedNode } from '../../lib/node-scaler/state/observation.ts';
import { degradedOf, pass, registered, untouched } from '../beds/scaler-registered.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';

describe('a node is removed from Berth', () => {
  it('once its machine has been terminated, not before', async () => {
    const { bed, registry, eu } = await registered(2, 1);
    bed.extra.drainTasksSeconds = 0;
    await bed.tick();
    registry.change('eu', 'n1', { tasks: 2 });
    pass(bed);
    await bed.tick(failingOnce('providerDelete', 'Timeout'));
    expect(eu.get('n1')).toMatchObject({ drain: true, tasks: 2 });
    const outcome = await bed.tick(untouched);
    expect(outcome?.report.actions.map(({ kind }) => kind)).toEqual(['machine-ended', 'node-deleted', 'unregistered']);
    expect(outcome?.report.actions.at(-1)).toMatchObject({ orphaned: 2 });
    expect([...eu.keys()]).toEqual(['n2']);
  });

  it('if somebody deleted the Node and its machine is terminating', async () => {
    const { bed, eu } = await registered(2);
    const { group } = bed.world;
    if (group) bed.world.group = { ...group, instances: new Map(group.instances).set('i-1', 'Terminating') };
    bed.world.nodes.delete('n1');
    await bed.tick();
    expect([...eu.keys()]).toEqual(['n2']);
  });

  it('in the tick that terminates its machine, if somebody had deleted the node', async () => {
    const { bed, eu } = await registered(2, 1);
    bed.world.nodes.delete('n1');
    const entry = { node: 'n1', uid: 'uid-n1', instance: 'i-1', since: bed.now };
    bed.world.ledger = { ...bed.world.ledger, pendingDeletions: [entry] };
    const outcome = await bed.tick();
    expect(outcome?.report.actions.map(({ kind }) => kind)).toEqual(['machine-ended', 'unregistered']);
    expect([...eu.keys()]).toEqual(['n2']);
  });

  it('only after its machine has been terminated: until then it is down, and a warning says so', async () => {
    const { bed, registry, eu } = await registered(2);
    registry.change('eu', 'n1', { tasks: 2 });
    bed.world.nodes.delete('n1');
    const outcome = await bed.tick();
    expect(eu.get('n1')).toMatchObject({ status: 'down', drain: true, tasks: 2 });
    expect(degradedOf(outcome)).toMatch(/RegistrationFailed: node n1 is gone .* i-1 may still be running/);
    const { group } = bed.world;
    if (group) bed.world.group = { ...group, instances: new Map(group.instances).set('i-1', 'Terminating') };
    await bed.tick();
    expect([...eu.keys()]).toEqual(['n2']);
  });

  it('but not if it joined after the snapshot and another tick registered it', async () => {
    const { bed, registry, eu } = await registered(1);
    const name = bed.addNode();
    await bed.tick();
    const { group } = bed.world;
    if (group) bed.world.group = { ...group, desired: 1, instances: new Map([['i-1', 'InService']]) };
    // This snapshot was taken before the node joined.
    await bed.tick(async (call, act) => {
      const seen = act() as { nodes?: readonly ObservedNode[] };
      if (call.operation !== 'snapshot') return seen as never;
      return { ...seen, nodes: seen.nodes?.filter((node) => node.name !== name) } as never;
    });
    expect(registry.takeCalls()).not.toContain(`remove ${name}`);
    expect(eu.has(name)).toBe(true);
  });

  it('after it was drained and holds no task, if its machine moved to another group', async () => {
    const { bed, registry, eu } = await registered(2);
    registry.change('eu', 'n1', { tasks: 1 });
    const { group } = bed.world;
    if (group) bed.world.group = { ...group, desired: 1, instances: new Map([['i-2', 'InService']]) };
    bed.world.elsewhere.add('i-1');
    bed.replicas = 1;
    await bed.tick();
    expect(eu.get('n1')).toMatchObject({ drain: true, tasks: 1, status: 'ready' });
    expect(degradedOf(await bed.tick())).toContain('is removed when they have ended');
    registry.change('eu', 'n1', { tasks: 0 });
    await bed.tick();
    expect([...eu.keys()]).toEqual(['n2']);
  });
});
