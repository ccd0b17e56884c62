import { describe, expect, it } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import { ScalerBed } from '../beds/scaler.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

/** Tests that a machine which keeps running is neither ended nor forgotten. */

const untouched: Intercept = async (_, act) => act();

function bedWith(nodes: number, replicas: number): ScalerBed {
  const bed = new ScalerBed('eks', replicas);
  for (let at = 0; at < nodes; at++) bed.addNode();
  return bed;
}

describe('a machine that somebody detaches from its group', () => {
  function detach(bed: ScalerBed, state: string): void {
    const { group } = bed.world;
    if (group === undefined) return;
    const instances = new Map(group.instances).set('i-2', state);
    bed.world.group = { ...group, instances, desired: group.desired - 1 };
  }

  it.each(['Detaching', 'Detached'])('keeps its Node in state %s', async (state) => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    detach(bed, state);
    await bed.tick(untouched);
    expect(bed.takeLog()).toMatchObject({ nodesDeleted: [], instancesDeleted: [] });
  });

  it('keeps its Node even if that happens right before the removal', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(async (call, act) => {
      if (call.operation === 'podsOn') detach(bed, 'Detaching');
      return act();
    });
    expect(bed.takeLog()).toMatchObject({ nodesDeleted: [], instancesDeleted: [] });
  });
});

describe('a machine that is to be terminated and whose Node is gone', () => {
  function orphaned(): ScalerBed {
    const bed = bedWith(2, 1);
    bed.world.nodes.delete('n2');
    const entry = { node: 'n2', uid: 'uid-n2', instance: 'i-2', since: bed.now };
    bed.world.ledger = { version: 1, pendingDeletions: [entry] };
    return bed;
  }

  /** Calls `happen` after the tick has made its plan and before the action. */
  async function tickWith(bed: ScalerBed, happen: () => void): Promise<void> {
    let inspections = 0;
    await bed.tick(async (call, act) => {
      const result = act();
      if (call.operation === 'inspect' && ++inspections === 2) happen();
      return result;
    });
  }

  it('is left alone if its kubelet registers it again in the meantime', async () => {
    const bed = orphaned();
    await tickWith(bed, () => {
      const node = bed.world.nodes.get('n1');
      if (node)
        bed.world.nodes.set('n2', { ...node, name: 'n2', uid: 'uid-again', providerId: 'aws:///eu-west-1a/i-2' });
      bed.addServer('n2', 'Allocated');
    });
    expect(bed.takeLog()).toMatchObject({ instancesDeleted: [], violations: [] });
  });

  it('is terminated even if another machine now has the name of its node', async () => {
    const bed = orphaned();
    await tickWith(bed, () => {
      const node = bed.world.nodes.get('n1');
      if (node)
        bed.world.nodes.set('n2', { ...node, name: 'n2', uid: 'uid-other', providerId: 'aws:///eu-west-1a/i-9' });
      bed.addServer('n2', 'Allocated');
    });
    expect(bed.takeLog().instancesDeleted).toEqual(['i-2']);
  });
});

it('stops reading the provider at the first throttled call, instead of trying for every node', async () => {
  const bed = bedWith(6, 1);
  for (const name of ['n2', 'n3', 'n4', 'n5', 'n6']) bed.drain(name);
  let inspections = 0;
  await bed.tick(async (call, act) => {
    if (call.operation === 'inspect' && ++inspections > 1)
      throw new CallError('throttled', 'Throttling', 'Rate exceeded');
    return act();
  });
  expect(inspections).toBe(2);
  expect(bed.takeLog().changes).toBe(0);
});
