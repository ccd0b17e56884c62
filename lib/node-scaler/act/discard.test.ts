import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { NOW } from '../../../test/beds/scaler-plain.ts';
import { afterCall, changeGroup, did, nextTick, settledPool } from '../../../test/beds/scaler-pool.ts';
import {
  changeLedger,
  gkePool,
  inZones,
  launch,
  recordRemoval,
  stoppedPool,
} from '../../../test/beds/scaler-providers.ts';
import { pass } from '../../../test/beds/scaler-registered.ts';
import { failing, watching } from '../../../test/doubles/failing-calls.ts';
import { CallError } from '../../errors.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import { sumOfGroups } from '../state/node-groups.ts';
import type { Group } from '../state/observation.ts';

const NEVER_JOINED = 'its launch failed, and it never joined';

describe('a stopped machine on GKE', () => {
  it('is cordoned, marked and deleted, and the report says why', async () => {
    const { bed, batches } = stoppedPool(2, 1);
    const { report } = await nextTick(bed);
    expect(batches).toEqual([['i-2']]);
    expect(report.actions).toStrictEqual([
      { kind: 'machine-ended', node: 'n2', instance: 'i-2', why: 'it is stopped' },
    ]);
    expect(bed.world.nodes.get('n1')?.unschedulable).toBe(false);
    expect(bed.world.nodes.get('n2')).toMatchObject({
      unschedulable: true,
      annotations: { [NODE_ANNOTATIONS.pendingDelete]: 'i-2', [NODE_ANNOTATIONS.cordonedFor]: 'it is stopped' },
    });
  });

  it('stays if somebody has started it since the tick began', async () => {
    const { bed, batches } = stoppedPool(2, 1);
    const starts = afterCall('inspect', () => bed.setReady('n2', true));
    await nextTick(bed, starts);
    expect([batches, bed.world.nodes.get('n2')?.unschedulable]).toEqual([[], false]);
  });

  it('stays if the Nodes cannot be listed again', async () => {
    const { bed, batches } = stoppedPool(2, 1);
    const { report } = await nextTick(bed, failing('snapshot', 'unknown', 2).intercept);
    expect([batches, report.errors]).toMatchObject([[], [{ operation: 'read' }]]);
  });

  it('is left alone while another operation runs', async () => {
    const { bed, batches } = stoppedPool(2, 1);
    changeGroup(bed, { busy: true });
    await nextTick(bed);
    expect([batches, bed.world.nodes.get('n2')?.unschedulable]).toEqual([[], false]);
  });

  it('is left alone once another termination has been throttled', async () => {
    const { bed } = stoppedPool(3, 2);
    bed.replicas = 1;
    recordRemoval(bed, 'n2');
    bed.world.nodes.delete('n2');
    const { intercept, times } = failing('providerDelete', 'throttled');
    await nextTick(bed, intercept);
    expect(['providerDelete', 'cordon'].map(times)).toEqual([1, 0]);
  });

  it('stays, and no operation is stored, if the tick stalls after the cordon', async () => {
    const { bed, batches } = stoppedPool(2, 1);
    const stalls = afterCall('cordon', () => pass(bed));
    await nextTick(bed, stalls);
    expect([batches, bed.world.ledger.operations]).toEqual([[], undefined]);
  });

  it('is neither cordoned nor deleted once another cordon has been throttled', async () => {
    const { bed, batches } = stoppedPool(3, 1);
    const { intercept, times } = failing('cordon', 'throttled');
    await nextTick(bed, intercept);
    expect([batches, times('cordon')]).toEqual([[], 1]);
  });

  it('is marked even if it was draining already, so that no tick uncordons it', async () => {
    const { bed } = stoppedPool(2, 1);
    bed.drain('n2');
    expect(await did(bed)).toEqual(['machine-ended n2']);
    expect(bed.world.nodes.get('n2')?.annotations[NODE_ANNOTATIONS.pendingDelete]).toBe('i-2');
  });

  it('is deleted by a later tick, without another cordon, if the cloud refuses only that machine', async () => {
    const { bed, failures } = stoppedPool(3, 1);
    failures.set('i-2', new CallError('rejected', 'Protected', 'it is protected'));
    const tick = await nextTick(bed);
    expect(tick.did).toEqual(['machine-ended n3']);
    expect(tick.report.errors).toMatchObject([{ operation: 'endMachine', subject: 'n2', code: 'Protected' }]);
    failures.clear();
    const { intercept, times } = watching();
    const { report } = await nextTick(bed, intercept);
    expect(report.actions).toMatchObject([{ kind: 'machine-ended', node: 'n2', why: 'it is stopped' }]);
    expect(times('cordon')).toBe(0);
  });
});

it('a machine on GKE whose launch has failed is deleted under the name of its instance', async () => {
  const { bed } = gkePool(1, 1);
  launch(bed, 'i-2');
  changeLedger(bed, { deadMachines: [{ instance: 'i-2', why: 'failed', since: NOW }] });
  const { report } = await nextTick(bed);
  expect(report.actions).toStrictEqual([{ kind: 'machine-ended', node: 'i-2', instance: 'i-2', why: NEVER_JOINED }]);
});

describe('a machine on AWS that has never joined', () => {
  /** A pool at its target, whose machines `instances` were launched an hour ago. */
  async function unjoined(nodes: number, ...instances: string[]): Promise<ScalerBed> {
    const bed = settledPool(nodes, nodes);
    bed.memory = {};
    await nextTick(bed);
    for (const instance of instances) launch(bed, instance);
    changeLedger(bed, { unjoined: instances.map((instance) => ({ instance, since: NOW })) });
    return bed;
  }

  it.each<[string, Partial<Group>, boolean]>([
    ["and the group's size is lowered", {}, false],
    ['and replaced by Auto Scaling if the group is at its minimum', { min: 2 }, true],
    ['without the loss of a working machine if the group has more than it desires', { desired: 1 }, true],
  ])('is terminated %s', async (_, change, keepsSize) => {
    const bed = await unjoined(1, 'i-2');
    changeGroup(bed, change);
    const { report } = await nextTick(bed);
    expect(report.actions).toStrictEqual([
      { kind: 'machine-ended', node: 'i-2', instance: 'i-2', keepsSize, why: NEVER_JOINED },
    ]);
    expect(bed.world.group?.desired).toBe(change.min ?? 1);
  });

  it.each([
    ['its own', [0, 1], true],
    ['another', [1, 0], false],
  ])('is replaced only if its own node group is at the minimum, and here %s is', async (_, minimums, keepsSize) => {
    const bed = await unjoined(1, 'i-2');
    const parts = minimums.map((min, at): [string, Group] => {
      const instances = new Map([[`i-${at + 1}`, 'InService']]);
      return [`games-${at}`, { steady: true, desired: 1, min, max: 10, instances, terminateSuspended: false }];
    });
    bed.world.group = sumOfGroups(new Map(parts));
    const { report } = await nextTick(bed);
    expect(report.actions).toMatchObject([{ kind: 'machine-ended', instance: 'i-2', keepsSize }]);
  });

  it('is not reported as terminated if AWS refuses', async () => {
    const bed = await unjoined(1, 'i-2');
    const { report } = await nextTick(bed, failing('providerDelete', 'rejected').intercept);
    expect(report).toMatchObject({ actions: [], errors: [{ operation: 'endMachine', subject: 'i-2' }] });
  });

  it('is left to the next tick once another termination has been throttled', async () => {
    const bed = await unjoined(1, 'i-2', 'i-3');
    const { intercept, times } = failing('providerDelete', 'throttled');
    await nextTick(bed, intercept);
    expect(times('providerDelete')).toBe(1);
  });

  it('stays as the last of its zone until the machines of the other zone are protected', async () => {
    const bed = await unjoined(2, 'i-3');
    const protection = inZones(bed, 'aab');
    protection.failure = 'rejected';
    expect(await did(bed)).toEqual([]);
    protection.failure = undefined;
    const { report } = await nextTick(bed);
    expect(report.actions.slice(-2)).toMatchObject([
      { kind: 'protected', instances: ['i-1', 'i-2'] },
      { kind: 'machine-ended', instance: 'i-3' },
    ]);
  });
});
