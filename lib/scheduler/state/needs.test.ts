import { expect, it } from 'vitest';
import { groupBlockedSlots, type UnschedulableReason } from './needs.ts';

it('gives slots that may go anywhere the newest reason why they are blocked', () => {
  const unschedulable = (reason: string): UnschedulableReason => {
    return {
      template: 'v1',
      pinned: false,
      moving: false,
      home: undefined,
      exclusions: [{ reason, nodes: 1, examples: [] }],
    };
  };
  const reasons = new Map<number, UnschedulableReason>().set(2, unschedulable('old')).set(1, unschedulable('new'));
  expect(groupBlockedSlots(reasons)).toMatchObject([{ exclusions: [{ reason: 'new' }] }]);
});
