import { expect, test, vi } from 'vitest';
import { GroupMachines } from '../../test/doubles/group-machines.ts';

const pauses = vi.hoisted((): number[] => []);
vi.mock('node:timers/promises', () => ({ setTimeout: async (ms: number) => pauses.push(ms) }));

test.each([
  [60, 'kept'],
  [61, expect.stringMatching(/no machine was terminated.*within a minute/)],
])('keepDisks waits for a minute at most until EC2 shows the change: %i seconds', async (lateReads, outcome) => {
  const aws = Object.assign(new GroupMachines(), { lateReads });
  aws.machines.add('i-1');
  pauses.length = 0;
  const keeping = aws.ports.keepDisks('i-1', 'data');
  expect(await keeping.then(() => 'kept', String)).toEqual(outcome);
  expect(pauses).toEqual(Array(60).fill(1_000));
});
