import { expect, it } from 'vitest';
import { PLATFORM } from '../../lib/settings/settings.ts';
import { FifoQueue, type Message } from './fifo-queue.ts';

/** The first letter of an id is its group. */
function queueOf(ids: readonly string[], body = '{}'): FifoQueue {
  const queue = new FifoQueue();
  for (const id of ids) queue.send({ id, group: id.charAt(0), body, sentAt: 0 });
  return queue;
}

const idsOf = (batch: readonly Message[]): string[] => batch.map(({ id }) => id);

it('fills a batch from one group first, and gives a group to one batch at a time', () => {
  const queue = queueOf(['a1', 'b1', 'a2', 'b2', 'c1', 'a1']);
  const first = queue.receive(3, 0, 100);
  expect(idsOf(first)).toEqual(['a1', 'a2', 'b1']);
  expect(idsOf(queue.receive(3, 0, 100))).toEqual(['c1']);
  queue.settle(first, new Set());
  expect(idsOf(queue.receive(3, 0, 100))).toEqual(['b2']);
});

it('delivers a failed message again when it is visible, before the rest of its group', () => {
  const queue = queueOf(['a1', 'a2']);
  const batch = queue.receive(1, 0, 100);
  queue.hide('a1', 50);
  queue.settle(batch, new Set(['a1']));
  expect(queue.receive(2, 49, 100)).toEqual([]);
  expect(queue.receive(2, 50, 100).map(({ receives }) => receives)).toEqual([2, 1]);
});

it('limits the bytes of a message and of a batch', () => {
  const body = 'x'.repeat(PLATFORM.messageBytes);
  expect(() => queueOf(['a1'], `${body}x`)).toThrow('SQS rejects');
  expect(queueOf(['a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'a7'], body).receive(10, 0, 100)).toHaveLength(5);
});
