import { expect, it } from 'vitest';
import { AGENTS_CLUSTER } from '../../model/agent-group.ts';
import { CLUSTERS_ENV, TABLES } from '../../store/tables.ts';
import type { Connection } from '../connection.ts';
import { readPoolGroups } from './read.ts';

const SCALER = { [TABLES.scaler.env]: 'scaler' };
const listing = (...clusters: object[]) => ({ ...SCALER, [CLUSTERS_ENV]: JSON.stringify(clusters) });

it.each([
  ['no node scaler', {}, 0],
  ['no cluster', { ...SCALER, [CLUSTERS_ENV]: '' }, 0],
  ['only Kubernetes', listing({ name: 'game', region: 'eu-central-1', pools: ['*'] }), 0],
  ['groups of another pool', listing({ ...AGENTS_CLUSTER, pools: ['test'] }), 0],
  ['groups of the pool', listing({ ...AGENTS_CLUSTER, pools: ['prod'] }), 1],
  ['groups of any pool', listing({ ...AGENTS_CLUSTER, pools: ['*'] }), 1],
  ['only the tables', SCALER, 1],
])('asks for agent groups only if there may be some: the environment names %s', async (_, env, expected) => {
  let requests = 0;
  const send = async (): Promise<object> => {
    requests++;
    return { Items: [] };
  };
  const connection = { env, dynamo: { send }, schedulerTable: () => 'scheduler', clock: () => 0 };
  await readPoolGroups(connection as unknown as Connection, 'prod');
  expect(requests).toBe(expected);
});
