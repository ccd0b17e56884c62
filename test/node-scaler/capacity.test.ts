import { describe, expect, it } from 'vitest';
import type { ObservedNode } from '../../lib/node-scaler/state/observation.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { afterCall, changeGroup, did, drainingPool, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';

const tainted = (key: string, effect = 'NoSchedule', value?: string) => ({ taints: [{ key, value, effect }] });
const condition = (type: string) => ({ conditions: [{ type, status: 'True' }] });

describe('a node', () => {
  it.each<[string, Partial<ObservedNode>]>([
    ['an unknown taint', tainted('broken', 'NoExecute')],
    ['a full disk', condition('DiskPressure')],
    ['no network', condition('NetworkUnavailable')],
    ['the taint out-of-service', tainted('node.kubernetes.io/out-of-service')],
    ['a rebalance recommendation', tainted('aws-node-termination-handler/rebalance-recommendation')],
  ])('with %s is replaced once, and is not uncordoned', async (_, change) => {
    for (const bed of [settledPool(2, 2), drainingPool()]) {
      bed.replicas = 2;
      bed.addServer('n2', 'Allocated');
      bed.changeNode('n2', change);
      expect([...(await did(bed)), ...(await did(bed))]).toEqual(['increased 1']);
    }
  });

  it.each<[string, Partial<ObservedNode>]>([
    ['a taint that is only a preference', tainted('avoid', 'PreferNoSchedule')],
    ['a taint of config', tainted('games', 'NoSchedule', 'only')],
    ['memory pressure', condition('MemoryPressure')],
    ['a taint that it got for not being ready', { ...tainted('node.cilium.io/agent-not-ready'), ready: false }],
    ['a provider id without a zone', { providerId: 'aws:////i-2' }],
    ['a bare instance id', { providerId: 'i-2' }],
  ])('with %s is active', async (_, change) => {
    const bed = settledPool(2, 2, { config: { nodegroup: 'games', taints: 'games=only' } });
    bed.changeNode('n2', change);
    expect(await nextTick(bed)).toMatchObject({ did: [], status: { nodes: { active: 2, pending: 0 } } });
  });

  it('with a start-up taint is pending for joinSeconds, and then reported', async () => {
    const bed = settledPool(1, 2, { joinSeconds: 120 });
    bed.changeNode(bed.addNode(), tainted('starting'));
    expect(await nextTick(bed)).toMatchObject({ did: [], status: { nodes: { active: 1, pending: 1 } } });
    const late = await nextTick(bed);
    expect(late).toMatchObject({ did: ['increased 1'], status: { holds: [{ node: 'n2' }] } });
    expect(late.degraded).toMatch(/^NodesUnusable.*n2 \(taint starting:NoSchedule\)/);
  });

  it('without a provider id is reported, and the machine that it may run on is not reported as failing to join', async () => {
    const bed = settledPool(2, 3);
    bed.changeNode('n2', { providerId: '' });
    bed.world.setInstance('i-9', 'InService');
    await nextTick(bed);
    pass(bed, 15);
    const { degraded } = await nextTick(bed);
    expect(degraded).toMatch(/at least 1 machines.*does not identify a machine: n2/);
    expect(degraded).not.toMatch(/i-2|terminate/);
  });
});

describe('the taints of a pool', () => {
  it('are remembered from its node group', async () => {
    const bed = settledPool(1, 1);
    const plain = bed.world.group;
    bed.changeNode('n1', tainted('games'));
    expect(
      await did(
        bed,
        afterCall('describe', () => changeGroup(bed, { taints: [{ key: 'games', effect: 'NoSchedule' }] })),
      ),
    ).toEqual([]);
    bed.world.group = plain;
    expect(
      await did(
        bed,
        afterCall('inspect', () => expect.unreachable()),
      ),
    ).toEqual([]);
  });

  it('include one that all nodes share, also after the pool has shrunk to one, with a warning', async () => {
    const bed = settledPool(2, 1);
    for (const name of ['n1', 'n2']) bed.changeNode(name, tainted('games'));
    expect([...(await did(bed)), ...(await did(bed))]).toEqual(['cordoned n1', ...removalOf('n1')]);
    expect(await nextTick(bed)).toMatchObject({ did: [], valid: expect.stringContaining('games:NoSchedule') });
  });

  it('are only those of config, if it names any', async () => {
    const bed = settledPool(2, 2, { config: { nodegroup: 'games', taints: 'games=only' } });
    for (const name of ['n1', 'n2']) bed.changeNode(name, tainted('games', 'NoSchedule', 'other'));
    expect(await did(bed)).toEqual(['increased 2']);
  });
});

describe('a machine that returns to its group after its removal began', () => {
  async function endedWithItsNodeLeft(): Promise<ScalerBed> {
    const bed = drainingPool();
    expect(await did(bed, failingOnce('deleteNode', '500'))).toEqual(['machine-ended n2']);
    return bed;
  }

  it.each(['Warmed:Stopped', 'Detaching', 'unseen'])('has its node uncordoned after it was %s', async (state) => {
    const bed = await endedWithItsNodeLeft();
    bed.world.setInstance('i-2', state);
    if (state === 'unseen') pass(bed, 5);
    else expect(await did(bed)).toEqual([]);
    bed.world.setInstance('i-2', 'InService');
    changeGroup(bed, { desired: 2 });
    bed.replicas = 2;
    expect(await did(bed)).toEqual(['uncordoned n2']);
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });

  it('is not terminated for a stale ledger entry while it is launching', async () => {
    const bed = drainingPool();
    await did(bed, failingOnce('providerDelete', 'Timeout'));
    bed.world.nodes.delete('n2');
    bed.world.setInstance('i-2', 'Pending');
    expect(await did(bed)).toEqual([]);
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });
});

it('a detached machine is reported, and its Node is deleted once it has no kubelet', async () => {
  const bed = drainingPool();
  changeGroup(bed, { desired: 1, instances: new Map([['i-1', 'InService']]) });
  expect(await nextTick(bed)).toMatchObject({
    did: [],
    degraded: expect.stringMatching(/^NodeNotInGroup.*n2 \(i-2\)/),
  });
  bed.setReady('n2', false);
  expect(await did(bed)).toEqual(['node-deleted n2']);
});

it('a scale-up succeeds after the same tick has terminated a machine without a node', async () => {
  const bed = drainingPool();
  await did(bed, failingOnce('providerDelete', 'Timeout'));
  bed.world.nodes.delete('n2');
  bed.replicas = 3;
  expect(await nextTick(bed)).toMatchObject({
    did: ['machine-ended n2', 'increased 2'],
    status: { provider: { desired: 3 } },
  });
});

it('the status shows the pool as the tick has left it', async () => {
  const bed = settledPool(2, 1);
  expect((await nextTick(bed)).status).toMatchObject({ nodes: { active: 1, draining: 1 }, drains: [{ node: 'n1' }] });
  const { status } = await nextTick(bed);
  expect(status).toMatchObject({ nodes: { active: 1, pending: 0, draining: 0 }, provider: { desired: 1 } });
  expect(status.conditions).toContainEqual(expect.objectContaining({ type: 'AtTarget', status: 'True' }));
  bed.replicas = 4;
  expect((await nextTick(bed)).status.nodes).toMatchObject({ pending: 3 });
});
