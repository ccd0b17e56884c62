import { describe, expect, it } from 'vitest';
import type { PlanResult } from '../model/result.ts';
import { PLATFORM } from '../settings/settings.ts';
import { batchesOf, type PlanBatch, rejectedSlots } from './plans.ts';
import type { SlotAction } from './reconcile/round.ts';

const on = (nodeId: string, ...stopped: string[]) => ({
  placement: { nodeId, taskId: `new-${nodeId}` },
  stops: stopped.map((node) => ({ nodeId: node })),
});
const batches = (steps: readonly object[]): PlanBatch[] => batchesOf(new Map((steps as SlotAction[]).entries()));
const slotsOf = (steps: readonly object[]): number[][] => batches(steps).map(({ slots }) => [...slots.keys()]);

describe('the plans of a round', () => {
  it('are one for the plain stops, and after it one for all nodes', () => {
    const steps = [on('n1'), on('n2'), { stops: [{ nodeId: 'n1' }] }, on('n1'), { waits: true }];
    expect(slotsOf(steps)).toEqual([[2], [0, 3, 1]]);
    expect(batches(steps).map(({ orders }) => orders.allAtOnce)).toEqual([true, false]);
  });

  it('tie each stop to its successor', () => {
    expect(batches([on('n1', 'lost'), on('n2', 'lost')])).toMatchObject([
      { orders: { stops: [{ replacedBy: 'new-n1' }, { replacedBy: 'new-n2' }] } },
    ]);
  });

  it('have no stop on a node that may reject the placement of another slot', () => {
    expect(slotsOf([on('n1', 'n2'), on('n2'), on('n3', 'n1'), on('n4', 'n4')])).toEqual([
      [0, 3],
      [1, 2],
    ]);
  });

  it('keep the slots of a node together, unless they are too many for one', () => {
    const many = (count: number, nodeId: string) => Array(count).fill(on(nodeId));
    const sizes = slotsOf([...many(1_500, 'n1'), ...many(2_100, 'n2')]).map((slots) => slots.length);
    expect(sizes).toEqual([1_600, 2_000]);
  });

  it('each fit a message', () => {
    const all = batches(Array(1_000).fill({ placement: { nodeId: 'n1', payload: 'ä'.repeat(1_000) } }));
    expect(all).toHaveLength(3);
    for (const { orders } of all) expect(Buffer.byteLength(JSON.stringify(orders))).toBeLessThan(PLATFORM.messageBytes);
  });

  it.each([
    ['applied', []],
    ['partial', [1]],
    ['rejected', [0, 1]],
    ['expired', [0, 1]],
  ])('leave these slots to be tried again if one is %s: %j', (status, slots) => {
    const result = { status, rejectedNodes: [{ nodeId: 'n2' }] } as PlanResult;
    expect(rejectedSlots(batches([on('n1'), on('n2')])[0] as PlanBatch, result)).toEqual(slots);
  });
});
