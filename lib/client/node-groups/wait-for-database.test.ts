import { expect, it } from 'vitest';
import type { DatabaseRecord } from '../../model/database-record.ts';
import { DATABASE_KEY_PREFIX, TABLES } from '../../store/tables.ts';
import type { OpenCluster } from './changes.ts';
import { waitForDatabase } from './wait-for-database.ts';

const MINUTE_MS = 60_000;
const RUNNING: DatabaseRecord = {
  name: 'shop',
  cluster: 'us-east-1/live',
  groups: ['workers', 'batch'],
  awake: [],
  state: 'running',
  at: 0,
};

it.each([
  [['workers'], 'done', 1],
  [[], 'no', 3],
  [['batch'], 'no', 3],
])('for workers, a database that runs while %j is awake gives "%s" after %i minutes', async (awake, outcome, waits) => {
  let elapsed = 0;
  // The function writes a new record each minute.
  const item = () => ({
    pool: `${DATABASE_KEY_PREFIX}shop`,
    observed: { ...RUNNING, awake, at: elapsed - (elapsed % MINUTE_MS) },
  });
  const connection = {
    env: { [TABLES.scaler.env]: 'Berth-Scaler' },
    dynamo: { send: async () => ({ Items: [item()] }) },
    clock: () => elapsed,
    elapsed: () => elapsed,
    async sleep(ms: number) {
      elapsed += ms;
    },
  };
  const changed = await waitForDatabase(
    { connection, id: RUNNING.cluster } as unknown as OpenCluster,
    { ...RUNNING, id: 'shop' },
    { group: 'workers', begun: 0, timeoutMs: 3 * MINUTE_MS, hasWakeEnded: () => false, onWaiting: () => undefined },
  );
  expect([changed.outcome, elapsed]).toEqual([outcome, waits * MINUTE_MS]);
});
