import { describe, expect, it } from 'vitest';
import { isInService, join, tickFor, withNewMachine } from '../../../test/beds/scaler-joins.ts';
import { aGroup, ago, aNode, aPoolState, aSnapshot, aSpec } from '../../../test/beds/scaler-plain.ts';
import { changeGroup, did } from '../../../test/beds/scaler-pool.ts';
import { pass } from '../../../test/beds/scaler-registered.ts';
import type { GroupDemand } from '../state/demand.ts';
import type { ObservedNode } from '../state/observation.ts';
import { nodesThatMayRunOn, rememberJoined } from './may-have-joined.ts';

describe('a machine that no Node names', () => {
  it('stays if a deleted Node without a provider id may have been its own', async () => {
    const bed = await withNewMachine();
    const node = join(bed);
    bed.changeNode(node, { providerId: '' });
    await tickFor(bed, 20);
    bed.world.nodes.delete(node);
    const { degraded } = await tickFor(bed, 120);
    expect(isInService(bed, 'i-101')).toBe(true);
    expect(degraded).toMatch(/will not terminate i-101.*`sudo ctr -n k8s.io tasks list`.*decrement-desired-capacity`/);
  });

  it.each<[string, Partial<ObservedNode>]>([
    ['the id of a machine that is gone', { providerId: 'aws:///eu-west-1a/i-9' }],
    ['the id of another Node', { providerId: 'aws:///eu-west-1a/i-1' }],
    ['neither an id nor a label', { providerId: '', labels: {} }],
  ])('stays while a working Node has %s, and the alarm names that Node', async (_, fields) => {
    const bed = await withNewMachine();
    const node = join(bed);
    bed.changeNode(node, fields);
    const { degraded } = await tickFor(bed, 120);
    expect(degraded).toMatch(/terminates none while .*n2\. If i-101 runs no pods \(`sudo ctr -n k8s.io tasks list`/);
    bed.changeNode(node, { ready: false, conditions: [{ type: 'Ready', status: 'Unknown', since: bed.now }] });
    expect([(await tickFor(bed, 4)).did, await did(bed)]).toEqual([[], ['machine-ended i-101']]);
  });

  it.each<[string, Partial<ObservedNode>]>([
    ['another group', { providerId: 'aws:///eu-west-1a/i-9', labels: {} }],
    ['Karpenter', { providerId: 'aws:///eu-west-1a/i-9', finalizers: ['karpenter.sh/termination'] }],
    ['a virtual kubelet', { providerId: '', labels: {} }],
  ])('is replaced beside an older Node of %s', async (_, fields) => {
    const bed = await withNewMachine();
    bed.world.nodes.set('other', aNode('other', fields));
    expect((await tickFor(bed, 60)).did).toEqual(['machine-ended i-101']);
  });

  it('is replaced although another machine has lost its Node', async () => {
    const bed = await withNewMachine();
    bed.world.nodes.delete('n1');
    await tickFor(bed, 120);
    expect([isInService(bed, 'i-1'), isInService(bed, 'i-101')]).toEqual([true, false]);
  });

  it('is terminated after a long gap between ticks if no game may run', async () => {
    const bed = await withNewMachine({ sessions: 'none' });
    pass(bed, 60);
    expect(await did(bed)).toEqual(['machine-ended i-101']);
  });

  it('stays after a long gap between ticks if the cluster has game servers, even with sessions: none', async () => {
    const bed = await withNewMachine({ sessions: 'none' });
    bed.addServer('n1', 'Allocated');
    pass(bed, 60);
    expect(await did(bed)).toEqual([]);
  });
});

it('a self-managed group is watched from its first Node on, even through its sleep', () => {
  const specOf = (autoScalingGroup: string) => aSpec({ provider: 'asg', config: { autoScalingGroup } });
  const state = aPoolState({ spec: specOf('ours'), group: aGroup(['n1']) });
  expect(rememberJoined(state)).toBeUndefined();
  const joined = rememberJoined({ ...state, snapshot: aSnapshot({ nodes: [aNode('n1')] }) });
  const nextDay = { ...state, group: aGroup(['n2']), memory: { joined } };
  expect(rememberJoined(nextDay)?.hashes).toEqual([]);
  expect(rememberJoined({ ...nextDay, spec: specOf('theirs') })).toBeUndefined();
});

describe('in a group without a selector, a machine that no Node names', () => {
  const SELF_MANAGED = { provider: 'asg', config: { autoScalingGroup: 'ours' } };

  it('stays while the Node of a former machine works', async () => {
    const bed = await withNewMachine(SELF_MANAGED);
    bed.replicas = 1;
    changeGroup(bed, { desired: 1, instances: new Map([['i-101', 'InService']]) });
    expect((await tickFor(bed, 120)).degraded).toMatch(/terminates none while .*: n1\./);
    expect(isInService(bed, 'i-101')).toBe(true);
  });

  it('is replaced beside the Node of a machine that never was in the group', async () => {
    const bed = await withNewMachine(SELF_MANAGED);
    bed.world.nodes.set('n9', aNode('n9'));
    expect((await tickFor(bed, 60)).did).toEqual(['machine-ended i-101']);
  });
});

describe('the record of machines that have had a Node', () => {
  const snapshot = aSnapshot({ nodes: [aNode('n1')] });

  it('begins before the first Node of a managed group, and takes four characters for each machine', () => {
    expect(rememberJoined(aPoolState({ group: aGroup(['n1']) }))?.hashes).toEqual([expect.stringMatching(/^.{4}$/)]);
  });

  it('is not kept for an agent group, or without a group', () => {
    const ofAgents = aPoolState({ group: aGroup(['n1']), snapshot: { ...snapshot, demand: {} as GroupDemand } });
    expect([rememberJoined(ofAgents), rememberJoined(aPoolState({ snapshot }))]).toEqual([undefined, undefined]);
  });

  it("does not make a machine suspect that has moved to another group and has that group's labels", () => {
    const before = aPoolState({ group: aGroup(['n1']), snapshot });
    const moved = aSnapshot({ nodes: [aNode('n1', { labels: { 'eks.amazonaws.com/nodegroup': 'other' } })] });
    const state = { ...before, group: aGroup(['n2']), snapshot: moved, memory: { joined: rememberJoined(before) } };
    expect(nodesThatMayRunOn([{ instance: 'i-2', since: ago(60) }], state)).toEqual([]);
  });
});

it('a Node without an id may be that of a machine which was first seen less than joinSeconds after it', () => {
  const nodes = [74, 75].map((minutes) => aNode(`n${minutes}`, { providerId: '', createdAt: ago(minutes) }));
  const machines = [60, 20].map((minutes) => ({ instance: `i-${minutes}`, since: ago(minutes) }));
  expect(nodesThatMayRunOn(machines, aPoolState({ snapshot: aSnapshot({ nodes }) }))).toMatchObject([{ name: 'n74' }]);
});
