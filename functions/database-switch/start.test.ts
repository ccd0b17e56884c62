import { expect, it } from 'vitest';
import { startForRemoval } from './start.ts';

const TIMING = { getRemainingTimeInMillis: () => 900_000, sleep: async () => undefined };

it.each(['read', 'start'])(
  'a removal fails if RDS refuses the %s, because the database would stay stopped',
  async (call) => {
    const refusal = Object.assign(new Error('refused'), { name: 'InsufficientDBInstanceCapacityFault' });
    const stopped = {
      read: async () => ({ own: 'stopped', instances: [] }),
      start: async () => 0,
      stop: async () => 0,
    };
    const database = { ...stopped, [call]: () => Promise.reject(refusal) };
    await expect(startForRemoval(database, TIMING)).rejects.toBe(refusal);
  },
);

it('a repeated removal waits for the backup that follows the start of the first', async () => {
  const statuses = ['backing-up', 'backing-up', 'available'];
  const read = async () => ({ own: statuses.shift() ?? '', instances: [] });
  await startForRemoval({ read, start: async () => 0, stop: async () => 0 }, TIMING);
  expect(statuses).toEqual([]);
});
