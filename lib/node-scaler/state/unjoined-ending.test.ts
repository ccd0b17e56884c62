import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { join, tickFor, withNewMachine } from '../../../test/beds/scaler-joins.ts';
import { aGroup, aNode, aPoolState, aSnapshot, aSpec } from '../../../test/beds/scaler-plain.ts';
import { changeGroup, did, nextTick } from '../../../test/beds/scaler-pool.ts';
import { planInterruptionWarnings } from '../plan/announcements.ts';
import { classify } from './node-pool.ts';

function joinInHook(bed: ScalerBed): string {
  const node = join(bed);
  bed.world.setInstance('i-101', 'Terminating:Wait');
  return node;
}

describe('a machine that joins while a hook delays its termination', () => {
  it('is cordoned and reported, unlike other machines in a hook', async () => {
    const bed = await withNewMachine();
    await tickFor(bed, 60);
    await tickFor(bed, 10);
    const node = joinInHook(bed);
    bed.world.setInstance('i-1', 'Terminating:Wait');
    const tick = await nextTick(bed);
    expect([tick.did, tick.status.degraded]).toEqual([
      [`cordoned ${node}`],
      expect.arrayContaining(['MachinesEnding']),
    ]);
  });

  it('is cordoned while EKS updates its group', async () => {
    const bed = await withNewMachine();
    await tickFor(bed, 60);
    changeGroup(bed, { steady: false });
    const node = joinInHook(bed);
    expect(await did(bed)).toEqual([`cordoned ${node}`]);
  });

  it('loses an idle server that appears after the cordon, and its sessions are warned', async () => {
    const bed = await withNewMachine();
    await tickFor(bed, 60);
    const node = joinInHook(bed);
    await nextTick(bed);
    const [idle, session] = [bed.addServer(node, 'Ready'), bed.addServer(node, 'Allocated')];
    expect(await did(bed)).toEqual([`session-warned ${session}`, `server-deleted ${idle}`]);
  });

  it('is cordoned even if the group showed it in service for another tick', async () => {
    const bed = await withNewMachine();
    await tickFor(bed, 60);
    const node = join(bed);
    await nextTick(bed);
    bed.world.setInstance('i-101', 'Terminating:Wait');
    expect(await did(bed)).toContain(`cordoned ${node}`);
  });

  it.each([
    [14, false],
    [15, true],
  ])('and that a person terminated after %i minutes is cordoned: %s', async (minutes, isCordoned) => {
    const bed = await withNewMachine();
    await tickFor(bed, minutes - 1);
    bed.world.setInstance('i-101', 'Terminating:Wait');
    await tickFor(bed, 1);
    const node = joinInHook(bed);
    expect((await did(bed)).includes(`cordoned ${node}`)).toBe(isCordoned);
  });

  it('is forgotten once it has left its group', async () => {
    const bed = await withNewMachine();
    await tickFor(bed, 60);
    expect(bed.memory?.unjoinedEnding).toEqual(['i-101']);
    changeGroup(bed, { instances: new Map([['i-1', 'InService']]) });
    await nextTick(bed);
    expect(bed.memory?.unjoinedEnding).toBeUndefined();
  });
});

it('a machine that joined in time during a pause is not called late when it is terminated', async () => {
  const bed = await withNewMachine();
  bed.extra = { paused: true };
  join(bed);
  await tickFor(bed, 60);
  bed.world.setInstance('i-101', 'Terminating:Wait');
  bed.extra = {};
  const tick = await nextTick(bed);
  expect([tick.did, tick.degraded]).toEqual([[], 'AsExpected: ']);
});

it('on GKE, the report of such a machine does not name AWS', () => {
  const state = aPoolState({
    spec: aSpec({ provider: 'gke', config: { nodepool: 'games' } }),
    group: aGroup([], { instances: new Map([['vm-1', 'Terminating']]) }),
    snapshot: aSnapshot({ nodes: [aNode('n1', { providerId: 'gce://project/zone/vm-1' })] }),
    memory: { unjoinedEnding: ['vm-1'] },
  });
  expect(planInterruptionWarnings(state, classify(state)).findings[0]?.message).toMatch(/^The cloud is terminating/);
});
